package packed

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// ErrDamaged means that the bytes are not a valid encoding. ErrNewer means that a later release has
// written them.
var (
	ErrDamaged = errors.New("damaged")
	ErrNewer   = errors.New("unknown encoding")
)

// Damaged returns an ErrDamaged with more details.
func Damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// Reader reads the parts of an encoded list, hash, set or sorted set, and not a byte more. After
// the first error it returns zeros.
type Reader struct {
	Err     error
	Version byte // version of the encoding; set by Head
	r       io.Reader
	one     [1]byte
}

// NewReader returns a Reader of r.
func NewReader(r io.Reader) *Reader { return &Reader{r: r} }

// Head reads the first two bytes of an encoding: its version and its form. It accepts versions up
// to `known`, and forms up to lastForm.
func (in *Reader) Head(known, lastForm byte) (form byte) {
	version, form := in.Byte(), in.Byte()
	in.Version = version
	switch {
	case in.Err != nil:
	case version == 0:
		in.Err = Damaged("it has no version")
	case version > known || form > lastForm:
		in.Err = fmt.Errorf("%w: version %d, form %d", ErrNewer, version, form)
	}
	return form
}

// Full reads len(b) bytes into b.
func (in *Reader) Full(b []byte) {
	if in.Err == nil {
		_, in.Err = io.ReadFull(in.r, b)
		if errors.Is(in.Err, io.EOF) || errors.Is(in.Err, io.ErrUnexpectedEOF) {
			in.Err = Damaged("it ends too early")
		}
	}
	if in.Err != nil {
		clear(b)
	}
}

// Byte reads a byte.
func (in *Reader) Byte() byte {
	in.Full(in.one[:])
	return in.one[0]
}

// Uvarint reads a number. It accepts only the shortest form.
func (in *Reader) Uvarint() uint64 {
	n := uint64(0)
	for shift := 0; ; shift += 7 {
		b := in.Byte()
		if in.Err == nil && (shift == 63 && b > 1 || shift > 0 && b == 0) {
			in.Err = Damaged("a malformed number")
		}
		if in.Err != nil {
			return 0
		}
		n |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return n
		}
	}
}

// Append reads n bytes and appends them to b. It does so in steps, so that a wrong length does not
// allocate more memory than there is data.
func (in *Reader) Append(b []byte, n uint64) []byte {
	for n > 0 && in.Err == nil {
		old, step := len(b), int(min(n, 1<<20))
		b = slices.Grow(b, step)[:old+step]
		in.Full(b[old:])
		n -= uint64(step)
	}
	return b
}
