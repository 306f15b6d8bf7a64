package stream

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/totals"
)

// streamState has, for each field of a Stream that belongs to its state, a function that changes
// it. nil: the field is not part of the state, or is computed from other fields.
var streamState = map[string]func(*Stream){
	"tail":       func(s *Stream) { _ = s.Append(ID{MS: 1 << 40}, [][]byte{[]byte("f"), []byte("v")}, tens) },
	"added":      func(s *Stream) { s.added++ },
	"lastID":     func(s *Stream) { s.lastID.MS++ },
	"maxDeleted": func(s *Stream) { s.maxDeleted.MS++ },
	"idmp":       func(s *Stream) { s.idmp.Record([]byte("another"), []byte("i"), s.lastID) },

	"tree":       nil,
	"spare":      nil,
	"forms":      nil,
	"nodes":      nil,
	"masterForm": nil,
	"epoch":      nil,
	"length":     nil,
	"packed":     nil,
	"dead":       nil,
	"memory":     nil,
	"first":      nil,
	"lastLive":   nil,
	"ext":        nil,

	"privateEpochs": nil, "savepoint": nil,
}

// idmpState does the same for the stream's Idempotency.
var idmpState = map[string]func(*Stream){
	"seconds":    func(s *Stream) { s.idmp.seconds++ },
	"maxSize":    func(s *Stream) { s.idmp.maxSize++ },
	"added":      func(s *Stream) { s.idmp.added++ },
	"duplicates": func(s *Stream) { s.idmp.duplicates++ },
	"byPID":      func(s *Stream) { s.idmp.Record([]byte("another"), []byte("i"), s.lastID) },

	"dated": func(s *Stream) { s.idmp.Put([]byte("another"), Recorded{IID: "i", ID: s.lastID, AtMS: 7}) },

	"iids": nil, "memory": nil, "epoch": nil, "byAge": nil,
}

// extensionState does the same for the extension of a stream, and delayState for its delayed
// entries.
var (
	extensionState = map[string]func(*Stream){
		"options":  func(s *Stream) { s.SetOptions(policy.Values{}.With(policy.MaxLen, "7")) },
		"counters": func(s *Stream) { s.Counters().Lost++ },
		"terms":    func(s *Stream) { s.SetTerms(s.lastLive, Terms{DeadlineMS: 7}) },
		"schedules": func(s *Stream) {
			next, _ := s.FirstDelayed()
			s.PutSchedule(&Schedule{Name: "n", Timing: Timing{EveryMS: 10}, Next: next})
		},
		"totals": func(s *Stream) {
			t, _ := totals.New("n", totals.Spec{WindowMS: 10, EveryMS: 10}, 1)
			s.PutTotal(t)
		},
		"explicitIDs": func(s *Stream) { s.SetExplicitIDs(true) },
		"history":     func(s *Stream) { s.BeginHistory(1) },
		"disk":        func(s *Stream) { s.MakeBundle(newShelf(), 1<<20, true) },
		"delayDisk":   func(s *Stream) { s.BundleDelayed(newShelf(), MinID, 1<<20) },

		"delayed": nil,
	}
	delayState = map[string]func(*Stream){
		"pages":    func(s *Stream) { s.TakeDelayed() },
		"promised": func(s *Stream) { s.ext.delayed.promised++ },

		"epoch": nil, "first": nil, "n": nil, "memory": nil,
	}
)

// TestEncodingHasTheState fails for a new field that encode.go does not encode. Such a field would
// be lost after a restart or on another node.
func TestEncodingHasTheState(t *testing.T) {
	checkEncoded(t, reflect.TypeFor[Stream](), streamState)
	checkEncoded(t, reflect.TypeFor[Idempotency](), idmpState)
	checkEncoded(t, reflect.TypeFor[extension](), extensionState)
	checkEncoded(t, reflect.TypeFor[delayQueue](), delayState)
}

func checkEncoded(t *testing.T, kind reflect.Type, state map[string]func(*Stream)) {
	for i := range kind.NumField() {
		name := kind.Field(i).Name
		change, known := state[name]
		if !known {
			t.Errorf("this test does not say whether %s.%s is encoded", kind, name)
		}
		if change == nil {
			continue
		}
		s := varied(t, 1)
		before := s.Encode(nil)
		change(s)
		after := s.Encode(nil)
		if bytes.Equal(before, after) {
			t.Errorf("encode.go does not write %s.%s", kind, name)
		}
		again, err := DecodeBundled(bytes.NewReader(after), nil, s.Source())
		if err != nil {
			t.Fatalf("%s.%s: %v", kind, name, err)
		}
		if !bytes.Equal(again.Encode(nil), after) {
			t.Errorf("decode.go does not bring %s.%s back", kind, name)
		}
	}
}
