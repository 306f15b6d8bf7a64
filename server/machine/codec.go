package machine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/stream"
)

// Bits of an op's presence bitmap: which fields follow, in this order. A field that is empty or zero is left out.
const (
	hasFlags = 1 << iota
	hasKey
	hasGroup
	hasConsumer
	hasArgs
	hasIDs
	hasN0 // four bits, one per number
	hasN1
	hasN2
	hasN3
	hasScores
	hasName
	hasNumbers
	hasRoom
)

// Limits of a decoded op: more is damage. They are wider than those of any request, and what an op says it holds must be there
// before room is made for it.
const (
	maxOpItems = 1 << 24
	maxOpBytes = 1<<32 - 1
	maxOpDB    = 1 << 20
)

// ErrBadOp is what DecodeOp says of bytes that AppendOp cannot have written.
var ErrBadOp = errors.New("machine: malformed operation")

// ErrNewer is what errors of DecodeOp, Replay and Restore wrap when a later release wrote the data: it has kinds of operations,
// options or versions that this program does not know. Nothing is damaged; who knows them reads on.
var ErrNewer = stream.ErrNewer

func newer(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrNewer, fmt.Sprintf(format, args...))
}

// AppendOp appends op's encoding to dst. It allocates nothing but dst's growth.
//
//	kind u8 | version u8 | db | AtMS zigzag | presence | [flags] [key] [group] [consumer] [args] [ids] [N0] … [N3] [scores]
//	[name] [numbers] [room]
//
// All numbers are varints as in encoding/binary; byte strings and lists have their length in front (docs/internals/format/ops.md).
func AppendOp(dst []byte, op *Op) []byte { return appendOp(dst, op, math.MaxInt, nil) }

// AppendOpWithout is AppendOp without those of op's arguments that have least bytes or more: apart
// is given each, with its place in what is returned.
func AppendOpWithout(dst []byte, op *Op, least int, apart func(at int, arg []byte)) []byte {
	return appendOp(dst, op, least, apart)
}

func appendOp(dst []byte, op *Op, least int, apart func(at int, arg []byte)) []byte {
	present := op.present()
	version := opRules[op.Kind].version(op, present)
	if u := uint64(op.AtMS) << 1; uint64(op.DB) < 0x80 && op.AtMS >= 1<<34 && op.AtMS < 1<<41 {
		// The usual head has a fixed size: from 1971 to 2039 a Unix time in ms takes six bytes.
		dst = append(dst, byte(op.Kind), version, byte(op.DB),
			byte(u)|0x80, byte(u>>7)|0x80, byte(u>>14)|0x80, byte(u>>21)|0x80, byte(u>>28)|0x80, byte(u>>35))
	} else {
		dst = binary.AppendUvarint(append(dst, byte(op.Kind), version), uint64(op.DB))
		dst = binary.AppendVarint(dst, op.AtMS)
	}
	dst = binary.AppendUvarint(dst, present)
	if present&hasFlags != 0 {
		dst = binary.AppendUvarint(dst, uint64(op.Flags))
	}
	if present&hasKey != 0 {
		dst = appendBytes(dst, op.Key)
	}
	if present&hasGroup != 0 {
		dst = appendBytes(dst, op.Group)
	}
	if present&hasConsumer != 0 {
		dst = appendBytes(dst, op.Consumer)
	}
	if present&hasArgs != 0 {
		dst = binary.AppendUvarint(dst, uint64(len(op.Args)))
		if len(op.Args) > fewArgs {
			dst = roomForArgs(dst, op.Args, least)
		}
		for _, b := range op.Args {
			if len(b) >= least {
				dst = binary.AppendUvarint(dst, uint64(len(b)))
				apart(len(dst), b)
				continue
			}
			dst = appendBytes(dst, b)
		}
	}
	if present&hasIDs != 0 {
		dst = binary.AppendUvarint(dst, uint64(len(op.IDs)))
		for _, id := range op.IDs {
			dst = binary.AppendUvarint(dst, id.MS)
			dst = binary.AppendUvarint(dst, id.Seq)
		}
	}
	if present < hasN0 {
		return dst
	}
	if present&(hasN0|hasN1|hasN2|hasN3) != 0 {
		for _, n := range op.N {
			if n != 0 {
				dst = binary.AppendVarint(dst, n)
			}
		}
	}
	if present&hasScores != 0 {
		dst = binary.AppendUvarint(dst, uint64(len(op.Scores)))
		for _, score := range op.Scores {
			dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(score))
		}
	}
	if present&hasName != 0 {
		dst = appendBytes(dst, op.Name)
	}
	if present&hasNumbers != 0 {
		dst = binary.AppendUvarint(dst, uint64(len(op.Numbers)))
		for _, n := range op.Numbers {
			dst = binary.AppendVarint(dst, n)
		}
	}
	if present&hasRoom != 0 {
		dst = binary.AppendVarint(dst, op.RoomBytes)
	}
	return dst
}

