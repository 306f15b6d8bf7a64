package clients

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestJobLibrariesRefused: the libraries get their jobs done although each kind of their writes is
// refused once.
func TestJobLibrariesRefused(t *testing.T) { failEachWrite(t, kit.RefusedWrite) }

// TestJobLibrariesInDoubt: the same if each kind of write takes effect once without its reply.
func TestJobLibrariesInDoubt(t *testing.T) {
	suite.VeryLong(t, "a library takes up to two minutes to find a job whose delivery was lost")
	failEachWrite(t, kit.DoubtfulWrite)
}

func failEachWrite(t *testing.T, fault kit.WriteFault) {
	suite.Long(t, "the libraries pause after errors")
	t.Parallel()
	server := kit.StartTCP(t, kit.PlainBinary)
	_, wait := withJobLibraries(t, []string{server.Addr}, func(c *crew) {
		c.jobs, c.proxies = 20, map[string]*kit.FaultProxy{} // two of twenty jobs fail at first, and one is delayed
		for _, role := range []string{"add", "work", "schedule"} {
			proxy := kit.StartFaultProxy(c.T, server, fault)
			c.proxies[role] = proxy
			c.Cleanup(func() { c.Logf("failed writes of the role %s: %v", role, proxy.Faults()) })
		}
		c.addAll()
		if c.library.popped || c.library.popsDue {
			c.finishInRounds()
		} else {
			c.finish(0, 0)
		}
		if len(c.proxies["add"].Faults()) == 0 || c.workerFaults() == 0 {
			c.Error("the producer or the workers met no fault")
		}
	})
	wait()
}

// workerFaults returns how many writes of workers and schedulers have failed.
func (c *crew) workerFaults() int {
	return len(c.proxies["work"].Faults()) + len(c.proxies["schedule"].Faults())
}

// finishInRounds is finish for a library that may lose one job with each failed write. It adds the
// jobs again until a round loses none. That round shows that no fault has stopped a part of the
// library, such as its scheduler.
func (c *crew) finishInRounds() {
	if c.library.scheduler {
		c.start("schedule")
	}
	// A worker that a fault ends may take a job of the next round with it. So a round must be whole
	// only if no write has failed since the round before it began.
	var beforeLastRound, beforeRound int
	mayLose := func() int {
		if faults := c.workerFaults(); faults > beforeLastRound {
			return faults
		}
		return 0
	}
	for w := c.start("work"); ; {
		w, _ = c.supervise(w, func() bool { return c.finished(mayLose()) })
		if c.finished(0) {
			return
		}
		beforeLastRound, beforeRound = beforeRound, c.workerFaults()
		c.mu.Lock()
		clear(c.done)
		c.mu.Unlock()
		c.addAll()
	}
}
