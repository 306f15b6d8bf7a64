package machine

import (
	"bytes"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestLongTextsAreTaken carries out writes whose long texts were copied ahead. They copy no long
// text again, and leave the same state and answer as without that copy.
func TestLongTextsAreTaken(t *testing.T) {
	const twice = "HSET of one field twice" // HSET copies the value of a field that comes twice
	long := bytes.Repeat([]byte{'x'}, 8<<20)
	words := func(words ...string) (args [][]byte) {
		for _, word := range words {
			if word == "LONG" {
				args = append(args, long)
			} else {
				args = append(args, []byte(word))
			}
		}
		return args
	}
	for name, ops := range map[string][]Op{
		"XADD": {
			{Logged: Logged{Kind: XAdd, Flags: AddAutoID, Args: words("f", "LONG")}},
			{Logged: Logged{Kind: XAdd, Flags: AddAutoID, Args: words("f", "LONG")}},
		},
		"RPUSH and LPUSH": {
			{Logged: Logged{Kind: ListPush, Args: words("LONG")}},
			{Logged: Logged{Kind: ListPush, Args: words("a", "LONG", "b")}},
			{Logged: Logged{Kind: ListPush, Flags: ListLeft, Args: words("c", "LONG", "d")}},
			{Logged: Logged{Kind: ListPush, Flags: ListLeft | PushXX, Args: words("LONG", "LONG")}},
			{Logged: Logged{Kind: ListPush, Args: words("e")}},
		},
		"HSET": {
			{Logged: Logged{Kind: HashSet, Args: words("f1", "LONG")}},
			{Logged: Logged{Kind: HashSet, Args: words("f2", "LONG", "f3", "short")}},
			{Logged: Logged{Kind: HashSet, Flags: ElementsXX, Args: words("f3", "LONG")}},
			{Logged: Logged{Kind: HashSet, Args: words("f4", "a", "f5", "b", "f1", "short")}},
		},
		twice: {
			{Logged: Logged{Kind: HashSet, Args: words("f", "LONG", "f", "short", "g", "short", "g", "LONG", "h", "LONG", "h", "LONG")}},
		},
		"MSET": {
			{Logged: Logged{Kind: MSet, Args: words("s", "LONG", "other", "LONG", "third", "short")}},
			{Logged: Logged{Kind: MSet, Flags: SetXX | SetReplyInt, Args: words("s", "LONG")}},
		},
		"APPEND": {
			{Logged: Logged{Kind: Append, Args: words("LONG")}},
			{Logged: Logged{Kind: Append, Args: words("LONG")}},
			{Logged: Logged{Kind: Append, Args: words("short")}},
		},
		"APPEND to a short one": {
			{Logged: Logged{Kind: Append, Args: words("short")}},
			{Logged: Logged{Kind: Append, Args: words("LONG")}},
		},
		"SETRANGE": {
			{Logged: Logged{Kind: SetRange, Args: words("LONG")}},
			{Logged: Logged{Kind: SetRange, N: [4]int64{5 << 20}, Args: words("LONG")}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			whole, ahead := New(1), New(1)
			for i := range ops {
				op := &ops[i]
				op.Key, op.AtMS = []byte("s"), int64(i+1)
				want, got := &resp.Writer{}, &resp.Writer{}
				again := *op
				whole.Apply(&again, want)
				draft, work := ahead.Ahead(op)
				if work != nil {
					work(&atomic.Bool{})
				}
				op.Draft = draft
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				ahead.Apply(op, got)
				runtime.ReadMemStats(&after)
				if took := after.TotalAlloc - before.TotalAlloc; took > 1<<20 && name != twice {
					t.Errorf("op %d took %d bytes of new memory", i, took)
				}
				if string(got.Buf) != string(want.Buf) {
					t.Errorf("op %d answers %q, want %q", i, got.Buf, want.Buf)
				}
			}
			if whole.Digest() != ahead.Digest() {
				t.Error("the states differ")
			}
		})
	}
}

// TestChangedStringIsNotTaken changes a string after it was copied ahead. The append must not bring
// the old text back.
func TestChangedStringIsNotTaken(t *testing.T) {
	for _, size := range []int{0, 10, 8 << 20} {
		m := New(1)
		m.Apply(&Op{Logged: Logged{Kind: Set, AtMS: 1, Key: []byte("s"), Args: [][]byte{bytes.Repeat([]byte{'a'}, size)}}}, nil)
		op := &Op{Logged: Logged{Kind: Append, AtMS: 2, Key: []byte("s"), Args: [][]byte{make([]byte, 4<<20)}}}
		draft, work := m.Ahead(op)
		work(&atomic.Bool{})
		op.Draft = draft
		m.Apply(&Op{Logged: Logged{Kind: SetRange, AtMS: 2, Key: []byte("s"), Args: [][]byte{[]byte("b")}}}, nil)
		m.Apply(op, nil)
		if s := m.Find(0, []byte("s")).str; s[0] != 'b' || len(s) != max(size, 1)+4<<20 {
			t.Errorf("%d bytes became %d, the first is %q", size, len(s), s[0])
		}
	}
}
