package flow

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// The encoding depends on the content alone. Numbers are varints in their shortest form.
//
//	state    rules · looked · highest · tracking · track from · ticks · served
//	         tallies of RATE · tallies of KEYRATE · keys · unread · pending · unknown
//	rules    KEYFIELD and FILTER as length and bytes · order · turns · retries · KEYPENDING
//	         MAXPENDING · RATE: n, ms · KEYRATE: n, ms · SINGLE ms
//	tallies  count · (end ms · key · deliveries) …, ascending
//	keys     count · (key · turn) …, ascending
//	unread   count · (id · index of its key from 1, 0 if it is not linked) …
//	pending  count · (id · index of its key · 1 if it is due) …
//	unknown  count · id …
//
// An id is ms · seq. The ids of a list ascend, and each is written as the difference to the one
// before: the seq only if the ms is the same.

// encodeChunk is how much Encode gathers before it writes.
const encodeChunk = 64 << 10

// Encode appends the state to buf. If w is not nil, Encode flushes the front of the buffer to w
// whenever it has about encodeChunk bytes.
func (s *State) Encode(buf []byte, w io.Writer) ([]byte, error) {
	e := encoder{buf: buf, w: w}
	r := &s.rules
	for _, text := range [...]string{r.KeyField, r.Filter} {
		e.numbers(int64(len(text)))
		e.buf = append(e.buf, text...)
	}
	e.numbers(bit(r.Order), bit(r.Turns), bit(r.Retries), r.KeyPending, r.MaxPending,
		r.Rate.N, r.Rate.PerMS, r.KeyRate.N, r.KeyRate.PerMS, r.SingleMS)
	e.uints(s.looked.MS, s.looked.Seq, s.highest.MS, s.highest.Seq,
		uint64(bit(s.tracking)), s.trackFrom.MS, s.trackFrom.Seq, s.ticks, s.served)
	e.window(&s.rate)
	e.window(&s.keyRates)

	indexes, count := make([]uint32, len(s.keys.pages)*pageKeys+1), uint32(0)
	e.list(int64(s.keys.n))
	s.keys.eachInOrder(func(n keyNumber, k *record) {
		count++
		indexes[n] = count
		e.uints(uint64(k.key), k.turn)
	})
	e.list(s.unread.n)
	linked := s.unread.n - s.unlinked
	s.unread.each(func(id stream.ID, n keyNumber) {
		linked--
		if linked < 0 {
			n = 0
		}
		e.id(id)
		e.uints(uint64(indexes[n]))
	})
	e.list(int64(btrees.Of(s.pending).Len()))
	btrees.Of(s.pending).Scan(func(t tracked) bool {
		e.id(t.id)
		e.numbers(int64(indexes[t.key]), bit(t.stage == due))
		return true
	})
	e.list(int64(btrees.Of(s.unknown).Len()))
	btrees.Of(s.unknown).Scan(func(id stream.ID) bool {
		e.id(id)
		return true
	})
	return e.buf, e.err
}

func bit(on bool) int64 {
	if on {
		return 1
	}
	return 0
}

type encoder struct {
	buf    []byte
	w      io.Writer
	err    error
	before stream.ID // previous id of the list
}

func (e *encoder) uints(all ...uint64) {
	for _, n := range all {
		e.buf = binary.AppendUvarint(e.buf, n)
	}
	if e.w != nil && len(e.buf) > encodeChunk {
		if e.err == nil {
			_, e.err = e.w.Write(e.buf)
		}
		e.buf = e.buf[:0]
	}
}

func (e *encoder) numbers(all ...int64) {
	for _, n := range all {
		e.uints(uint64(n))
	}
}

// list begins a list of n items.
func (e *encoder) list(n int64) {
	e.numbers(n)
	e.before = stream.ID{}
}

func (e *encoder) id(id stream.ID) {
	if id.MS == e.before.MS {
		e.uints(0, id.Seq-e.before.Seq)
	} else {
		e.uints(id.MS-e.before.MS, id.Seq)
	}
	e.before = id
}

func (e *encoder) window(w *window) {
	e.list(int64(btrees.Of(w.tallies).Len()))
	btrees.Of(w.tallies).Scan(func(t tally) bool {
		e.uints(uint64(t.endMS), uint64(t.key), uint64(t.n))
		return true
	})
}

// StatusFunc returns the status that a pending entry of the group has under the given options. ok
// is false if the entry is not pending.
type StatusFunc func(id stream.ID, rules *policy.Flow) (status Status, ok bool)

// Decode reads a state from the front of src, and returns the rest. It accepts only what Encode
// writes.
func Decode(src []byte, statusOf StatusFunc) (s *State, rest []byte, err error) {
	d := decoder{src: src}
	s = New(stream.ID{})
	d.rules(&s.rules)
	s.looked, s.highest = d.wholeID(), d.wholeID()
	s.tracking, s.trackFrom, s.ticks, s.served = d.bool(), d.wholeID(), d.upTo(servedBit-1), d.upTo(fairEvery-1)
	d.check(!s.looked.Less(s.highest) && (s.tracking && s.rules.On() || !s.tracking && s.trackFrom.IsZero()), "marks")
	d.window(&s.rate, s.rules.Rate, false)
	d.window(&s.keyRates, s.rules.KeyRate, true)
	numbers := d.keys(s)
	d.unread(s, numbers)
	d.pending(s, numbers, statusOf)
	d.ids(func(id stream.ID) {
		_, pending := statusOf(id, &s.rules)
		_, known := btrees.Of(s.pending).Get(tracked{id: id})
		d.check(pending && !known && s.rules.On(), "unknown entry")
		btrees.Of(s.unknown).Load(id)
	})
	if d.err != nil {
		return nil, nil, d.err
	}
	for _, n := range numbers[1:] {
		s.refile(n, s.keys.own(n), priority{})
	}
	s.freed = false
	d.check(s.keys.n == len(numbers)-1, "key without entries")
	return s, d.src, d.err
}

