package machine

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestLongSortsAnswerAsWholeOnes sorts lists and sets without the lock while other ops change them.
func TestLongSortsAnswerAsWholeOnes(t *testing.T) {
	x := newStoreRig(t, 1)
	long := &Op{Logged: Logged{Kind: ListPush, Key: []byte("l0"), AtMS: 1}}
	for i := range 5000 {
		long.Args = append(long.Args, fmt.Appendf(nil, "%d", i*7919%5003))
	}
	x.do(long)
	for i := range 20 {
		x.do(&Op{Logged: Logged{Kind: Set, Key: fmt.Appendf(nil, "w%d", i), Args: list(fmt.Sprint("weight ", i)), AtMS: 1}})
	}
	for _, c := range []struct {
		key   string
		flags Flags
		n     [4]int64
		get   [][]byte
		aside bool
	}{
		{key: "l0", n: [4]int64{0, 10}, aside: true},
		{key: "l0", n: [4]int64{4990, 50}, flags: SortDesc | SortAlpha, get: list("#", "#"), aside: true},
		{key: "l0", n: [4]int64{7, -1}, flags: SortAsIs | SortDesc, aside: true},
		{key: "s0", n: [4]int64{0, -1}, aside: true}, // an error: the members are no numbers
		{key: "s0", n: [4]int64{0, 30}, flags: SortAlpha, aside: true},
		{key: "z1", n: [4]int64{0, 30}, flags: SortAsIs | SortDesc, aside: true},
		{key: "l0", n: [4]int64{0, 10}, get: list("w*", "#")},
		{key: "l0", n: [4]int64{0, 3000}, flags: SortStore},
		{key: "l0", n: [4]int64{0, 10}, flags: SortStore, get: list("w*", "#")},
		{key: "s0", n: [4]int64{0, -1}, flags: SortStore | SortAsIs},
		{key: "s0", n: [4]int64{0, -1}, flags: SortStore},
		{key: "l0", n: [4]int64{9000, 10}, flags: SortStore},
	} {
		op := &Op{Logged: Logged{Kind: Sort, Key: []byte(c.key), Group: []byte("to"), Flags: c.flags, N: c.n, Args: c.get, AtMS: 1}}
		if c.flags&SortStore == 0 {
			op.Group = nil
		}
		push := &Op{Logged: Logged{Kind: ListPush, Key: []byte("l0"), Args: list("-5"), AtMS: 1}}
		var again Op
		op.CopyTo(&again, nil)
		var got, want resp.Writer
		if c.aside {
			x.whole.Apply(op, &want)
			find := x.drafted.Aside(&again, 1)
			if find == nil {
				t.Errorf("%+v is not answered aside", c)
				continue
			}
			x.do(push)
			find()(&got)
		} else {
			p, stopped := x.drafted.InPieces(&again), atomic.Bool{}
			if p == nil {
				t.Errorf("%+v has no draft", c)
				continue
			}
			for work := p.Aside(x.drafted, 1); work != nil; work = p.Aside(x.drafted, 1) {
				if p.draft.begun < 2 {
					x.do(push)
				}
				work(&stopped)
			}
			x.whole.Apply(op, &want)
			next, one := p.Next(x.drafted, 1), resp.Writer{}
			if x.drafted.Drafted(next) == nil {
				t.Errorf("%+v does not take its draft", c)
			}
			p.Took(x.drafted, &one, x.drafted.Apply(next, &one))
			p.Answer(&got)
		}
		if string(got.Buf) != string(want.Buf) {
			t.Errorf("%+v answers %.200q, want %.200q", c, got.Buf, want.Buf)
		}
		if x.whole.Digest() != x.drafted.Digest() {
			t.Errorf("%+v leaves another state", c)
		}
	}
}

// TestLongPayloadsAreReadAside restores values whose payloads are read without the lock. It also
// tries damaged payloads.
func TestLongPayloadsAreReadAside(t *testing.T) {
	x := newStoreRig(t, 1)
	for _, key := range []string{"z0", "z1"} {
		var dump resp.Writer
		x.whole.Query(&Op{Logged: Logged{Kind: Dump, Key: []byte(key)}}, &dump, 1)
		_, from := dump.HeadAt(0)
		payload := dump.Buf[from : len(dump.Buf)-2]
		for _, whole := range []bool{true, false} {
			if !whole {
				payload[len(payload)/2] ^= 1
			}
			op := &Op{Logged: Logged{Kind: Restore, Key: []byte("new" + key), Args: [][]byte{payload}, Flags: RestoreReplace, AtMS: 1}}
			var got, want, one resp.Writer
			x.whole.Apply(op, &want)
			p := x.drafted.divide(op, 1, 1)
			if len(payload) < minForeseen {
				t.Fatalf("%s is too small", key)
			}
			for work := p.Aside(x.drafted, 1); work != nil; work = p.Aside(x.drafted, 1) {
				work(&atomic.Bool{})
			}
			next := p.Next(x.drafted, 1)
			if x.drafted.Drafted(next) == nil {
				t.Errorf("%s does not take its draft", key)
			}
			res := x.drafted.Apply(next, &one)
			if res&Changed != 0 {
				x.replay(next)
			}
			p.Took(x.drafted, &one, res)
			p.Answer(&got)
			if string(got.Buf) != string(want.Buf) || x.whole.Digest() != x.drafted.Digest() || x.whole.Digest() != x.replica.Digest() {
				t.Errorf("%s answers %q, want %q", key, got.Buf, want.Buf)
			}
		}
	}
}

// TestCopiesOfLongStrings: COPY shares the bytes of a long string until one of the two changes.
func TestCopiesOfLongStrings(t *testing.T) {
	x := newWorld(t)
	long := strings.Repeat("a", 3*minNotedBytes)
	x.want(on(Set, "k", long), "+OK")
	copied := on(Copy, "k")
	copied.Group, copied.N[0] = []byte("c"), -1
	x.want(copied, ":1")
	if a, b := x.m.Find(0, []byte("k")), x.m.Find(0, []byte("c")); &a.str[0] != &b.str[0] {
		t.Error("COPY copies every byte")
	}
	for _, key := range []string{"k", "c"} {
		write := on(SetRange, key, key)
		write.N[0] = 5
		x.want(write, fmt.Sprint(":", len(long)))
		x.want(on(Append, key, "-"+key), fmt.Sprint(":", len(long)+2))
		if got := string(x.m.Find(0, []byte(key)).str); got != "aaaaa"+key+long[6:]+"-"+key {
			t.Errorf("%s has other bytes than were written", key)
		}
	}
}
