// Package need estimates the memory that an op allocates for its result or its reply.
//
// Most long replies need none, because they are sent in pieces from an image. The table here has
// the other kinds. An estimate takes little time however large the values are.
package need

import (
	"cmp"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/bitmap"
)

// Request is an op that is about to run.
type Request struct {
	Machine  *machine.Machine
	Op       *machine.Op
	NowMS    int64
	Undoable bool // it runs in a script, which keeps what it deletes
	Whole    bool // it cannot be divided, as in a transaction
}

var estimates = [machine.NumKinds]func(Request) int64{
	machine.Dump:    dump,
	machine.Restore: restore,
	// A copy shares its memory at first, but not after a restart.
	machine.Copy:   func(r Request) int64 { return r.replacing(r.Op.Destination(), r.sizeAt(r.Op.Key)) },
	machine.Keys:   keys,
	machine.Scan:   keys,
	machine.Sort:   sorted,
	machine.SortRO: sorted,

	machine.Append:   func(r Request) int64 { return r.edited(r.textLen(r.Op.Key) + int64(len(r.Op.Args[0]))) },
	machine.SetRange: setRange,
	machine.SetBit:   func(r Request) int64 { return r.edited(r.Op.N[machine.BitOffset]/8 + 1) },
	machine.BitField: bitField,
	machine.BitOp:    bitOp,

	machine.XRedrive: redrive,
	machine.ListMove: listMove,
	machine.HashScan: scanned,
	machine.SScan:    scanned,
	machine.ZScan:    scanned,
	machine.SPop:     setPop,
	machine.SCombine: setAlgebra,
	machine.SStore:   setAlgebra,

	machine.ZUnion:         union,
	machine.ZUnionStore:    union,
	machine.ZInter:         intersection,
	machine.ZInterStore:    intersection,
	machine.ZDiff:          difference,
	machine.ZDiffStore:     difference,
	machine.ZRangeStore:    storedRange,
	machine.GeoSearchStore: storedRange,
	machine.GeoSearch:      geoSearch,
	machine.ZPop:           sortedSetPop,
	machine.ZMove:          sortedSetMove,

	machine.ZRemRangeByRank:  removedRange,
	machine.ZRemRangeByScore: removedRange,
	machine.ZRemRangeByLex:   removedRange,
}

// Frees reports whether the op leads to less data. It may have to wait, but is never refused.
func (r Request) Frees() bool {
	k := r.Op.Kind
	return k == machine.XRedrive && !r.Undoable ||
		k == machine.ZRemRangeByRank || k == machine.ZRemRangeByScore || k == machine.ZRemRangeByLex
}

// Grows reports whether ops of a kind have an estimate.
func Grows(k machine.Kind) bool { return estimates[k] != nil }

// Bytes returns the estimate, 0 if the kind has none.
func (r Request) Bytes() int64 {
	if !Grows(r.Op.Kind) || r.Op.Err != nil {
		return 0
	}
	return estimates[r.Op.Kind](r)
}

// samples is how many keys or members stand for all.
const samples = 256

// appended returns the peak of a buffer that grows to size: the last two arrays exist at once.
func appended(size int64) int64 { return size / 4 * 9 }

// replied returns the peak of a reply that is written in pieces if the op is divided.
func (r Request) replied(size int64) int64 {
	if r.Whole {
		return appended(size)
	}
	return size / 4 * 5
}

func (r Request) at(key []byte) *machine.Object { return r.Op.Peek(r.Machine, key) }

func (r Request) sizeAt(key []byte) int64 {
	o := r.at(key)
	switch {
	case o == nil:
		return 0
	case o.Items != nil:
		return o.Items.SizeBytes()
	case o.Type() == machine.TypeStream:
		return o.Stream.SizeBytes() + o.Groups.SizeBytes()
	}
	return int64(len(o.Text()))
}

