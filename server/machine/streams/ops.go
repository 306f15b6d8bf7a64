package streams

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Type returns the TypeSpec of streams, for machine.Register.
func Type() machine.TypeSpec {
	s := machine.StreamSpec{
		Ops: ops, Queries: queries, Dump: dumpStream, Load: loadStream, Join: joinStream, Parts: partsOf,
		Govern: govern, Refit: refit, Merge: mergeStream, Due: due, Awaits: awaits, Resume: resume, Servable: servable,
		Needs: needsOf, Aborted: aborted, Sketch: sketch,
	}
	return s.Row()
}

// Flags that several kinds have.
var (
	refFlags  = []machine.OpFlag{{machine.RefDelete, "DELREF"}, {machine.RefAcked, "ACKED"}}
	trimFlags = append([]machine.OpFlag{
		{machine.TrimMaxLen, "MAXLEN"},
		{machine.TrimMinID, "MINID"},
		{machine.TrimApprox, "~"},
		{machine.TrimLimit, "LIMIT"},
	}, refFlags...)
	strictFlag = []machine.OpFlag{{machine.Strict, "never more than MAXDELIVER"}}
)

// roomField is the field of the kinds that add data by themselves.
var roomField = machine.OpFields{Room: "room"}

// behindClock describes StampAheadMS of XADD and XIDMPRECORD.
const behindClock = "by how many ms `at` is ahead of the clock: durations are counted from that"

// plans describes the Numbers of ops that plan runs of schedules.
const plans = "for each run of a schedule that is planned: its time (0 none), and how many runs before it were missed"

var addRow = machine.OpSpec{
	Name:   "XADD",
	Apply:  applyXAdd,
	Fits:   fitsXAdd,
	Words:  wordsXAdd,
	Traits: machine.MakesIDs,
	Long:   machine.LongSpec{Ahead: machine.EntryAhead},
	Fields: machine.OpFields{
		Key:      "key",
		Group:    "producer, with IDMP or IDMPAUTO",
		Consumer: "idempotent id, with IDMP",
		Args:     "field, value, …",
		IDs:      "the id (0-0 for `*`, ms-0 for `ms-*`), then MINID",
		N0:       "MAXLEN",
		N1:       "LIMIT",
	},
	Fields3: machine.OpFields{N3: behindClock, Name: "UNIQUE", Numbers: "TTL in ms, then WITHIN in ms"},
	Flags3: []machine.OpFlag{
		{machine.AddPath, "DELAYFIELD is a path"},
		{machine.AddTTL, "TTL"},
		{machine.AddReplace, "REPLACE"},
		{machine.AddWithin, "WITHIN"},
	},
	Fields2: machine.OpFields{N2: "DELAY or AT in ms"},
	Flags2:  []machine.OpFlag{{machine.AddDelay, "DELAY"}, {machine.AddAt, "AT"}, {machine.RefKeep, "KEEPREF"}},
	Flags: append([]machine.OpFlag{
		{machine.AddNoMkStream, "NOMKSTREAM"},
		{machine.AddAutoID, "*"},
		{machine.AddAutoSeq, "ms-*"},
		{machine.AddIdmp, "IDMP"},
		{machine.AddIdmpAuto, "IDMPAUTO"},
	}, trimFlags...),
}

