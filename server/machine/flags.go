package machine

// Flags are the options of an Op that are on or off. Each kind of op has its own flags, which its
// OpSpec lists, so the same bit can mean different things in different kinds. A new flag takes any
// bit that is free in its OpSpec. The flags of kinds that write must not change after a release,
// because they are in the log.
type Flags uint32

// Relative says that DeadlineMS is counted from now. It means the same for all kinds, and no
// OpSpec lists it. Parsing sets it, and the sequencer makes the deadline absolute
// (command.ResolveRelative) before the op is applied and logged.
const Relative Flags = 1 << 31

// Corrected marks an op whose effect differs from the one that it has below feature level 4. An op
// of any kind may have it, and no OpSpec lists it. Op.UseLevel4 sets it.
const Corrected Flags = 1 << 30

// Corrected5 is Corrected for feature level 5. Op.UseLevel5 sets it.
const Corrected5 Flags = 1 << 21

// Corrected6 is Corrected for feature level 6. Op.UseLevel6 sets it.
const Corrected6 Flags = 1 << 20

// Corrected7 is Corrected for feature level 7. Op.UseLevel7 sets it. No bit was free in all kinds,
// so the kinds with SetReplyInt cannot have it.
const Corrected7 Flags = 1 << 28

// corrections has the flags that an op may have although its OpSpec does not list them.
const corrections = Corrected | Corrected5 | Corrected6 | Corrected7

// RefDelete and RefAcked are DELREF and ACKED in XADD, XTRIM, XDELEX and XACKDEL. At most one is
// set; without them the op does what KEEPREF does.
const (
	RefDelete Flags = 1 << 3
	RefAcked  Flags = 1 << 4
)

// RefKeep is KEEPREF in an XADD or XTRIM to a stream whose TRIMMODE is not KEEPREF.
const RefKeep Flags = 1 << 13

// Trim options of XADD and XTRIM.
const (
	TrimMaxLen Flags = 1 << 5
	TrimMinID  Flags = 1 << 6
	TrimApprox Flags = 1 << 7
	TrimLimit  Flags = 1 << 8 // LIMIT was given
)

// Options of XADD.
const (
	AddNoMkStream Flags = 1 << 0
	AddAutoID     Flags = 1 << 1 // the id is *
	AddAutoSeq    Flags = 1 << 2 // the id is ms-*
	AddIdmp       Flags = 1 << 9
	AddIdmpAuto   Flags = 1 << 10
	AddDelay      Flags = 1 << 11 // AddDueMS is a duration
	AddAt         Flags = 1 << 12 // AddDueMS is a Unix time
	AddPath       Flags = 1 << 14 // DELAYFIELD is a path into JSON
	AddTTL        Flags = 1 << 15 // AddTTLMS is given
	AddReplace    Flags = 1 << 16
	AddWithin     Flags = 1 << 17 // AddWithinMS is given
	AddReceipt    Flags = 1 << 19 // XACKADD: IDs[1] has the two numbers of RECEIPT
)

// Options of XSCHEDULE SET.
const (
	ScheduleNoMissed  Flags = 1 << 0
	ScheduleNoOverlap Flags = 1 << 1
)

// SetIDMaxDeleted says that an XSETID has a MAXDELETEDID.
const SetIDMaxDeleted Flags = 1 << 8

// Options of XREADGROUP, XNACK, XDELIVERY, XCLAIM and XAUTOCLAIM.
const (
	ReadNoAck   Flags = 1 << 11
	NackForce   Flags = 1 << 12
	ClaimForce  Flags = 1 << 12
	ClaimJustID Flags = 1 << 13
	ClaimLastID Flags = 1 << 14 // the last of IDs is LASTID
	ClaimIdle   Flags = 1 << 15 // ClaimSinceMS is an idle time
	ClaimTime   Flags = 1 << 16 // ClaimSinceMS is a Unix time
	NackDelay   Flags = 1 << 17 // NackDelayMS is given
	NackError   Flags = 1 << 19 // Failure is given
)

// ReadReceipts is WITHRECEIPTS of XREADGROUP.
const ReadReceipts Flags = 1 << 12

// Strict enforces MAXDELIVER even if the entry cannot be moved to a dead-letter stream. The
// flag can be on any op that delivers an entry, gives it back, or marks its delivery as failed.
// Apply sets it only where it changes the outcome.
const Strict Flags = 1 << 18

// Options of XSEARCH, XRATES and XQUEUES.
const (
	RatesTimes    Flags = 1 << 0
	SearchTally   Flags = 1 << 0
	QueuesTrouble Flags = 1 << 0 // queues with trouble come first
	QueuesDelayed Flags = 1 << 1 // only queues with delayed entries; those with most come first
)

