package backup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"sync"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/machine"
)

// Track has the base and the changes that bring one shard to a moment.
type Track struct {
	Group uint16
	Slots slots.Set // slots of the shard at the end of the track
	Base  *Base     // nil if it begins with a split of its parent

	history   *History
	shard     *shardHistory
	stretches []*stretch
	children  map[uint16]*Track // the plan's tracks without a base
	after     uint64            // index of the state that it begins with
	needed    uint64            // a split follows, so changes up to here count whatever their time
	lastIndex uint64
	untilMS   int64
	bornMS    int64 // the time of the split that it begins with; only Furthest sets it
}

// Visitor receives the changes of a track.
type Visitor struct {
	// Frame applies ops, which are valid during the call.
	Frame func(ops []byte, index uint64) error
	// Split divides the state. The keys in the slots `give` go to child, or are dropped if child is
	// nil.
	Split func(keep, give slots.Set, child *Track) error
	// Read is called with the size of each object that was replayed. It may be nil.
	Read func(storedBytes int64)
}

// Bytes returns the size of the stored changes of the track and of its children.
func (t *Track) Bytes() (n int64) {
	for _, s := range t.stretches {
		n += s.bytes
	}
	for _, s := range t.shard.splits {
		if child := t.children[s.Child]; child != nil && s.Child > t.Group {
			n += child.Bytes()
		}
	}
	return n
}

// HasChildren reports whether the replay of the track builds other shards too.
func (t *Track) HasChildren() bool {
	return slices.ContainsFunc(t.shard.splits, func(s *split) bool { return t.children[s.Child] != nil })
}

// Replay visits the changes in their order, and ends before the first frame that is too late.
func (t *Track) Replay(ctx context.Context, v Visitor) error {
	for s, f := range t.history.fetch(ctx, t.stretches) {
		if f.err != nil {
			return f.err
		}
		ended, err := t.replay(s, f.changes, v)
		if err == nil && v.Read != nil {
			v.Read(s.bytes)
		}
		if ended || err != nil {
			return err
		}
	}
	return nil
}

func (t *Track) replay(s *stretch, c *Changes, v Visitor) (ended bool, err error) {
	var op machine.Op
	malformed := c.each(func(at journal.Position, ops []byte) bool {
		if at.Index <= max(t.after, s.from.index) || len(ops) == 0 {
			return true
		}
		ended = at.Index > t.lastIndex ||
			at.Index > t.needed && c.PackedMS >= t.untilMS && frameMS(ops, &op) >= t.untilMS
		if !ended {
			err = v.Frame(ops, at.Index)
		}
		return !ended && err == nil
	})
	err = cmp.Or(err, damaged(s.name, malformed))
	if ended || err != nil || c.Split == nil {
		return ended, err
	}
	switch sp := c.Split; {
	case sp.Index > t.needed && (sp.AtMS >= t.untilMS || sp.Index > t.lastIndex):
		return true, nil
	case !slices.ContainsFunc(t.shard.splits, func(o *split) bool { return o.Index == sp.Index }):
		return true, &ObjectError{t.shard.splitName(sp.Index), fs.ErrNotExist}
	default:
		return false, v.Split(sp.Keep, sp.Give, t.children[sp.Child])
	}
}

// A day has thousands of small objects, so several are fetched ahead.
const (
	objectsAhead = 32
	bytesAhead   = 32 << 20
)

type fetched struct {
	changes *Changes
	err     error
}

// fetch reads and verifies objects of changes, and yields them in their order.
func (h *History) fetch(ctx context.Context, list []*stretch) iter.Seq2[*stretch, fetched] {
	return func(yield func(*stretch, fetched) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var ahead []chan fetched
		var bytes int64
		for i, s := range list {
			for i+len(ahead) < len(list) && len(ahead) < objectsAhead && bytes < bytesAhead {
				next, result := list[i+len(ahead)], make(chan fetched, 1)
				ahead, bytes = append(ahead, result), bytes+next.bytes
				running.Go(func() { result <- h.fetchOne(ctx, next) })
			}
			if !yield(s, <-ahead[0]) {
				return
			}
			ahead, bytes = ahead[1:], bytes-s.bytes
		}
	}
}

func (h *History) fetchOne(ctx context.Context, s *stretch) fetched {
	data, err := fetchObject(ctx, h.store, s.name, s.bytes)
	if err == nil {
		data, err = decryptData(h.store, s.name, data)
	}
	err = cmp.Or(err, ctx.Err())
	if err != nil {
		return fetched{err: err}
	}
	c, err := ParseChanges(data)
	if err == nil && (c.After.Index > s.from.index || c.Last.Index != s.to.index) {
		err = errors.New("it has other changes than its name says")
	}
	return fetched{c, damaged(s.name, err)}
}

// CheckChanges reads all objects of changes, and excludes the damaged ones. read may be nil.
func (h *History) CheckChanges(ctx context.Context, read func(storedBytes int64)) error {
	for _, sh := range slices.Concat(h.eras...) {
		list := slices.DeleteFunc(slices.Clone(sh.stretches), func(s *stretch) bool { return s.gap || s.fault != nil })
		for s, f := range h.fetch(ctx, list) {
			if fault, ok := errors.AsType[*ObjectError](f.err); ok {
				h.Exclude(fault)
			} else if f.err != nil {
				return f.err
			}
			if read != nil {
				read(s.bytes)
			}
		}
	}
	return nil
}
