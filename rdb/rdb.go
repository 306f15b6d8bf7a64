// Package rdb reads and writes what DUMP returns and RESTORE takes: one value in the encoding of Redis's RDB files, the version of
// that and a checksum.
//
//	type u8 | value | version u16 | CRC-64 of all before, u64, or 0 for none
//
// It knows strings, and streams as all releases since 5.0 write them. It writes a stream as the oldest release since 7.2 does that knows all
// of it, so that others than 8.10 can read it too; it compresses nothing and leaves out deleted entries. Numbers are little-endian where
// nothing else is said.
package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/stream"
)

// Versions of RDB.
const (
	version50 = 9
	version72 = 11
	version86 = 13
	version88 = 14
	newest    = 15 // that of 8.10
	valkey    = 80 // the first that Valkey counts by itself, with other meanings for types from 22 on
)

// Types of values. Each release of streams adds to the one before.
const (
	typeString   = 0
	typeStream   = 15 // 5.0
	typeStream70 = 19 // counters of entries added and read
	typeStream72 = 21 // times of consumers' activity
	typeStream86 = 26 // idempotent producers
	typeStream88 = 27 // pending entries that were given back
)

// Errors of Decode, besides UnknownError and TypeError.
var (
	ErrChecksum = errors.New("rdb: wrong checksum")
	ErrFormat   = errors.New("rdb: malformed value")
)

// UnknownError is a type that no release known here has, in a payload of a later one, or a mark in
// a file.
type UnknownError struct {
	Kind    byte
	Version uint16
}

func (e UnknownError) Error() string {
	return fmt.Sprintf("type %d of RDB version %d is not known here", e.Kind, e.Version)
}

// TypeError names the type of a value that is none of these.
type TypeError string

func (e TypeError) Error() string { return "rdb: the value is " + string(e) }

// otherType names the type of a value that Redis or Valkey keeps and this server does not; "" for
// one that is not known.
func otherType(kind byte, version uint16) string {
	switch {
	case kind == typeModuleEarly, kind == typeModule:
		return "a module's type"
	case version >= valkey && kind == typePathsValkey:
		return "a hash of paths"
	case version >= valkey:
	case kind == typeArray:
		return "an array"
	case kind == typeBitmap:
		return "a compressed bitmap"
	case kind == typeLimiter:
		return "a rate limiter"
	}
	return ""
}

// OfModule reports whether Part.Skipped, or a TypeError, names the value of a module.
func OfModule(name string) bool { return strings.Contains(name, "module") || name == "a vector set" }

// Type is that of a value, whichever form a release wrote it in.
type Type uint8

// The types.
const (
	String Type = iota
	List
	Set
	SortedSet
	Hash
	Stream
)

// Value is what a payload holds. Texts may alias the payload.
type Value struct {
	Type        Type
	Text        []byte    // of a string
	Texts       [][]byte  // the elements of a list, members of a set or sorted set, or a hash's fields, each with its value behind it
	Scores      []float64 // of the members of a sorted set
	DeadlinesMS []int64   // of the fields of a hash or members of a set, 0 none; nil: none has one
	Stream      *stream.Stream
	Groups      *groups.Set // beside Stream
	Packed      bool        // the members of a set were in a listpack
	Producers   bool        // the payload tells of idempotent producers
	Counted     bool        // the payload says how many entries of a stream were added and read
	// ShortLengths says that a listpack had a short back length, which 0.8.0 does not know.
	ShortLengths bool
}

// sums is the table of the polynomial ad93d23594c935a9 (Jones), reflected.
var sums = crc64.MakeTable(0x95ac9329ac4bc9b5)

// sum is the checksum of Redis, which inverts neither before nor after, as package crc64 does.
func sum(b []byte) uint64 { return ^crc64.Update(^uint64(0), sums, b) }

// most is the longest text that clients take. A payload that becomes longer is of no use to
// anybody: it ends there, and has no checksum.
var most = 512 << 20

func tooLong(dst []byte, from int) bool { return len(dst)-from > most }

// tailBytes is the size of version and checksum.
const tailBytes = 10

// seal appends version and checksum to a payload that begins at from.
func seal(dst []byte, from int, version uint16) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, version)
	return binary.LittleEndian.AppendUint64(dst, sum(dst[from:]))
}

// AppendString appends the payload of a string.
func AppendString(dst, text []byte) []byte {
	from := len(dst)
	return seal(appendText(append(dst, typeString), text), from, version50)
}

