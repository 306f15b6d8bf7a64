package strings_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/bitmap"
)

func TestSetBit(t *testing.T) {
	x := newWorld(t)
	x.want(with(on(machine.SetBit, "a"), 0, 9, 1), ":0")
	x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ setbit")
	x.want(on(machine.Get, "a"), "$2 \x00@")
	x.want(with(on(machine.SetBit, "a"), 0, 9, 1), ":1")
	x.wantHeard()
	x.want(with(on(machine.SetBit, "a"), 0, 16), ":0") // the string grows
	x.wantHeard("0:a changed dirty", "0:a $ setbit")
	x.want(on(machine.StrLen, "a"), ":3")
	x.want(with(on(machine.GetBit, "a"), 0, 9), ":1")
	x.want(with(on(machine.SetBit, "b"), 0, 8*bitmap.MostBytes, 1), "-ERR unknown operation")
	x.want(with(on(machine.SetBit, "b"), 0, 8, 2), "-ERR unknown operation")
}

// TestUnchangedBits: a string is raw after SETBIT and BITFIELD, even if they change no bit of it.
func TestUnchangedBits(t *testing.T) {
	for _, op := range []machine.Op{with(on(machine.SetBit, "a"), 0, 0, 0), on(machine.BitField, "a", "SET", "u8", "0", "49")} {
		x := newWorld(t)
		x.fill("a", "1")
		x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ set")
		x.do(op)
		x.wantHeard()
		x.want(on(machine.ObjectInfo, "a"), "$3 raw")
	}
}

func TestBitField(t *testing.T) {
	x := newWorld(t)
	x.want(on(machine.BitField, "a", "SET", "u8", "4", "200"), "*1 :0")
	x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ setbit")
	x.want(on(machine.BitField, "a", "SET", "u8", "4", "200", "GET", "u4", "4"), "*2 :200 :12")
	x.wantHeard()
	x.want(on(machine.BitField, "a", "OVERFLOW", "FAIL", "INCRBY", "u8", "4", "100"), "*1 $-1")
	x.wantHeard()
	x.want(on(machine.BitField, "b", "OVERFLOW", "FAIL", "SET", "u2", "0", "7"), "*1 $-1")
	x.wantHeard("0:b n new", "0:b changed dirty")                                 // the string has grown, but nothing was written
	x.want(on(machine.BitField, "a", "GET", "u8", "0"), "-ERR unknown operation") // is a query
}

// TestKeptTexts: a text that somebody reads without the lock does not change.
func TestKeptTexts(t *testing.T) {
	long := strings.Repeat("\xf0", 8<<10)
	for _, change := range []machine.Op{
		with(on(machine.SetBit, "long"), 0, 0, 0),
		on(machine.BitField, "long", "SET", "u8", "0", "0"),
		with(on(machine.SetRange, "long", "\x00"), 0, 3),
	} {
		x := newWorld(t)
		x.fill("long", long, "other", long)
		op := machine.Op{Logged: machine.Logged{Kind: machine.LCS, Flags: machine.LCSLen, Args: list("long", "other")}}
		compare := x.m.Aside(&op, x.nowMS)
		if compare == nil {
			t.Fatal("long texts are compared with the lock")
		}
		x.do(change)
		var w resp.Writer
		compare()(&w)
		if string(w.Buf) != fmt.Sprintf(":%d\r\n", len(long)) {
			t.Errorf("after %v: %q, want %d", change.Kind, w.Buf, len(long))
		}
	}
}

