package stream

import (
	"bytes"
	"fmt"
	"testing"
)

// TestPackedEntries: appending packed entries gives the same stream as appending their fields.
func TestPackedEntries(t *testing.T) {
	whole, packed := New(), New()
	id := ID{MS: 5}
	for i := range 3000 {
		size := []int{1, 10, 500, 3000, 70_000}[i%5]
		fields := [][]byte{
			[]byte("number"),
			fmt.Appendf(nil, "%d", i),
			fmt.Appendf(nil, "name %d", i%3),
			bytes.Repeat([]byte{'x'}, size*(1+i%7)),
		}
		id = ID{MS: id.MS + uint64(i%2), Seq: id.Seq + 1}
		ahead := Pack(fields)
		switch i % 11 {
		case 0:
			ahead = Pack([][]byte{[]byte("other"), []byte("fields")})
		case 1:
			ahead = nil
		}
		lim := Limits{NodeMaxBytes: 4096, NodeMaxEntries: 100}
		if err := packed.AppendPacked(id, fields, ahead, lim); err != nil {
			t.Fatal(err)
		}
		if err := whole.Append(id, fields, lim); err != nil {
			t.Fatal(err)
		}
		if i%50 == 49 {
			whole.Trim(Trim{MaxLen: 20})
			packed.Trim(Trim{MaxLen: 20})
		}
	}
	if !bytes.Equal(whole.Encode(nil), packed.Encode(nil)) {
		t.Error("the streams differ")
	}
	if err := packed.Check(); err != nil {
		t.Error(err)
	}
}

// TestPackedEntriesAreNotCopied: appending a large packed entry allocates no memory for it.
func TestPackedEntriesAreNotCopied(t *testing.T) {
	s := New()
	for i := range 4 { // the first entry of a new stream, and entries after a large one
		fields := [][]byte{[]byte("field"), bytes.Repeat([]byte{'x'}, 5<<20)}
		ahead := Pack(fields)
		if err := s.AppendPacked(ID{MS: uint64(i + 1)}, fields, ahead, Limits{}); err != nil {
			t.Fatal(err)
		}
		if &s.tail.buf[0] != &ahead.buf[0] {
			t.Errorf("entry %d was copied", i)
		}
	}
}
