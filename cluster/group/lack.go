package group

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/internal/journal"
)

// A replica that lacks a bundle cannot apply the entry that needs it. It must not block Raft,
// because the majority may need its log and its vote. So it frees its state, and goes on storing
// entries without applying them. It also skips the entry that begins a term, so it never serves as
// the leader. The node calls Retry when the bundle or a newer snapshot has arrived. A replica
// that lacks the memory for its state does the same.

// Lack says why a replica applies no entries.
type Lack struct {
	*journal.LackError
	Index uint64 // a snapshot of at least this index ends the Lack
}

// Error hides the embedded method, so that only the pointer is an error.
func (l *Lack) Error() string { return l.LackError.Error() }

// lackAt adds the index of a log entry to a journal.LackError, and passes other errors on.
func lackAt(index uint64, err error) error {
	if lack, ok := errors.AsType[*journal.LackError](err); ok {
		return &Lack{lack, index}
	}
	return err
}

// Lack returns why this replica applies no entries, or nil.
func (g *Group) Lack() *Lack { return g.lack.Load() }

// suspendOn frees the state if err is a Lack, and returns other errors. The caller holds
// applied.mu.
func (g *Group) suspendOn(err error) error {
	lack, ok := errors.AsType[*Lack](err)
	if !ok {
		return err
	}
	g.reached.Store(0)
	g.unloaded.Store(true)
	g.lack.Store(lack)
	if err := g.host.Restore(nil); err != nil {
		return err
	}
	g.proposals.clean()
	return nil
}

// Suspend frees the state of a follower, and gives it a Lack with that cause.
func (g *Group) Suspend(cause error) {
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if g.unloaded.Load() {
		return
	}
	if err := g.unload(); err != nil {
		g.fatal(err)
	} else if g.unloaded.Load() {
		g.lack.Store(&Lack{&journal.LackError{Cause: cause}, g.applied.index + 1})
	}
}

// whileMemoryLasts ends a snapshot once the replica lacks memory, because its image retains the state
// that was to be freed.
type whileMemoryLasts struct {
	g  *Group
	to io.Writer
}

// Write implements io.Writer.
func (w whileMemoryLasts) Write(p []byte) (int, error) {
	if lack := w.g.Lack(); lack != nil && errors.Is(lack, journal.ErrNoMemory) {
		return 0, journal.ErrNoMemory
	}
	return w.to.Write(p)
}

// resume ends a Lack, because the state is complete again. The caller holds applied.mu.
func (g *Group) resume() {
	if g.lack.Swap(nil) != nil {
		g.event(event{kind: failed}) // the entry that begins this node's term may have been skipped
	}
}

// Retry builds the state of a replica with a Lack from the newest snapshot and the log.
func (g *Group) Retry() {
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if g.Lack() == nil {
		return
	}
	if err := g.rebuild(); err != nil {
		g.fatal(err)
	}
}

// Adopt stores a leader's snapshot if that ends this replica's Lack. The log has the snapshot's
// last entry, so Raft sees it like a local snapshot after which the log was not compacted.
func (g *Group) Adopt(m *raft.InstallSnapshotRequest, data io.Reader) error {
	if lack := g.Lack(); lack == nil || m.LastLogIndex < lack.Index || m.LastLogIndex <= g.snapshotIndex.Load() {
		return nil
	}
	members := raft.DecodeConfiguration(m.Configuration)
	sink, err := g.snapshots.Create(m.SnapshotVersion, m.LastLogIndex, m.LastLogTerm, members, m.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := io.CopyN(sink, data, m.Size); err != nil {
		return errors.Join(fmt.Errorf("receive snapshot %s: %w", sink.ID(), err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	g.noteSnapshot()
	return nil
}
