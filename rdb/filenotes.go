package rdb

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// The notes of streamd, which Redis ignores (docs/internals/format/rdb.md). All but notePolicy are
// about the next key, and the values of repeated ones are joined.
const (
	notePolicy    = "streamd-policy"    // the arguments of XPOLICY SET, as texts
	noteStream    = "streamd-stream"    // a stream without its entries, then its groups
	noteDeadlines = "streamd-deadlines" // a length for each element of a hash or set; 0: none
	noteBlessed   = "streamd-blessed"   // empty

	// noteForm begins each value. It is 0, so that tools in C print nothing of the bytes after it.
	noteForm = 0
)

// keyNotes are the notes about the key that is being read.
type keyNotes struct {
	stream      [][]byte // the pieces of a payload of EncodeWhole, without its tail
	streamBytes int      // size of that payload; above most, pieces are missing
	deadlines   []byte   // deadlines of the elements not read yet; nil without the note
}

func (n *keyNotes) addStream(piece []byte) {
	if n.stream == nil {
		n.stream = [][]byte{{typeWhole}}
		n.streamBytes = 1 + tailBytes
	}
	n.streamBytes += len(piece)
	if n.streamBytes <= most {
		n.stream = append(n.stream, bytes.Clone(piece))
	}
}

// takeStream returns the payload, and frees its pieces.
func (n *keyNotes) takeStream() []byte {
	payload := make([]byte, 0, n.streamBytes)
	for _, piece := range n.stream {
		payload = append(payload, piece...)
	}
	clear(n.stream)
	return seal(payload, 0, newest)
}

// TakePolicies returns the commands that set the policies which Next has passed since the last
// call.
func (f *File) TakePolicies() (commands [][][]byte) {
	commands, f.policies = f.policies, nil
	return commands
}

func (f *File) note(name string, value []byte) {
	switch {
	case name != notePolicy && name != noteStream && name != noteDeadlines && name != noteBlessed:
		f.notes[name] = string(value)
	case len(value) == 0 || f.in.err != nil:
		f.in.fail()
	case value[0] != noteForm:
		f.err = FormError(fmt.Sprintf("the field %s of the RDB file is from a newer streamd", name))
	case name == noteBlessed:
		f.part.Blessed = true
	case name == noteDeadlines:
		f.about.deadlines = append(f.about.deadlines, value[1:]...)
	case name == noteStream:
		f.about.addStream(value[1:])
	default:
		r, words := reader{b: value[1:]}, [][]byte{[]byte("XPOLICY"), []byte("SET")}
		for len(r.b) > 0 {
			words = append(words, r.text())
		}
		if r.bad || len(words) == 2 {
			f.in.fail()
		}
		f.policies = append(f.policies, words)
	}
}

func (f *File) misfit() {
	if f.in.err == nil {
		f.err = fmt.Errorf("the RDB file is damaged: the auxiliary fields of key '%.100s' do not fit its value", f.key)
	}
}

// addDeadlines gives the elements of the current part their deadlines.
func (f *File) addDeadlines() {
	v, err := Decode(f.part.Payload)
	r, deadlinesMS := reader{b: f.about.deadlines}, make([]int64, v.elements())
	for i := range deadlinesMS {
		deadlinesMS[i] = r.number()
	}
	if err != nil || r.bad || v.Type != Hash && v.Type != Set || f.part.More != (len(r.b) > 0) {
		f.misfit()
		return
	}
	f.part.Payload, f.about.deadlines = v.withDeadlines(deadlinesMS), r.b
}

// elements counts the fields of a hash, or the members of a set.
func (v *Value) elements() int {
	if v.Type == Hash {
		return len(v.Texts) / 2
	}
	return len(v.Texts)
}

// withDeadlines returns the payload of a hash or set with other deadlines, or with nil without any.
func (v *Value) withDeadlines(deadlinesMS []int64) []byte {
	v.DeadlinesMS = deadlinesMS
	if v.Type == Hash {
		return v.appendHash()
	}
	return AppendTimedSet(nil, len(v.Texts), v.soonestMS(), func(yield func([]byte, int64) bool) {
		for i, member := range v.Texts {
			var ms int64
			if deadlinesMS != nil {
				ms = deadlinesMS[i]
			}
			if !yield(member, ms) {
				return
			}
		}
	})
}

// wholeStream reads a stream that has a noteStream. Only its entries come from Redis's form.
func (f *File) wholeStream(kind byte, fields []field) {
	in := &f.in
	if f.about.streamBytes > most {
		in.passFields(fields)
		f.part.Skipped = "a stream whose pending and delayed entries take more than 512 MiB; " +
			"`streamd backup` and `streamd restore` can move it"
		return
	}
	rest := f.about.takeStream()
	whole, err := DecodeWhole(rest)
	if newer, ok := errors.AsType[TypeError](err); ok {
		f.err = FormError(fmt.Sprintf("key '%.100s' is %s", f.key, string(newer)))
		return
	} else if err != nil || kind != typeStream72 || whole.Stream.Len() > 0 {
		f.misfit()
		return
	}
	if len(rest) <= f.portion {
		in.keep(f.largest, kind)
		in.passFields(fields)
		if !errors.Is(in.err, errLarge) {
			f.smallWhole(&whole)
			return
		}
		in.rewind(1)
	}
	f.part.Payload, f.part.More, f.next = Untrimmed(stream.New()), true, f.wholeParts(rest)
}

// smallWhole makes one payload of the value that was kept and of its rest.
func (f *File) smallWhole(whole *Value) {
	r := reader{b: f.in.kept()}
	entries := r.entries(r.byte())
	if r.bad || entries.LastID() != whole.Stream.LastID() {
		f.misfit()
		return
	}
	whole.Stream.TakeEntries(entries)
	f.part.Payload = EncodeWhole(whole.Stream, whole.Groups)
}

// wholeParts is streamParts without the groups. The last part has the counters and Rest.
func (f *File) wholeParts(rest []byte) func() (more bool) {
	x := f.largeStream(typeStream72)
	return func() bool {
		if x.nodes > 0 {
			return x.next()
		}
		for f.in.err == nil && x.takeGroups(groups.New()) {
		}
		end := stream.New()
		end.SetID(x.last, x.deleted, x.added)
		f.part.Payload, f.part.Rest = AppendStream(nil, end, groups.New(), true), rest
		return false
	}
}

// Untrimmed returns the payload of an empty stream that has the counters of s, and that no policy
// trims. The entries for XIMPORT PLACE are collected in that stream.
func Untrimmed(s *stream.Stream) []byte {
	empty := stream.New()
	empty.SetID(s.LastID(), s.MaxDeletedID(), s.EntriesAdded())
	for _, limit := range []policy.Option{policy.MaxLen, policy.MaxAge, policy.MaxBytes, policy.TTL} {
		empty.SetOptions(empty.Options().With(limit, "0"))
	}
	return EncodeWhole(empty, groups.New())
}
