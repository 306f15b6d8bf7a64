package group

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// event is something that manageLeadership has to know.
type event struct {
	kind  eventKind
	seq   uint64         // started: of the entry
	term  uint64         // likewise
	left  chan<- uint64  // leave: gets the last sequence number handed out, 0 if this node does not lead
	split *journal.Split // stay: logged first, if the term is still term
}

type eventKind uint8

const (
	won     eventKind = iota // Raft says that this node leads
	lost                     // it does not any more
	failed                   // Raft did not take an entry of this term
	started                  // the entry that begins the term is applied, and all before it
	leave                    // nothing more shall be carried out: the leadership is about to be handed over
	stay                     // that failed
	deposed                  // another node leads in term, and Raft cannot say so
)

// inbox holds events until manageLeadership takes them. Nobody who leaves an event waits: manageLeadership may be waiting for them.
type inbox struct {
	mu   sync.Mutex
	list []event
	kick chan struct{}
}

func (g *Group) event(e event) {
	g.inbox.mu.Lock()
	g.inbox.list = append(g.inbox.list, e)
	g.inbox.mu.Unlock()
	kick(g.inbox.kick)
}

func (b *inbox) take() []event {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := b.list
	b.list = nil
	return list
}

// watchRaft takes what Raft says of leadership as soon as it says it: Raft's main goroutine waits for that.
func (g *Group) watchRaft() {
	for {
		select {
		case leads := <-g.notify:
			was := g.raftLeads.Swap(leads)
			if leads {
				g.counters.elections.Add(1)
				if !g.HandedIn(g.raft.CurrentTerm()) {
					g.counters.failovers.Add(1)
				}
				g.event(event{kind: won})
			} else {
				if was {
					g.counters.lost.Add(1)
				}
				g.event(event{kind: lost})
			}
		case <-g.closing:
			return
		}
	}
}

// leadership is what manageLeadership knows of this node's term as leader.
type leadership struct {
	g     *Group
	seq   uint64 // of the entry that begins the term, 0: none was proposed
	again *time.Timer
	won   time.Time   // when the term began, zero: its leader was logged
	doubt *time.Timer // runs while waits > 0
	waits uint64      // clients wait for the fate of what was appended up to here
	more  uint64      // and up to here since doubt was started
}

// manageLeadership is the goroutine that begins and ends this node's terms as leader. A term begins with an entry of its own. When that entry is
// applied, so is everything before it, and every node knows: what earlier leaders proposed is before it in the log, or never will be in the log.
func (g *Group) manageLeadership() {
	l := leadership{g: g, again: stopped(), doubt: stopped()}
	for {
		select {
		case <-g.inbox.kick:
			for _, e := range g.inbox.take() {
				l.take(e)
			}
		case <-l.again.C:
			if g.raftLeads.Load() {
				l.begin()
			}
		case <-l.doubt.C:
			g.proposals.doubt(l.waits)
			l.waits = 0
			l.await(l.more)
		case <-g.closing:
			l.again.Stop()
			l.doubt.Stop()
			return
		}
	}
}

// stopped returns a timer that does not run.
func stopped() *time.Timer {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return t
}

func (l *leadership) take(e event) {
	switch e.kind {
	case won:
		l.end()
		l.won = time.Now()
		l.begin()
	case lost:
		l.end()
	case deposed:
		if term := l.g.term.Load(); term != 0 && term < e.term {
			l.end()
			l.g.proposals.doubt(l.g.proposals.last())
		}
	case failed:
		l.end()
		l.again.Reset(startRetryDelay)
	case started:
		if e.seq == l.seq && l.g.raftLeads.Load() {
			l.lead(e.term)
		}
	case leave:
		if !l.g.leading.Load() {
			e.left <- 0
			return
		}
		l.seq = 0
		l.g.leading.Store(false)
		l.g.host.Lead(false)
		e.left <- max(l.g.proposals.last(), 1)
	case stay:
		if e.term != l.g.term.Load() {
			e.split = nil
		}
		if l.seq == 0 && l.g.raftLeads.Load() {
			l.beginWith(e.split)
		}
	}
}

// begin proposes the entry that begins the term, once Raft was given all that waits from the last term: after a handover that failed that may be
// much.
func (l *leadership) begin() {
	if checked := l.g.options.ClockChecked; checked != nil && !checked() && time.Since(l.won) < clockTimeout {
		l.again.Reset(startRetryDelay)
		return
	}
	l.beginWith(nil)
}

