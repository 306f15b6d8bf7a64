package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
	"math"
	"strconv"

	"github.com/streamd/streamd/pages"
)

// errLarge ends the walk over a value that is larger than input.limit, or that has a text of more
// than maxTextBytes bytes.
var errLarge = errors.New("rdb: a text of more than 1 GiB")

// maxTextBytes is the size of the longest text that is read in one piece. A longer text is either a
// string value, which is read in parts, or has a damaged length. A damaged length must not pull the
// rest of the file into memory.
const maxTextBytes = 1 << 30

// input reads a file through a buffer. After an error, err is set and all reads return zeros.
//
//	buf   │ read │ of the value │ not read yet │
//	      0      from           at             end
type input struct {
	src     io.Reader
	size    int // size of the buffer, at least 64 bytes
	buf     []byte
	at, end int
	err     error

	before int64 // bytes of the file in front of buf
	summed int   // sum is the checksum of the file up to buf[summed]
	sum    uint64

	value    []byte // the bytes of a value that are no longer in buf
	spare    []byte // memory of the last large value, for the next one
	from     int    // the value goes on at buf[from]; -1: nothing is kept
	unpacked int    // extra bytes that the value's texts need once they are decompressed
	limit    int    // largest allowed size of a value, in bytes after decompression
}

func newInput(src io.Reader, size int) input {
	return input{src: src, size: size, buf: make([]byte, size), from: -1}
}

// fill makes at least n more bytes available, for which the buffer must have room.
func (in *input) fill(n int) bool {
	if in.err != nil {
		return false
	}
	in.commitRead()
	rest := in.buf[in.at:in.end]
	if len(in.buf) != in.size { // buf was the memory of a large value
		in.spare, in.buf = in.buf[:0], make([]byte, in.size)
	}
	in.before += int64(in.at)
	in.summed = max(in.summed-in.at, 0)
	in.at, in.end = 0, copy(in.buf, rest)
	if in.from >= 0 {
		in.from = 0
		if in.valueBytes() > in.limit {
			in.err = errLarge
			return false
		}
	}
	if n <= in.end {
		return true
	}
	more, err := io.ReadAtLeast(in.src, in.buf[in.end:], n-in.end)
	in.end += more
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	in.err = err
	return err == nil
}

// commitRead adds all bytes that were read to the checksum, and to the value if one is being
// collected.
func (in *input) commitRead() {
	if in.summed < in.at {
		in.sum = ^crc64.Update(^in.sum, sums, in.buf[in.summed:in.at])
		in.summed = in.at
	}
	if in.from >= 0 {
		in.makeRoom(in.at - in.from)
		in.value = pages.Append(in.value, in.buf[in.from:in.at])
		in.from = in.at
	}
}

// makeRoom lets a value that outgrows a few buffers take its largest size at once, because growing
// in steps would leave five times as much garbage.
func (in *input) makeRoom(n int) {
	if need := len(in.value) + n; need <= max(cap(in.value), 8*in.size) || in.limit > largestWhole {
		return
	}
	if size := in.limit + 4*in.size; cap(in.spare) < size {
		in.spare = make([]byte, 0, size)
	}
	in.value, in.spare = pages.Append(in.spare, in.value), in.value[:0]
}

// keep starts collecting a value, which begins with the bytes in front. Everything that is read
// from now on is added to the value. Reading more than limit bytes fails with errLarge.
func (in *input) keep(limit int, front ...byte) {
	in.value, in.from, in.unpacked, in.limit = append(in.value[:0], front...), in.at, 0, limit
}

// kept ends the value and returns it, with spare capacity for a payload's trailer. The value is
// valid until the next call of keep.
func (in *input) kept() []byte {
	in.value = pages.Room(pages.Append(in.value, in.buf[in.from:in.at]), tailBytes)
	in.from = -1
	return in.value
}

// valueBytes is the size of the value so far, decompressed.
func (in *input) valueBytes() int { return len(in.value) + in.at - in.from + in.unpacked }

