package loop

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
)

// probeEvery is how often the sockets of laggards are checked for progress.
const probeEvery = 100 * time.Millisecond

// minFreedShare is the part of the memory limit that dropWorkers frees before it measures again.
const minFreedShare = 50

// laggards are the connections of a loop whose socket was full, and that have not caught up since.
// Except for add, the caller of each method holds the executor's lock.
type laggards struct {
	l        *Loop // set with the first laggard
	list     []*conn
	reviewed time.Time
	probed   time.Time
	searched int64 // the Loop.turn of the last search for stalled readers
	stalls   bool  // the last probe has found a reader for DropStalled
	wanted   bool  // another goroutine has called DropStalled

	stalled []memwatch.StalledReader // at the last probe; other goroutines must not read the connections
}

// lag is the progress of a laggard.
type lag struct {
	listed  bool
	since   time.Time // when the client last took something
	unacked int       // bytes in the socket at the last probe; -1: it was written to since
	bytes   int       // unsent output when memory was last critical, or when the lag began
}

// add notes that the socket of c has just become full.
func (g *laggards) add(c *conn) {
	if !c.lag.listed {
		c.lag = lag{listed: true, bytes: c.waiting()}
		g.l = c.l
		g.list = append(g.list, c)
	}
	c.lag.since = time.Now()
	c.lag.unacked = -1
}

// review disconnects laggards that are about to take the last memory of the process.
func (g *laggards) review() {
	if len(g.list) == 0 {
		return
	}
	now, memory := time.Now(), g.l.executor.Memory()
	if now.Sub(g.reviewed) < time.Millisecond && !g.wanted {
		return
	}
	g.reviewed = now
	if now.Sub(g.probed) >= probeEvery {
		g.probe(now)
	}
	memory.WatchReaders(g)
	if g.wanted {
		g.DropStalled()
	}
	if g.endangers(imageBytes) {
		g.dropGrowing(now)
	}
	for g.endangers(imageBytes) {
		if !g.dropWorkers(now) {
			break
		}
	}
}

// imageBytes stands for the size of an image, which may retain any amount.
const imageBytes = math.MaxInt64 / 2

// endangers reports whether the counted output and so many more bytes endanger the process.
func (g *laggards) endangers(uncounted int64) bool {
	return room.Replies.InMemory(g.l.executor.Memory().OutputStage(uncounted)) == room.Stops
}

// probe forgets the clients that have caught up, and notes the progress of the others. A socket
// with a large buffer becomes writable only after much was taken.
func (g *laggards) probe(now time.Time) {
	g.probed = now
	g.list = slices.DeleteFunc(g.list, func(c *conn) bool {
		c.lag.listed = c.owes()
		return !c.lag.listed
	})
	g.stalled = g.stalled[:0]
	for _, c := range g.list {
		left, err := unacknowledged(c.fd)
		if err == nil && left < c.lag.unacked {
			c.lag.since = now
		}
		c.lag.unacked = left
		if c.retainsMuch() && c.stalled(now) {
			g.stalled = append(g.stalled, memwatch.StalledReader{
				ID:        c.s.ID,
				Pause:     now.Sub(c.lag.since),
				Bytes:     int64(c.retainedBytes()),
				Image:     c.readsImage(),
				OwesWrite: c.owesWrite(),
			})
		}
	}
	g.stalls = slices.ContainsFunc(g.stalled, func(r memwatch.StalledReader) bool { return !r.OwesWrite })
}

// Stalled returns this loop's part of memwatch.StalledReaders.
func (g *laggards) Stalled() []memwatch.StalledReader { return g.stalled }

