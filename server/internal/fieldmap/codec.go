package fieldmap

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/server/machine/packed"
)

// A hash as bytes:
//
//	version u8 = 1 | form u8 | number of elements uvarint | runs, each: length uvarint | elements
//
// Elements are written as in memory (element.go), in the order in which the hash has them. A run
// ends after the element that brings it to at least runBytes, or after the last element.
const (
	codecVersion = 1
	runBytes     = 32 << 10
)

// Forms of a hash. In a timed form, each element has a deadline.
const (
	formSmall = iota
	formSmallTimed
	formLarge
	formLargeTimed
	lastForm = formLargeTimed
)

func (t *T) form() byte {
	switch {
	case t.large == nil && !t.timed:
		return formSmall
	case t.large == nil:
		return formSmallTimed
	case t.large.nextDue() == 0:
		return formLarge
	}
	return formLargeTimed
}

// EncodeTo writes t. Equal hashes give equal bytes, whatever changes led to them.
func (t *T) EncodeTo(w io.Writer) error {
	form := t.form()
	b := binary.AppendUvarint([]byte{codecVersion, form}, uint64(t.n))
	if t.large == nil && len(t.small) < runBytes { // a single run, written in one piece
		if t.n > 0 {
			b = append(binary.AppendUvarint(b, uint64(len(t.small))), t.small...)
		}
		_, err := w.Write(b)
		return err
	}
	if _, err := w.Write(b); err != nil {
		return err
	}
	b = make([]byte, 0, min(runBytes+runBytes/8, t.SizeBytes()))
	var length [binary.MaxVarintLen64]byte
	flush := func() error {
		_, err := w.Write(binary.AppendUvarint(length[:0], uint64(len(b))))
		if err == nil {
			_, err = w.Write(b)
		}
		b = b[:0]
		return err
	}
	for c := t.Cursor(); c.Next(); {
		b = appendElement(b, &c.element, form&1 != 0)
		if len(b) >= runBytes {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	if len(b) > 0 {
		return flush()
	}
	return nil
}

// DecodeFrom reads what EncodeTo wrote, and not a byte more.
func DecodeFrom(r io.Reader) (*T, error) {
	in := packed.NewReader(r)
	form, n := in.Head(codecVersion, lastForm), in.Uvarint()
	switch {
	case in.Err != nil:
		return nil, in.Err
	case n > math.MaxUint32:
		return nil, packed.Damaged("%d elements", n)
	}
	t := New()
	t.timed = form == formSmallTimed
	if form >= formLarge {
		t.large = newLarge()
	}
	var run []byte
	for uint64(t.n) < n {
		run = in.Append(run[:0], in.Uvarint())
		if in.Err != nil {
			return nil, in.Err
		}
		if !t.take(run, form&1 != 0, n) {
			return nil, packed.Damaged("a run of elements")
		}
	}
	if uint64(t.n) != n || t.form() != form || t.large == nil && !t.ordered() {
		return nil, packed.Damaged("its elements are not those that it tells of")
	}
	return t, nil
}

// take appends the elements of a run to t. It reports whether EncodeTo could have written the run.
func (t *T) take(run []byte, timed bool, n uint64) bool {
	at := 0
	for at < len(run) && at < runBytes {
		e, next, ok := check(run, at, timed)
		if !ok || t.large != nil && !t.large.append(&e) {
			return false
		}
		at = next
		t.n++
	}
	if len(run) == 0 || at != len(run) || at < runBytes && uint64(t.n) != n {
		return false
	}
	if t.large == nil {
		if t.small == nil {
			t.small = room(len(run))[:0]
		}
		t.small = append(t.small, run...)
	}
	return true
}

// append adds e as the last element. It returns false if e does not belong there.
func (l *large) append(e *element) bool {
	hash := xxh3.Hash(e.field)
	s, _ := btrees.Of(l.blocks).Max()
	n := len(s.b.index)
	if n > 0 {
		last := sortKey{field: s.b.field(n - 1)}
		last.hash = xxh3.Hash(last.field)
		if !last.less(sortKey{hash, e.field}) {
			return false
		}
		if n >= maxElements*3/4 || s.b.alone() { // splitting would leave both halves half full
			s = slot{sortKey: sortKey{hash: hash}, b: &block{epoch: l.epoch}}
			if last.hash == hash {
				s.field = bytes.Clone(e.field)
			}
			btrees.Of(l.blocks).Set(s)
			l.bytes += s.b.size()
			n = 0
		}
	}
	l.edit(&s)
	s.b.insert(n, hash, e)
	l.done(s)
	return true
}

// ordered reports whether a small hash has each field only once, and its deadlines are in order.
func (t *T) ordered() bool {
	const few = 32
	fields := make([]string, 0, few)
	soonest := int64(0)
	for c := t.Cursor(); c.Next(); {
		ms := c.deadlineMS
		if ms == 0 {
			ms = 1<<63 - 1
		}
		if t.timed && ms < soonest {
			return false
		}
		soonest = ms
		if t.Len() <= few {
			if _, next := t.find(c.field); next != c.at {
				return false
			}
			continue
		}
		fields = append(fields, string(c.field))
	}
	slices.SortFunc(fields, strings.Compare)
	return len(slices.Compact(fields)) == len(fields)
}
