package rdb

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// The first two bits of a length tell its size. With both set a text follows in another form than length and bytes.
const (
	short    = 0 << 6 // six bits
	medium   = 1 << 6 // and the next byte
	long32   = 2 << 6 // four bytes, big-endian
	long64   = long32 | 1
	special  = 3 << 6
	asInt8   = special | 0
	asInt16  = special | 1
	asInt32  = special | 2
	squeezed = special | 3 // by LZF: length now, length then, bytes
)

func appendLength(b []byte, n uint64) []byte {
	switch {
	case n < 1<<6:
		return append(b, byte(n))
	case n < 1<<14:
		return append(b, medium|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, long32), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, long64), n)
}

// numbersBehind is room for all numbers that stand between one text or id and the next.
const numbersBehind = 64

// appendText appends a text, as a number if it is one of up to 32 bits.
func appendText(b, text []byte) []byte {
	b = pages.Room(b, len(text)+numbersBehind)
	if len(text) <= 11 {
		switch n, ok := resp.ParseInt(text); {
		case !ok:
		case n == int64(int8(n)):
			return append(b, asInt8, byte(n))
		case n == int64(int16(n)):
			return binary.LittleEndian.AppendUint16(append(b, asInt16), uint16(n))
		case n == int64(int32(n)):
			return binary.LittleEndian.AppendUint32(append(b, asInt32), uint32(n))
		}
	}
	return pages.Append(appendLength(b, uint64(len(text))), text)
}

// appendPair appends an id as two lengths, as counters have it.
func appendPair(b []byte, id stream.ID) []byte { return appendLength(appendLength(b, id.MS), id.Seq) }

// appendID appends an id as keys have it.
func appendID(b []byte, id stream.ID) []byte {
	b = pages.Room(b, idBytes+numbersBehind)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, id.MS), id.Seq)
}

func appendMS(b []byte, ms int64) []byte { return binary.LittleEndian.AppendUint64(b, uint64(ms)) }

// reader takes fields off b. After the first that does not fit bad is set, and all others are zero.
type reader struct {
	b    []byte
	bad  bool
	room *Decoder // memory to use again; may be nil

	short   bool // see Value.ShortLengths
	noShort bool // see DecodeWithoutShortLengths
}

func (r *reader) fail() {
	r.b, r.bad = nil, true
}

// take returns the next n bytes, nil if there are not as many.
func (r *reader) take(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.fail()
		return nil
	}
	b := r.b[:n:n]
	r.b = r.b[n:]
	return b
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) length() uint64 { return r.lengthFrom(r.byte()) }

func (r *reader) lengthFrom(first byte) uint64 {
	switch first >> 6 {
	case short >> 6:
		return uint64(first)
	case medium >> 6:
		return uint64(first&0x3f)<<8 | uint64(r.byte())
	}
	switch first {
	case long32:
		if b := r.take(4); b != nil {
			return uint64(binary.BigEndian.Uint32(b))
		}
	case long64:
		if b := r.take(8); b != nil {
			return binary.BigEndian.Uint64(b)
		}
	}
	r.fail()
	return 0
}

// number reads a length that is no length but a count of something that has 63 bits.
func (r *reader) number() int64 {
	n := r.length()
	if n > math.MaxInt64 {
		r.fail()
		return 0
	}
	return int64(n)
}

// count reads how many items of at least size bytes follow.
func (r *reader) count(size int) int {
	n := r.length()
	if n > uint64(len(r.b)/size) {
		r.fail()
		return 0
	}
	return int(n)
}

func (r *reader) text() []byte {
	switch first := r.byte(); first {
	case asInt8:
		return strconv.AppendInt(nil, int64(int8(r.byte())), 10)
	case asInt16:
		if b := r.take(2); b != nil {
			return strconv.AppendInt(nil, int64(int16(binary.LittleEndian.Uint16(b))), 10)
		}
	case asInt32:
		if b := r.take(4); b != nil {
			return strconv.AppendInt(nil, int64(int32(binary.LittleEndian.Uint32(b))), 10)
		}
	case squeezed:
		packed := r.length()
		size := r.length()
		text, ok := unsqueeze(r.take(packed), size)
		if !ok {
			r.fail()
		}
		return text
	default:
		return r.take(r.lengthFrom(first))
	}
	return nil
}

func (r *reader) pair() stream.ID {
	ms := r.length()
	return stream.ID{MS: ms, Seq: r.length()}
}

// idBytes is the size of an id in a key.
const idBytes = 16

func (r *reader) id() stream.ID { return idOf(r.take(idBytes)) }

func idOf(b []byte) stream.ID {
	if len(b) != idBytes {
		return stream.ID{}
	}
	return stream.ID{MS: binary.BigEndian.Uint64(b), Seq: binary.BigEndian.Uint64(b[8:])}
}

func (r *reader) ms() int64 {
	if b := r.take(8); b != nil {
		return int64(binary.LittleEndian.Uint64(b))
	}
	return 0
}
