package stream

import (
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// Check verifies the invariants of the stream from the bytes up, for tests.
func (s *Stream) Check() error {
	var err error
	var memory int64
	s.eachBlock(func(b *block) {
		memory += b.memory()
		if b.epoch > s.epoch || b.bufEpoch > b.epoch {
			err = errors.Join(err, fmt.Errorf("block %v: epochs %d, %d in a stream of %d", b.base, b.epoch, b.bufEpoch, s.epoch))
		}
		c := block{base: b.base, buf: b.buf, start: b.start}
		forms, failed := c.inspect(nil)
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("block %v: %w", b.base, failed))
			return
		}
		if c.startID != b.startID || c.last != b.last || c.form != b.form || c.count != b.count || c.live != b.live || c.dead != b.dead || !slices.Equal(c.index, b.index) {
			err = errors.Join(err, fmt.Errorf("block %v: counters differ from its entries", b.base))
		}
		if len(b.buf) > int(b.limit) {
			err = errors.Join(err, fmt.Errorf("block %v: beyond its limit", b.base))
		}
		if b == s.tail {
			var want ring
			for _, off := range forms {
				want.add(int(off), formNames(nil, b.buf, int(off)))
			}
			if want.made != s.forms.made || want.slots != s.forms.slots {
				err = errors.Join(err, errors.New("forms of the tail differ from its entries"))
			}
		}
	})
	if err == nil && memory != s.memory {
		err = fmt.Errorf("memory is %d, blocks take %d", s.memory, memory)
	}
	if s.ext != nil {
		err = errors.Join(err, s.ext.delayed.check(), s.checkDelayDisk())
	}
	return errors.Join(err, s.check(nil), s.idmp.check())
}

// check verifies what holds between blocks, nodes and counters; the blocks themselves are in order. It has run walk the entries,
// or does so itself if that is nil.
func (s *Stream) check(run Runner) error {
	var packed, dead int64
	length, last := s.DiskLen(), s.LastBundledID()
	ordered := true
	s.eachBlock(func(b *block) {
		length += int64(b.live)
		packed += int64(len(b.buf)) - int64(b.start)
		dead += int64(b.dead)
		ordered = ordered && last.Less(b.base)
		last = b.lastLive()
	})
	switch {
	case !ordered:
		return errors.New("blocks are out of order")
	case length != s.length:
		return fmt.Errorf("length is %d, blocks hold %d", s.length, length)
	case packed != s.packed || dead != s.dead:
		return fmt.Errorf("packed size is %d with %d dead, blocks hold %d with %d", s.packed, s.dead, packed, dead)
	case last != s.lastLive:
		return fmt.Errorf("last entry is %v, not %v", last, s.lastLive)
	case s.lastID.Less(last):
		return fmt.Errorf("last id %v is below the last entry %v", s.lastID, last)
	}
	if length == 0 && !s.first.IsZero() || length > 0 && s.firstLive() != s.first {
		return fmt.Errorf("first entry is not %v", s.first)
	}
	for i, c := range s.nodes.chunks {
		var live int64
		for _, n := range c.recs[c.head:] {
			live += int64(n.live)
		}
		if live != c.live {
			return fmt.Errorf("chunk %d counts %d live entries, its nodes %d", i, c.live, live)
		}
	}
	return s.checkNodes(run)
}

// checkNodes verifies that the nodes count exactly the live entries.
func (s *Stream) checkNodes(run Runner) error {
	var count, names int64
	var err error
	last := ID{}
	var shared *master
	s.nodes.each(func(n *node) bool {
		count++
		if n.master != shared {
			shared = n.master
			names += shared.memory()
		}
		overfull := n.live > n.total && (!n.folded() || !s.Bundled())
		if n.live == 0 || overfull || n.last.Less(n.first) || !last.Less(n.first) {
			err = fmt.Errorf("node %v is malformed", n.first)
		}
		last = n.last
		return err == nil
	})
	switch {
	case err != nil:
		return err
	case names != s.nodes.names:
		return fmt.Errorf("master fields take %d bytes, not %d", names, s.nodes.names)
	case count != s.nodes.count:
		return fmt.Errorf("there are %d nodes, not %d", count, s.nodes.count)
	case s.Bundled():
		return s.checkFolded()
	}
	chunks := len(s.nodes.chunks)
	if run == nil || chunks <= spanChunks {
		return s.checkSpan(0, chunks)
	}
	spans := make([]struct {
		err  error
		wait func()
	}, (chunks+spanChunks-1)/spanChunks)
	for i := range spans {
		spans[i].wait = run(func() { spans[i].err = s.checkSpan(i*spanChunks, min((i+1)*spanChunks, chunks)) })
	}
	for i := range spans {
		if spans[i].wait(); err == nil {
			err = spans[i].err
		}
	}
	return err
}