// ops describes the stream ops. In the descriptions, "key", "group" and "consumer" mean names, and
// "id" means the id of an entry.
var ops = map[machine.Kind]machine.OpSpec{
	machine.XAdd:    addRow,
	machine.XAckAdd: ackAddRow(addRow),
	machine.XTrim: {
		Name:   "XTRIM",
		Apply:  applyXTrim,
		Fits:   fitsXTrim,
		Words:  wordsXTrim,
		Fields: machine.OpFields{Key: "key", IDs: "MINID, or 0-0", N0: "MAXLEN", N1: "LIMIT"},
		Flags:  trimFlags,
		Flags2: []machine.OpFlag{{machine.RefKeep, "KEEPREF"}},
		Long: machine.LongSpec{
			Pieces: &machine.PieceSpec{Many: manyReferred, Next: nextTrim, Took: tookTrim, Answer: machine.AnswerNumber},
		},
	},
	machine.XDel: {
		Name: "XDEL", Apply: applyXDel, Fits: func(op *machine.Op) bool { return someIDs(op) && fitsPlans(op) },
		Fields: machine.OpFields{Key: "key", IDs: "ids"}, Fields3: machine.OpFields{Numbers: plans},
		Long: machine.LongSpec{Pieces: countedIDs},
	},
	machine.XDamagedDrop: damagedDropRow,
	machine.XDelEx: {
		Name: "XDELEX", Apply: applyXDelEx, Fits: someIDs, Words: wordsIDsBlock,
		Fields: machine.OpFields{Key: "key", IDs: "ids"}, Flags: refFlags,
		Long: machine.LongSpec{Pieces: listedIDs},
	},
	machine.XSetID: {
		Name: "XSETID", Apply: applyXSetID, Words: wordsXSetID,
		Fits: func(op *machine.Op) bool {
			return len(op.IDs) >= 1 && (len(op.IDs) >= 2 || op.Flags&machine.SetIDMaxDeleted == 0)
		},
		Fields: machine.OpFields{Key: "key", IDs: "last id, then MAXDELETEDID", N0: "ENTRIESADDED (-1 not given)"},
		Flags:  []machine.OpFlag{{machine.SetIDMaxDeleted, "MAXDELETEDID"}},
		// Replicas of release 0.1.0 do not change the groups at an XSETID, so further ops do it.
		Sequel: ReadAhead,
	},
	machine.XAck: {
		Name: "XACK", Apply: applyXAck, Fits: someIDs,
		Fields: machine.OpFields{Key: "key", Group: "group", IDs: "ids"},
		Long:   machine.LongSpec{Pieces: countedIDs},
	},
	machine.XAckDel: {
		Name: "XACKDEL", Apply: applyXAckDel, Fits: someIDs, Words: wordsIDsBlock,
		Fields: machine.OpFields{Key: "key", Group: "group", IDs: "ids"}, Flags: refFlags,
		Long: machine.LongSpec{Pieces: listedIDs},
	},
	machine.XNack: {
		Name:  "XNACK",
		Apply: applyXNack,
		Words: wordsXNack,
		Fits: func(op *machine.Op) bool {
			return len(op.IDs) >= 1 && op.N[machine.NackMode] >= machine.NackSilent && op.N[machine.NackMode] <= machine.NackFatal &&
				len(op.Failure()) <= groups.MaxErrorBytes
		},
		Fields:  machine.OpFields{Key: "key", Group: "group", IDs: "ids", N0: "0 SILENT, 1 FAIL, 2 FATAL", N1: "RETRYCOUNT (-1 not given)"},
		Flags:   []machine.OpFlag{{machine.NackForce, "FORCE"}},
		Fields2: machine.OpFields{N2: "DELAY in ms"},
		Flags2:  []machine.OpFlag{{machine.NackDelay, "DELAY"}},
		Flags3:  strictFlag,
		Fields4: machine.OpFields{Consumer: "ERROR"},
		Flags4:  []machine.OpFlag{{machine.NackError, "ERROR"}},
		Fields6: roomField,
		Long:    machine.LongSpec{Pieces: countedIDs},
	},
	machine.XDelivery: deliveryRow,
	machine.XReadGroup: {
		Name: "XREADGROUP", Apply: applyXReadGroup, Words: wordsXReadGroup,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 1 && len(op.IDs) == len(op.Args) && machine.AtMostOne(op.Flags&(machine.ReadNoAck|machine.ReadReceipts))
		},
		Fields: machine.OpFields{
			Group:    "group",
			Consumer: "consumer",
			Args:     "keys",
			IDs:      "one for each key, 2^64-1 twice for `>`",
			N0:       "COUNT",
			N1:       "MAXCOUNT",
			N2:       "MAXSIZE",
			N3:       "CLAIM (-1 not given)",
		},
		Flags: []machine.OpFlag{{machine.ReadNoAck, "NOACK"}}, Flags3: strictFlag,
		Flags5:  []machine.OpFlag{{machine.ReadReceipts, "WITHRECEIPTS"}},
		Fields6: roomField,
		Long: machine.LongSpec{
			Bound: boundRead, BoundWoken: boundWokenRead,
			Pieces: &machine.PieceSpec{Many: manyDelivered, Next: nextDelivery, Took: tookDelivery, Answer: answerDelivery},
		},
		Traits: machine.ReadsStreams | machine.Delivers,
	},
	machine.XClaim: {
		Name:   "XCLAIM",
		Apply:  applyXClaim,
		Fits:   fitsXClaim,
		Words:  wordsXClaim,
		Traits: machine.Delivers,
		Fields: machine.OpFields{
			Key:      "key",
			Group:    "group",
			Consumer: "consumer",
			IDs:      "ids, then LASTID",
			N0:       "min-idle-time",
			N1:       "RETRYCOUNT (-1 not given)",
			N2:       "IDLE or TIME",
		},
		Flags: []machine.OpFlag{
			{machine.ClaimForce, "FORCE"},
			{machine.ClaimJustID, "JUSTID"},
			{machine.ClaimLastID, "LASTID"},
			{machine.ClaimIdle, "IDLE"},
			{machine.ClaimTime, "TIME"},
		},
		Flags3:  strictFlag,
		Fields6: roomField,
		Long: machine.LongSpec{
			Pieces: &machine.PieceSpec{Many: manyIDs, Next: nextIDs, Took: machine.TookList, Answer: machine.AnswerList},
		},
	},
	machine.XAutoClaim: {
		Name: "XAUTOCLAIM", Apply: applyXAutoClaim, Words: wordsXAutoClaim, Traits: machine.Delivers,
		Fits:   func(op *machine.Op) bool { return len(op.IDs) == 1 && op.N[machine.AutoClaimCount] >= 1 },
		Fields: machine.OpFields{Key: "key", Group: "group", Consumer: "consumer", IDs: "start", N0: "min-idle-time", N1: "COUNT"},
		Flags:  []machine.OpFlag{{machine.ClaimJustID, "JUSTID"}}, Flags3: strictFlag,
		Fields6: roomField,
		Long:    machine.LongSpec{Bound: boundAutoClaim},
	},
	machine.XGroupCreate: {
		Name:    "XGROUP CREATE",
		Misfit:  checkOptions,
		Level:   levelOfOptions,
		Apply:   applyXGroupCreate,
		Words:   wordsGroupID,
		Fields:  machine.OpFields{Key: "key", Group: "group", IDs: "the id (0-0 for `$`)", N0: "ENTRIESREAD (-1 unknown)"},
		Flags:   []machine.OpFlag{{machine.GroupMkStream, "MKSTREAM"}, {machine.GroupDollar, "$"}},
		Fields2: machine.OpFields{Args: "option, value, …"},
		Flags3:  []machine.OpFlag{{machine.GroupStart, "behind entries"}},
		Fits:    func(op *machine.Op) bool { return fitsGroupID(op) && fitsOptions(op) },
		Traits:  machine.SetsOptions,
	},
	machine.XGroupSetID: {
		Name: "XGROUP SETID", Apply: applyXGroupSetID, Fits: fitsGroupID, Words: wordsGroupID,
		Fields: machine.OpFields{Key: "key", Group: "group", IDs: "the id (0-0 for `$`)", N0: "ENTRIESREAD (-1 unknown)"},
		Flags:  []machine.OpFlag{{machine.GroupDollar, "$"}},
	},
	machine.XGroupDestroy: {
		Name: "XGROUP DESTROY", Apply: applyXGroupDestroy,
		Fields: machine.OpFields{Key: "key", Group: "group"},
	},
	machine.XGroupAddCons: {
		Name: "XGROUP CREATECONSUMER", Apply: applyXGroupAddConsumer,
		Fields: machine.OpFields{Key: "key", Group: "group", Consumer: "consumer"},
	},
	machine.XGroupDelCons: {
		Name: "XGROUP DELCONSUMER", Apply: applyXGroupDelConsumer, Words: func(op *machine.Op, w *machine.Words) {
			w.Bytes(op.Key, op.Group, op.Consumer)
		},
		Fields: machine.OpFields{Key: "key", Group: "group", Consumer: "consumer"}, Flags3: strictFlag,
	},
	machine.XCfgSet: {
		Name: "XCFGSET", Misfit: checkOptions, Level: levelOfOptions, Apply: applyXCfgSet, Words: wordsXCfgSet,
		Fits: func(op *machine.Op) bool {
			return op.N[machine.IdmpDurationS] >= 0 && op.N[machine.IdmpMaxSize] >= 0 && fitsOptions(op)
		},
		Fields:  machine.OpFields{Key: "key", N0: "IDMP-DURATION in s (0 not given)", N1: "IDMP-MAXSIZE (0 not given)"},
		Fields2: machine.OpFields{Args: "option, value, …"},
		Traits:  machine.SetsOptions,
	},
	machine.XIdmpRecord: {
		Name:    "XIDMPRECORD",
		Apply:   applyXIdmpRecord,
		Fits:    func(op *machine.Op) bool { return len(op.IDs) == 1 && op.N[machine.StampAheadMS] >= 0 },
		Fields:  machine.OpFields{Key: "key", Group: "producer", Consumer: "idempotent id", IDs: "the entry's id"},
		Fields3: machine.OpFields{N3: behindClock},
		Words: func(op *machine.Op, w *machine.Words) {
			w.Bytes(op.Key, op.Producer(), op.IdempotentID())
			w.IDs(op.IDs...)
		},
		Traits: machine.MakesIDs,
	},
	machine.XGroupCfgSet: {
		Name: "XGROUP CFGSET", Misfit: checkOptions, Level: levelOfOptions, Apply: applyXGroupCfgSet, Fits: fitsSomeOptions,
		Fields2: machine.OpFields{Key: "key", Group: "group", Args: "option, value, …"},
		Traits:  machine.SetsOptions,
	},
	machine.XPolicySet: {
		Name:   "XPOLICY SET",
		Misfit: checkOptions,
		Level:  levelOfOptions,
		Apply:  applyXPolicySet,
		Words:  wordsXPolicySet,
		Fits:   fitsPolicy,
		Fields2: machine.OpFields{
			Key:  "name",
			Args: "pattern of keys, pattern of groups (empty: options of streams too), option, value, …",
		},
		Flags2: []machine.OpFlag{{machine.PolicyWhole, "in a keyspace of one shard"}},
		Traits: machine.SetsOptions,
	},
	machine.XPolicyDel: {
		Name: "XPOLICY DEL", Apply: applyXPolicyDel, Fits: func(op *machine.Op) bool { return len(op.Key) > 0 },
		Fields2: machine.OpFields{Key: "name"},
	},
	machine.XRedrive: {
		Name: "XREDRIVE", Apply: applyXRedrive, Words: wordsXRedrive, Needs: redriveNeeds,
		Fields2: machine.OpFields{Key: "key of the dead letters", Group: "TO", IDs: "ids", N0: "COUNT (0 not given)"},
		Flags2:  []machine.OpFlag{{machine.RedriveTo, "TO"}},
		Fields4: machine.OpFields{Numbers: "positions in ids of the letters that get a new id to stay in order"},
		Long:    machine.LongSpec{Pieces: &machine.PieceSpec{Many: manyDead, Next: nextDead, Took: machine.TookNumber, Answer: answerDead}},
	},
	machine.XCorrect: {
		Name: "XCORRECT", Apply: applyXCorrect, Words: wordsXCorrect, Fits: fitsXCorrect, Since: 4,
		Fields4: machine.OpFields{Key: "key of the dead letters", IDs: "the letter", Args: "fields and values"},
		Flags4:  []machine.OpFlag{{machine.CorrectReplace, "REPLACE"}},
	},
	machine.StreamDue: {
		Name:  "due",
		Apply: applyStreamDue,
		Words: wordsStreamDue,
		Fits: func(op *machine.Op) bool {
			return len(op.Args)%2 == 0 && op.N[machine.DueLimit] >= 1 && op.N[machine.DueRejected] >= 0 && fitsPlans(op)
		},
		What: "What a stream and its groups do by themselves at a time: " +
			"entries expire, delayed entries arrive, windows end, deliveries fail, old entries go.",
		Fields2: machine.OpFields{
			Key:  "key",
			Args: "group, consumer, … that are waiting for entries: they count as seen",
			N0:   "how many entries at most",
			N1:   "XADDs that were refused since they were counted last",
		},
		Fields3: machine.OpFields{Numbers: plans},
		Flags3:  strictFlag,
		Fields6: machine.OpFields{N2: "bytes of finished entries to shed", N3: "bytes of history to shed", Room: "room"},
		Flags7:  []machine.OpFlag{{Bit: machine.DueWithheld, Name: "WITHHELD"}},
	},
	machine.XScheduleSet: {
		Name:  "XSCHEDULE SET",
		Since: 3,
		Apply: applyXScheduleSet,
		Fits:  fitsSchedule,
		Words: wordsXScheduleSet,
		Fields: machine.OpFields{
			Key:      "key",
			Group:    "CRON",
			Consumer: "TZ",
			Args:     "field, value, …",
			N0:       "EVERY in ms",
			N1:       "UNTIL (0 not given)",
			Name:     "name",
			Numbers:  plans,
		},
		Flags: []machine.OpFlag{{machine.ScheduleNoMissed, "MISSED no"}, {machine.ScheduleNoOverlap, "OVERLAP no"}},
	},
	machine.XScheduleDel: {
		Name: "XSCHEDULE DEL", Since: 3, Apply: applyXScheduleDel, Fits: fitsName, Words: wordsNamed,
		Fields: machine.OpFields{Key: "key", Name: "name"},
	},
	machine.XScheduleRun: {
		Name: "XSCHEDULE RUN", Since: 3, Apply: applyXScheduleRun, Fits: fitsName, Words: wordsNamed,
		Fields: machine.OpFields{Key: "key", Name: "name"},
	},
	machine.XScheduleReset: {
		Name: "XSCHEDULE RESET", Since: 5, Apply: applyXScheduleReset, Fits: fitsReset,
		Words:  func(op *machine.Op, w *machine.Words) { w.Bytes(op.Key) },
		Fields: machine.OpFields{Key: "key", Numbers: "for each schedule, by name: the time of its next run (0 unchanged)"},
	},
	machine.XDelay: {
		Name: "XDELAY", Since: 3, Apply: applyXDelay, Words: wordsXDelay,
		Fits: func(op *machine.Op) bool {
			return len(op.IDs) == 1 && op.N[machine.NewDelayMS] >= 0 && op.N[machine.NewDelayMS] <= stream.Forever
		},
		Fields: machine.OpFields{Key: "key", IDs: "id", N0: "delay in ms"},
	},
	machine.XTotalSet: {
		Name:  "XTOTAL SET",
		Since: 3,
		Apply: applyXTotalSet,
		Fits:  fitsTotal,
		Words: wordsXTotalSet,
		Fields: machine.OpFields{
			Key:   "key",
			Group: "TO",
			Args:  "BY, SUM, MIN, MAX, FILTER (empty: not given)",
			N0:    "WINDOW in ms",
			N1:    "EVERY in ms",
			Name:  "name",
		},
	},
	machine.XTotalDel: {
		Name: "XTOTAL DEL", Since: 3, Apply: applyXTotalDel, Fits: fitsName, Words: wordsNamed,
		Fields: machine.OpFields{Key: "key", Name: "name"},
	},
	machine.SetPolicies: {
		Name: "policies", Misfit: checkOptions, Apply: applySetPolicies, Words: wordsSetPolicies,
		What:    "The policies of a cluster with several shards, instead of all that were there.",
		Fits:    fitsOptions,
		Fields2: machine.OpFields{Args: "the policies, encoded as in a snapshot"},
	},
}

