package stream

import (
	"fmt"
	"math"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/pages"
)

const (
	// blocksAhead is how many blocks are read while the first of them is being checked.
	blocksAhead = 16
	// aheadLeast is the size from which a block is worth a task of its own, aheadMost that from which it is not read ahead: what
	// lies there is memory besides that of the stream.
	aheadLeast = 4 << 10
	aheadMost  = 2 * wideBlock
)

// blockLoad is a block on its way into a stream. Who reads it fills raw, its task makes the rest.
type blockLoad struct {
	raw   section
	wait  func() // returns when the task is done; nil: it is
	block *block
	forms []uint32
	err   error
}

// make checks what was read and copies it into a block. It touches nothing but the load.
func (l *blockLoad) make() {
	l.block, l.forms = nil, nil
	var r payload
	if r, l.err = l.raw.payload(); l.err != nil {
		return
	}
	b := new(block)
	if *b, l.err = r.block(); l.err != nil {
		return
	}
	b.buf = append(pages.NewBuffer(len(r.buf)-r.p), r.buf[r.p:]...)
	forms, err := b.inspect(nil)
	if err != nil {
		l.err = fmt.Errorf("%w: %w", ErrDamaged, err)
		return
	}
	l.block, l.forms = b, forms
}

// block reads the head of a block, whose buffer follows.
func (r *payload) block() (block, error) {
	b := block{base: r.id(), limit: uint32(r.count(maxPacked)), start: uint32(r.count(math.MaxUint32))}
	if r.bad || len(r.buf)-r.p > int(b.limit) || int(b.start) >= len(r.buf)-r.p {
		return block{}, damaged("head of a block")
	}
	return b, nil
}

// blocks reads n blocks and adds them to the stream in order, the last as its tail if it has one. The error is that of the
// first block that is wrong, as if each had been checked before the next was read.
func (d *decoder) blocks(s *Stream, n uint64, hasTail bool) error {
	ahead := uint64(1)
	if d.run != nil {
		ahead = min(n, blocksAhead)
	}
	loads := make([]blockLoad, max(ahead, 1))
	var cause error // why no more can be read
	for read, put := uint64(0), uint64(0); put < n; {
		if cause == nil && read < n && read-put < ahead {
			if cause = d.load(&loads[read%ahead], n > 1); cause == nil {
				read++
			}
			continue
		}
		if put == read {
			return cause
		}
		if err := s.adopt(&loads[put%ahead], hasTail && put+1 == n); err != nil {
			for put++; put < read; put++ {
				if wait := loads[put%ahead].wait; wait != nil {
					wait()
				}
			}
			return err
		}
		put++
	}
	return nil
}

// load reads a block and has it made.
func (d *decoder) load(l *blockLoad, many bool) error {
	size, sum, err := d.head()
	if err != nil {
		return err
	}
	l.raw.sum = sum
	if err := d.read(&l.raw, size); err != nil {
		return err
	}
	if d.run != nil && many && size >= aheadLeast && size <= aheadMost {
		l.wait = d.run(l.make)
		return nil
	}
	l.make()
	l.wait = nil
	if size > aheadMost {
		l.raw.body = nil
	}
	return nil
}

// adopt adds a block to the stream, as the tail or to the tree, when it is made.
func (s *Stream) adopt(l *blockLoad, tail bool) error {
	if l.wait != nil {
		l.wait()
	}
	if l.err != nil {
		return l.err
	}
	b := l.block
	if last := s.newest(); last != nil && !last.lastLive().Less(b.base) {
		return damaged("blocks are out of order")
	}
	s.packed += int64(len(b.buf)) - int64(b.start)
	s.dead += int64(b.dead)
	s.memory += b.memory()
	if !tail {
		if s.tree == nil {
			s.tree = btrees.New(itemLess)
		}
		btrees.Of(s.tree).Set(item{b.base, b})
		return nil
	}
	var room [8][]byte
	names := room[:0]
	for _, off := range l.forms {
		names = formNames(names[:0], b.buf, int(off))
		s.forms.add(int(off), names)
	}
	s.tail = b
	return nil
}