// CorrectReplace is REPLACE of XCORRECT: Args are the whole message.
const CorrectReplace Flags = 1 << 1

// Options of XREDRIVE and XPOLICY SET.
const (
	RedriveTo   Flags = 1 << 0 // TO: Destination is the stream that gets the entries
	PolicyWhole Flags = 1 << 1 // the keyspace has one shard, so a dead-letter stream may have any name
)

// Options of XGROUP CREATE and SETID.
const (
	GroupMkStream Flags = 1 << 17
	GroupDollar   Flags = 1 << 18 // the id is $
	GroupStart    Flags = 1 << 19 // the group records that it started after existing entries
)

// Options of SET, MSET and the like.
const (
	SetNX       Flags = 1 << 22
	SetXX       Flags = 1 << 23
	SetGet      Flags = 1 << 26
	SetKeepTTL  Flags = 1 << 27
	SetReplyInt Flags = 1 << 28 // SETNX, MSETNX, MSETEX: the answer is 1 or 0
)

// Conditions of SET and DELEX on the key's current value. At most one is set.
const (
	IfEq  Flags = 1 << 1
	IfNe  Flags = 1 << 2
	IfDeq Flags = 1 << 3
	IfDne Flags = 1 << 4
)

// Options of GETEX and INCREX.
const (
	GetExPersist Flags = 1 << 22
	GetExExpire  Flags = 1 << 23 // DeadlineMS is given
	IncrPersist  Flags = 1 << 22
	IncrSaturate Flags = 1 << 24
	IncrIfNone   Flags = 1 << 25 // ENX: set the deadline only if the key has none
)

// Options of commands about keys.
const (
	RenameNX       Flags = 1 << 22
	ExpireNX       Flags = 1 << 22
	ExpireXX       Flags = 1 << 23
	ExpireGT       Flags = 1 << 24
	ExpireLT       Flags = 1 << 25
	CopyReplace    Flags = 1 << 29
	RestoreReplace Flags = 1 << 29
	RestoreJoin    Flags = 1 << 0 // adds the payload's elements to the key's value
	RestoreTimed   Flags = 1 << 1 // the payload is a set whose members have deadlines
	WholeStream    Flags = 1 << 2 // of Dump and Restore: a stream has the form of rdb.EncodeWhole
	RestoreShort   Flags = 1 << 3 // see rdb.Value.ShortLengths; Apply sets it
)

// Options of commands about lists.
const (
	ListLeft    Flags = 1 << 0 // the front of the list: elements are added or taken there
	PushXX      Flags = 1 << 1 // LPUSHX, RPUSHX
	PopMany     Flags = 1 << 1 // the answer is an array
	PopNamed    Flags = 1 << 2 // the reply begins with the key
	MoveToLeft  Flags = 1 << 1
	MoveMany    Flags = 1 << 2 // the answer is an array: LMOVEM
	MoveExactly Flags = 1 << 3 // MoveCount elements or none at all
	MoveBulk    Flags = 1 << 4 // the elements keep their order
	InsertAfter Flags = 1 << 0
)

// Options of ops that add fields to a hash or members to a set, with deadlines.
const (
	ElementsNX      Flags = 1 << 0 // only if none of the elements exists
	ElementsXX      Flags = 1 << 1 // only if all elements exist
	ElementsKeepTTL Flags = 1 << 2
	ElementsAt      Flags = 1 << 3 // DeadlineMS is given
)

// ElementsPersist removes the deadlines of fields or members. Ops that allow this flag also allow
// ElementsAt, ExpireNX, ExpireXX, ExpireGT and ExpireLT.
const ElementsPersist Flags = 1 << 1

// Further options of HashSet.
const (
	HashTold Flags = 1 << 4 // HSETNX and HSETEX: the answer is 1 if the fields were set, else 0
	HashOK   Flags = 1 << 5 // HMSET: the answer is OK
)

// HashValued says that the answer to a HashDel or HashExpire has the values: HGETDEL and HGETEX.
const HashValued Flags = 1 << 0

// Options of commands about sets.
const (
	SetCounted Flags = 1 << 0 // SPOP, SRANDMEMBER: a count was given, so the reply is a list
	SetSingle  Flags = 1 << 0 // SISMEMBER
)

// Options of ZADD and ZINCRBY.
const (
	ScoreNX      Flags = 1 << 22
	ScoreXX      Flags = 1 << 23
	ScoreGT      Flags = 1 << 24
	ScoreLT      Flags = 1 << 25
	ScoreChanged Flags = 1 << 26 // CH: the answer counts changed scores, too
	ScoreIncr    Flags = 1 << 27
)