var queries = map[machine.Kind]machine.QuerySpec{
	machine.XLen:   {Answer: queryXLen},
	machine.XRange: {Answer: queryXRange, Long: machine.LongSpec{Pieces: searchPieces}},
	machine.XRead: {
		Answer: queryXRead,
		Traits: machine.ReadsStreams,
		Long:   machine.LongSpec{Pieces: searchPieces, Bound: boundRead},
	},
	machine.XPendingSum: {Answer: queryXPendingSum},
	machine.XPendingRange: {
		Answer: queryXPendingRange,
		Long: machine.LongSpec{
			Pieces: &machine.PieceSpec{Many: manyListed, Next: nextPending, Took: tookPending, Answer: machine.AnswerList},
		},
	},
	machine.XInfoStream:    {Answer: queryXInfoStream},
	machine.XInfoGroups:    {Answer: queryXInfoGroups},
	machine.XInfoConsumers: {Answer: queryXInfoConsumers},
	machine.XCfgGet:        {Answer: queryXCfgGet},
	machine.XGroupCfgGet:   {Answer: queryXGroupCfgGet},
	machine.XGroupDue:      {Answer: queryXGroupDue},
	machine.XGroupKeys:     {Answer: queryXGroupKeys, Long: machine.LongSpec{Aside: longXGroupKeys}},
	machine.ImportStart:    {Answer: queryImportStart},
	machine.XDamagedList:   {Answer: queryXDamagedList},
	machine.XDelayed:       {Answer: queryXDelayed},
	machine.XScheduleList:  {Answer: queryXScheduleList},
	machine.XScheduleGet:   {Answer: queryXScheduleGet},
	machine.XSearch:        {Answer: queryXSearch},
	machine.XRates:         {Answer: queryXRates},
	machine.XTotalList:     {Answer: queryXTotalList},
	machine.XTotalNow:      {Answer: queryXTotalNow, Long: machine.LongSpec{Aside: longXTotalNow}},
	machine.XPolicyList:    {Answer: queryXPolicyList},
	machine.XPolicyExplain: {Answer: queryXPolicyExplain},
	machine.XTrace: {
		Answer: queryXTrace,
		Long: machine.LongSpec{
			Pieces: &machine.PieceSpec{Many: manyLetters, Next: nextLetters, Took: machine.TookList, Answer: answerTrace},
		},
	},
	machine.XQueues: {
		Answer: queryXQueues,
		Long: machine.LongSpec{
			Pieces: &machine.PieceSpec{Many: always, Next: nextQueues, Took: machine.TookKeys, Answer: answerQueues},
		},
	},
}