// TestLongBitOp combines long strings without the lock while one of them changes.
func TestLongBitOp(t *testing.T) {
	x := newWorld(t)
	x.fill("a", strings.Repeat("\x0f", 5<<20), "b", strings.Repeat("\x3c", 4<<20))
	op := machine.Op{
		Logged: machine.Logged{
			Kind: machine.BitOp,
			AtMS: x.nowMS,
			Key:  []byte("to"),
			Args: list("a", "b", "none"),
			N:    [4]int64{int64(bitmap.Xor)},
		},
	}
	p, stopped, rounds := x.m.InPieces(&op), atomic.Bool{}, 0
	if p == nil {
		t.Fatal("long strings are combined with the lock")
	}
	for work := p.Aside(x.m, x.nowMS); work != nil; work = p.Aside(x.m, x.nowMS) {
		rounds++
		if rounds == 1 {
			x.do(with(on(machine.SetBit, "b"), 0, 0, 1))
		}
		work(&stopped)
	}
	if rounds != 2 {
		t.Errorf("combined %d times, want 2: one string changed", rounds)
	}
	next, one := p.Next(x.m, x.nowMS), resp.Writer{}
	if x.m.Drafted(next) == nil {
		t.Error("the op does not take what was made ahead")
	}
	p.Took(x.m, &one, x.m.Apply(next, &one))
	var w resp.Writer
	p.Answer(&w)
	if string(w.Buf) != fmt.Sprintf(":%d\r\n", 5<<20) {
		t.Errorf("answers %q", w.Buf)
	}
	x.want(with(on(machine.GetRange, "to"), 0, 0, 1), "$2 \xb33")
	x.want(with(on(machine.GetRange, "to"), 0, -1, -1), "$1 \x0f")
	short := machine.Op{Logged: machine.Logged{Kind: machine.BitOp, Key: []byte("to"), Args: list("none")}}
	if x.m.InPieces(&short) != nil {
		t.Error("short strings are combined without the lock")
	}
}

// TestLCS compares the length with that of a plain search, and each run with both texts.
func TestLCS(t *testing.T) {
	x, r := newWorld(t), rand.New(rand.NewPCG(4, 4))
	text := func() string {
		b := make([]byte, 1+r.IntN(40))
		for i := range b {
			b[i] = byte('a' + r.IntN(4))
		}
		return string(b)
	}
	for range 300 {
		a, b := text(), text()
		x.fill("a", a, "b", b)
		common := strings.SplitN(x.do(machine.Op{Logged: machine.Logged{Kind: machine.LCS, Args: list("a", "b")}}), " ", 2)
		want := longest(a, b, map[[2]int]int{})
		if common[0] != fmt.Sprintf("$%d", want) || !within(common[1], a) || !within(common[1], b) {
			t.Fatalf("%s and %s have %q in common, want %d bytes", a, b, common, want)
		}
		x.want(machine.Op{Logged: machine.Logged{Kind: machine.LCS, Flags: machine.LCSLen, Args: list("a", "b")}}, fmt.Sprintf(":%d", want))
	}
}

// longest returns the length of a longest common sequence. seen has those of shorter texts.
func longest(a, b string, seen map[[2]int]int) int {
	if a == "" || b == "" {
		return 0
	}
	at := [2]int{len(a), len(b)}
	if n, ok := seen[at]; ok {
		return n
	}
	n := 0
	if a[0] == b[0] {
		n = 1 + longest(a[1:], b[1:], seen)
	} else {
		n = max(longest(a[1:], b, seen), longest(a, b[1:], seen))
	}
	seen[at] = n
	return n
}

// within reports whether text has all bytes of part in the same order.
func within(part, text string) bool {
	for _, c := range []byte(part) {
		i := strings.IndexByte(text, c)
		if i < 0 {
			return false
		}
		text = text[i+1:]
	}
	return true
}

// TestLongLCS: long strings are compared without the lock.
func TestLongLCS(t *testing.T) {
	x := newWorld(t)
	x.fill("a", strings.Repeat("ab", 1000), "b", strings.Repeat("b", 1500))
	op := machine.Op{Logged: machine.Logged{Kind: machine.LCS, Args: list("a", "b")}}
	answer := x.m.Aside(&op, x.nowMS)
	if answer == nil {
		t.Fatal("compared with the lock")
	}
	x.do(on(machine.SetRange, "a", "c"))
	var w resp.Writer
	answer()(&w)
	if string(w.Buf) != "$1000\r\n"+strings.Repeat("b", 1000)+"\r\n" {
		t.Errorf("answers %.80q", w.Buf)
	}
}
