package loop_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/loop"
)

// crowdedGroup refuses writes while full is set.
type crowdedGroup struct {
	group
	full atomic.Bool
}

func (g *crowdedGroup) Ready() error {
	if g.full.Load() {
		return journal.ErrOverloaded
	}
	return nil
}

// TestPipelineIsRefusedAsAWhole: go-redis sends a whole pipeline again if its first command was
// refused because of load. So the commands after it must be refused too, even if there is room
// again. Commands that the client sends after it has read the refusal are carried out.
func TestPipelineIsRefusedAsAWhole(t *testing.T) {
	for hang := time.Now().Add(patience); !refuseAsAWhole(t); {
		if time.Now().After(hang) {
			t.Fatal("no pipeline was answered within the time of a refusal")
		}
	}
}

// refuseAsAWhole reports false if the machine was so slow that the refusal may have expired.
func refuseAsAWhole(t *testing.T) (judged bool) {
	r := newRigOf(t, rigOptions{loops: 1, replicated: true})
	g := &crowdedGroup{}
	r.ex.Join(g)
	r.ex.Replica(0).Lead(true)
	g.full.Store(true)
	c := r.client()
	const full = "-TRYAGAIN too many writes wait to be replicated"
	first, rest := requests("INCR n"), requests("INCR n", "GET n", "MULTI", "INCR n", "EXEC", "PUBLISH c m", "INCR n")
	began := time.Now()
	c.raw(first + rest[:5])
	c.want(full)
	g.full.Store(false)
	time.Sleep(2 * loop.RefusalPause) // a pause in the middle of a request does not count
	c.raw(rest[5:])
	want := []string{full, "$-1", "+OK", "+QUEUED", full, full, full}
	var got []string
	for range want {
		got = append(got, c.read())
	}
	if time.Since(began) >= loop.MaxRefusalTime {
		return false
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := c.again("INCR", "n"); got != ":1" {
		t.Errorf("sent again: %s", got)
	}
	return true
}
