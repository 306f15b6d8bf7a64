package machine

import (
	"slices"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// Kind says what an Op does. Numbers are frozen at release: they are in the log. 0 is invalid; kinds from firstQuery on only
// read and are never logged.
type Kind uint8

// Kinds that change state. Their rows (kinds.go, or ops.go of a type) say what each has in its
// fields. A new one gets a free number between lastOfFirst and lastWrite.
const (
	XAdd             Kind = 1
	XTrim            Kind = 2
	XDel             Kind = 3
	XDelEx           Kind = 4
	XSetID           Kind = 5
	XAck             Kind = 6
	XAckDel          Kind = 7
	XNack            Kind = 8
	XReadGroup       Kind = 9
	XClaim           Kind = 10
	XAutoClaim       Kind = 11
	XGroupCreate     Kind = 12
	XGroupSetID      Kind = 13
	XGroupDestroy    Kind = 14
	XGroupAddCons    Kind = 15
	XGroupDelCons    Kind = 16
	XCfgSet          Kind = 17
	XIdmpRecord      Kind = 18
	Set              Kind = 20
	GetDel           Kind = 21
	GetEx            Kind = 22
	MSet             Kind = 23
	Append           Kind = 24
	IncrBy           Kind = 25
	IncrByFloat      Kind = 26
	SetRange         Kind = 27
	DelEx            Kind = 28
	IncrEx           Kind = 29
	Del              Kind = 40
	Rename           Kind = 41
	Copy             Kind = 42
	Move             Kind = 43
	ExpireAt         Kind = 44
	Persist          Kind = 45
	FlushDB          Kind = 46
	FlushAll         Kind = 47
	SwapDB           Kind = 48
	Expire           Kind = 49
	SetParams        Kind = 50
	Restore          Kind = 51
	Check            Kind = 52
	lastOfFirst           = Check // the last kind of the first release
	XGroupCfgSet     Kind = 53
	XPolicySet       Kind = 54
	XPolicyDel       Kind = 55
	XRedrive         Kind = 56
	StreamDue        Kind = 57
	Resumed          Kind = 58
	SetPolicies      Kind = 59
	ListPush         Kind = 60 // lists have 60 to 69
	ListPop          Kind = 61
	ListMove         Kind = 62
	ListSet          Kind = 63
	ListInsert       Kind = 64
	ListRemove       Kind = 65
	ListTrim         Kind = 66
	HashSet          Kind = 70 // hashes have 70 to 84
	HashDel          Kind = 71
	HashIncr         Kind = 72
	HashIncrFloat    Kind = 73
	HashExpire       Kind = 74
	HashExpired      Kind = 75
	HashImport       Kind = 76
	SAdd             Kind = 85 // sets have 85 to 91
	SRem             Kind = 86
	SMove            Kind = 87
	SPop             Kind = 88
	SStore           Kind = 89
	SAddEx           Kind = 90
	SExpire          Kind = 91
	ZAdd             Kind = 92 // sorted sets have 92 to 104
	ZRem             Kind = 93
	ZRemRangeByRank  Kind = 94
	ZRemRangeByScore Kind = 95
	ZRemRangeByLex   Kind = 96
	ZPop             Kind = 97
	ZRangeStore      Kind = 98
	ZUnionStore      Kind = 99
	ZInterStore      Kind = 100
	ZDiffStore       Kind = 101
	GeoSearchStore   Kind = 102
	ZMove            Kind = 103
	ZMoveMember      Kind = 104
	Sort             Kind = 105
	SetBit           Kind = 106
	BitField         Kind = 107
	BitOp            Kind = 108
	PFAdd            Kind = 109
	PFMerge          Kind = 110
	XDelay           Kind = 111
	Function         Kind = 112
	ImportNote       Kind = 118
	Bless            Kind = 119
	Follow           Kind = 120
	SExpired         Kind = 121
	XScheduleSet     Kind = 122
	XScheduleDel     Kind = 123
	XScheduleRun     Kind = 124
	XAckAdd          Kind = 125
	XTotalSet        Kind = 126
	XTotalDel        Kind = 127
	lastWrite             = XTotalDel
	firstQuery            = XLen
	// Queries of strings and keys are refused at once if Err is set. All others look at their key
	// first.
	firstKeyQuery = Get
	lastKeyQuery  = Dump
)

// Kinds that only read streams, strings and keys.
const (
	XLen           Kind = 128 + iota // Key
	XRange                           // Key IDs[0]=start IDs[1]=end N[0]=COUNT (-1 absent) RangeReverse
	XRead                            // Args=keys IDs Marks (per key: 0, '$' or '+') N[0]=COUNT N[1]=MAXCOUNT N[2]=MAXSIZE
	XPendingSum                      // Key Group
	XPendingRange                    // Key Group IDs[0] IDs[1] N[0]=COUNT N[1]=min-idle (0 absent) PendingConsumer: Consumer
	XInfoStream                      // Key InfoFull N[0]=COUNT (0 all)
	XInfoGroups                      // Key
	XInfoConsumers                   // Key Group
	Get                              // Key
	MGet                             // Args=keys
	StrLen                           // Key
	GetRange                         // Key N[0]=start N[1]=end
	Exists                           // Args=keys
	Touch                            // Args=keys
	Type                             // Key
	TTL                              // Key; TTLInMS: milliseconds, TTLAbsolute: EXPIRETIME family
	Keys                             // Args[0]=pattern N[0]=cursor (as uint64) N[1]=about how many keys to look at (0 all)
	Scan                             // N[0]=cursor (as uint64) N[1]=COUNT Args[0]=pattern (nil none) Args[1]=type (nil none); see ScanTags: N[2]=tag of the next cursor N[3]=cursor after the last key
	RandomKey                        //
	DBSize                           //
	ObjectInfo                       // Key N[0]: 0 ENCODING 1 REFCOUNT 2 IDLETIME 3 FREQ
	MemoryUsage                      // Key
	DigestValue                      // Key
	Dump                             // Key
	XCfgGet                          // Key
	XGroupCfgGet                     // Key Group
	XGroupDue                        // Key Group N[0]=COUNT (0 all)
	XDelayed                         // Key N[0]=COUNT (0 all) N[1]=CUT (0 absent) IDs[0]=FROM
	XPolicyList                      //
	XPolicyExplain                   // Key Group (nil none)
	XTrace                           // Key IDs[0] N[0]=how many dead letters a piece looks at (0: the whole answer)
	XQueues                          // Args[0]=pattern N[0]=cursor (as uint64) N[1]=COUNT (0 all) N[2]=how many keys a piece looks at; QueuesTrouble, QueuesDelayed
)

// Kinds that only read lists.
const (
	LLen   Kind = 160 + iota // Key
	LIndex                   // Key Args[0]=index, which is looked at if there is a list
	LRange                   // Key N[0]=start N[1]=stop
	LPos                     // Key Args[0]=element N[0]=RANK N[1]=COUNT (-1 absent) N[2]=MAXLEN (0 all)
)

// Kinds that only read hashes.
const (
	HashGet    Kind = 170 + iota // Key Args[0]=field
	HashMGet                     // Key Args=fields
	HashLen                      // Key
	HashStrLen                   // Key Args[0]=field; HashExists
	HashAll                      // Key; HashFields, HashValues or both
	HashRandom                   // Key; HashCount: N[0]=count, HashValues
	HashScan                     // Key N[0]=cursor N[1]=COUNT Args[0]=pattern (nil none); HashNoValues
	HashTTL                      // Key Args=fields; TTLInMS, TTLAbsolute
)

// Kinds that only read sets.
const (
	SCard       Kind = 185 + iota // Key
	SIsMember                     // Key Args=members SetSingle: the reply is no array
	SMembers                      // Key
	SRandMember                   // Key SetCounted: N[0]=count
	SCombine                      // Args=keys N[0]=how N[1]=LIMIT
	SScan                         // Key N[0]=cursor (as uint64) N[1]=COUNT Args[0]=pattern
	STTL                          // Key Args=members; TTLInMS, TTLAbsolute
)

// Kinds that only read sorted sets. The fields of a range are those of ZRangeStore.
const (
	ZCard       Kind = 195 + iota // Key
	ZScore                        // Key Args=members; ScoreList: ZMSCORE
	ZRank                         // Key Args[0]=member; RangeReverse, RangeScores
	ZCount                        // Key, a range: ZCOUNT, ZLEXCOUNT
	ZRange                        // Key, a range; RangeScores
	ZRandMember                   // Key N[0]=count (RandomCount: it is given); RangeScores
	ZScan                         // Key N[0]=cursor (as uint64) N[1]=COUNT Args[0]=pattern (nil none)
	ZUnion                        // Args=keys Scores=WEIGHTS (empty: all 1) N[0]=aggregate; RangeScores
	ZInter                        // likewise
	ZDiff                         // Args=keys; RangeScores
	ZInterCard                    // Args=keys N[1]=LIMIT (0 none)
	GeoPos                        // Key Args=members
	GeoHash                       // Key Args=members
	GeoDist                       // Key Args=two members Scores[0]=metres of the unit
	GeoSearch                     // the fields of GeoSearchStore without Group; GeoWithDist, GeoWithHash, GeoWithCoord
)

// SortRO is Sort without a destination.
const SortRO Kind = 215

// ImportNext reads the note whose name follows Key.
const ImportNext Kind = 240

// BlessGet reads the mark of Key. Scan with ScanBlessed lists the marked keys.
const BlessGet Kind = 216

// XGroupKeys lists the keys of a group: Key Group N[0]=COUNT Args[0]=KEY (absent: all keys).
const XGroupKeys Kind = 217

// XScheduleList lists the schedules of Key.
const XScheduleList Kind = 218

// Kinds that only read totals.
const (
	XTotalList Kind = 230 + iota // Key
	XTotalNow                    // Key Name
)

// Kinds that only read streams, for people who look at them.
const (
	XSearch      Kind = 235 + iota // Key IDs[0]=where to begin Args=STREAM, GROUP, REASON, TEXT Filter N[0]=COUNT N[1]=CUT (0 absent); SearchTally
	XRates                         // Key Group (nil none)
	XScheduleGet                   // Key Name
)

// Kinds that only read bits of strings, HyperLogLogs and pairs of strings.
const (
	GetBit      Kind = 220 + iota // Key N[0]=place
	BitCount                      // Key; BitsEnd: N[0]=start N[1]=end; BitsNotBytes
	BitPos                        // Key N[0]=start N[2]=bit; BitsEnd: N[1]=end; BitsNotBytes
	BitFieldGet                   // Key Args=words of BITFIELD, only GET
	PFCount                       // Args=keys
	LCS                           // Args=two keys N[0]=MINMATCHLEN; LCSLen, LCSIndexes, LCSLengths
)

// Kinds that only read the libraries of functions.
const (
	FunctionList Kind = 245 + iota // Args[0]=pattern N[0]=1 for WITHCODE
	FunctionDump                   //
)

// Writes tells whether ops of this kind go to the log.
func (k Kind) Writes() bool { return k < firstQuery }

// MakesIDs reports whether the time of ops of this kind becomes a part of ids. That time never goes
// back.
func (k Kind) MakesIDs() bool { return k == XAdd || k == XIdmpRecord || k == XAckAdd }

// Op is a resolved command: a change of state that Apply carries out, or a query. One struct serves all kinds, so that one
// codec writes all ops and the hot path allocates nothing; which fields and flags a kind uses is
// said in its row (kinds.go, or ops.go of a type).
//
// Byte slices alias the connection's read buffer (live) or the frame (replay) and are valid only while the op is applied:
// what is stored is copied.
type Op struct {
	Kind  Kind
	DB    int   // database, 0 … databases-1
	AtMS  int64 // the sequencer's time, Unix ms; that of XADD never goes back, see ClockMS
	Flags Flags

	Key      []byte
	Group    []byte // group; producer id; destination key
	Consumer []byte // consumer; idempotent id
	Args     [][]byte
	IDs      []stream.ID
	Scores   []float64 // sorted sets
	Marks    []byte    // XREAD only: per key '$', '+' or 0
	N        [4]int64
	Name     []byte  // name of an entry, a schedule or a total
	Numbers  []int64 // further numbers

	// Filter is the FILTER of a query; nil: there is none.
	Filter *filter.Filter

	// Minutes has the durations of the command that look like months. It is not logged.
	Minutes []policy.Minutes

	// MaxDelayMS bounds how long an XADD may delay its entry (stream-max-delay); 0: no limit. Who orders the log sets it: what is in the log was
	// within it.
	MaxDelayMS int64

	// Known is the feature level of all programs that will carry the op out; 0 in what is read from a log. Who orders the log sets it. Where a later level
	// has changed what ops do, Apply makes it a flag, which is logged: see Improved.
	Known int

	// KeepRef tells that an XADD or XTRIM names KEEPREF. Where a stream has another TRIMMODE, Apply makes it a flag, which is logged; elsewhere it makes
	// no difference.
	KeepRef bool

	// Copied says that another server has carried out the command and sends it on. Parsing accepts
	// then what only servers send.
	Copied bool

	// Found is what the earlier pieces of a query or an XREDRIVE have found; nil: nothing.
	Found Found

	// Draft is the result of a STORE, made beforehand; nil: there is none.
	Draft *Draft

	// OutOfMemory tells a StreamDue that writes which need memory are refused now. Schedules leave
	// out their runs then.
	OutOfMemory bool

	// HasRoom says that OVERFLOW REJECT has admitted the entry of an XADD already.
	HasRoom bool

	// Owned tells that the value of a SET need not be copied: its bytes are nobody else's. Kept
	// tells that it was not.
	Owned, Kept bool

	// Mended says what was wrong with the payload of a RESTORE and has been put right, for the
	// server's log; "": nothing. Only a RESTORE sets it.
	Mended string

	// Err is an argument error that Redis reports only after checks of state (a missing key wins over a bad id). With Err set
	// the op makes those checks in order, answers theirs or Err, and changes nothing; it is never logged.
	Err error
	// ErrAt is the index of the key at which Err stands (XREAD, XREADGROUP).
	ErrAt int
}

// Reset empties op for reuse, keeping its slices' room.
func (op *Op) Reset() {
	op.Kind, op.DB, op.AtMS, op.Flags = 0, 0, 0, 0
	op.Key, op.Group, op.Consumer = nil, nil, nil
	op.Args, op.IDs, op.Scores, op.Marks = op.Args[:0], op.IDs[:0], op.Scores[:0], op.Marks[:0]
	op.N, op.Name, op.Numbers, op.Filter, op.Minutes = [4]int64{}, nil, op.Numbers[:0], nil, nil
	op.MaxDelayMS, op.Known, op.KeepRef, op.Found, op.Draft, op.Mended, op.Err, op.ErrAt = 0, 0, false, nil, nil, "", nil, 0
	op.Owned, op.Kept, op.Copied, op.OutOfMemory, op.HasRoom = false, false, false, false, false
}

// ClockMS is the time that durations are counted from. It is AtMS but for ops that make ids: the
// clock may be behind the latest id.
func (op *Op) ClockMS() int64 {
	if op.Kind.MakesIDs() {
		return op.AtMS - op.N[StampAheadMS]
	}
	return op.AtMS
}

// DeadlineMS returns the deadline that op sets for a key, fields or members, 0 if it sets none.
func (op *Op) DeadlineMS() int64 {
	switch op.Kind {
	case Set, GetEx, MSet, IncrEx, ExpireAt, Restore:
		return op.N[DeadlineMS]
	case HashSet, HashExpire, SAddEx, SExpire:
		if op.Flags&ElementsAt != 0 {
			return op.N[DeadlineMS]
		}
	}
	return 0
}

// Stamp gives op its time: stampMS, which the ids are made of that it makes, while the clock shows nowMS. Nodes of 0.2.0 know only the first.
func (op *Op) Stamp(stampMS, nowMS int64, level int) {
	op.AtMS, op.Known = stampMS, level
	if op.Kind.MakesIDs() {
		if op.N[StampAheadMS] = 0; level >= 3 {
			op.N[StampAheadMS] = stampMS - nowMS
		}
	}
}

// Improved tells whether op is to do what a later feature level has made better, which the flag
// stands for. An op that a release before has logged does what it did there, and so does one that
// some node of the cluster would read without knowing the flag.
func (op *Op) Improved(flag Flags, level int) bool {
	if op.Known >= level {
		op.Flags |= flag
	}
	return op.Flags&flag != 0
}

// Corrects reports whether op has the corrected effect of feature level 4, and marks op if so.
// Apply asks only where the effects differ, so that release 0.3.0 can read all other ops.
func (op *Op) Corrects() bool { return op.Improved(Corrected, 4) }

// CopyTo makes to a copy of op, in the room that its slices have, and returns texts with what it refers to behind: a command that waits outlives its read
// buffer.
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

// Result tells what an op did.
type Result uint8

const (
	// Changed: state changed, so the op belongs in the log.
	Changed Result = 1 << iota
	// Refused: an error was answered and nothing changed.
	Refused
	// Empty: a command that may block had nothing to serve; nothing was written to the reply. Together with Changed when the op
	// created a consumer or touched its seen-time.
	Empty
	// Quiet: what changed are times and delivery counts only. It is logged, but is no change that a snapshot is due for.
	Quiet
	// Lapsed: a value was to be set whose deadline has passed. It counts as a key that expired.
	Lapsed
)

// Change says to an Observer what happened to a key.
type Change uint8

const (
	// Dirty: entries, existence or expiry changed: WATCH fails, tracked keys are invalidated.
	Dirty Change = 1 << iota
	// Ready: the key may now serve who waits for it (XADD, LPUSH, ZADD, XNACK, key created by RENAME), or Redis tries them again (XGROUP DESTROY).
	Ready
	// Gone: the key was deleted, replaced by another type, or one of its groups destroyed: blocked XREADGROUPs look again.
	Gone
)

// Observer hears what Apply changed. It is nil in replay and on followers.
type Observer interface {
	// Changed is called once per key and change, while the change is applied; key is valid during the call only.
	Changed(db int, key []byte, c Change)
	// Flushed is called when a whole database was emptied or swapped (db -1: all).
	Flushed(db int)
	// Event is a keyspace event: class is its letter in notify-keyspace-events. fields are the
	// fields or members that it is about, none unless HearsFields. They are valid during the call
	// only.
	Event(db int, class byte, name string, key []byte, fields [][]byte)
	// HearsFields reports whether anybody wants to know which fields or members events are about.
	HearsFields() bool
	// Trouble is for the log: something keeps the server from doing what the options of key ask for.
	Trouble(key []byte, what string)
}
