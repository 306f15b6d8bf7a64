package strings

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/bitmap"
)

// fitsSetBit reports whether op has a valid bit offset and bit value.
func fitsSetBit(op *machine.Op) bool {
	return op.N[machine.BitOffset] >= 0 && op.N[machine.BitOffset] < 8*bitmap.MostBytes && op.N[machine.BitValue]&^1 == 0
}

func applySetBit(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var text []byte
	if o != nil {
		text = o.Text()
	}
	at, bit := int(op.N[machine.BitOffset]>>3), int(op.N[machine.BitValue])
	old := bitmap.Get(text, op.N[machine.BitOffset])
	w.Int(int64(old))
	if at < len(text) && old == bit {
		return markEdited(m, o)
	}
	var changed [1]byte
	if at < len(text) {
		changed[0] = text[at]
	}
	bitmap.Set(changed[:], op.N[machine.BitOffset]&7, bit)
	m.WriteText(op, o, at, changed[:], formEdited)
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.Event(op.DB, '$', "setbit", op.Key)
	return machine.Changed
}

// markEdited gives the string o the encoding raw, as Redis does even if no bit of it has changed.
// It returns the result of the op.
func markEdited(m *machine.Machine, o *machine.Object) machine.Result {
	if o.Encoding() == "raw" {
		return 0
	}
	m.EditText(o, formEdited)
	return machine.Changed | machine.Quiet
}

// applyFields carries out BITFIELD. The string first grows to include the last bit to be written,
// even if that write then fails.
func applyFields(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n, end := countFields(op.Args)
	w.Array(n)
	grown, written := false, false
	if size := int(end+7) >> 3; o == nil || len(o.Text()) < size {
		o, grown = m.WriteText(op, o, size-1, []byte{0}, formEdited), true
	}
	fields := bitmap.ReadFields(op.Args)
	for f, more, _ := fields.Next(); more; f, more, _ = fields.Next() {
		old := f.Type.Get(o.Text(), f.At)
		value, ok, answer := old, true, old
		switch {
		case f.Adds:
			value, ok = f.Type.Add(old, f.N, f.Overflow)
			answer = value
		case f.Writes:
			value, ok = f.Type.Add(f.N, 0, f.Overflow)
		}
		if !ok {
			w.Null()
			continue
		}
		w.Int(answer)
		if value != old {
			putField(m, op, o, &f, value)
		}
		written = written || f.Writes && (grown || value != old)
	}
	if !grown && !written {
		return markEdited(m, o)
	}
	m.Changed(op.DB, op.Key, machine.Dirty)
	if written {
		m.Event(op.DB, '$', "setbit", op.Key)
	}
	return machine.Changed
}

// countFields returns the number of operations, and the end of the last bit that they may write.
func countFields(words [][]byte) (n int, end int64) {
	fields := bitmap.ReadFields(words)
	for f, more, _ := fields.Next(); more; f, more, _ = fields.Next() {
		n++
		if f.Writes {
			end = max(end, f.End())
		}
	}
	return n, end
}

// putField writes an integer into the string o, which is long enough.
func putField(m *machine.Machine, op *machine.Op, o *machine.Object, f *bitmap.Field, value int64) {
	var buf [9]byte // 64 bits that begin in the middle of a byte
	first := int(f.At >> 3)
	changed := append(buf[:0], o.Text()[first:(f.End()+7)>>3]...)
	f.Type.Put(changed, f.At&7, value)
	m.WriteText(op, o, first, changed, formEdited)
}

// fitsFields reports whether op has the words of a BITFIELD that writes.
func fitsFields(op *machine.Op) bool {
	fields, writes := bitmap.ReadFields(op.Args), false
	f, more, err := fields.Next()
	for ; more; f, more, err = fields.Next() {
		writes = writes || f.Writes
	}
	return err == nil && writes
}

// queryFields answers BITFIELD_RO, and a BITFIELD that has only GET.
func queryFields(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	text, err := readText(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n, _ := countFields(op.Args)
	w.Array(n)
	fields := bitmap.ReadFields(op.Args)
	for f, more, _ := fields.Next(); more; f, more, _ = fields.Next() {
		w.Int(f.Type.Get(text, f.At))
	}
	return 0
}

func queryGetBit(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	text, err := readText(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Int(int64(bitmap.Get(text, op.N[machine.BitOffset])))
	return 0
}

// queryBits answers BITCOUNT and BITPOS.
func queryBits(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	text, err := readText(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Int(searchBits(op, text))
	return 0
}

// searchBits returns the answer to BITCOUNT or BITPOS. text is nil if there is no key.
func searchBits(op *machine.Op, text []byte) int64 {
	first, last := rangeOfBits(op, int64(len(text)))
	if op.Kind == machine.BitCount {
		if op.N[machine.RangeFirst] < 0 && op.N[machine.RangeLast] < 0 && op.N[machine.RangeFirst] > op.N[machine.RangeLast] {
			return 0 // BITCOUNT compares the ends as given; BITPOS first clamps them to the string
		}
		return bitmap.CountRange(text, first, last)
	}
	bit := int(op.N[machine.BitSought])
	switch {
	case text == nil:
		return int64(-bit)
	case first > last:
		return -1
	}
	at := bitmap.Find(text, bit, first, last)
	if at < 0 && bit == 0 && op.Flags&machine.BitsEnd == 0 {
		return 8 * int64(len(text)) // the string counts as padded with zeros
	}
	return at
}

// rangeOfBits returns the offsets of the first and last bit in the range of op. op gives the range
// in bytes or in bits, and negative values count from the end of the string. size is the length of
// the string in bytes.
func rangeOfBits(op *machine.Op, size int64) (first, last int64) {
	first, last = op.N[machine.RangeFirst], op.N[machine.RangeLast]
	if op.Flags&machine.BitsEnd == 0 {
		last = -1
	}
	inBits := op.Flags&machine.BitsNotBytes != 0
	if inBits {
		size *= 8
	}
	if first < 0 {
		first = max(first+size, 0)
	}
	if last < 0 {
		last = max(last+size, 0)
	}
	last = min(last, size-1)
	switch {
	case first > last:
		return 0, -1
	case inBits:
		return first, last
	}
	return first * 8, last*8 + 7
}
