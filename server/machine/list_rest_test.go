package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestListRest reads long lists in pieces and changes them in between. The rest of a reply must
// show the list as it was.
func TestListRest(t *testing.T) {
	long := strings.Repeat("0123456789", 2000)
	begin := func() *world {
		x := newWorld(t)
		for i := range 300 {
			x.do(on(ListPush, "l", fmt.Sprint("element ", i), strings.Repeat("x", 50)))
		}
		x.do(on(ListPush, "l", long))
		x.do(on(ListPush, "l", long[:5000]).with(ListLeft))
		return x
	}
	disturb := func(x *world) {
		for _, op := range []Op{
			{Logged: Logged{Kind: ListPop, Args: list("l", "m"), N: [4]int64{1}}},
			{Logged: Logged{Kind: ListPop, Flags: ListLeft, Args: list("l", "m"), N: [4]int64{1}}},
			on(ListPush, "l", strings.Repeat("a", 6000), "b"),
			on(ListPush, "l", strings.Repeat("c", 3000), "d").with(ListLeft),
			on(ListRemove, "l", strings.Repeat("x", 50)),
			on(ListSet, "l", "e").with(0, 1),
			on(ListPush, "m", long[:6000], "f"),
		} {
			x.do(op)
		}
	}
	pop := func(flags Flags, n int64) Op {
		return Op{Logged: Logged{Kind: ListPop, Flags: flags, Args: list("l"), N: [4]int64{n}}}
	}
	move := func(to string, flags Flags, n int64) Op {
		return Op{Logged: Logged{Kind: ListMove, Flags: flags, Args: list("l"), Group: []byte(to), N: [4]int64{n}}}
	}
	for _, op := range []Op{
		on(LRange, "l").with(0, 0, -1), on(LRange, "l").with(0, 100, 400), on(LIndex, "l", "-1"), on(LIndex, "l", "0"),
		pop(0, 1), pop(ListLeft, 1), pop(PopNamed, 1), pop(PopMany, 250), pop(PopMany|PopNamed|ListLeft, 9000),
		move("m", 0, 1), move("l", 0, 1), move("l", ListLeft, 1), move("m", MoveMany, 300), move("l", MoveMany|MoveBulk|MoveToLeft, 300),
	} {
		x := begin()
		x.do(op)
		want, digest := string(x.w.Buf), x.m.Digest()
		put := 0
		for _, piece := range []int{1, 500, 6000} {
			x := begin()
			x.w = resp.Writer{Piece: piece}
			x.do(op)
			if x.m.Digest() != digest {
				t.Errorf("%+v, pieces of %d: another state", op, piece)
			}
			w := x.w
			x.w = resp.Writer{}
			disturb(x)
			put += len(w.Gaps)
			if got := fill(&w, piece); got != want {
				t.Errorf("%s, pieces of %d: got %d bytes, want %d:\n%.300q\n%.300q", op.Kind, piece, len(got), len(want), got, want)
			}
		}
		if put == 0 {
			t.Errorf("%+v was never put off", op)
		}
	}
}
