package machine

// NumberIndex names one of the four numbers of an op: op.N[ScanCursor]. Each kind has its own
// numbers, as it has its own flags; those of streams are in numbers_streams.go. The indexes of
// kinds that write must not change after a release, because they are in the log.
type NumberIndex int

// DeadlineMS is the Unix time at which a key expires, in Set, GetEx, MSet, IncrEx, ExpireAt and
// Restore. In HashSet, HashExpire, SAddEx and SExpire it is the time at which the elements expire.
// 0 means none, except in ExpireAt and with the flags GetExExpire and ElementsAt. See Relative.
const DeadlineMS NumberIndex = 0

// RestoreIdleS is the IDLETIME of Restore.
const RestoreIdleS NumberIndex = 1

// TargetDB is the database that Copy and Move write to; -1 in Copy: the op's own.
const TargetDB NumberIndex = 0

// Numbers of SwapDB.
const (
	SwapFirstDB  NumberIndex = 0
	SwapSecondDB NumberIndex = 1
)

// Numbers of Scan, HashScan, SScan, ZScan and Keys. A piece of Keys leaves the cursor for the next
// piece in ScanCursor.
const (
	ScanCursor    NumberIndex = 0 // the bits of a uint64
	ScanCount     NumberIndex = 1 // about how many keys or elements to look at; 0 in Keys: all
	ScanTag       NumberIndex = 2 // Scan: the ScanTags of the cursor in the reply
	ScanEndCursor NumberIndex = 3 // Scan: the cursor in the reply after the last key
)

// ObjectAspect is what ObjectInfo answers: 0 ENCODING, 1 REFCOUNT, 2 IDLETIME, 3 FREQ.
const ObjectAspect NumberIndex = 0

// Numbers of Sort and SortRO: their LIMIT.
const (
	SortOffset NumberIndex = 0
	SortCount  NumberIndex = 1 // negative: all
)

// Numbers of ranges: of bytes or bits in GetRange, BitCount and BitPos, of elements in LRange and
// ListTrim, and of ranks in ZRange, ZRangeStore and ZRemRangeByRank.
const (
	RangeFirst  NumberIndex = 0 // negative: counted from the end
	RangeLast   NumberIndex = 1 // inclusive; negative: counted from the end
	LimitOffset NumberIndex = 2 // sorted sets: the members that LIMIT skips
	LimitCount  NumberIndex = 3 // sorted sets: the members that LIMIT takes; negative: all
)

// Increment is what IncrBy and HashIncr add.
const Increment NumberIndex = 0

// Numbers of an IncrEx without BYFLOAT, beside DeadlineMS.
const (
	IncrExBy    NumberIndex = 1
	IncrExLower NumberIndex = 2 // LBOUND; math.MinInt64: not given
	IncrExUpper NumberIndex = 3 // UBOUND; math.MaxInt64: not given
)

// ByteOffset is where SetRange writes.
const ByteOffset NumberIndex = 0

// Numbers of SetBit and GetBit.
const (
	BitOffset NumberIndex = 0
	BitValue  NumberIndex = 1 // SetBit: 0 or 1
)

// BitSought is the bit that BitPos looks for in its range: 0 or 1.
const BitSought NumberIndex = 2

// BitOperation is the bitmap.Operation of BitOp.
const BitOperation NumberIndex = 0

// LCSMinMatch is the MINMATCHLEN of LCS.
const LCSMinMatch NumberIndex = 0

// Numbers of ListPop, SPop and ZPop.
const (
	PopCount NumberIndex = 0 // elements at most; -1 in ZPop: one, and no count was given
	PopSeed  NumberIndex = 1 // SPop: decides which members go, see package choice
)

// MoveCount is how many elements ListMove and ZMove move at most; 0 in ZMove: the whole range.
const MoveCount NumberIndex = 0

// SampleCount is the count of HashRandom, SRandMember and ZRandMember, if a flag says that it was
// given; negative: elements may repeat.
const SampleCount NumberIndex = 0

// ExpiredLimit is how many elements HashExpired and SExpired remove at most.
const ExpiredLimit NumberIndex = 0

// ListSetIndex is the element that ListSet replaces; negative: counted from the end.
const ListSetIndex NumberIndex = 0

// RemoveCount is how many matches ListRemove removes; negative: the last ones; 0: all.
const RemoveCount NumberIndex = 0

// Numbers of LPos.
const (
	PosRank   NumberIndex = 0 // the first match to answer; negative: counted from the end
	PosCount  NumberIndex = 1 // -1: not given; 0: all
	PosMaxLen NumberIndex = 2 // elements to look at; 0: all
)

// SetOperation says how SStore and SCombine make one set of several.
const SetOperation NumberIndex = 0

// Values of SetOperation.
const (
	SetInter = iota
	SetUnion
	SetDiff
	SetInterCard // how many members SetInter has; no SStore
	SetUnionCard // and those of the others
	SetDiffCard
)

// CardLimit is the LIMIT at which SCombine and ZInterCard stop counting; 0: none.
const CardLimit NumberIndex = 1

// Aggregate says how ZUnion, ZInter, ZUnionStore and ZInterStore make one score of several.
const Aggregate NumberIndex = 0

// Values of Aggregate.
const (
	AggregateSum = iota
	AggregateMin
	AggregateMax
	AggregateCount // of the weights
)

// GeoCount is the COUNT of GeoSearch and GeoSearchStore; 0: all.
const GeoCount NumberIndex = 0

// FunctionMode is the library.Mode of Function.
const FunctionMode NumberIndex = 0

// FunctionWithCode is 1 in a FunctionList with WITHCODE, else 0.
const FunctionWithCode NumberIndex = 0

// Numbers of SetParams: the fields of Params.
const (
	ParamNodeMaxBytes   NumberIndex = 0
	ParamNodeMaxEntries NumberIndex = 1
	ParamIdmpDurationS  NumberIndex = 2
	ParamIdmpMaxSize    NumberIndex = 3
)

// CheckDigest is the leader's digest in a Check with the flag CheckTraced: the bits of a uint64.
const CheckDigest NumberIndex = 0

// ResumedAwayMS says for how long no commands were served before a Resumed.
const ResumedAwayMS NumberIndex = 0

// Numbers of Follow: the fields of Source.
const (
	FollowOffset   NumberIndex = 0
	FollowDB       NumberIndex = 1
	FollowLeft     NumberIndex = 2
	FollowUnusable NumberIndex = 3
)
