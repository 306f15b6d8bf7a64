package machine

// Numbers of XAdd and XAckAdd. XTrim has the first two, and XIdmpRecord has the last.
const (
	TrimLength   NumberIndex = 0 // MAXLEN, with the flag TrimMaxLen
	TrimAtMost   NumberIndex = 1 // LIMIT in entries, with the flag TrimLimit; 0: none
	AddDueMS     NumberIndex = 2 // a duration with the flag AddDelay, a Unix time with AddAt
	StampAheadMS NumberIndex = 3 // how far AtMS is ahead of the clock, see Op.Stamp
)

// ExtraIndex names one of the further numbers of an op: op.Numbers[AddTTLMS].
type ExtraIndex int

// Further numbers of XAdd and XAckAdd. Numbers ends with the last one that is given.
const (
	AddTTLMS    ExtraIndex = 0 // with the flag AddTTL
	AddWithinMS ExtraIndex = 1 // with the flag AddWithin
)

// Further numbers of XDel, StreamDue and XScheduleSet. They repeat for each run of a schedule that
// the op plans.
const (
	RunAtMS   ExtraIndex = 0 // Unix time; 0: no run follows
	RunMissed ExtraIndex = 1 // how many runs before it were missed
)

// EntriesAdded is the ENTRIESADDED of XSetID; -1: not given.
const EntriesAdded NumberIndex = 0

// EntriesRead is the ENTRIESREAD of XGroupCreate and XGroupSetID; -1: unknown.
const EntriesRead NumberIndex = 0

// Numbers of XRead and XReadGroup. XRange has ReadCount, which is -1 there if it is not given.
const (
	ReadCount    NumberIndex = 0 // COUNT: entries of each key; 0: all
	ReadMaxCount NumberIndex = 1 // MAXCOUNT: entries of all keys together; 0: all
	ReadMaxBytes NumberIndex = 2 // MAXSIZE; 0: no limit
	ReadClaimMS  NumberIndex = 3 // XReadGroup: the min-idle-time of CLAIM; -1: not given
)

// FilterSteps bounds the work of one piece of an XRange or XRead that has a filter, or of
// such an XRead at the end of its wait.
const FilterSteps NumberIndex = 3

// Numbers of XNack and XDelivery.
const (
	NackMode       NumberIndex = 0
	NackRetryCount NumberIndex = 1 // -1: not given
	NackDelayMS    NumberIndex = 2 // with the flag NackDelay
)

// Values of NackMode. Only XDelivery has the last two.
const (
	NackSilent = iota
	NackFail
	NackFatal
	DeliveryAck
	DeliveryExtend
)

// Further numbers of XDelivery. They repeat for each id.
const (
	ReceiptAtMS   ExtraIndex = 0
	ReceiptSerial ExtraIndex = 1
)

// Numbers of XClaim.
const (
	ClaimMinIdleMS  NumberIndex = 0
	ClaimRetryCount NumberIndex = 1 // -1: not given
	ClaimSinceMS    NumberIndex = 2 // a duration with the flag ClaimIdle, a Unix time with ClaimTime
)

// AutoClaimCount is the COUNT of XAutoClaim, which also has ClaimMinIdleMS.
const AutoClaimCount NumberIndex = 1

// Numbers of XPendingRange.
const (
	PendingCount     NumberIndex = 0
	PendingMinIdleMS NumberIndex = 1 // IDLE; 0: not given
)

// Numbers of XCfgSet.
const (
	IdmpDurationS NumberIndex = 0 // 0: not given
	IdmpMaxSize   NumberIndex = 1 // ids of each producer; 0: not given
)

// RedriveCount is the COUNT of XRedrive; 0: not given.
const RedriveCount NumberIndex = 0

// NewDelayMS is the delay that XDelay gives its entry, counted from now.
const NewDelayMS NumberIndex = 0

// Numbers of StreamDue.
const (
	DueLimit    NumberIndex = 0 // about how many entries the op handles at most
	DueRejected NumberIndex = 1 // XADDs that were refused since they were last counted

	DueShedFinished NumberIndex = 2 // bytes of finished entries to delete before KEEP is over
	DueShedHistory  NumberIndex = 3 // bytes of the history to forget before TRACE is over
)

// BundleMostBytes bounds the bundle that StreamBundle makes, unless one block is larger.
const BundleMostBytes NumberIndex = 0

// DamagedDelayedParts is how many of the last parts of an XDAMAGED have delayed entries.
const DamagedDelayedParts NumberIndex = 0

// Numbers of XScheduleSet.
const (
	ScheduleEveryMS NumberIndex = 0 // 0: the schedule has a CRON
	ScheduleUntilMS NumberIndex = 1 // Unix time; 0: not given
)

// Numbers of XTotalSet.
const (
	TotalWindowMS NumberIndex = 0
	TotalEveryMS  NumberIndex = 1
)

// Numbers of XInfoStream with FULL, XGroupDue, XGroupKeys, XDelayed and XSearch.
const (
	ShowCount    NumberIndex = 0 // COUNT; 0: all, which XGroupKeys and XSearch do not allow
	ShowCutBytes NumberIndex = 1 // XDelayed, XSearch: CUT; 0: not given
)

// TracePieceLetters is how many dead letters a piece of XTrace looks at; 0: the op answers.
const TracePieceLetters NumberIndex = 0

// Numbers of XQueues, which also has a ScanCursor, like Keys.
const (
	QueuesCount      NumberIndex = 1 // COUNT; 0: all
	QueuesPieceSteps NumberIndex = 2 // steps of work of a piece; 0: PieceSize
)
