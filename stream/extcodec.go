package stream

import (
	"errors"
	"fmt"
	"math"

	"github.com/streamd/streamd/internal/policy"
)

// sectionDelayed is the size at which a section of delayed entries ends.
const sectionDelayed = 64 << 10

// maxDelayedTexts bounds the number of fields and values of a delayed entry. A higher number counts
// as damage.
const maxDelayedTexts = 1 << 24

// used reports whether the extension has any content.
func (x *extension) used() bool {
	return x != nil && (x.options.Len() > 0 || x.counters != Counters{} || x.delayed.promised > 0)
}

// extension writes the fields that the header of version 3 has in addition to version 2.
func (e *encoder) extension(x *extension) {
	e.buf = x.options.Append(e.buf)
	for _, n := range x.counters.list() {
		e.num(uint64(*n))
	}
	e.num(x.delayed.promised)
	e.num(uint64(x.delayed.n))
}

func (e *encoder) delayed(q *delayQueue) {
	if q.n == 0 {
		return
	}
	before := uint64(0)
	q.each(MinID, func(p *delayPage, at delayPos) bool {
		e.num(at.id.MS - before)
		e.num(at.id.Seq - PromisedSeq)
		e.buf = append(e.buf, p.texts(at)...)
		before = at.id.MS
		if e.gathered() >= sectionDelayed {
			e.flush(nil)
		}
		return e.err == nil
	})
	if e.gathered() > 0 {
		e.flush(nil)
	}
}

// extension reads the fields that Redis does not have, and returns the number of delayed entries.
func (r *payload) extension(x *extension) (delayed uint64, err error) {
	if r.bad {
		return 0, damaged("header")
	}
	options, rest, err := policy.ReadValues(r.buf[r.p:])
	switch {
	case errors.Is(err, policy.ErrUnknownOption):
		return 0, fmt.Errorf("%w: %w", ErrNewer, err)
	case err != nil:
		return 0, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	x.options, r.p = options, len(r.buf)-len(rest)
	for _, n := range x.counters.list() {
		*n = int64(r.count(math.MaxInt64))
	}
	x.delayed.promised = r.count(maxPromised)
	return r.num(), nil
}

func (d *decoder) delayed(q *delayQueue, n uint64) error {
	if n > q.promised {
		return damaged("number of delayed entries")
	}
	var last ID
	var texts [][]byte
	for n > 0 {
		r, err := d.section()
		if err != nil {
			return err
		}
		for n > 0 && r.p < len(r.buf) {
			id := ID{last.MS + r.num(), PromisedSeq + r.count(q.promised-1)}
			var note []byte
			texts, note = r.delayed(texts[:0])
			if r.bad || id.MS > math.MaxInt64 || !last.Less(id) {
				return damaged("delayed entry")
			}
			q.add(id, texts, note)
			last = id
			n--
		}
		if !r.done() || r.p == 0 {
			return damaged("delayed entries")
		}
	}
	return nil
}

// delayed reads the texts of a delayed entry, and appends its fields and values to texts.
func (r *payload) delayed(texts [][]byte) (fields [][]byte, note []byte) {
	n, size := r.count(maxDelayedTexts+1), 0
	for ; n > 1 && !r.bad; n -= 2 {
		field, value := r.bytes(), r.bytes()
		texts = append(texts, field, value)
		size += len(field) + len(value)
	}
	if n == 1 {
		note = r.bytes()
		r.bad = r.bad || len(note) == 0
	}
	r.bad = r.bad || len(texts) == 0 || size > maxNodeBytes
	return texts, note
}