// rewind stops collecting the value and rewinds the input. The value is then read a second time,
// except for its first `front` bytes.
func (in *input) rewind(front int) {
	if errors.Is(in.err, errLarge) {
		in.err = nil
	}
	in.commitRead()
	in.before += int64(in.at - len(in.value))
	in.summed += len(in.value) - in.at
	in.buf = pages.Append(in.value, in.buf[in.at:in.end])
	in.at, in.end = front, len(in.buf)
	in.value, in.spare, in.from = in.spare, nil, -1
}

func (in *input) fail() { in.stop(ErrFormat) }

// stop notes the first error.
func (in *input) stop(err error) {
	if in.err == nil {
		in.err = err
	}
}

func (in *input) byte() byte {
	if in.at == in.end && !in.fill(1) {
		return 0
	}
	b := in.buf[in.at]
	in.at++
	return b
}

var noBytes [16]byte

// take returns the next n bytes, up to 16. They are valid until the next read.
func (in *input) take(n int) []byte {
	if in.end-in.at < n && !in.fill(n) {
		return noBytes[:n]
	}
	in.at += n
	return in.buf[in.at-n : in.at]
}

// pass reads n bytes without looking at them.
func (in *input) pass(n uint64) {
	for n > uint64(in.end-in.at) {
		n -= uint64(in.end - in.at)
		in.at = in.end
		if !in.fill(1) {
			return
		}
	}
	in.at += int(n)
}

// bytes appends the next n bytes to dst. dst grows only as the bytes arrive, so a large n alone
// allocates nothing.
func (in *input) bytes(dst []byte, n uint64) []byte {
	if n > maxTextBytes {
		in.stop(errLarge)
		return dst
	}
	for n > uint64(in.end-in.at) {
		n -= uint64(in.end - in.at)
		dst = pages.Append(dst, in.buf[in.at:in.end])
		in.at = in.end
		if !in.fill(1) {
			return dst
		}
	}
	in.at += int(n)
	return pages.Append(dst, in.buf[in.at-int(n):in.at])
}

func (in *input) ms() int64 { return int64(binary.LittleEndian.Uint64(in.take(8))) }

func (in *input) length() uint64 { return in.lengthFrom(in.byte()) }

func (in *input) lengthFrom(first byte) uint64 {
	switch first >> 6 {
	case short >> 6:
		return uint64(first)
	case medium >> 6:
		return uint64(first&0x3f)<<8 | uint64(in.byte())
	}
	switch first {
	case long32:
		return uint64(binary.BigEndian.Uint32(in.take(4)))
	case long64:
		return binary.BigEndian.Uint64(in.take(8))
	}
	in.fail()
	return 0
}

// compressedSizes reads the two sizes of a compressed text: compressed, and decompressed.
func (in *input) compressedSizes() (packed, size uint64) {
	packed, size = in.length(), in.length()
	if packed > math.MaxInt32 || size > math.MaxInt32 {
		in.fail()
		return 0, 0
	}
	return packed, size
}

// passText reads a text without looking at it.
func (in *input) passText() {
	switch first := in.byte(); first {
	case asInt8:
		in.pass(1)
	case asInt16:
		in.pass(2)
	case asInt32:
		in.pass(4)
	case squeezed:
		packed, size := in.compressedSizes()
		in.pass(packed)
		in.unpacked += int(size) - int(packed)
		if in.from >= 0 && in.err == nil && in.valueBytes() > in.limit {
			in.err = errLarge
		}
	default:
		n := in.lengthFrom(first)
		if n > maxTextBytes && in.from >= 0 {
			in.stop(errLarge)
			return
		}
		in.pass(n)
	}
}

// text appends the next text to dst.
func (in *input) text(dst []byte) []byte {
	switch first := in.byte(); first {
	case asInt8:
		return strconv.AppendInt(dst, int64(int8(in.byte())), 10)
	case asInt16:
		return strconv.AppendInt(dst, int64(int16(binary.LittleEndian.Uint16(in.take(2)))), 10)
	case asInt32:
		return strconv.AppendInt(dst, int64(int32(binary.LittleEndian.Uint32(in.take(4)))), 10)
	case squeezed:
		packed, size := in.compressedSizes()
		text, ok := unsqueeze(in.bytes(nil, packed), size)
		if !ok {
			in.fail()
		}
		return append(dst, text...)
	default:
		return in.bytes(dst, in.lengthFrom(first))
	}
}