// ErrCorrupt means that the input is not a valid encoding of a state.
var ErrCorrupt = errors.New("bad flow")

// decoder reads from the front of src. After a failure it reads zeros, and keeps the first error.
type decoder struct {
	src []byte
	err error
}

func (d *decoder) check(ok bool, what string) bool {
	if !ok && d.err == nil {
		d.err, d.src = fmt.Errorf("%w: %s", ErrCorrupt, what), nil
	}
	return d.err == nil
}

func (d *decoder) upTo(limit uint64) uint64 {
	n, size := binary.Uvarint(d.src)
	if !d.check(size > 0 && (size == 1 || d.src[size-1] != 0) && n <= limit, "number") {
		return 0
	}
	d.src = d.src[size:]
	return n
}

// maxNumber is above all counts and times. The sum of two such numbers does not overflow.
const maxNumber = 1 << 61

func (d *decoder) uint() uint64       { return d.upTo(math.MaxUint64) }
func (d *decoder) number() int64      { return int64(d.upTo(maxNumber)) }
func (d *decoder) bool() bool         { return d.upTo(1) == 1 }
func (d *decoder) count() int         { return int(d.upTo(uint64(max(len(d.src)-1, 0)))) }
func (d *decoder) wholeID() stream.ID { return stream.ID{MS: d.uint(), Seq: d.uint()} }

func (d *decoder) rules(r *policy.Flow) {
	for _, text := range [...]*string{&r.KeyField, &r.Filter} {
		if n := d.count(); d.check(n <= len(d.src), "text") {
			*text, d.src = string(d.src[:n]), d.src[n:]
		}
	}
	r.Order, r.Turns, r.Retries = d.bool(), d.bool(), d.bool()
	for _, n := range [...]*int64{&r.KeyPending, &r.MaxPending, &r.Rate.N, &r.Rate.PerMS, &r.KeyRate.N, &r.KeyRate.PerMS, &r.SingleMS} {
		*n = d.number()
	}
	d.check((r.Rate.N == 0) == (r.Rate.PerMS == 0) &&
		(r.KeyRate.N == 0) == (r.KeyRate.PerMS == 0) && (!r.Turns || r.KeyField != ""), "rules")
}

// ids reads a list of ids. visit reads the rest of each item.
func (d *decoder) ids(visit func(stream.ID)) {
	var before stream.ID
	for i := range d.count() {
		id := d.wholeID()
		if id.MS == 0 {
			id.Seq += before.Seq
		}
		id.MS += before.MS
		if !d.check(i == 0 || before.Less(id), "order of ids") {
			return
		}
		visit(id)
		before = id
	}
}

func (d *decoder) window(w *window, limit policy.Limit, keyed bool) {
	for range d.count() {
		t := tally{d.number(), Key(d.uint()), d.number()}
		last, any := btrees.Of(w.tallies).Max()
		fits := limit.N > 0 && t.n > 0 && w.total(t.key) <= maxNumber && keyed == (t.key != NoKey)
		if !d.check(fits && (!any || btrees.Of(w.tallies).Less(last, t)), "tally") {
			return
		}
		w.add(t)
	}
}

// keys reads the keys, and returns their numbers by index.
func (d *decoder) keys(s *State) []keyNumber {
	numbers, last := []keyNumber{keyUnknown}, Key(0)
	turns := map[uint64]bool{}
	for i := range d.count() {
		key, turn := Key(d.uint()), d.upTo(2*servedBit-1)
		tick := turn &^ servedBit
		fits := s.rules.Turns && tick > 0 && tick <= s.ticks && !turns[tick] || !s.rules.Turns && turn == 0
		if !d.check(fits && s.rules.On() && (i == 0 || last < key), "key") {
			break
		}
		n, k := s.keys.add(key)
		k.turn, turns[tick], last = turn, true, key
		numbers = append(numbers, n)
	}
	return numbers
}

func (d *decoder) unread(s *State, numbers []keyNumber) {
	d.ids(func(id stream.ID) {
		n := numbers[d.upTo(uint64(len(numbers)-1))]
		if !d.check(!s.looked.Less(id) && (n == keyUnknown || s.unlinked == 0), "unread entry") {
			return
		}
		at := s.unread.push(id, n)
		if n == keyUnknown {
			s.unlinked++
			return
		}
		k := s.keys.own(n)
		if k.waiting == 0 {
			k.head = at
		} else {
			s.unread.link(k.tail, at)
		}
		k.tail, k.waiting, s.linkFrom = at, k.waiting+1, at+1
	})
}

func (d *decoder) pending(s *State, numbers []keyNumber, statusOf StatusFunc) {
	d.ids(func(id stream.ID) {
		n, isDue := numbers[d.upTo(uint64(len(numbers)-1))], d.bool()
		status, ok := statusOf(id, &s.rules)
		if !d.check(ok && n != keyUnknown && (!isDue || status.Stage == Asleep), "pending entry") {
			return
		}
		if isDue {
			status.Stage = due
		}
		t := tracked{id, status.DueMS, n, status.Stage}
		btrees.Of(s.pending).Load(t)
		s.enter(t, s.keys.own(n))
	})
}