func someIDs(op *machine.Op) bool { return len(op.IDs) >= 1 }

func fitsXAdd(op *machine.Op) bool {
	args, ids := len(op.Args), len(op.IDs)
	later := op.Flags & (machine.AddDelay | machine.AddAt)
	return args >= 2 && args%2 == 0 && ids <= 2 && op.N[machine.StampAheadMS] >= 0 &&
		(ids >= 1 || op.Flags&machine.AddAutoID != 0) && trimFits(op, 1) &&
		(later == 0 || machine.AtMostOne(later) && op.Flags&machine.AddAutoID != 0 && op.N[machine.AddDueMS] >= 0) &&
		(op.Flags&(machine.AddTTL|machine.AddWithin) == 0 && len(op.Name)+len(op.Numbers) == 0 || fitsTerms(op))
}

// fitsTerms reports whether the TTL and the name of an XADD are valid.
func fitsTerms(op *machine.Op) bool {
	numbers := 0
	if op.Flags&machine.AddWithin != 0 {
		numbers = 2
	} else if op.Flags&machine.AddTTL != 0 {
		numbers = 1
	}
	return len(op.Numbers) == numbers && !slices.ContainsFunc(op.Numbers, func(ms int64) bool { return ms < 0 || ms > stream.Forever }) &&
		(len(op.Name) == 0 || fitsName(op) && op.Flags&machine.AddAutoID != 0)
}

func fitsXTrim(op *machine.Op) bool {
	return op.Flags&(machine.TrimMaxLen|machine.TrimMinID) != 0 && trimFits(op, 0)
}

// trimFits reports whether the trim options of XADD and XTRIM are valid. MINID is IDs[at].
func trimFits(op *machine.Op, at int) bool {
	return machine.AtMostOne(op.Flags&(machine.TrimMaxLen|machine.TrimMinID)) &&
		machine.AtMostOne(op.Flags&(machine.RefDelete|machine.RefAcked)) &&
		op.N[machine.TrimLength] >= 0 && op.N[machine.TrimAtMost] >= 0 && (op.Flags&machine.TrimMinID == 0 || len(op.IDs) > at)
}

// fitsXClaim reports whether an XCLAIM is valid. It may have no id: the command still creates the
// consumer.
func fitsXClaim(op *machine.Op) bool {
	return (len(op.IDs) >= 1 || op.Flags&machine.ClaimLastID == 0) && machine.AtMostOne(op.Flags&(machine.ClaimIdle|machine.ClaimTime))
}

func fitsGroupID(op *machine.Op) bool {
	return (len(op.IDs) == 1 || op.Flags&machine.GroupDollar != 0) && op.N[machine.EntriesRead] >= -1
}
