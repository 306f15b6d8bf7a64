package machine

// firstQuery is the first number that does not fit into the log's byte.
const firstQuery Kind = 256

// Kinds that only read. They are never logged or sent, so their numbers may change: add a new one
// beside its relatives. The comments list the fields and numbers that each uses, then its flags.
const (
	// Streams.
	XLen           Kind = firstQuery + iota // Key
	XRange                                  // Key IDs=start, end Filter ReadCount; RangeReverse
	XRead                                   // Args=keys IDs Marks Filter ReadCount ReadMaxCount ReadMaxBytes
	XPendingSum                             // Key Group
	XPendingRange                           // Key Group Consumer IDs=start, end PendingCount PendingMinIdleMS; PendingConsumer PendingReceipts
	XInfoStream                             // Key ShowCount; InfoFull
	XInfoGroups                             // Key
	XInfoConsumers                          // Key Group

	// Queue features of streams.
	XCfgGet        // Key
	XGroupCfgGet   // Key Group
	XGroupDue      // Key Group ShowCount
	XGroupKeys     // Key Group Args=KEY (absent: all keys) ShowCount
	XDelayed       // Key IDs=FROM ShowCount ShowCutBytes
	XPolicyList    // no fields
	XPolicyExplain // Key Group (nil none)
	XScheduleList  // Key
	XScheduleGet   // Key Name
	XTotalList     // Key
	XTotalNow      // Key Name
	ImportStart    // Key Group
	XDamagedList   // Key; IDs and Numbers as in XDamagedDrop; Args=the files
	XTrace         // Key IDs=the entry TracePieceLetters
	XQueues        // Args=pattern ScanCursor QueuesCount QueuesPieceSteps; QueuesTrouble, QueuesDelayed
	XSearch        // Key IDs=start Args=STREAM, GROUP, REASON, TEXT Filter ShowCount ShowCutBytes; SearchTally
	XRates         // Key Group (nil none)

	// Strings, their bits, and HyperLogLogs.
	Get         // Key
	MGet        // Args=keys
	StrLen      // Key
	GetRange    // Key RangeFirst RangeLast
	DigestValue // Key
	LCS         // Args=two keys LCSMinMatch; LCSLen, LCSIndexes, LCSLengths
	GetBit      // Key BitOffset
	BitCount    // Key RangeFirst RangeLast; BitsEnd, BitsNotBytes
	BitPos      // Key RangeFirst RangeLast BitSought; BitsEnd, BitsNotBytes
	BitFieldGet // Key Args=words of BITFIELD, only GET
	PFCount     // Args=keys

	// Keys of any type.
	Exists      // Args=keys
	Touch       // Args=keys
	Type        // Key
	TTL         // Key; TTLInMS, TTLAbsolute
	Keys        // Args=pattern ScanCursor ScanCount
	Scan        // Args=pattern, type (nil none) ScanCursor ScanCount ScanTag ScanEndCursor; ScanBlessed
	RandomKey   // no fields
	DBSize      // no fields
	ObjectInfo  // Key ObjectAspect
	MemoryUsage // Key
	Dump        // Key; WholeStream
	SortRO      // the fields of Sort without Destination
	BlessGet    // Key

	// Lists.
	LLen   // Key
	LIndex // Key Args=index, which is looked at if there is a list
	LRange // Key RangeFirst RangeLast
	LPos   // Key Args=element PosRank PosCount PosMaxLen

	// Hashes.
	HashGet    // Key Args=field
	HashMGet   // Key Args=fields
	HashLen    // Key
	HashStrLen // Key Args=field; HashExists
	HashAll    // Key; HashFields, HashValues or both
	HashRandom // Key SampleCount; HashCount, HashValues
	HashScan   // Key Args=pattern (nil none) ScanCursor ScanCount; HashNoValues
	HashTTL    // Key Args=fields; TTLInMS, TTLAbsolute

	// Sets.
	SCard       // Key
	SIsMember   // Key Args=members; SetSingle
	SMembers    // Key
	SRandMember // Key SampleCount; SetCounted
	SCombine    // Args=keys SetOperation CardLimit
	SScan       // Key Args=pattern (nil none) ScanCursor ScanCount
	STTL        // Key Args=members; TTLInMS, TTLAbsolute

	// Sorted sets. The fields of a range are those of ZRangeStore.
	ZCard       // Key
	ZScore      // Key Args=members; ScoreList
	ZRank       // Key Args=member; RangeReverse, RangeScores
	ZCount      // Key, a range: ZCOUNT, ZLEXCOUNT
	ZRange      // Key, a range; RangeScores
	ZRandMember // Key SampleCount; RandomCount, RangeScores
	ZScan       // Key Args=pattern (nil none) ScanCursor ScanCount
	ZUnion      // Args=keys Scores=WEIGHTS (empty: all 1) Aggregate; RangeScores
	ZInter      // as ZUnion
	ZDiff       // Args=keys; RangeScores
	ZInterCard  // Args=keys CardLimit
	GeoPos      // Key Args=members
	GeoHash     // Key Args=members
	GeoDist     // Key Args=two members Scores=metres of the unit
	GeoSearch   // as GeoSearchStore without Destination; GeoWithDist, GeoWithHash, GeoWithCoord

	// The shard itself.
	FunctionList // Args=pattern FunctionWithCode
	FunctionDump // no fields
	ImportNext   // Key: it reads the note whose name follows

	// NumKinds is the length of a table that has an element for every kind.
	NumKinds
)
