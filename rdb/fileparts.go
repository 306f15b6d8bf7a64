package rdb

// frontBytes is the space for the header of a value: its type, an optional deadline of eight bytes,
// and its element count.
const frontBytes = 1 + 8 + 9

// parts returns a function that reads the next part of a large value and reports whether another
// one follows.
func (f *File) parts(kind byte, fields []field) func() (more bool) {
	switch list := &fields[len(fields)-1]; {
	case kind == typeString:
		return f.textParts()
	case isStream(kind):
		return f.streamParts(kind)
	case list.kind == '*':
		return f.listParts(kind, list.items, len(fields) > 1)
	}
	return func() bool { // one packed text, which is large only if the source was configured so
		f.in.keep(noLimit, kind)
		f.in.passFields(fields)
		f.payload(f.in.kept())
		return false
	}
}

// listParts splits a value that is a sequence of elements. If timed is true, a deadline of eight
// bytes precedes the sequence.
func (f *File) listParts(kind byte, element []field, timed bool) func() (more bool) {
	in := &f.in
	front := []byte{kind}
	if timed {
		front = append(front, in.take(8)...)
	}
	left := in.length()
	return func() bool {
		n := f.keepElements(&left, element)
		f.payload(in.counted(front, n))
		return left > 0
	}
}

// keepElements begins a value and reads as many elements into it as fit in one part. *left is the
// number of elements that remain in the file.
func (f *File) keepElements(left *uint64, element []field) (n uint64) {
	in := &f.in
	in.keep(noLimit, make([]byte, frontBytes)...)
	for *left > 0 && in.err == nil && (n == 0 || in.valueBytes() < f.portion) {
		in.passFields(element)
		*left--
		n++
	}
	return n
}

// counted ends a value of n elements that keepElements has begun. It puts front and n before the
// elements.
func (in *input) counted(front []byte, n uint64) []byte {
	var buf [frontBytes]byte
	head := appendLength(append(buf[:0], front...), n)
	value := in.kept()[frontBytes-len(head):]
	copy(value, head)
	return value
}

// textParts splits a string.
func (f *File) textParts() func() (more bool) {
	in := &f.in
	first := in.byte()
	if first == squeezed {
		return f.compressedParts()
	}
	left := in.lengthFrom(first)
	return func() bool {
		n := min(left, uint64(f.portion))
		left -= n
		f.payload(in.bytes(appendLength([]byte{typeString}, n), n))
		return left > 0
	}
}

// compressedParts splits a compressed string.
func (f *File) compressedParts() func() (more bool) {
	in := &f.in
	packed, size := in.compressedSizes()
	var text []byte
	return func() bool {
		text = append(text[:0], text[max(len(text)-farthest, 0):]...) // for back-references
		from := len(text)
		for packed > 0 && in.err == nil && len(text) < from+f.portion {
			have := in.buf[in.at:min(in.end, in.at+int(min(packed, uint64(in.size))))]
			more := uint64(len(have)) < packed
			if more && len(have) < longestStep {
				in.fill(int(min(packed, longestStep)))
				continue
			}
			var rest []byte
			var ok bool
			if text, rest, ok = expand(text, have, from+f.portion, more); !ok {
				in.fail()
			}
			packed -= uint64(len(have) - len(rest))
			in.at += len(have) - len(rest)
		}
		n := uint64(len(text) - from)
		size -= n
		if packed == 0 && size != 0 {
			in.fail()
		}
		f.payload(append(appendLength([]byte{typeString}, n), text[from:]...))
		return packed > 0
	}
}