// AppendStream appends the payload of a stream with its groups. Neither changes. It is in the oldest form that has all there is to tell; plain
// says that the stream's settings for idempotent XADD are none of it, because new streams have the same.
func AppendStream(dst []byte, s *stream.Stream, g *groups.Set, plain bool) []byte {
	kind, version := byte(typeStream72), uint16(version72)
	if !plain || !s.Idmp().Fresh() {
		kind, version = typeStream86, version86
	}
	g.Ascend(func(g *groups.Group) bool {
		if numOwnerless(g) > 0 {
			kind, version = typeStream88, version88
		}
		return kind < typeStream88
	})
	from := len(dst)
	dst = pages.Room(dst, streamRoom(s, g))
	if dst = appendEntries(append(dst, kind), s, kind); tooLong(dst, from) {
		return dst
	}
	dst = appendGroups(dst, g, kind)
	if kind >= typeStream86 {
		dst = appendProducers(dst, s.Idmp())
	}
	return seal(dst, from, version)
}

// streamRoom is about how long the payload of a stream becomes, and seldom less, so that a long one
// is written where it stays.
func streamRoom(s *stream.Stream, g *groups.Set) int {
	const (
		perNode    = 1 + idBytes + 5           // its key, and the length of its listpack
		perPending = idBytes + 8 + 2 + idBytes // in the group and with its consumer
	)
	_, size := s.ListpackBytes()
	size += perNode * int64(s.Nodes())
	g.Ascend(func(g *groups.Group) bool {
		size += perPending * g.NumPending()
		return true
	})
	return int(min(size, int64(most))) + numbersBehind
}

// Decode reads a payload. Whatever its bytes are, the value is one that could have come about by commands.
func Decode(payload []byte) (v Value, err error) {
	if err := decodeTo(payload, &v, reader{}); err != nil {
		return Value{}, err
	}
	return v, nil
}

// DecodeWithoutShortLengths reads a payload as 0.8.0 does, which misreads or refuses the element
// after a short back length. It is for ops that must have the effect that they have there.
func DecodeWithoutShortLengths(payload []byte) (v Value, err error) {
	if err := decodeTo(payload, &v, reader{noShort: true}); err != nil {
		return Value{}, err
	}
	return v, nil
}

// decodeTo reads a payload with the settings of r.
func decodeTo(payload []byte, v *Value, r reader) error {
	end := len(payload) - tailBytes
	if end < 0 {
		return ErrChecksum
	}
	// Zero stands for none, as in Redis since 8.4.
	if want := binary.LittleEndian.Uint64(payload[end+2:]); want != 0 && want != sum(payload[:end+2]) {
		return ErrChecksum
	}
	version := binary.LittleEndian.Uint16(payload[end:])
	r.b = payload[:end]
	kind := r.byte()
	if kind == asValkeySet { // no payload has this number
		return refusal(kind, version)
	}
	if version >= valkey && kind > typeStream72 {
		switch kind {
		case typeHashValkey:
			kind = asValkey
		case typeSetValkey:
			kind = asValkeySet
		default:
			return refusal(kind, version)
		}
	}
	switch kind {
	case typeString:
		v.Text = r.text()
	case typeStream, typeStream70, typeStream72, typeStream86, typeStream88:
		v.Type = Stream
		v.Stream = r.entries(kind)
		v.Groups = r.groups(kind, v.Stream)
		v.Counted = kind >= typeStream70
		if v.Producers = kind >= typeStream86; v.Producers {
			r.producers(v.Stream.Idmp())
		}
	case typeHash, typeHashZipmap, typeHashZiplist, typeHashListpack, typeHashTimedEarly, typeHashPackTimedOld, typeHashTimed, typeHashPackTimed,
		typeHashNamesPack, typeHashNames, asValkey:
		r.hash(kind, v)
	case typeZSet, typeZSetBinary, typeZSetZiplist, typeZSetListpack:
		r.sortedSet(kind, v)
	case typeSet, typeSetInts, typeSetListpack:
		v.Type, v.Texts, v.Packed = Set, r.members(kind), kind == typeSetListpack
	case typeSetTimedPack, typeSetTimed, asValkeySet:
		r.timedSet(kind, v)
	case typeList, typeListZiplist, typeListQuicklist, typeListNodes:
		v.Type, v.Texts = List, r.list(kind)
	default:
		return refusal(kind, version)
	}
	if r.bad || len(r.b) > 0 {
		if kind >= asValkeySet && len(v.DeadlinesMS) > 0 && slices.Max(v.DeadlinesMS) > MaxDeadlineMS {
			return TypeError("a collection with a deadline after the year 10889") // which Valkey allows
		}
		return ErrFormat
	}
	v.ShortLengths = r.short
	return nil
}

// refusal is the error for a type that is not read.
func refusal(kind byte, version uint16) error {
	if name := otherType(kind, version); name != "" {
		return TypeError(name)
	}
	if version > newest {
		return UnknownError{kind, version}
	}
	return ErrFormat
}
