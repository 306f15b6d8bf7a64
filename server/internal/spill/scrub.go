package spill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

const (
	// scrubbedAtOnce is how many streams or blocks one step of a scrub takes.
	scrubbedAtOnce = 32
	// maxScrubWalks bounds how often a scrub begins again because streams got other keys.
	maxScrubWalks = 5
	// scrubTimeout is how long a scrub waits for a shard that takes no writes.
	scrubTimeout = 10 * time.Second
)

// scrub rewrites all blocks and bundles of a shard that still contain the bytes of deleted entries.
type scrub struct {
	shard *shard.Shard
	ranAt time.Duration // uptime at the last step that could write
	walks int
	moves uint64 // Machine.StreamMoves when the walk began

	db     int
	cursor uint64
	listed bool     // cursor has passed all keys of db
	keys   []string // keys of db that are still to be scrubbed
	at     scrubPosition

	done  bool
	err   error
	index uint64 // journal index when the scrub was done
}

// scrubPosition is the progress in one stream. Its blocks come before its bundles, because a block
// may become part of a bundle meanwhile. Its delayed entries come last.
type scrubPosition struct {
	begun, inBundles, inDelayed bool
	dirty                       []stream.BundleInfo // the bundles of delayed entries that are left
	from, last                  stream.ID
}

// Scrub returns once the state of a shard contains no bytes of the entries that were deleted before
// the call, and the rewrites are committed. It takes the host's lock. Only one call may run at a
// time.
func (s *Spiller) Scrub(ctx context.Context, at int) error {
	var c *scrub
	s.locked(func() {
		sh := s.host.Shards()[at]
		c = &scrub{shard: sh, ranAt: s.host.Age(), moves: sh.Machine.StreamMoves()}
		s.scrub = c
	})
	defer s.locked(func() { s.scrub = nil })
	var fate error
	err := s.await(ctx, func() (settled bool) {
		if c.done {
			settled, fate = c.shard.Settled(c.index)
		}
		return settled
	})
	if err != nil {
		return err
	}
	return cmp.Or(c.err, fate)
}

// stepScrub continues the scrub under way.
func (s *Spiller) stepScrub() {
	c := s.scrub
	if c.done {
		return
	}
	s.reschedule(Poll)
	switch sh := c.shard; {
	case !sh.Leads():
		c.done, c.err = true, errors.New("the shard has another leader now")
	case sh.Level < machine.PurgeLevel:
		c.done, c.err = true, fmt.Errorf("the shard is below feature level %d", machine.PurgeLevel)
	case sh.MayRewrite() && s.writerHasRoom(true) && s.options.Disk.Stage() < room.Overfull:
		c.ranAt = s.host.Age()
		for n := 0; n < scrubbedAtOnce && !c.done; n++ {
			if len(c.keys) == 0 {
				c.listKeys()
			} else if !s.scrubStream(c) {
				break
			}
		}
		c.index = sh.Index()
	case s.host.Age() > c.ranAt+scrubTimeout:
		c.done, c.err = true, cmp.Or(sh.Writable(), s.store.WriteError(), errors.New("writes are paused, or the disk is nearly full"))
	}
}

// listKeys finds the next streams, or ends the walk.
func (c *scrub) listKeys() {
	switch m := c.shard.Machine; {
	case c.listed:
		c.db, c.listed = c.db+1, false
	case c.db < m.Databases():
		c.cursor = m.WalkStreams(c.db, c.cursor, 4*scrubbedAtOnce, func(key string) { c.keys = append(c.keys, key) })
		c.listed = c.cursor == 0
	case c.moves == m.StreamMoves():
		c.done = true
	case c.walks == maxScrubWalks:
		c.done, c.err = true, errors.New("streams are renamed or copied faster than they can be checked")
	default:
		c.db, c.moves, c.walks = 0, m.StreamMoves(), c.walks+1
	}
}

// scrubStream rewrites the next part of the first of c.keys, or takes that key off the list. It
// reports whether the step may go on.
func (s *Spiller) scrubStream(c *scrub) bool {
	m, op, p := c.shard.Machine, &s.op, &c.at
	op.Reset()
	op.Kind, op.DB, op.Key = machine.StreamRewrite, c.db, []byte(c.keys[0])
	m.AsOf(s.host.NowMS()) // a packed stream stays packed
	if m.HoldOf(op.DB, op.Key) != nil {
		c.err = fmt.Errorf("%.128q is on hold, see XHOLD LIST", op.Key)
	} else if o := m.StreamAt(op.DB, op.Key); o != nil {
		if !p.begun {
			p.begun, p.last = true, o.Stream.LastID()
		}
		if !p.inBundles && s.scrubBlock(c, o.Stream) {
			return true
		}
		if !p.inDelayed && s.scrubBundle(c, o.Stream) || s.scrubDelayed(c, o.Stream) {
			return false
		}
	}
	c.keys, c.at = c.keys[1:], scrubPosition{}
	return true
}

// scrubBlock completes s.op for the next block of st, and reports whether there was one.
func (s *Spiller) scrubBlock(c *scrub, st *stream.Stream) bool {
	op, p := &s.op, &c.at
	id, found := st.NextDeleted(p.from)
	more := false
	if found {
		op.Flags, op.IDs = machine.RewriteBlock, append(op.IDs, id, id)
		c.shard.ProposeBundle(op, s.host.NowMS())
		p.from, more = c.shard.Machine.StreamAt(op.DB, op.Key).Stream.NextDeleted(id)
	}
	if !more || p.last.Less(id) {
		p.inBundles, p.from, p.last = true, stream.MinID, st.LastBundledID()
	}
	return found
}

// scrubBundle is like scrubBlock, but for bundles. If the bundle is not in memory, it only starts
// the load.
func (s *Spiller) scrubBundle(c *scrub, st *stream.Stream) bool {
	m, op, p := c.shard.Machine, &s.op, &c.at
	for b := range st.Bundles(p.from) {
		if p.last.Less(b.First) {
			break
		}
		if b.DataBytes == b.StoredBytes {
			continue
		}
		ops, more := m.Ops(), false
		p.from, op.IDs = b.First, append(op.IDs, b.First, b.Last)
		if !s.host.Rewrite(c.shard, op) {
			return true
		}
		if m.Ops() == ops {
			c.err = fmt.Errorf("a bundle of %.128q cannot be read, see XDAMAGED LIST", op.Key)
		}
		p.from, more = b.Last.Next()
		return more
	}
	return false
}

// scrubDelayed is like scrubBundle, but for the bundles of delayed entries.
func (s *Spiller) scrubDelayed(c *scrub, st *stream.Stream) bool {
	m, op, p := c.shard.Machine, &s.op, &c.at
	if !p.inDelayed {
		p.inDelayed = true
		for b := range st.DelayedBundles(stream.MinID) {
			if b.DataBytes < b.StoredBytes {
				p.dirty = append(p.dirty, b)
			}
		}
	}
	for ; len(p.dirty) > 0; p.dirty = p.dirty[1:] {
		b, ok := st.CurrentDelayedBundle(p.dirty[0])
		if !ok {
			continue
		}
		ops := m.Ops()
		op.Flags = machine.BundleDelayed
		op.N[machine.BundleMostBytes] = b.DataBytes
		op.IDs = append(op.IDs[:0], b.First)
		if s.host.Rewrite(c.shard, op) {
			p.dirty = p.dirty[1:]
			if m.Ops() == ops {
				c.err = fmt.Errorf("a bundle of %.128q cannot be read, see XDAMAGED LIST", op.Key)
			}
		}
		return true
	}
	return false
}
