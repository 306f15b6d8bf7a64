package streams

import (
	"math"
	"slices"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func TestClaimDueMS(t *testing.T) {
	x := newWorld(t)
	x.add("s", 1)
	x.add("s", 2)
	for _, key := range []string{"s", "e"} {
		x.want(machine.Op{
			Logged: machine.Logged{
				Kind:  machine.XGroupCreate,
				Key:   []byte(key),
				Group: []byte("g"),
				Flags: machine.GroupMkStream | machine.GroupDollar,
				N:     [4]int64{-1},
			},
		}, "+OK")
	}
	claim := read("g", "d", 50, "e", "s")
	check := func(due int64, servable bool) {
		t.Helper()
		if got := x.m.Servable(&claim, x.nowMS); got != servable {
			t.Errorf("servable %v, want %v", got, servable)
		}
		if got, ok := ClaimDueMS(x.m, &claim, x.nowMS); got != due || !ok {
			t.Errorf("due at %d (%v), want %d", got, ok, due)
		}
	}
	check(1_000_050, false)
	x.nowMS += 10
	x.add("s", 3)
	x.add("s", 4)
	x.do(read("g", "c", -1, "s"))
	x.nowMS += 20
	check(1_000_060, false)
	x.do(machine.Op{
		Logged: machine.Logged{
			Kind:     machine.XClaim,
			Key:      []byte("s"),
			Group:    []byte("g"),
			Consumer: []byte("c"),
			IDs:      id(3),
			N:        [4]int64{0, -1},
			Flags:    machine.ClaimJustID,
		},
	})
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.XDel, Key: []byte("s"), IDs: id(4)}}, ":1")
	if got, _ := ClaimDueMS(x.m, &claim, x.nowMS); got != 1_000_060 {
		t.Errorf("due at %d: that there is nothing yet is found when it is looked for", got)
	}
	x.nowMS += 30
	check(1_000_080, false) // 4-0 is older, but gone
	other := read("g", "d", -1, "s")
	if _, ok := ClaimDueMS(x.m, &other, 1); ok {
		t.Error("no CLAIM, but due")
	}
	claim.N[3] = math.MaxInt64
	if got, _ := ClaimDueMS(x.m, &claim, x.nowMS); got != math.MaxInt64 {
		t.Errorf("endless min-idle: due at %d", got)
	}
}

func TestResolveMarks(t *testing.T) {
	x := newWorld(t)
	x.add("s", 1)
	x.add("s", 2)
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.XDel, Key: []byte("s"), IDs: id(2)}}, ":1")
	op := machine.Op{
		Logged: machine.Logged{
			Kind: machine.XRead,
			Args: list("s", "nos", "s", "s"),
			IDs:  []stream.ID{{}, {}, {}, {MS: 7, Seq: 7}},
		},
		Context: machine.Context{Marks: []byte("$$+\x00")},
	}
	ResolveMarks(x.m, &op)
	if want := []stream.ID{{MS: 2}, {}, {}, {MS: 7, Seq: 7}}; !slices.Equal(op.IDs, want) {
		t.Errorf("ids %v, want %v", op.IDs, want)
	}
	if string(op.Marks) != "\x00\x00+\x00" {
		t.Errorf("marks %q", op.Marks)
	}
}
