package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// typeWhole begins a payload that only streamd reads. Its value is the encoding of a stream and
// then of its groups, as in a snapshot. So it has all that Redis's forms cannot represent, such as
// options, delayed entries, schedules and totals. Decode refuses it.
const typeWhole = 0xc8

// IsWhole reports whether a payload has the form that EncodeWhole returns.
func IsWhole(payload []byte) bool { return len(payload) > tailBytes && payload[0] == typeWhole }

// EncodeWhole returns a payload with the whole state of a stream and its groups.
func EncodeWhole(s *stream.Stream, g *groups.Set) []byte {
	b := bytes.NewBuffer([]byte{typeWhole})
	size := s.SizeBytes() + s.AllDiskBytes() + g.SizeBytes()
	size += s.DelayedDiskBytes() / 8    // blocks leave out repeated names of fields
	b.Grow(int(min(size, int64(most)))) // doubling takes three times as much
	_ = s.EncodeUnbundled(b)            // a Buffer never fails
	return seal(g.Encode(b.Bytes()), 0, newest)
}

// DecodeWhole reads a payload of EncodeWhole.
func DecodeWhole(payload []byte) (v Value, err error) {
	end := len(payload) - tailBytes
	if end < 0 || binary.LittleEndian.Uint64(payload[end+2:]) != sum(payload[:end+2]) {
		return v, ErrChecksum
	}
	if !IsWhole(payload) {
		return v, ErrFormat
	}
	v = Value{Type: Stream, Producers: true, Counted: true}
	var rest []byte
	if v.Stream, rest, err = stream.Decode(payload[1:end]); err == nil {
		v.Groups, rest, err = groups.Decode(rest)
	}
	switch {
	case errors.Is(err, stream.ErrNewer):
		return Value{}, TypeError("a stream of a newer streamd")
	case err != nil || len(rest) > 0:
		return Value{}, ErrFormat
	}
	return v, nil
}
