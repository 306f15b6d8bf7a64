package loop_test

import (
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
	r := newRigOf(t, rigOptions{loops: 1, replicated: true})
	g := &crowdedGroup{}
	r.ex.Join(g)
	r.ex.Replica(0).Lead(true)
	g.full.Store(true)
	c := r.client()
	const full = "-TRYAGAIN too many writes wait to be replicated"
	first, rest := requests("INCR n"), requests("INCR n", "GET n", "MULTI", "INCR n", "EXEC", "PUBLISH c m", "INCR n")
	c.raw(first + rest[:5])
	c.want(full)
	g.full.Store(false)
	time.Sleep(2 * loop.RefusalPause) // a pause in the middle of a request does not count
	c.raw(rest[5:])
	for _, want := range []string{full, "$-1", "+OK", "+QUEUED", full, full, full} {
		c.want(want)
	}
	if got := c.again("INCR", "n"); got != ":1" {
		t.Errorf("sent again: %s", got)
	}
}
