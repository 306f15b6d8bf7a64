package executor

import (
	"time"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

const (
	tickEvery = 100 * time.Millisecond
	// restEvery is the time between ticks on an idle server. On such a server, waking the process
	// costs more than the work of the tick.
	restEvery = time.Second
	// authSeconds is how long a connection may stay unauthenticated if a password is set.
	authSeconds = 10
)

// ticks holds the times of regular work.
type ticks struct {
	node   *session.Node
	clock  *batchClock
	sooner func() // see Options.Sooner

	last time.Time // when periodic last ran
	next time.Time // when periodic is to run next
	// in is the longest sleep until the next run of periodic, even if the clock was set back.
	in time.Duration

	counting bool // stream-stats has streams left to count
}

// NextTick returns how long the loop may sleep: until the next deadline of a waiter or the next
// tick. wait counts from now, the last reading of the clock. The caller holds the lock.
func (ex *Executor) NextTick() (now time.Time, wait time.Duration) {
	now = ex.Now()
	wait = min(ex.ticks.next.Sub(now), ex.ticks.in) // not above ticks.in, if the clock was set back
	if len(ex.parked.due) > 0 {
		wait = min(wait, ex.parked.due[0].due-ex.uptime)
	}
	if len(ex.parked.syncs) > 0 && !ex.replicated { // in a cluster, MoreSettled is called instead
		wait = min(wait, time.Millisecond)
	}
	if len(ex.sieves.behind) > 0 || ex.shedding.behind {
		wait = 0
	}
	if len(ex.tasks.waiting) > 0 {
		wait = min(wait, ex.tasks.until-ex.uptime)
	}
	if until := ex.node.Pause.UntilMS; until > 0 {
		wait = min(wait, time.UnixMilli(until).Sub(now))
	}
	if ex.expiry.next > 0 {
		wait = min(wait, ex.expiry.next-ex.uptime)
	}
	if ex.spill.Active() {
		wait = min(wait, ex.spill.Next()-max(ex.uptime, 0))
	}
	if !ex.loading {
		wait = ex.timed.nextDue(now, wait)
	}
	return now, max(ex.nextPieces(wait), 0)
}

// Tick does the work that depends on time alone: deadlines of waiters, expiry, statistics, idle
// clients, automatic rewrites. The caller holds the lock and has called BeginBatch.
func (ex *Executor) Tick() {
	if !ex.loading {
		ex.timed.tick()
	}
	ex.tickPieces()
	ex.serveReady()
	ex.sieves.tick()
	ex.tickWaiters()
	ex.tickOrphans()
	ex.tasks.tick()
	ex.sentinel.tick()
	ex.standalone.tick()
	if len(ex.parked.syncs) > 0 {
		ex.tickSyncs()
	}
	if p := ex.node.Pause.UntilMS; p > 0 && p <= ex.nowMS {
		ex.resumePaused()
	}
	if ex.expiry.next > 0 && ex.expiry.next <= ex.uptime {
		ex.expiry.expireSome()
	}
	if now := ex.batchStart; !now.Before(ex.ticks.next) || ex.ticks.next.Sub(now) > ex.ticks.in {
		second := now.Unix() != ex.ticks.last.Unix()
		if ex.ticks.last.UnixMilli()-now.UnixMilli() >= minJumpMS {
			ex.parked.wakeAll() // a RATE counts from now, so blocked readers must not wait for the old time
		}
		ex.ticks.last = now
		ex.periodic(second)
		ex.ticks.in = ex.tickAfter()
		ex.ticks.next = now.Add(ex.ticks.in)
	}
	ex.shedding.tick()
	if ex.spill.Active() && !ex.stopping {
		ex.spill.Tick()
	}
	ex.serveReady()
	ex.node.Tracking.Flush()
}

// tickAfter returns the time from this tick to the next. It is longer once the averages of Stats
// are zero and no key is about to expire.
func (ex *Executor) tickAfter() time.Duration {
	if !ex.node.Stats.Quiet() {
		return tickEvery
	}
	if len(ex.orphans) > 0 || ex.ticks.counting || ex.sentinel.switchDue != 0 {
		return tickEvery
	}
	after := restEvery
	for _, sh := range ex.shards {
		if due, ok := sh.Machine.NextExpiry(); ok {
			after = min(after, time.Duration(due-ex.nowMS)*time.Millisecond)
		}
	}
	return max(after, tickEvery)
}

// stir makes an idle server go back from slow ticks to normal ticks. It is called on activity.
func (t *ticks) stir() {
	if t.in <= tickEvery {
		return
	}
	t.in = tickEvery
	t.node.Stats.Tick(t.clock.nowMS) // keep the idle time out of the next averages
	if next := t.clock.batchStart.Add(tickEvery); next.Before(t.next) {
		t.next = next
		t.sooner()
	}
}

// periodic does the regular work of a tick. second is true if a new second has begun.
func (ex *Executor) periodic(second bool) {
	ex.node.Stats.Tick(ex.nowMS)
	if ex.loading { // nothing expires or is saved while the state is being read
		if second {
			ex.closeIdle()
		}
		return
	}
	for _, sh := range ex.shards {
		sh.Machine.Rest(ex.nowMS)
	}
	ex.holds.review(ex.shards)
	ex.countStreams()
	ex.takeRates()
	ex.watchMemory()
	ex.spill.Review()
	ex.space.SaveEarly()
	ex.shedding.review(ex.saver.Running() != nil)
	ex.trimLog.tick(ex.uptime)
	ex.expiry.expireSome()
	if second {
		ex.closeIdle()
		ex.disk.evictLoads()
		ex.saver.Tick()
		ex.sources.Tick(ex.batchStart)
	}
}

// watchMemory records the peak, and lets the memory watch measure the heap.
func (ex *Executor) watchMemory() {
	used := ex.memory.Used()
	ex.node.Stats.Memory(used)
	ex.memory.Tick(used, ex.uptime)
	ample := !ex.memory.NearFull() && ex.memory.Stage() == room.Ample
	for _, sh := range ex.shards {
		sh.Machine.Ample = ample
	}
	shrinkScripts(ex.node.Scripts, ex.memory)
}

// countedAtOnce is how many keys one tick looks at for stream-stats. This takes a millisecond or
// two.
const countedAtOnce = 20_000

// countStreams makes the machines count their streams if stream-stats is on, and stop counting if
// it is off.
func (ex *Executor) countStreams() {
	ex.ticks.counting = false
	for _, sh := range ex.shards {
		if !ex.node.Settings.StreamStats() {
			sh.Machine.StopCounting()
		} else if !ex.ticks.counting && !sh.Dividing() { // one shard after another
			ex.ticks.counting = sh.Machine.CountStreams(countedAtOnce)
		}
	}
}

// ratedAtOnce is the number of measured queues after which a tick leaves the rates of further
// shards to the next tick.
const ratedAtOnce = 1000

// takeRates lets the shards note the rates of their queues, for XRATES.
func (ex *Executor) takeRates() {
	measured := 0
	for _, sh := range ex.shards {
		if sh.Dividing() {
			continue
		}
		if measured += streams.TakeRates(sh.Machine, ex.nowMS); measured >= ratedAtOnce {
			return
		}
	}
}

// closeIdle closes clients that were idle for `timeout` seconds, and clients that did not
// authenticate in time.
func (ex *Executor) closeIdle() {
	timeout := ex.node.Settings.Timeout()
	needAuth := ex.node.NeedsPassword()
	if timeout == 0 && !needAuth {
		return
	}
	for _, s := range ex.node.Clients.All() {
		idle := (ex.nowMS - max(s.LastMS, s.CreatedMS)) / 1000
		switch {
		case s.Waits() || s.Monitor || s.Subs.Count() > 0 || s.Upstream.Pending > 0 || s.Forwarded() || s.InProcess:
		case timeout > 0 && idle > timeout:
			s.Conn.Close("idle for longer than timeout", true)
		case needAuth && !s.Authenticated && (ex.nowMS-s.CreatedMS)/1000 > authSeconds:
			s.Conn.Close("did not authenticate in time", true)
		}
	}
}