// Options of ranges of sorted sets. Queries have RangeReverse, too.
const (
	RangeByScore Flags = 1 << 1 // Scores has the bounds
	RangeByLex   Flags = 1 << 2 // Args has the bounds, as in the command
	RangeAbove   Flags = 1 << 3 // the lower bound is exclusive
	RangeBelow   Flags = 1 << 4 // the upper bound is exclusive
	RangeScores  Flags = 1 << 5 // WITHSCORES
	RandomCount  Flags = 1 << 6 // ZRANDMEMBER has a count
	ScoreList    Flags = 1 << 6 // ZMSCORE
)

// Options of GeoSearchStore and GeoSearch.
const (
	GeoNear      Flags = 1 << 0 // ASC: the nearest come first
	GeoFar       Flags = 1 << 1 // DESC
	GeoAny       Flags = 1 << 2 // ANY: COUNT takes the first matches found
	GeoDistances Flags = 1 << 3 // STOREDIST: distances become the scores
	GeoRadius    Flags = 1 << 4 // sent as GEORADIUS or GEORADIUSBYMEMBER
	GeoWithDist  Flags = 1 << 5
	GeoWithHash  Flags = 1 << 6
	GeoWithCoord Flags = 1 << 7
)

// Options of ZPOPMIN and the like.
const (
	PopMax   Flags = 1 << 0
	PopKeyed Flags = 1 << 1 // the reply begins with the key; a client may wait for elements
)

// Options of Sort and SortRO.
const (
	SortDesc   Flags = 1 << 0
	SortAlpha  Flags = 1 << 1
	SortAsIs   Flags = 1 << 2 // BY a text without `*`: the elements keep their order
	SortStore  Flags = 1 << 3 // STORE: the result goes to Destination
	SortScript Flags = 1 << 4 // sent by a script, for which the elements of sets are sorted
)

// CheckTraced says that a Check has a CheckDigest.
const CheckTraced Flags = 1 << 26

// ResumedUnasked makes a Resumed op count as a change even if no delivery was under way, so that
// Apply need not search for a delivery.
const ResumedUnasked Flags = 1 << 0

// ExpiredInOrder makes HashExpired remove the fields with the earliest deadlines. Without this
// flag, the choice depends on the memory layout of a large hash, which differs between replicas.
const ExpiredInOrder Flags = 1 << 0

// BundleTail lets StreamBundle take the block that is being written too.
const BundleTail Flags = 1 << 0

// RewriteBlock makes StreamRewrite take a block in memory instead of bundles.
const RewriteBlock Flags = 1 << 0

// BundleDelayed makes StreamBundle and StreamRewrite take delayed entries.
const BundleDelayed Flags = 1 << 1

// DueWithheld makes StreamDue leave the delayed entries on disk, and those that are due after them.
const DueWithheld Flags = 1 << 0

// SlotRulesOn makes SetSlotRules turn the rules on.
const SlotRulesOn Flags = 1 << 0

// BlessClear makes Bless take the mark away.
const BlessClear Flags = 1 << 0

// Options of Follow.
const (
	FollowOn      Flags = 1 << 0 // only the position changes
	FollowTyped   Flags = 1 << 1 // a command has chosen the source, not the configuration
	FollowPartial Flags = 1 << 2 // a snapshot of the source is being loaded
)

// Options of queries about hashes.
const (
	HashExists   Flags = 1 << 0 // HEXISTS: the answer is whether the field exists
	HashFields   Flags = 1 << 0
	HashValues   Flags = 1 << 1
	HashCount    Flags = 1 << 2
	HashNoValues Flags = 1 << 0
)

// Options of queries about strings.
const (
	BitsEnd      Flags = 1 << 0 // the range has an end
	BitsNotBytes Flags = 1 << 1 // the range counts bits, not bytes
	LCSLen       Flags = 1 << 0
	LCSIndexes   Flags = 1 << 1 // IDX
	LCSLengths   Flags = 1 << 2 // WITHMATCHLEN
)

// Options of queries, which are never logged.
const (
	RangeReverse    Flags = 1 << 0 // XREVRANGE
	PendingConsumer Flags = 1 << 0 // XPENDING with a consumer
	PendingReceipts Flags = 1 << 1 // XPENDING WITHRECEIPTS
	InfoFull        Flags = 1 << 0 // XINFO STREAM FULL
	ScanBlessed     Flags = 1 << 0 // BLESS SCAN
	TTLInMS         Flags = 1 << 0 // the answer is in milliseconds
	TTLAbsolute     Flags = 1 << 1 // the answer is a time, not a duration
)