// fewArgs is how many arguments may enlarge a buffer one by one. Each step leaves garbage.
const fewArgs = 16

// roomForArgs enlarges dst for the arguments below `least` bytes, and for the numbers after them.
func roomForArgs(dst []byte, args [][]byte, least int) []byte {
	size := 64
	for _, arg := range args {
		size += binary.MaxVarintLen32
		if len(arg) < least {
			size += len(arg)
		}
	}
	return pages.Room(dst, size)
}

// version returns that of op: 1, unless it has what the first release does not know.
func (r *opRule) version(op *Op, present uint64) byte {
	if (uint64(op.Flags)<<16|present|anyOp)&^r.first == 0 {
		return 1
	}
	return laterVersion(op, present)
}

//go:noinline // so that version can be
func laterVersion(op *Op, present uint64) byte {
	r := &opRules[op.Kind]
	if present&^uint64(r.fields|hasFlags) != 0 {
		panic("machine: " + op.Kind.String() + " with a field that its row does not have") // nobody could read it back
	}
	version := newestVersion
	switch used := uint64(op.Flags)<<16 | present | anyOp; {
	case used&^r.second == 0:
		version = 2
	case used&^r.third == 0:
		version = 3
	case used&^r.fourth == 0:
		version = 4
	case used&^r.fifth == 0:
		version = 5
	case used&^r.sixth == 0:
		version = 6
	case used&^r.seventh == 0:
		version = 7
	}
	if r.level != nil {
		version = max(version, r.level(op))
	}
	return byte(version)
}

// newestVersion is the highest that an op can have.
const newestVersion = 8

// Encodable reports whether op has only fields that the log has for its kind. A command may bring
// others, which Apply resolves and removes.
func (op *Op) Encodable() bool { return op.present()&^uint64(opRules[op.Kind].fields|hasFlags) == 0 }

// present returns op's presence bitmap.
func (op *Logged) present() uint64 {
	present := uint64(0)
	if op.Flags != 0 {
		present |= hasFlags
	}
	if len(op.Key) > 0 {
		present |= hasKey
	}
	if len(op.Group) > 0 {
		present |= hasGroup
	}
	if len(op.Consumer) > 0 {
		present |= hasConsumer
	}
	if len(op.Args) > 0 {
		present |= hasArgs
	}
	if len(op.IDs) > 0 {
		present |= hasIDs
	}
	if op.N[0]|op.N[1]|op.N[2]|op.N[3] != 0 {
		for i, n := range &op.N {
			if n != 0 {
				present |= hasN0 << i
			}
		}
	}
	if len(op.Scores) > 0 {
		present |= hasScores
	}
	if len(op.Name) > 0 {
		present |= hasName
	}
	if len(op.Numbers) > 0 {
		present |= hasNumbers
	}
	if op.RoomBytes > 0 {
		present |= hasRoom
	}
	return present
}

