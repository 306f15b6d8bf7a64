package groups

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// groupState has, for each field of a Group that belongs to its state, a function that changes it.
// nil: the field is not part of the state, or is computed from other fields.
var groupState = map[string]func(*Group){
	"last":        func(g *Group) { g.SetLastID(stream.ID{MS: 77}) },
	"entriesRead": func(g *Group) { g.SetEntriesRead(77) },
	"names":       func(g *Group) { g.AddConsumer([]byte("carol"), 1) },
	"pending":     func(g *Group) { g.Put(stream.ID{MS: 5000}, g.Consumer([]byte("bob")), 1, 1) },
	"zone":        func(g *Group) { g.Nack(stream.ID{MS: 5000}, 1) },
	"ext":         func(g *Group) { g.PassOver(stream.ID{MS: 5000}) },

	"name": nil, "home": nil, "epoch": nil, "table": nil, "vacant": nil, "tail": nil, "sealed": nil, "age": nil, "recent": nil, "hint": nil,
	"dataSince": nil, "verifiedTo": nil, "nextZone": nil, "version": nil, "sizeBytes": nil, "pages": nil,
	"oldestSeenMS": nil,
}

// extensionState does the same for the extension of a group.
var extensionState = map[string]func(*extension){
	"options":  func(x *extension) { x.options = x.options.With(policy.Backoff, "7s") },
	"counters": func(x *extension) { x.counters.Lost++ },
	"askedMS":  func(x *extension) { x.askedMS++ },
	"idleMS":   func(x *extension) { x.idleMS++ },
	"began":    func(x *extension) { x.began.Seq++ },
	"start":    func(x *extension) { x.start.Seq++ },
	"restarts": func(x *extension) { x.restarts = append(x.restarts, restart{7000, 7}) },
	"passed":   func(x *extension) { x.passed = append(x.passed, stream.MaxID) },
	"flow":     func(x *extension) { x.flow = &groupFlow{State: flow.New(stream.MaxID)} },

	"failures": nil, // see TestErrors
	"receipts": nil, // see TestReceiptsInAnImage

	"rules": nil, "retries": nil, "returned": nil, "stuck": nil, "tallyFrom": nil, "passes": nil, "viewEpoch": nil,
}

// consumerState does the same for a Consumer.
var consumerState = map[string]func(*Consumer){
	"SeenMS":   func(c *Consumer) { c.SeenMS++ },
	"ActiveMS": func(c *Consumer) { c.ActiveMS++ },

	"name": nil, "number": nil, "epoch": nil, "pending": nil, "low": nil, "unloggedMS": nil,
}

// TestEncodingHasTheState fails for a new field that the codec does not encode. Such a field would
// be lost after a restart or on another node.
func TestEncodingHasTheState(t *testing.T) {
	checkEncoded(t, groupState, func(x *Set) *Group { return x.Get([]byte("g")) })
	checkEncoded(t, extensionState, func(x *Set) *extension { return x.Get([]byte("g")).extend() })
	checkEncoded(t, consumerState, func(x *Set) *Consumer { return x.Get([]byte("g")).Consumer([]byte("bob")) })
}

func checkEncoded[T any](t *testing.T, state map[string]func(*T), of func(*Set) *T) {
	kind := reflect.TypeFor[T]()
	for i := range kind.NumField() {
		name := kind.Field(i).Name
		change, known := state[name]
		if !known {
			t.Errorf("this test does not say whether %s.%s is encoded", kind, name)
		}
		if change == nil {
			continue
		}
		x := sampleSet()
		before := x.Encode(nil)
		change(of(x))
		after := x.Encode(nil)
		if bytes.Equal(before, after) {
			t.Errorf("codec.go does not encode %s.%s", kind, name)
		}
		again, _, err := Decode(after)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(again.Encode(nil), after) {
			t.Errorf("codec.go does not bring %s.%s back", kind, name)
		}
	}
}
