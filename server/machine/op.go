package machine

import (
	"slices"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// Op is a resolved command: a change of state that Apply carries out, or a query. One struct serves
// all kinds, so that one codec writes all ops and the hot path allocates nothing.
//
// Byte slices alias the connection's read buffer (live) or the frame (replay) and are valid only
// while the op is applied: what is stored is copied.
type Op struct {
	Logged
	Context
	Outcome
}

// Logged is the part of an op that the log holds, and so all that replay and replicas know of it.
// The row of a kind (kinds.go, or ops.go of a type) says which fields and flags it uses. A query
// has its arguments in the same fields, although it is never logged.
type Logged struct {
	Kind  Kind
	Flags Flags
	DB    int   // database, 0 … databases-1
	AtMS  int64 // the sequencer's time, Unix ms; that of XADD never goes back, see ClockMS

	Key []byte
	// Group and Consumer name a consumer group and one of its consumers. Other kinds reach the two
	// places only through the methods in op_texts.go, such as Destination.
	Group, Consumer []byte

	Args    [][]byte
	IDs     []stream.ID
	N       [4]int64  // indexed by the kind's NumberIndex constants
	Scores  []float64 // sorted sets
	Name    []byte    // name of an entry, a schedule, a total or a library
	Numbers []int64   // further numbers: a list, or indexed by ExtraIndex constants

	// RoomBytes bounds the data that the op adds by itself (op_room.go); 0: no bound.
	RoomBytes int64
}

// Context is what parsing and the node tell Apply or Query beyond the logged fields. The log has
// none of it. So where the context alters a change, Apply records that in Logged.
type Context struct {
	// Err is an argument error that Redis reports only after checks of state (a missing key wins
	// over a bad id). With Err set the op makes those checks in order, answers theirs or Err, and
	// changes nothing. The parser of a kind without such checks returns its errors instead.
	Err error
	// ErrAt is the index of the key at which Err stands (XREAD, XREADGROUP).
	ErrAt int

	// Marks has '$', '+' or 0 for each key of an XREAD.
	Marks []byte

	// Filter is the FILTER of a query; nil: there is none.
	Filter *filter.Filter

	// Draft is the result of a STORE, made beforehand; nil: there is none.
	Draft *Draft

	// Narrowed lets an XREADGROUP leave keys out of the log if it changes only a recent seen-time in
	// them. Apply appends the other keys to it, and makes them the op's. nil: all keys stay.
	Narrowed *ReadKeys

	// MaxDelayMS bounds how long an XADD may delay its entry (stream-max-delay); 0: no limit. The
	// node that orders the log sets it, so every logged op was within it.
	MaxDelayMS int64

	// Known is the feature level of all programs that will carry the op out; 0 in an op from a log.
	// The node that orders the log sets it. Where a later level has changed what ops do, Apply
	// makes it a flag: see Improved.
	Known int

	// KeepRef says that an XADD or XTRIM names KEEPREF. Where a stream has another TRIMMODE, Apply
	// makes it a flag; elsewhere it makes no difference.
	KeepRef bool

	// Copied says that another server has carried out the command and sends it on. Parsing then
	// accepts what only servers send.
	Copied bool

	// OutOfMemory tells a StreamDue that writes which need memory are refused now. Schedules leave
	// out their runs then.
	OutOfMemory bool

	// HasRoom says that OVERFLOW REJECT has admitted the entry of an XADD already.
	HasRoom bool

	// Owned says that the value of a SET need not be copied: its bytes are nobody else's.
	Owned bool

	// NoCase says that the TEXT of an XSEARCH or XREDRIVE has been folded, and ignores case.
	NoCase bool

	// ByCause is BYCAUSE of XSEARCH and XREDRIVE.
	ByCause bool

	// WithErrors is WITHERRORS of XSEARCH, XREDRIVE and XGROUP DUE.
	WithErrors bool
}

// ReadKeys has the Args and IDs of a read of streams.
type ReadKeys struct {
	Keys [][]byte
	IDs  []stream.ID
}

// Outcome is what parsing, Apply and Query leave in an op for their caller, beside the reply and
// the Result.
type Outcome struct {
	// Found is what the pieces of a query or an XREDRIVE have found so far; nil: nothing.
	Found Found

	// Minutes has the durations of the command that look like months.
	Minutes []policy.Minutes

	// Mended says what was wrong with the payload of a RESTORE and has been put right, for the
	// server's log; "": nothing.
	Mended string

	// Kept says that the keyspace has taken over the bytes of an Owned value.
	Kept bool

	lackedRoom bool  // TakeRoom has refused
	takenBytes int64 // the part of RoomBytes that TakeRoom has granted
}

// Reset empties op for reuse, keeping its slices' room.
func (op *Op) Reset() {
	op.Kind, op.Flags, op.DB, op.AtMS = 0, 0, 0, 0
	op.N = [4]int64{}
	op.Key, op.Group, op.Consumer, op.Name = nil, nil, nil, nil
	op.Args, op.IDs, op.Scores, op.Numbers = op.Args[:0], op.IDs[:0], op.Scores[:0], op.Numbers[:0]

	op.Err, op.ErrAt, op.Marks, op.Filter, op.Draft = nil, 0, op.Marks[:0], nil, nil
	op.Narrowed = nil
	op.MaxDelayMS, op.Known = 0, 0
	op.KeepRef, op.Copied, op.OutOfMemory, op.HasRoom, op.Owned = false, false, false, false, false
	op.NoCase, op.ByCause, op.WithErrors = false, false, false

	op.Found, op.Minutes, op.Mended, op.Kept = nil, nil, "", false
	op.GiveRoom(0)
}

// CopyTo makes `to` a copy of op that outlives the read buffer, for a command that waits. It reuses
// the slices of `to`, appends the bytes of op to texts, and returns texts.
func (op *Op) CopyTo(to *Op, texts []byte) []byte {
	args, ids, scores, marks, numbers := to.Args[:0], to.IDs[:0], to.Scores[:0], to.Marks[:0], to.Numbers[:0]
	*to = *op
	size := len(op.Key) + len(op.Group) + len(op.Consumer) + len(op.Name)
	for _, arg := range op.Args {
		size += len(arg)
	}
	texts = slices.Grow(texts, size) // never moved from now on
	own := func(b []byte) []byte {
		if b == nil {
			return nil // which can mean something else than an empty text
		}
		texts = append(texts, b...)
		return texts[len(texts)-len(b) : len(texts) : len(texts)]
	}
	to.Key, to.Group, to.Consumer = own(op.Key), own(op.Group), own(op.Consumer)
	to.Name, to.Numbers = own(op.Name), append(numbers, op.Numbers...)
	for _, arg := range op.Args {
		args = append(args, own(arg))
	}
	to.Args, to.IDs, to.Scores, to.Marks = args, append(ids, op.IDs...), append(scores, op.Scores...), append(marks, op.Marks...)
	return texts
}
