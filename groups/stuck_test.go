package groups

import (
	"testing"

	"github.com/streamd/streamd/stream"
)

// TestStuck: stuck entries are retries that are never due, and can be found among many others.
func TestStuck(t *testing.T) {
	x := New()
	g := x.Create([]byte("g"), stream.ID{MS: 5000}, 0)
	a, b := g.AddConsumer([]byte("a"), 0), g.AddConsumer([]byte("b"), 0)
	for i := range int64(2000) {
		id := stream.ID{MS: uint64(i + 1)}
		switch {
		case i%500 == 499:
			g.PutStuck(id, a, 4000-i, 3, StuckFatal)
		case i == 700:
			g.PutStuck(id, nil, 700, 3, StuckLone)
		case i%2 == 0:
			g.PutRetry(id, b, i, 1)
		default:
			g.Put(id, b, i, 1)
		}
	}
	walk := func(lone bool) (ids []uint64) {
		g.EachStuck(lone, func(p Pending) bool {
			ids = append(ids, p.ID.MS)
			return true
		})
		return ids
	}
	expect := func(when string, lone bool, want ...uint64) {
		t.Helper()
		got := walk(lone)
		if len(got) != len(want) {
			t.Fatalf("%s: %v, want %v", when, got, want)
		}
		for i := range got {
			if got[i] != want[i] {
				t.Fatalf("%s: %v, want %v", when, got, want)
			}
		}
		if err := x.Check(); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	expect("longest first", false, 2000, 1500, 1000, 500)
	expect("those that no place helps", true, 701)
	if p, _ := g.Get(stream.ID{MS: 500}); p != (Pending{
		ID:      stream.ID{MS: 500},
		Owner:   a,
		SinceMS: 3501,
		Count:   3,
		Retry:   true,
		Stuck:   StuckDead | StuckFatal,
	}) {
		t.Errorf("%+v", p)
	}
	g.ByDue(1<<50, func(p Pending) bool {
		if p.Stuck != 0 {
			t.Errorf("%v is due", p.ID)
		}
		return true
	})
	g.Ack(stream.ID{MS: 1000})
	g.ReleaseOwned(a, 1, func() bool { return true })
	g.DeleteConsumer([]byte("a"))
	expect("one acknowledged, the consumer deleted", false, 2000, 1500, 500)

	g.EachStuck(false, func(p Pending) bool {
		g.PutRetry(p.ID, nil, 1, 1)
		return true
	})
	expect("let go", false)
	if n := g.NumStuck(); n != 1 {
		t.Errorf("%d are stuck", n)
	}
}
