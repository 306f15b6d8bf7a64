package zset

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"

	"github.com/streamd/streamd/server/machine/packed"
)

// An encoded set. The bytes depend only on its members, their scores and its encoding:
//
//	version u8 | encoding u8, 0 listpack, 1 skiplist | members uvarint | runs
//	run:     size uvarint | members
//	member:  score u64 | length uvarint | text
//
// Members are in the order of the set. Numbers are little-endian, and a score has the bits of a
// float64. A run ends after the member that brings it to at least runBytes, or after the last
// member.
const (
	codecVersion = 1
	runBytes     = 32 << 10
)

// EncodeTo writes the set.
func (t *T) EncodeTo(w io.Writer) error {
	form := byte(0)
	if t.many {
		form = 1
	}
	head := binary.AppendUvarint([]byte{codecVersion, form}, uint64(t.n))
	run := make([]byte, 0, min(runBytes+runBytes/8, t.SizeBytes()))
	for c, left := t.From(0), t.n; c.Next(); {
		run = binary.LittleEndian.AppendUint64(run, math.Float64bits(c.Score))
		run = append(binary.AppendUvarint(run, uint64(len(c.Member))), c.Member...)
		left--
		if left > 0 && len(run) < runBytes {
			continue
		}
		head = binary.AppendUvarint(head, uint64(len(run)))
		if _, err := w.Write(head); err != nil {
			return err
		}
		if _, err := w.Write(run); err != nil {
			return err
		}
		head, run = head[:0], run[:0]
	}
	if t.n > 0 {
		return nil
	}
	_, err := w.Write(head)
	return err
}

// DecodeFrom reads a set, and not a byte more.
func DecodeFrom(r io.Reader) (*T, error) {
	in := packed.NewReader(r)
	form, n := in.Head(codecVersion, 1), in.Uvarint()
	d := decoder{t: &T{many: form == 1}}
	var run []byte
	for left := n; left > 0 && in.Err == nil; {
		run = in.Append(run[:0], in.Uvarint())
		begun := 0 // where the last member of the run begins
		for at := 0; at < len(run) && in.Err == nil; left-- {
			if left == 0 {
				return nil, packed.Damaged("it has too many members")
			}
			begun = at
			at, in.Err = d.member(run, at)
		}
		if in.Err == nil && (len(run) == 0 || begun >= runBytes || left > 0 && len(run) < runBytes) {
			return nil, packed.Damaged("a run of %d bytes", len(run))
		}
	}
	if in.Err != nil {
		return nil, in.Err
	}
	return d.t, nil
}

// decoder adds encoded members to t.
type decoder struct {
	t     *T
	score float64 // score of the last member, whose text is in last
	last  []byte
}

// member adds the member at a position of a run, and returns the position of the next one.
func (d *decoder) member(run []byte, at int) (next int, err error) {
	b, t := run[at:], d.t
	if len(b) <= scoreBytes {
		return 0, packed.Damaged("a member is cut off")
	}
	score := math.Float64frombits(binary.LittleEndian.Uint64(b))
	b = b[scoreBytes:]
	n, size := binary.Uvarint(b)
	if size <= 0 || size > 1 && b[size-1] == 0 || n > uint64(len(b)-size) {
		return 0, packed.Damaged("a member of %d bytes", n)
	}
	text := b[size : size+int(n)]
	p := t.Find(text)
	switch {
	case math.IsNaN(score) || score == 0 && math.Signbit(score) && !t.many:
		return 0, packed.Damaged("a score that none can have")
	case t.n > 0 && (score < d.score || score == d.score && bytes.Compare(text, d.last) <= 0) || p.Found:
		return 0, packed.Damaged("its members are not in order")
	}
	t.Set(p, text, score, Limits{math.MaxInt, math.MaxInt})
	d.score, d.last = score, append(d.last[:0], text...)
	return at + scoreBytes + size + int(n), nil
}