// spanChunks is how many chunks of nodes one task of checkNodes compares with their entries: some ten thousand.
const spanChunks = 8

// checkSpan verifies that the nodes of chunks from … to-1, which are in order, count exactly the live entries there: up to the
// first of the chunk behind, and for the first chunk also those below.
func (s *Stream) checkSpan(from, to int) error {
	low, high := MinID, MaxID
	if from > 0 {
		c := s.nodes.chunks[from]
		low = c.recs[c.head].first
	}
	if to < len(s.nodes.chunks) {
		c := s.nodes.chunks[to]
		high, _ = c.recs[c.head].first.Prev()
	}
	c := s.Scan(low, high)
	more := c.Next()
	for _, chunk := range s.nodes.chunks[from:to] {
		for i := chunk.head; i < len(chunk.recs); i++ {
			n := &chunk.recs[i]
			live := uint32(0)
			for more && !n.last.Less(c.id) {
				if c.id.Less(n.first) {
					return fmt.Errorf("entry %v is in no node", c.id)
				}
				live++
				more = c.Next()
			}
			if live != n.live {
				return fmt.Errorf("node %v counts %d live entries, there are %d", n.first, n.live, live)
			}
		}
	}
	if more {
		return fmt.Errorf("entry %v is in no node", c.id)
	}
	return nil
}

func (x *Idempotency) check() error {
	if x.byPID == nil {
		if x.iids != 0 {
			return errors.New("iids without producers")
		}
		return nil
	}
	var err error
	var iids, memory int64
	btrees.Of(x.byPID).Scan(func(p pidItem) bool {
		memory += producerBytes + int64(len(p.pid))
		for i, r := range p.recs[p.head:] {
			iids++
			memory += iidBytes + int64(len(r.IID))
			if !x.made(p.producer) {
				continue
			}
			if n, ok := p.at[r.IID]; !ok || n-p.base != i+p.head {
				err = fmt.Errorf("producer %q does not find iid %q", p.pid, r.IID)
			}
		}
		aged, ok := btrees.Of(x.byAge).Get(p.producer)
		if !ok || aged != p.producer || p.head == len(p.recs) || p.oldest != p.oldestMS() ||
			x.made(p.producer) && len(p.at) != len(p.recs)-p.head {
			err = fmt.Errorf("producer %q is malformed", p.pid)
		}
		return true
	})
	if err == nil && (iids != x.iids || memory != x.memory || btrees.Of(x.byAge).Len() != btrees.Of(x.byPID).Len()) {
		err = fmt.Errorf("%d iids of %d bytes, counted %d of %d", iids, memory, x.iids, x.memory)
	}
	return err
}

func (q *delayQueue) check() error {
	if q.pages == nil {
		if q.n != 0 {
			return errors.New("delayed entries without pages")
		}
		return nil
	}
	var err error
	var n, memory int64
	var first, last ID
	btrees.Of(q.pages).Scan(func(x delayItem) bool {
		p := x.page
		memory += p.memory()
		places := p.positions(nil)
		used := uint32(0)
		for i, at := range places {
			if n++; n == 1 {
				first = at.id
			}
			if !last.Less(at.id) || at.id.Less(x.from) || p.last.Less(at.id) || p.sorted && i > 0 && at.from != places[i-1].end && at.from != 0 {
				err = fmt.Errorf("delayed entry %v is out of order", at.id)
			}
			last = at.id
			used += at.end - at.from
		}
		if p.n == 0 || len(places) != int(p.n) || used != p.used || p.front && (!p.sorted || len(p.full) > 0) || p.epoch > q.epoch {
			err = fmt.Errorf("page %v of delayed entries is malformed", x.from)
		}
		return err == nil
	})
	if err == nil && (n != q.n || memory != q.memory || first != q.first || last.Seq > 0 && q.promised == 0) {
		err = fmt.Errorf("%d delayed entries of %d bytes from %v on, counted %d of %d from %v on", n, memory, first, q.n, q.memory, q.first)
	}
	return err
}