// replacing returns by how much the data grows if a value of that size replaces the one at key.
func (r Request) replacing(key []byte, size int64) int64 {
	if string(key) == string(r.Op.Key) { // in another database
		return size
	}
	return size - r.sizeAt(key)
}

func dump(r Request) int64 {
	o, size := r.at(r.Op.Key), r.sizeAt(r.Op.Key)
	if o == nil || o.Type() != machine.TypeStream {
		return min(size, machine.MaxStringBytes)
	}
	s, whole := o.Stream, r.Op.Flags&machine.WholeStream != 0
	if !whole && s.NumDelayed() > s.NumSchedules() && !r.Machine.OnHold(o) || s.DelayedDiskBytes() > machine.MaxStringBytes {
		return 0 // the op fails
	}
	// Entries on disk are read, unpacked and written. The whole form does not unpack delayed ones.
	size = min(size, machine.MaxStringBytes) + 3*s.AllDiskBytes()
	if whole {
		size -= s.DelayedDiskBytes()
	}
	return size
}

func restore(r Request) int64 {
	payload := r.Op.Args[0]
	if rdb.IsCollection(payload) { // it is decoded first
		return 2 * int64(len(payload))
	}
	return int64(len(payload))
}

// redrive counts the list of the letters, which a piece of the command sorts by their origins.
func redrive(r Request) int64 {
	const letterBytes, defaultCount = 128, 100_000
	o := r.at(r.Op.Key)
	if o == nil || o.Type() != machine.TypeStream || o.Stream.Len() == 0 {
		return 0
	}
	n := min(cmp.Or(int64(len(r.Op.IDs)), max(r.Op.N[machine.RedriveCount], 0), defaultCount), o.Stream.Len())
	if r.Undoable {
		return n * (letterBytes + o.Stream.DataBytes()/o.Stream.Len())
	}
	return n * letterBytes
}

func keys(r Request) int64 {
	n := r.Machine.Len(r.Op.DB)
	if r.Op.Kind == machine.Scan {
		n = min(n, r.Op.N[machine.ScanCount])
		if !r.Whole {
			n = min(n, machine.MostAtOnce)
		}
	}
	if n <= machine.PieceSize {
		return 0
	}
	var sample machine.Op
	sample.DB = r.Op.DB
	sample.Args = r.Op.Args
	sample.N[machine.ScanCount] = samples
	if sample.Args[0] == nil {
		sample.Args = [][]byte{[]byte("*")}
	}
	var w resp.Writer
	r.Machine.MatchKeys(&sample, &w, r.NowMS)
	size := int64(w.Len()) * n / samples
	if r.Op.Kind == machine.Scan { // the keys are collected before the cursor is known
		return size + appended(size)
	}
	return r.replied(size)
}

func (r Request) textLen(key []byte) int64 {
	if o := r.at(key); o != nil {
		return int64(len(o.Text()))
	}
	return 0
}

// edited returns the need of a write to a string that ends at `end`.
func (r Request) edited(end int64) int64 {
	if end < 0 || end > machine.MaxStringBytes {
		return 0 // the op fails
	}
	if o := r.at(r.Op.Key); o != nil && (o.Type() != machine.TypeString || o.EditsInPlace(int(end))) {
		return 0
	}
	return max(end, r.textLen(r.Op.Key))
}

func setRange(r Request) int64 {
	if len(r.Op.Args[0]) == 0 {
		return 0
	}
	return r.edited(r.Op.N[machine.ByteOffset] + int64(len(r.Op.Args[0])))
}

func bitField(r Request) int64 {
	var end int64
	fields := bitmap.ReadFields(r.Op.Args)
	for f, more, _ := fields.Next(); more; f, more, _ = fields.Next() {
		if f.Writes {
			end = max(end, f.End())
		}
	}
	return r.edited((end + 7) / 8)
}

func bitOp(r Request) (size int64) {
	for _, key := range r.Op.Args {
		size = max(size, r.textLen(key))
	}
	return size
}