// dropGrowing disconnects the clients that back pressure does not stop: those with much output that
// still grows, and stalled readers of an image.
func (g *laggards) dropGrowing(now time.Time) {
	total, shared := 0, 0
	for _, c := range g.list {
		total += c.waiting()
		shared += max(c.waiting()-c.outputBytes, 0)
	}
	stops := g.endangers(int64(shared))
	g.drop(func(c *conn) bool {
		before := c.lag.bytes
		c.lag.bytes = c.waiting()
		pauses := c.mayWait() && c.unasked > c.lag.bytes/2
		grows := !pauses && c.lag.bytes > max(before, 2*keepOut) && c.lag.bytes >= total/len(g.list)
		return stops && grows || c.givesWay(now) && c.readsImage()
	})
}

// dropWorkers disconnects the largest stalled clients whose output answers a write, and reports
// whether there were any. It is the last resort, because the data that they have removed is lost.
func (g *laggards) dropWorkers(now time.Time) bool {
	var stalled []*conn
	uncounted := 0
	for _, c := range g.list {
		if c.owesWrite() && c.retainsMuch() && c.stalled(now) {
			stalled = append(stalled, c)
			uncounted += max(c.retainedBytes()-c.outputBytes, 0)
		}
	}
	if !g.endangers(int64(uncounted)) {
		stalled = slices.DeleteFunc(stalled, func(c *conn) bool { return !c.readsImage() })
	}
	if len(stalled) == 0 {
		return false
	}
	slices.SortFunc(stalled, func(a, b *conn) int { return cmp.Compare(b.retainedBytes(), a.retainedBytes()) })
	chosen := map[*conn]bool{}
	lacking := g.l.executor.Memory().OwnBudget().Limit / minFreedShare
	for i := 0; i < len(stalled) && lacking >= 0; i++ {
		chosen[stalled[i]] = true
		lacking -= int64(stalled[i].retainedBytes())
	}
	return g.drop(func(c *conn) bool { return chosen[c] })
}

// DropStalled implements memwatch.Readers.
func (g *laggards) DropStalled() bool {
	if !g.l.running { // the connections belong to the loop's goroutine
		if g.stalls && !g.wanted {
			g.wanted = true
			g.l.Wake()
		}
		return false
	}
	g.wanted, g.stalls = false, false
	if g.searched == g.l.turn || !g.l.executor.Memory().ProcessFull() {
		return false
	}
	g.searched = g.l.turn
	now := time.Now()
	return g.drop(func(c *conn) bool { return c.givesWay(now) })
}

// Dropping implements memwatch.Readers.
func (g *laggards) Dropping() bool { return g.wanted }

// givesWay reports whether a laggard is disconnected before a write is refused. The client can
// repeat its commands, because they have only read.
func (c *conn) givesWay(now time.Time) bool {
	return !c.owesWrite() && c.retainsMuch() && c.stalled(now)
}

func (c *conn) retainsMuch() bool { return c.goesOn() || c.waiting() > keepOut }

// retainedBytes estimates the memory of the unsent output.
func (c *conn) retainedBytes() int { return c.waiting() + c.laterKeeps + c.queueKeeps }

// drop disconnects the chosen laggards, and reports whether there were any.
func (g *laggards) drop(chosen func(*conn) bool) (dropped bool) {
	for _, c := range g.list {
		if c.owes() && !c.closeNow && chosen(c) {
			c.dropSlow("it does not read its replies, and the server needs their memory")
			c.dropOutput()
			dropped = true
		}
	}
	if dropped {
		g.l.executor.Memory().ReadersDropped()
	}
	return dropped
}

// stalled reports whether a laggard has neither read nor sent for too long. It asks the socket
// again, because the pause may have been the server's.
func (c *conn) stalled(now time.Time) bool {
	limit := c.l.executor.Memory().MaxStall()
	if !c.wantOut || c.lag.unacked < 0 || now.Sub(c.lag.since) < limit || now.Sub(c.came) < limit {
		return false
	}
	left, err := unacknowledged(c.fd)
	return err != nil || left >= c.lag.unacked
}

// readsImage reports whether the reply under way retains more memory as the data changes.
func (c *conn) readsImage() bool {
	return slices.ContainsFunc(c.later, func(p part) bool {
		_, text := p.gap.Rest.(*resp.Bytes)
		return !text
	})
}
