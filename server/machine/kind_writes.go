package machine

// Kind says what an Op does; 0 is invalid. The kinds that change state have the numbers that fit
// into a byte. These are in the log, and frozen at release. Queries follow (kind_queries.go).
type Kind uint16

// Kinds that change state. Their rows (kinds.go, or ops.go of a type) say what each has in its
// fields. A new one gets a free number above lastOfFirst, up to 255. Use up those below
// firstHighKind first.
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
	ListPush         Kind = 60
	ListPop          Kind = 61
	ListMove         Kind = 62
	ListSet          Kind = 63
	ListInsert       Kind = 64
	ListRemove       Kind = 65
	ListTrim         Kind = 66
	HashSet          Kind = 70
	HashDel          Kind = 71
	HashIncr         Kind = 72
	HashIncrFloat    Kind = 73
	HashExpire       Kind = 74
	HashExpired      Kind = 75
	HashImport       Kind = 76
	SAdd             Kind = 85
	SRem             Kind = 86
	SMove            Kind = 87
	SPop             Kind = 88
	SStore           Kind = 89
	SAddEx           Kind = 90
	SExpire          Kind = 91
	ZAdd             Kind = 92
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
	StreamBundle     Kind = 113
	StreamRewrite    Kind = 114
	XDamagedDrop     Kind = 115
	SetSlotRules     Kind = 116
	XCorrect         Kind = 117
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
	Place            Kind = 129
	XScheduleReset   Kind = 130
	XDelivery        Kind = 131
)

// firstHighKind is the first number that releases up to 0.3.0 take for damage in a log, and not for
// the work of a later release.
const firstHighKind Kind = 128

// Writes reports whether ops of this kind go to the log.
func (k Kind) Writes() bool { return k < firstQuery }