// beginWith is begin with a split entry instead, unless split is nil. That entry is void if another
// leader has come between.
func (l *leadership) beginWith(split *journal.Split) {
	g := l.g
	l.again.Stop()
	prev := g.proposals.lastTaken()
	l.seq = g.proposals.start()
	if l.seq == 0 {
		l.again.Reset(startRetryDelay)
		return
	}
	e := store.Entry{Kind: store.EntryStart, Proposer: g.proposer, Last: l.seq}
	if split != nil {
		e.Kind, e.Prev, e.Ops = store.EntrySplit, prev, store.SplitOps(*split)
	}
	g.proposing.Lock()
	f := g.raft.Apply(e.Encode(), 0)
	g.proposing.Unlock()
	g.running.Go(func() {
		if err := g.Wait(f); err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
			g.entryFailed(err)
		}
	})
}

// lead has the host carry commands out, unless another leader's term has begun in the log: Raft may not have said so yet.
func (l *leadership) lead(term uint64) {
	g := l.g
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if g.applied.chain.Proposer != g.proposer || g.unloaded.Load() {
		return
	}
	g.term.Store(term)
	g.leading.Store(true)
	g.host.Lead(true)
	if !l.won.IsZero() {
		g.logLeaderChange(time.Since(l.won))
		l.won = time.Time{}
	}
}

// entryFailed is called when Raft did not take an entry.
func (g *Group) entryFailed(err error) {
	if errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		g.options.Peers.Handover() // Raft may be waiting for replication to a node that is gone: see there
	}
	g.event(event{kind: failed})
}

// end stops the host from carrying commands out. What Raft was given may still be committed, which the log will show; clients wait for that for a
// while.
func (l *leadership) end() {
	g := l.g
	l.again.Stop()
	l.seq = 0
	g.term.Store(0)
	g.leading.Store(false)
	g.host.Lead(false)
	g.proposals.cut()
	l.await(g.proposals.last())
	g.restoreClean()
}

// await answers what is open up to seq with "in doubt" if the log has not shown its fate in time.
func (l *leadership) await(seq uint64) {
	if l.more = max(l.more, seq); l.waits > 0 || l.more <= l.g.proposals.settled.Load() {
		return
	}
	l.waits = l.more
	l.doubt.Reset(doubtAfter)
}

// restoreClean builds the state again if proposals say that it has to be.
func (g *Group) restoreClean() {
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if !g.proposals.mustRebuild() {
		return
	}
	if err := g.rebuild(); err != nil {
		g.fatal(err)
	}
}

// propose gives Raft what waits, one entry at a time. Several goroutines run it.
func (g *Group) propose() {
	for {
		f, size, ok := g.next()
		if !ok {
			return
		}
		err := g.Wait(f)
		g.counters.inFlight.Add(-size)
		if err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
			g.entryFailed(err)
		}
	}
}

// next waits for something to propose.
func (g *Group) next() (f raft.ApplyFuture, size int64, ok bool) {
	for {
		if f, size := g.proposeNext(); f != nil {
			return f, size, true
		}
		select {
		case <-g.proposals.work:
		case <-g.closing:
			return nil, 0, false
		}
	}
}

func (g *Group) proposeNext() (f raft.ApplyFuture, size int64) {
	g.proposing.Lock()
	defer g.proposing.Unlock()
	if g.counters.inFlight.Load() > 0 && g.proposals.queued.Load() < overlapBytes {
		return nil, 0 // the goroutine that waits for the entry in flight takes these frames next
	}
	e, ok := g.proposals.take(g.proposer)
	if !ok {
		return nil, 0
	}
	data := e.Encode()
	size = int64(len(data))
	g.counters.entries.Add(1)
	g.counters.bytes.Add(size)
	g.counters.inFlight.Add(size)
	return g.raft.Apply(data, 0), size
}

// proveLeadership shows, for replies that only read, that this node still leads. One proof serves all who asked before it began.
func (g *Group) proveLeadership() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	g.running.Go(func() {
		<-g.closing
		cancel()
	})
	for {
		select {
		case <-g.proposals.asked:
		case <-g.closing:
			return
		}
		term := g.term.Load()
		seq, ok := g.proposals.unconfirmed()
		if !ok {
			continue
		}
		began := time.Now()
		within, done := context.WithTimeout(ctx, g.options.Timing.Election) // those that it asks may not be of the group any more
		err := g.options.Peers.Confirm(within, g.raft)
		done()
		g.counters.barrier(began, err)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil && term != 0 && g.raft.CurrentTerm() == term:
			g.proposals.confirmed(seq) // nobody else has led since the term began
		case g.leading.Load():
			// It was not shown either that another node leads; when one does, what waits is refused.
			time.AfterFunc(startRetryDelay, func() { kick(g.proposals.asked) })
		}
	}
}
