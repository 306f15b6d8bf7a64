package aof

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/streamd/streamd/internal/journal"
)

// Tail reads the frames of a single server's log while it is written. Its methods may be called
// from any goroutine.
type Tail struct {
	log  *Log
	last atomic.Pointer[tailCursor] // where the last read ended, so that the next need not search
}

// tailCursor is the offset in a segment just after the frame of a position.
type tailCursor struct {
	segment *segment
	at      journal.Position
	offset  int64
}

// NewTail returns a Tail of the log.
func NewTail(l *Log) *Tail { return &Tail{log: l} }

func position(index uint64, chain uint32) journal.Position {
	return journal.Position{Index: index, Link: [2]uint64{0, uint64(chain)}}
}

// Start returns the position of the newest snapshot. The log has all frames after it.
func (t *Tail) Start() journal.Position {
	info := t.log.Snapshot()
	return position(info.Index, info.Chain)
}

// End returns the position after the last frame, which may not be synced yet.
func (t *Tail) End() journal.Position {
	l := t.log
	l.mu.Lock()
	defer l.mu.Unlock()
	return position(l.taken.Load(), l.chain)
}

// Read visits the frames after a position, up to a synced index, until visit returns false. The
// error wraps journal.ErrGone if they were dropped or are damaged. It is journal.ErrDiverged for a
// position of another log.
func (t *Tail) Read(after journal.Position, upTo uint64, visit func(journal.Change) bool) error {
	for more := true; more && after.Index < upTo; {
		place, end := t.find(after.Index)
		if place == nil {
			return journal.ErrGone
		}
		err := t.readSegment(place, end, after, func(c journal.Change) bool {
			more = visit(c) && c.At.Index < upTo
			return more
		})
		if err != nil {
			if still, _ := t.find(after.Index); still == nil || IsDamage(err) {
				return errors.Join(journal.ErrGone, err)
			}
			return err
		}
		after = place.at
		t.last.Store(place)
	}
	return nil
}

// find returns a cursor at or before the end of a frame, in the segment that has the next frame. It
// also returns the end of that segment. The cursor is nil if the segment was dropped.
func (t *Tail) find(index uint64) (_ *tailCursor, end int64) {
	l := t.log
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := len(l.segments) - 1; i >= 0; i-- {
		s := l.segments[i]
		if s.first > index+1 {
			continue
		}
		place := tailCursor{s, position(s.first-1, s.chain), segmentHeaderSize}
		if last := t.last.Load(); last != nil && last.segment == s && last.at.Index <= index {
			place = *last
		}
		return &place, s.tail
	}
	return nil, 0
}

// readSegment moves p on to the end of its segment, or until visit returns false.
func (t *Tail) readSegment(p *tailCursor, end int64, after journal.Position, visit func(journal.Change) bool) error {
	f, err := t.log.fs.Open(t.log.path(p.segment.name), false)
	if err != nil {
		return err
	}
	r := &segmentReader{name: p.segment.name, file: f, size: end, data: end, seed: p.segment.seed}
	defer r.close()
	for p.offset < end || p.at.Index <= after.Index {
		h, ops, reason, err := r.frame(p.offset)
		switch {
		case err != nil:
			return err
		case reason != "" || h.Type == 0 || h.Type == FrameOps && h.Index != p.at.Index+1:
			return &DamageError{File: r.name, LastGood: p.at.Index, Reason: fmt.Sprintf("frame %d cannot be read", p.at.Index+1)}
		}
		p.offset += HeaderSize + int64(h.Length)
		if h.Type != FrameOps {
			continue
		}
		if h.Index == after.Index+1 && position(after.Index, h.Prev) != after {
			return journal.ErrDiverged
		}
		p.at = position(h.Index, h.CRC)
		if h.Index > after.Index && !visit(journal.Change{At: p.at, Ops: ops}) {
			break
		}
	}
	return nil
}
