package totals

import (
	"encoding/binary"
	"math"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
)

// A total is stored as a list of items: its head, and its rows by ascending values. Numbers are
// varints, and texts come after their length.
//
//	head    0 · name · BY · SUM · MIN · MAX · FILTER · TO · next row · WINDOW · EVERY · began
//	        closed · first · 1 if closing
//	row     1 · value · cell …, by ascending ends
//	cell    end · count · skipped · the figures of SUM, MIN and MAX
//	figure  n · the number as text, if n is not 0
//
// A head begins with 2 if the total has the grammar field.Revised.
const (
	headItem = iota
	rowItem
	revisedHeadItem
)

func (s *Spec) texts() [6]*string {
	return [...]*string{&s.By, &s.Sum, &s.Min, &s.Max, &s.Filter, &s.To}
}

func (c *cell) figures() [3]*figure { return [...]*figure{&c.sum, &c.min, &c.max} }

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

func appendText(dst []byte, text string) []byte {
	return append(appendNumbers(dst, int64(len(text))), text...)
}

// Encode calls write with each item of t. An item is valid during the call.
func (t *Total) Encode(write func(item []byte)) {
	item := appendText([]byte{headItem}, t.Name)
	if t.Grammar == field.Revised {
		item[0] = revisedHeadItem
	}
	for _, text := range t.texts() {
		item = appendText(item, *text)
	}
	closing := int64(0)
	if t.closing {
		closing = 1
	}
	write(appendNumbers(appendText(item, t.nextRow), t.WindowMS, t.EveryMS, t.beganMS, t.closedMS, t.firstMS, closing))
	for by, r := t.rowFrom(""); r != nil; by, r = t.rowFrom(by + "\x00") {
		item = appendText(append(item[:0], rowItem), by)
		for i := range r.cells {
			item = r.cells[i].append(item)
		}
		write(item)
	}
}

func (c *cell) append(dst []byte) []byte {
	dst = appendNumbers(dst, c.endMS, c.count, c.skipped)
	for _, f := range c.figures() {
		dst = appendNumbers(dst, f.n)
		if f.n > 0 {
			dst = appendText(dst, f.value.String())
		}
	}
	return dst
}

// reader reads an item. After the first fault it is bad, and returns zero values.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) check(ok bool) {
	if !ok {
		r.rest, r.bad = nil, true
	}
}

func (r *reader) upTo(limit int64) int64 {
	n, size := binary.Uvarint(r.rest)
	r.check(size > 0 && n <= uint64(max(limit, 0)))
	if r.bad {
		return 0
	}
	r.rest = r.rest[size:]
	return int64(n)
}

func (r *reader) text() (text string) {
	n := r.upTo(math.MaxInt64)
	r.check(n <= int64(len(r.rest)))
	if !r.bad {
		text, r.rest = string(r.rest[:n]), r.rest[n:]
	}
	return text
}

// Decode adds the next item to a list of totals, which are in the order of their names. ok is false
// if the item is damaged.
func Decode(all []*Total, item []byte) (_ []*Total, ok bool) {
	r, last := reader{rest: item}, len(all)-1
	if kind := r.upTo(revisedHeadItem); kind == rowItem && last >= 0 {
		r.row(all[last])
	} else if t := r.head(kind); t != nil && kind != rowItem && (last < 0 || all[last].Name < t.Name) {
		all = append(all, t)
	} else {
		return all, false
	}
	return all, !r.bad && len(r.rest) == 0
}

func (r *reader) head(kind int64) *Total {
	name, spec := r.text(), Spec{}
	if kind == revisedHeadItem {
		spec.Grammar = field.Revised
	}
	for _, text := range spec.texts() {
		*text = r.text()
	}
	nextRow := r.text()
	spec.WindowMS, spec.EveryMS = r.upTo(MaxMS), r.upTo(MaxMS)
	if !spec.Valid() {
		return nil
	}
	t, err := New(name, spec, r.upTo(MaxMS))
	t.closedMS, t.firstMS, t.closing, t.nextRow = r.upTo(MaxMS), r.upTo(Never), r.upTo(1) == 1, nextRow
	r.check(err == nil && (t.closing || nextRow == ""))
	return t
}

func (r *reader) row(t *Total) {
	by := r.text()
	before, _, others := btrees.MapOf(&t.rows).Max()
	r.check(len(r.rest) > 0 && (!others || before < by))
	for row, lastMS := t.newRow(by), int64(0); len(r.rest) > 0; {
		c := cell{endMS: r.upTo(2 * MaxMS), count: r.upTo(math.MaxInt64), skipped: r.upTo(math.MaxInt64)}
		r.check(c.endMS > lastMS && c.count > 0)
		for _, f := range c.figures() {
			f.n = r.upTo(c.count)
			if f.n > 0 {
				value, ok := decimal.ParseStored([]byte(r.text()))
				r.check(ok)
				f.value = value
			}
		}
		row.cells, lastMS = append(row.cells, c), c.endMS
		t.cells, t.memory = t.cells+1, t.memory+c.sizeBytes()
	}
}
