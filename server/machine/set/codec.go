package set

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"

	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine/packed"
)

// An encoded set:
//
//	version u8 | form u8 | section … | 0 u32
//	section: its size u32 | members
//
// Members are in the order of the set. A text is written as its length followed by its bytes. The
// first integer of a section is written as a signed value, and each later integer as the difference
// from the previous one. Lengths and integers are varints; the other numbers are little-endian. A
// section ends after the member that brings it to at least sectionBytes.
//
// Version 2 is for sets with deadlines, which are always formFew or formMany. Each text is followed
// by its deadline in Unix ms, a varint, 0 for none.
const (
	plainVersion = 1
	timedVersion = 2
	sectionBytes = 16 << 10
)

// EncodeTo writes s. Equal sets of the same form give equal bytes, whatever changes led to them.
func (s *Set) EncodeTo(w io.Writer) error {
	version := byte(plainVersion)
	if s.deadlines != nil {
		version = timedVersion
	}
	if _, err := w.Write([]byte{version, byte(s.form)}); err != nil {
		return err
	}
	b := make([]byte, 4, min(s.SizeBytes()+64, sectionBytes+1024))
	last := int64(0)
	for c := s.Members(); c.Next(); {
		switch n := c.number(); {
		case s.form != formInts:
			b = append(binary.AppendUvarint(b, uint64(len(c.Text()))), c.Text()...)
			if version == timedVersion {
				b = binary.AppendUvarint(b, uint64(s.Deadline(c.Text())))
			}
		case len(b) == 4:
			b, last = binary.AppendVarint(b, n), n
		default:
			b, last = binary.AppendUvarint(b, uint64(n-last)), n
		}
		if len(b) >= 4+sectionBytes {
			if err := writeSection(w, b); err != nil {
				return err
			}
			b = b[:4]
		}
	}
	if len(b) > 4 {
		if err := writeSection(w, b); err != nil {
			return err
		}
	}
	return writeSection(w, b[:4])
}

// writeSection writes b, whose first 4 bytes are reserved for the size.
func writeSection(w io.Writer, b []byte) error {
	binary.LittleEndian.PutUint32(b, uint32(len(b)-4))
	_, err := w.Write(b)
	return err
}

// DecodeFrom reads one set from r, and not a byte more. Whatever the bytes are, it returns only
// sets that Add, Remove and SetDeadline can produce.
func DecodeFrom(r io.Reader) (*Set, error) {
	d := decoder{in: packed.NewReader(r)}
	d.form = form(d.in.Head(timedVersion, byte(formMany)))
	d.timed = d.in.Version == timedVersion
	if d.in.Err == nil && (d.form < formInts || d.timed && d.form == formInts) {
		return nil, packed.Damaged("it has no form")
	}
	for {
		d.section()
		if d.in.Err != nil {
			return nil, d.in.Err
		}
		if len(d.b) == 0 {
			return d.set()
		}
		for len(d.b) > 0 {
			if err := d.member(); err != nil {
				return nil, err
			}
		}
	}
}

// decoder collects the members of a set.
type decoder struct {
	in      *packed.Reader
	form    form
	buf     []byte
	b       []byte // the unread part of the section
	begun   bool   // a member of the section was read
	numbers []int64
	texts   treeBuilder // for formMany
	few     Set         // for formFew

	timed bool    // each member is followed by its deadline
	many  Set     // collects the deadlines for formMany
	fewMS []int64 // the deadlines for formFew, of all members
}

// section reads the next section.
func (d *decoder) section() {
	var size [4]byte
	d.in.Full(size[:])
	d.buf = d.in.Append(d.buf[:0], uint64(binary.LittleEndian.Uint32(size[:])))
	d.b, d.begun = d.buf, false
}

// member reads a member from the section.
func (d *decoder) member() error {
	n, size := binary.Uvarint(d.b)
	if size <= 0 {
		return packed.Damaged("a number is cut off")
	}
	d.b = d.b[size:]
	if d.form == formInts {
		return d.integer(n)
	}
	if n > uint64(len(d.b)) {
		return packed.Damaged("a member is cut off")
	}
	text := d.b[:n]
	d.b = d.b[n:]
	if d.timed {
		if err := d.deadline(text); err != nil {
			return err
		}
	}
	if d.form == formFew {
		d.few.addFew(text)
		return nil
	}
	return d.texts.add(text)
}

// deadline reads the deadline of a member from the section.
func (d *decoder) deadline(text []byte) error {
	n, size := binary.Uvarint(d.b)
	if size <= 0 || n > math.MaxInt64 {
		return packed.Damaged("a deadline is malformed")
	}
	d.b = d.b[size:]
	ms := int64(n)
	if d.form == formFew {
		if i := len(d.fewMS) - 1; i >= 0 && ms != 0 && (d.fewMS[i] == 0 || d.fewMS[i] > ms) {
			return packed.Damaged("its deadlines are not in order")
		}
		d.fewMS = append(d.fewMS, ms)
	} else if ms != 0 {
		d.many.form = formMany
		d.many.putDeadline(text, ms)
	}
	return nil
}

// timeFew sets the deadlines of a small set (formFew). It goes through the members backwards,
// because a new deadline is inserted before equal deadlines.
func (d *decoder) timeFew() {
	d.few.deadlines = fieldmap.New()
	at := len(d.few.small)
	for _, ms := range slices.Backward(d.fewMS) {
		var text []byte
		text, at = packed.Prev(d.few.small, at)
		if ms != 0 {
			d.few.putDeadline(text, ms)
		}
	}
}

func (d *decoder) integer(n uint64) error {
	number := int64(n>>1) ^ -int64(n&1)
	if d.begun {
		number = d.numbers[len(d.numbers)-1] + int64(n)
	}
	if len(d.numbers) > 0 && number <= d.numbers[len(d.numbers)-1] {
		return packed.Damaged("its integers do not ascend")
	}
	d.numbers, d.begun = append(d.numbers, number), true
	return nil
}

func (d *decoder) set() (*Set, error) {
	s := &Set{form: d.form}
	switch d.form {
	case formInts:
		s.setInts(intsOf(d.numbers))
	case formFew:
		d.few.form = formFew
		s = &d.few
		if s.hasDuplicate() {
			return nil, packed.Damaged("a member comes twice")
		}
		s.small = bytes.Clone(s.small) // frees the unused capacity
		if d.timed {
			d.timeFew()
		}
	default:
		s.tree, s.deadlines = d.texts.tree(), d.many.deadlines
		if d.timed && s.deadlines == nil {
			return nil, packed.Damaged("it has no deadlines")
		}
	}
	if s.Len() == 0 {
		return nil, packed.Damaged("it has no members")
	}
	return s, nil
}

// hasDuplicate reports whether a small set (formFew) has a member twice.
func (s *Set) hasDuplicate() bool {
	const many = 200 // from this number on, a tree is quicker
	t := newTree()
	for c := s.Members(); c.Next(); {
		if s.n >= many {
			if !t.add(c.Text()) {
				return true
			}
		} else if _, end := s.findFew(c.Text()); end != c.at {
			return true
		}
	}
	return false
}
