package group

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// fsm is the side of a group that Raft's goroutine for committed entries calls.
type fsm struct{ g *Group }

var _ raft.BatchingFSM = fsm{}

// applied says how much of the log is in the state, apart from what the leader carried out in advance.
type applied struct {
	mu    longLock // held while entries are applied, a snapshot restored or the state built anew
	index uint64   // of the newest entry seen
	chain store.Chain
	waits []*pendingSnapshot
	part  journal.Part // during inherit

	dropped uint64 // this process's frames up to here went with a freed state, and are applied like others
}

// pendingSnapshot is a snapshot whose position in the log is not known yet.
type pendingSnapshot struct {
	committed *fateWaiter
	last      uint64 // the frame that ends it, if that is not committed; else 0
	at        chan store.Position
}

// Apply implements raft.FSM.
func (f fsm) Apply(log *raft.Log) any { return f.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch implements raft.BatchingFSM.
func (f fsm) ApplyBatch(logs []*raft.Log) []any {
	g := f.g
	select {
	case <-g.started:
	case <-g.closing:
		return make([]any, len(logs))
	}
	g.batch.Store(logs[0].Index)
	defer g.batch.Store(0)
	defer g.fsmProgress.advance(logs[len(logs)-1].Index)
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	for _, log := range logs {
		if g.Err() != nil {
			break
		}
		if log.Type == raft.LogConfiguration {
			g.configured.Store(log.Index)
		}
		if log.Type != raft.LogCommand {
			continue
		}
		err := g.reload()
		if err == nil && log.Index <= g.applied.index {
			continue // the state came with a snapshot that reaches further than Raft knows
		}
		if err == nil && g.Lack() == nil {
			err = g.apply(log)
		}
		if err != nil {
			g.fatal(fmt.Errorf("apply log entry %d of term %d: %w", log.Index, log.Term, err))
			break
		}
		if g.Lack() != nil {
			g.applied.index = max(g.applied.index, log.Index)
			continue
		}
		g.reached.Store(g.applied.index)
	}
	return make([]any, len(logs))
}

// apply takes one committed entry.
func (g *Group) apply(log *raft.Log) error {
	if log.Data == nil { // see Options.LeanLogs
		whole := new(raft.Log) // the batch would keep the data of log in memory
		if err := g.logs.GetLog(log.Index, whole); err != nil {
			return err
		}
		log = whole
	}
	e, err := store.DecodeEntry(log.Data)
	if err != nil {
		return err
	}
	g.applying.Store(log.Index)
	a := &g.applied
	if !a.chain.Counts(&e) {
		if e.Proposer == g.proposer {
			g.proposals.lose(e.Last) // it is void
			g.event(event{kind: failed})
		}
		a.index = log.Index
		return nil
	}
	own := e.Proposer == g.proposer && (e.Last > a.dropped || e.Kind != store.EntryFrames)
	if own && e.Kind == store.EntryFrames {
		// It was carried out when it was proposed, and nothing after it can have been lost: the chain holds.
		a.index = log.Index
		g.reached.Store(a.index) // before anybody is told that it was done
		g.frameIndex.note(e.Last, a.index)
		g.proposals.done(e.Last)
		a.frozen(e.Last)
		return nil
	}
	if !own && e.Kind == store.EntryStart {
		g.host.Lead(false) // Raft may not have said so yet. What was being carried out is among the proposals then
	}
	if g.proposals.unclean() {
		if err := g.rebuild(); err != nil || a.index >= log.Index || g.Lack() != nil {
			return err
		}
	}
	a.index = log.Index
	if e.Kind == store.EntryFrames {
		return g.suspendOn(lackAt(log.Index, g.host.Commit(e.Ops)))
	}
	if e.Kind == store.EntrySplit {
		if err := g.applySplit(&e, log.Index); err != nil || g.Lack() != nil {
			g.event(event{kind: failed})
			return err
		}
	}
	if own {
		g.event(event{kind: started, seq: e.Last, term: log.Term})
	}
	return nil
}

// rebuild builds the state again from the newest snapshot and the log, up to the newest entry seen. What was carried out in advance and is not in the
// log is lost, and its clients are told so.
func (g *Group) rebuild() error {
	g.host.Lead(false)
	g.proposals.lose(g.proposals.last())
	g.applied.waits = nil
	if err := g.host.Restore(g.load); err != nil {
		return g.suspendOn(fmt.Errorf("build the state anew from the log: %w", err))
	}
	g.resume()
	g.proposals.clean()
	g.unloaded.Store(false)
	g.reached.Store(g.applied.index)
	g.counters.rebuilds.Add(1)
	return nil
}

// load builds a state from the newest snapshot and the log behind it. Meanwhile Raft may finish another snapshot and drop the old one with its log;
// then load begins again.
func (g *Group) load(into journal.State) error {
	for {
		newest := g.newestSnapshot()
		if err := g.loadNewest(into); err == nil || g.newestSnapshot() == newest {
			return err
		}
	}
}

func (g *Group) loadNewest(into journal.State) error {
	at, snapshot, err := g.loadBase(into, g.applied.part)
	if err != nil {
		return err
	}
	if g.Lack() != nil { // the chain was not followed meanwhile
		defer func() { g.applied.chain = at.Chain }()
	}
	upTo := g.applied.index
	if at.Index > upTo { // one that another node sent, and Raft is about to restore
		g.applied.index, g.applied.chain = at.Index, at.Chain
	}
	if at.Index >= upTo {
		return nil
	}
	// Between the place of its state and its index a snapshot has entries of Raft's own only, and the log may begin behind them.
	replay := store.Replay{Into: into, Chain: at.Chain, Passed: g.notePassed}
	err = g.logs.Entries(max(at.Index, snapshot)+1, upTo, func(log *raft.Log) error {
		return lackAt(log.Index, replay.Entry(log))
	})
	at.Chain = replay.Chain
	return err
}

// loadSnapshot reads the newest snapshot. It returns where its state is in the log, and the index that Raft gave it.
func (g *Group) loadSnapshot(into journal.State) (at store.Position, index uint64, err error) {
	list, err := g.snapshots.List()
	if err != nil || len(list) == 0 {
		return store.Position{}, 0, err
	}
	if err := g.checkReleased(list[0].Index); err != nil {
		return store.Position{}, 0, err
	}
	_, r, err := g.snapshots.Open(list[0].ID)
	if err != nil {
		return store.Position{}, 0, err
	}
	defer func() { _ = r.Close() }()
	at, err = store.ReadPosition(r)
	if err != nil {
		return store.Position{}, 0, err
	}
	return at, list[0].Index, lackAt(list[0].Index+1, into.Restore(r))
}

// checkReleased returns a Lack if the snapshot with this index has given up its bundles.
func (g *Group) checkReleased(index uint64) error {
	if released := g.options.Released; released != nil && released(index) {
		return &Lack{&journal.LackError{Cause: ErrReleased}, index + 1}
	}
	return nil
}

// Restore implements raft.FSM. An error other than a Lack ends the process: Raft would go on
// applying entries to whatever is there.
func (f fsm) Restore(r io.ReadCloser) error {
	g := f.g
	defer func() { _ = r.Close() }()
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	g.host.Lead(false)
	// What was proposed and is still open may be in the snapshot or not.
	g.proposals.doubt(g.proposals.last())
	at, err := store.ReadPosition(r)
	if err == nil {
		g.noteSnapshot()
		err = g.checkReleased(g.snapshotIndex.Load()) // it may have been released since Raft stored it
	}
	if err == nil {
		err = g.host.Restore(func(into journal.State) error { return into.Restore(r) })
	}
	loaded := err == nil
	g.proposals.lose(g.proposals.last())
	if err := g.suspendOn(lackAt(at.Index+1, err)); err != nil {
		err = fmt.Errorf("restore snapshot %s: %w", g.newestSnapshot(), err)
		g.fatal(err)
		return err
	}
	g.proposals.clean()
	g.applied.waits = nil
	g.applied.index, g.applied.chain = at.Index, at.Chain
	if loaded {
		g.resume()
		g.unloaded.Store(false)
		g.reached.Store(at.Index)
	}
	g.configured.Store(g.noteSnapshot())
	g.counters.restores.Add(1)
	return nil
}

// Snapshot implements raft.FSM. The image may hold frames that are not committed yet. Where in the log it belongs, which can be behind the index that
// Raft gives it, is known once they are committed.
func (f fsm) Snapshot() (raft.FSMSnapshot, error) {
	g := f.g
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if g.unloaded.Load() {
		return nil, raft.ErrNothingNewToSnapshot // of the state; the newest snapshot and the log behind it are all that there is of it
	}
	if g.childNeedsLog() {
		return nil, errSplitUnsaved
	}
	fr := &pendingSnapshot{at: make(chan store.Position, 1)}
	img, err := g.host.Freeze(func() { fr.committed, fr.last = g.proposals.await() })
	if err != nil {
		return nil, err
	}
	if fr.last == 0 {
		fr.at <- store.Position{Index: g.applied.index, Chain: g.applied.chain}
	} else {
		g.applied.waits = append(g.applied.waits, fr)
	}
	return &frozenState{g: g, image: img, pending: fr}, nil
}

// frozen tells the snapshots whose last frame was committed just now which position they have.
func (a *applied) frozen(last uint64) {
	kept := a.waits[:0]
	for _, f := range a.waits {
		switch {
		case f.last == last:
			f.at <- store.Position{Index: a.index, Chain: a.chain}
		case f.last > last:
			kept = append(kept, f)
		}
	}
	clear(a.waits[len(kept):])
	a.waits = kept
}

// frozenState is a raft.FSMSnapshot.
type frozenState struct {
	g       *Group
	image   journal.Image
	pending *pendingSnapshot
}

var errLost = errors.New("leadership was lost before all that the snapshot holds was committed")

// Persist implements raft.FSMSnapshot.
func (s *frozenState) Persist(sink raft.SnapshotSink) error {
	select {
	case done := <-s.pending.committed.done:
		if !done {
			return errLost
		}
	case <-s.g.closing:
		return raft.ErrRaftShutdown
	}
	at := <-s.pending.at
	if _, err := sink.Write(at.Encode()); err != nil {
		return err
	}
	return s.image.Write(whileMemoryLasts{s.g, throttled(sink, s.g.logs.Bytes, s.g.closing)})
}

// Release implements raft.FSMSnapshot.
func (s *frozenState) Release() { s.image.Release() }
