package groups

import (
	"testing"

	"github.com/streamd/streamd/stream"
)

func TestIdle(t *testing.T) {
	g := New().Create([]byte("g"), stream.MinID, 0)
	c := g.AddConsumer([]byte("c"), 100)
	if g.Idle() || g.home.AskedMS(g) != 100 {
		t.Errorf("a group of which nothing was said: idle %t, asked %d", g.Idle(), g.home.AskedMS(g))
	}
	g.SetAskedMS(50)
	g.SetIdle(500)
	if !g.Idle() || g.home.AskedMS(g) != 100 {
		t.Errorf("idle %t, asked %d", g.Idle(), g.home.AskedMS(g))
	}
	c.SeenMS = 501
	if g.Idle() {
		t.Error("idle although a consumer asked")
	}
	g.DeleteConsumer([]byte("c"))
	if g.Idle() || g.home.AskedMS(g) != 501 {
		t.Errorf("without the consumer: idle %t, asked %d", g.Idle(), g.home.AskedMS(g))
	}
	g.SetIdle(600)
	g.SetAskedMS(601)
	if g.Idle() {
		t.Error("idle although it was said that somebody asked")
	}
	g.SetIdle(0)
	if g.Idle() {
		t.Error("idle although that was taken back")
	}
}

func TestNeeds(t *testing.T) {
	g := New().Create([]byte("g"), stream.ID{MS: 5}, 0)
	c := g.AddConsumer([]byte("c"), 1)
	g.Put(stream.ID{MS: 3}, c, 1, 1)
	g.PassOver(stream.ID{MS: 7})
	for ms, want := range map[uint64]bool{2: false, 3: true, 5: false, 6: true, 7: false, 8: true} {
		if got := g.Needs(stream.ID{MS: ms}); got != want {
			t.Errorf("Needs(%d) is %t", ms, got)
		}
	}
}