func appendBytes(dst, b []byte) []byte {
	if len(b) < 0x80 { // nearly all are short
		return append(append(dst, byte(len(b))), b...)
	}
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// DecodeOp reads the op at the start of src into op, whose slices it reuses and whose byte strings alias src, and returns what
// follows. It accepts only what Apply can carry out: beyond the encoding it checks what each kind requires. What a later release
// wrote and this one does not know, be it one flag, is refused: the error wraps ErrNewer and names it.
func DecodeOp(src []byte, op *Op) (rest []byte, err error) {
	op.Reset()
	if len(src) < 2 {
		return nil, ErrBadOp
	}
	op.Kind = Kind(src[0])
	rule, version := &opRules[op.Kind], src[1]
	if rule.apply == nil || version < 1 || version > newestVersion {
		return nil, unknownOp(op.Kind, version)
	}
	r := reader{src: src[2:]}
	op.DB = int(r.below(maxOpDB))
	op.AtMS = r.varint()
	present := r.uvarint()
	if unknown := present &^ uint64(rule.fields|hasFlags); unknown != 0 {
		return nil, unknownField(op.Kind, unknown)
	}
	if present&hasFlags != 0 {
		flags := r.uvarint()
		if unknown := flags &^ uint64(rule.flags|corrections); unknown != 0 {
			return nil, newer("%s has flag %#x, which this streamd does not know", op.Kind, unknown)
		}
		op.Flags = Flags(flags)
	}
	if present&hasKey != 0 {
		op.Key = r.bytes()
	}
	if present&hasGroup != 0 {
		op.Group = r.bytes()
	}
	if present&hasConsumer != 0 {
		op.Consumer = r.bytes()
	}
	if present&hasArgs != 0 {
		for n := r.count(maxOpItems, 1); n > 0 && !r.bad; n-- {
			op.Args = append(op.Args, r.bytes())
		}
	}
	if present&hasIDs != 0 {
		for n := r.count(maxOpItems, 2); n > 0 && !r.bad; n-- {
			op.IDs = append(op.IDs, stream.ID{MS: r.uvarint(), Seq: r.uvarint()})
		}
	}
	for i := range op.N {
		if present&(hasN0<<i) != 0 {
			op.N[i] = r.varint()
		}
	}
	if present&hasScores != 0 {
		for n := r.count(maxOpItems, 8); n > 0 && !r.bad; n-- {
			op.Scores = append(op.Scores, math.Float64frombits(binary.LittleEndian.Uint64(r.src[r.at:])))
			r.at += 8
		}
	}
	if present&hasName != 0 {
		op.Name = r.bytes()
	}
	if present&hasNumbers != 0 {
		for n := r.count(maxOpItems, 1); n > 0 && !r.bad; n-- {
			op.Numbers = append(op.Numbers, r.varint())
		}
	}
	if present&hasRoom != 0 {
		op.RoomBytes = r.varint()
	}
	if r.bad || present != op.present() {
		return nil, ErrBadOp
	}
	if rule.fits != nil && !rule.fits(op) {
		return nil, misfit(op)
	}
	if version != rule.version(op, present) {
		return nil, unknownOp(op.Kind, version)
	}
	return r.src[r.at:], nil
}

// unknownOp is the error for a kind that has no row, or a version that its row does not have.
func unknownOp(k Kind, version byte) error {
	mustBeRegistered()
	switch {
	case k == 0 || version <= 1 && opRules[k].apply != nil:
		return ErrBadOp
	case k >= firstHighKind && version <= newestVersion: // a later kind has a later version
		return ErrBadOp
	case opRules[k].apply == nil:
		return newer("operation kind %d is none that this streamd knows", uint8(k))
	}
	return newer("%s of version %d, which this streamd does not know", k, version)
}

// fieldNames are the fields in the order of their bits.
var fieldNames = [...]string{"flags", "key", "group", "consumer", "args", "ids", "n0", "n1", "n2", "n3", "scores", "name", "numbers", "room"}

// unknownField names the first field in the bitmap, none of which the kind has.
func unknownField(k Kind, present uint64) error {
	at := bits.TrailingZeros64(present)
	if at < len(fieldNames) {
		return newer("%s has %s, which this streamd does not know", k, fieldNames[at])
	}
	return newer("%s has field %d, which this streamd does not know", k, at)
}

// reader takes fields off src from at on. After the first that does not fit bad is set and all others are zero.
type reader struct {
	src []byte
	at  int
	bad bool
}

func (r *reader) fail() uint64 {
	r.src, r.at, r.bad = nil, 0, true
	return 0
}

func (r *reader) uvarint() uint64 {
	if r.at < len(r.src) && r.src[r.at] < 0x80 { // nearly all are small
		r.at++
		return uint64(r.src[r.at-1])
	}
	return r.longUvarint()
}

func (r *reader) longUvarint() uint64 {
	n, size := binary.Uvarint(r.src[r.at:])
	if size <= 0 || size > 1 && r.src[r.at+size-1] == 0 { // cut off, too large, or longer than need be
		return r.fail()
	}
	r.at += size
	return n
}

func (r *reader) varint() int64 {
	n := r.uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

// below reads a number that must be smaller than limit.
func (r *reader) below(limit uint64) uint64 {
	n := r.uvarint()
	if n >= limit {
		return r.fail()
	}
	return n
}

// count reads how many items of at least size bytes follow.
func (r *reader) count(limit, size uint64) uint64 {
	n := r.uvarint()
	if n == 0 || n > limit || n*size > uint64(len(r.src)-r.at) {
		return r.fail()
	}
	return n
}

func (r *reader) bytes() []byte {
	n := r.uvarint()
	if n > maxOpBytes || n > uint64(len(r.src)-r.at) {
		r.fail()
		return nil
	}
	b := r.src[r.at : r.at+int(n) : r.at+int(n)]
	r.at += int(n)
	return b
}
