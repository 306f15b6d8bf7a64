package restore

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types" // a state has values of all types
)

// Options are common to all commands that read a backup.
type Options struct {
	Report
	Databases int    // number of databases of the server that wrote the backup
	Scratch   string // where temporary bundles go; "": the system's temporary directory

	// These apply if limits would remove restored data at once. KeepAll turns those limits off.
	// Otherwise Strict makes the restore fail.
	Strict, KeepAll bool
}

// shard is a state with its slots.
type shard struct {
	*machine.Machine
	own slots.Set
}

// builder builds the states of a backup.
type builder struct {
	Options
	*bundleCache
	choice    *Choice    // nil: all keys are wanted
	deletions *deletions // nil: they are not watched
	// take returns the slots to keep from the state of a track, or from a snapshot if the track is
	// nil. The field is nil if all slots are kept.
	take func(*backup.Track) slots.Set

	shards []shard // the result if choice is nil
	keys   []*Key  // the result if choice is not nil
}

func (b *builder) reset() {
	b.shards, b.keys = nil, nil
	clear(b.states)
}

func (b *builder) newState() *machine.Machine {
	m := machine.New(b.Databases)
	m.UseBundles(b.bundleCache)
	b.states[m] = true
	return m
}

// finish drops the slots that come from a newer state, and passes the rest to done. t is the track
// that has built m, or nil for a snapshot.
func (b *builder) finish(m *machine.Machine, own slots.Set, t *backup.Track) error {
	if b.take == nil || subtract(own, b.take(t)) == nil {
		b.done(m, own)
		return nil
	}
	delete(b.states, m)
	own = intersect(own, b.take(t))
	if own == nil {
		return nil
	}
	kept := m.EmptyCopy()
	b.states[kept] = true
	err := m.MoveKeys(kept, own)
	b.done(kept, own)
	return err
}

// done adds a finished state to the result.
func (b *builder) done(m *machine.Machine, own slots.Set) {
	had := len(b.keys)
	if b.choice == nil {
		b.shards = append(b.shards, shard{m, own})
		return
	}
	if b.deletions == nil {
		b.keys = append(b.keys, b.choice.keysOf(m)...)
	}
	if len(b.keys) == had {
		delete(b.states, m)
	}
}

// load builds a state from a snapshot. An error of copyState takes precedence, because it names the
// file.
func (b *builder) load(size int64, copyState func(io.Writer) ([]bundles.Name, error)) (*machine.Machine, error) {
	step := b.Progress.Start("loaded", progress.Bytes, size)
	defer step.Stop()
	r, w := io.Pipe()
	defer context.AfterFunc(b.ctx, func() { _ = r.Close() })()
	copied := make(chan error)
	go func() {
		_, err := copyState(io.MultiWriter(w, step))
		_ = w.Close() // it never fails
		copied <- err
	}()
	m := b.newState()
	err := bundles.Catch(func() error { return m.Restore(bufio.NewReaderSize(r, 64<<10)) })
	_, _ = io.Copy(io.Discard, r) // the checksum comes last
	return m, cmp.Or(b.ctx.Err(), <-copied, err)
}

func (b *builder) loadAll(shards []cluster.BackupShard, copyState func(at int, w io.Writer) ([]bundles.Name, error)) error {
	count := 0
	for at := range shards {
		m, err := b.load(shards[at].Bytes, func(w io.Writer) ([]bundles.Name, error) { return copyState(at, w) })
		if err != nil {
			return err
		}
		own := slotsOf(shards[at].Slots)
		count += own.Len()
		if err := b.finish(m, own, nil); err != nil {
			return err
		}
	}
	if count != slots.Count {
		return fmt.Errorf("the shards of the backup have %d slots, not %d", count, slots.Count)
	}
	return nil
}

func (b *builder) loadBase(base *backup.Base) (*machine.Machine, error) {
	return b.load(base.Bytes, func(w io.Writer) ([]bundles.Name, error) { return base.State(b.ctx, w) })
}

func (b *builder) frame(m *machine.Machine, ops []byte) error {
	if err := bundles.Catch(func() error {
		if b.deletions != nil {
			return b.deletions.replay(m, ops)
		}
		return m.Replay(ops)
	}); err != nil {
		return err
	}
	return b.afterFrame()
}

// replayTracks loads the base of each track and replays its changes. That also builds the states of
// the track's children.
func (b *builder) replayTracks(tracks ...*backup.Track) error {
	for _, t := range tracks {
		if b.choice != nil && !b.choice.mayBeIn(t.Base.Slots) {
			continue
		}
		if b.deletions != nil && b.deletions.searched[t.Base] && !t.HasChildren() {
			continue
		}
		m, err := b.loadBase(t.Base)
		if err != nil {
			return err
		}
		step := b.Progress.Start("replayed", progress.Bytes, t.Bytes())
		err = b.replay(m, t, step)
		step.Stop()
		if err != nil {
			return err
		}
		if b.deletions != nil {
			b.deletions.searched[t.Base] = true
		}
	}
	return nil
}

func (b *builder) replay(m *machine.Machine, t *backup.Track, read *progress.Step) error {
	err := t.Replay(b.ctx, backup.Visitor{
		Read: read.Add,
		Frame: func(ops []byte, index uint64) error {
			if err := b.frame(m, ops); err != nil {
				return fmt.Errorf("replay change %d: %w", index, err)
			}
			return nil
		},
		Split: func(keep, give slots.Set, child *backup.Track) error {
			split := m.BeginSplit(keep, give)
			for !split.Step() {
			}
			if child == nil {
				return nil
			}
			b.states[split.Child()] = true
			return b.replay(split.Child(), child, read)
		},
	})
	if err != nil {
		return err
	}
	return b.finish(m, t.Slots, t)
}
