package list

import (
	"encoding/binary"
	"io"
	"math"
	"slices"

	"github.com/streamd/streamd/server/machine/packed"
)

// The encoding of a list (docs/internals/format/state.md):
//
//	version u8 | 0 listpack, 1 quicklist u8 | number of elements | bytes that follow | elements
//	element: length | text | length backwards
//
// Numbers are varints.
const version = 1

// EncodeTo writes the list.
func (l *List) EncodeTo(w io.Writer) error {
	image := *l
	return image.DrainTo(w)
}

// DrainTo is EncodeTo for an image that is not used afterwards. The image gives up each part as it
// is written, so that elements which have left the list meanwhile become garbage.
func (l *List) DrainTo(w io.Writer) error {
	all := l.sums()
	head := make([]byte, 0, 2+2*binary.MaxVarintLen64)
	head = append(head, version, 0)
	if l.quick {
		head[1] = 1
	}
	head = binary.AppendUvarint(head, uint64(all.n))
	head = binary.AppendUvarint(head, uint64(all.bytes))
	if _, err := w.Write(head); err != nil {
		return err
	}
	if l.rest != nil {
		parts := slices.Clone(l.rest.parts)
		for l.rest = nil; len(parts) > 0; {
			p := cut(&parts, true)
			for i := range p.nodes {
				if _, err := w.Write(p.nodes[i].b[p.nodes[i].from:]); err != nil {
					return err
				}
			}
		}
	}
	_, err := w.Write(l.tail.b[l.tail.from:])
	return err
}

// DecodeFrom reads what EncodeTo wrote, and not a byte more.
func DecodeFrom(r io.Reader) (*List, error) {
	in, l := packed.NewReader(r), New()
	quick, n, size := in.Head(version, 1), in.Uvarint(), in.Uvarint()
	switch {
	case in.Err != nil:
		return nil, in.Err
	case n > size/2 || size > math.MaxInt64:
		return nil, packed.Damaged("%d elements of %d bytes", n, size)
	}
	l.quick = quick == 1
	if err := l.read(in, size); err != nil {
		return nil, err
	}
	if uint64(l.Len()) != n {
		return nil, packed.Damaged("%d elements instead of %d", l.Len(), n)
	}
	return l, nil
}

// read reads `left` bytes of elements, a node at a time. For a long element, memory is allocated
// only as its bytes arrive.
func (l *List) read(in *packed.Reader, left uint64) error {
	var b []byte // bytes of an element that is not complete yet
	for left > 0 || len(b) > 0 {
		had := len(b)
		more := int(min(left, uint64(missing(b)), uint64(max(had, nodeBytes))))
		b = append(make([]byte, 0, had+more), b...)[:had+more]
		in.Full(b[had:])
		if in.Err != nil {
			return in.Err
		}
		left -= uint64(more)
		nd, ok := scan(b)
		if !ok || more == 0 {
			return packed.Damaged("a malformed element")
		}
		b = b[len(nd.b):]
		if nd.n > 0 {
			if l.tail.n > 0 {
				l.own().append(l.tail)
			}
			l.tail = nd
		}
	}
	return nil
}

// missing returns how many more bytes to read so that b fills a node. If the first element of b is
// longer than a node, it returns the bytes needed to complete that element.
func missing(b []byte) int {
	n := 0
	if length, size := binary.Uvarint(b); size > 0 {
		n = int(min(length, math.MaxUint32)) + 2*size
	}
	return max(n, nodeBytes) - len(b)
}

// scan returns the whole elements at the beginning of b as a node. The node is empty if b holds
// only part of an element. ok is false if b is malformed.
func scan(b []byte) (nd node, ok bool) {
	at := 0
	for at < len(b) {
		length, size := binary.Uvarint(b[at:])
		if size == 0 {
			break
		}
		if size < 0 || size > 1 && b[at+size-1] == 0 || length > math.MaxUint32/2 {
			return node{}, false
		}
		end := at + size + int(length)
		if end+size > len(b) {
			break
		}
		for i := range size {
			if b[end+i] != b[at+size-1-i] {
				return node{}, false
			}
		}
		nd.n++
		nd.redis += uint32(redisBytes(b[at+size : end]))
		at = end + size
	}
	nd.b = b[:at:at]
	return nd, true
}
