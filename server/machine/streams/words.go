package streams

import (
	"strconv"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func wordsXAdd(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	wordsEntry(op, w)
}

// wordsEntry adds what follows the key of an XADD.
func wordsEntry(op *machine.Op, w *machine.Words) {
	w.Flag(op, machine.AddNoMkStream, "NOMKSTREAM")
	switch {
	case op.Flags&machine.AddIdmp != 0:
		w.Add("IDMP")
		w.Bytes(op.Producer(), op.IdempotentID())
	case op.Flags&machine.AddIdmpAuto != 0:
		w.Add("IDMPAUTO")
		w.Bytes(op.Producer())
	}
	wordsTrim(w, op, 1)
	switch {
	case op.Flags&machine.AddDelay != 0:
		w.Add("DELAY", policy.FormatDuration(op.N[machine.AddDueMS]))
	case op.Flags&machine.AddAt != 0:
		w.Option("AT", op.N[machine.AddDueMS], -1)
	}
	if op.Flags&machine.AddTTL != 0 {
		w.Add("TTL", policy.FormatDuration(op.Numbers[machine.AddTTLMS]))
	}
	if len(op.Name) > 0 {
		w.Add("UNIQUE", string(op.Name))
	}
	w.Flag(op, machine.AddReplace, "REPLACE")
	if op.Flags&machine.AddWithin != 0 {
		w.Add("WITHIN", policy.FormatDuration(op.Numbers[machine.AddWithinMS]))
	}
	switch {
	case op.Flags&machine.AddAutoID != 0:
		w.Add("*")
	case op.Flags&machine.AddAutoSeq != 0:
		w.Add(strconv.FormatUint(op.IDs[0].MS, 10) + "-*")
	default:
		w.IDs(op.IDs[0])
	}
	w.Bytes(op.Args...)
}

func wordsXTrim(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	wordsTrim(w, op, 0)
}

// wordsTrim adds the trim options of XADD and XTRIM. MINID is IDs[at].
func wordsTrim(w *machine.Words, op *machine.Op, at int) {
	if op.Flags&(machine.TrimMaxLen|machine.TrimMinID) != 0 {
		w.Flags(op, trimFlags[:3]) // MAXLEN or MINID, and ~
		if op.Flags&machine.TrimMinID != 0 {
			w.IDs(op.IDs[at])
		} else {
			w.Int(op.N[machine.TrimLength])
		}
	}
	if op.Flags&machine.TrimLimit != 0 {
		w.Option("LIMIT", op.N[machine.TrimAtMost], -1)
	}
	w.Flags(op, refFlags)
	w.Flag(op, machine.RefKeep, "KEEPREF")
}

// wordsIDsBlock adds the arguments of XDELEX and XACKDEL.
func wordsIDsBlock(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	if op.Kind == machine.XAckDel {
		w.Bytes(op.Group)
	}
	w.Flags(op, refFlags)
	w.Option("IDS", int64(len(op.IDs)), -1)
	w.IDs(op.IDs...)
}

func wordsXSetID(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.IDs(op.IDs[0])
	w.Option("ENTRIESADDED", op.N[machine.EntriesAdded], -1)
	if op.Flags&machine.SetIDMaxDeleted != 0 {
		w.Add("MAXDELETEDID")
		w.IDs(op.IDs[1])
	}
}

func wordsXNack(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Group)
	w.Add(DeliveryModes[op.N[machine.NackMode]])
	w.Option("IDS", int64(len(op.IDs)), -1)
	w.IDs(op.IDs...)
	w.Option("RETRYCOUNT", op.N[machine.NackRetryCount], -1)
	w.Flag(op, machine.NackForce, "FORCE")
	wordsFailure(op, w)
}

// wordsFailure adds the options that XNACK and XDELIVERY share.
func wordsFailure(op *machine.Op, w *machine.Words) {
	if op.Flags&machine.NackDelay != 0 {
		w.Add("DELAY", strconv.FormatInt(op.N[machine.NackDelayMS], 10)+"ms")
	}
	if op.Flags&machine.NackError != 0 {
		w.Bytes([]byte("ERROR"), op.Failure())
	}
}

func wordsXReadGroup(op *machine.Op, w *machine.Words) {
	w.Add("GROUP")
	w.Bytes(op.Group, op.Consumer)
	w.Option("COUNT", op.N[machine.ReadCount], 0)
	w.Option("MAXCOUNT", op.N[machine.ReadMaxCount], 0)
	w.Option("MAXSIZE", op.N[machine.ReadMaxBytes], 0)
	w.Option("CLAIM", op.N[machine.ReadClaimMS], -1)
	w.Flag(op, machine.ReadNoAck, "NOACK")
	w.Flag(op, machine.ReadReceipts, "WITHRECEIPTS")
	w.Add("STREAMS")
	w.Bytes(op.Args...)
	for _, id := range op.IDs {
		if id == stream.MaxID {
			w.Add(">")
		} else {
			w.IDs(id)
		}
	}
}

func wordsXClaim(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Group, op.Consumer)
	w.Int(op.N[machine.ClaimMinIdleMS])
	ids, last := op.IDs, stream.ID{}
	if op.Flags&machine.ClaimLastID != 0 {
		ids, last = ids[:len(ids)-1], ids[len(ids)-1]
	}
	w.IDs(ids...)
	if op.Flags&(machine.ClaimIdle|machine.ClaimTime) != 0 {
		w.Flag(op, machine.ClaimIdle, "IDLE")
		w.Flag(op, machine.ClaimTime, "TIME")
		w.Int(op.N[machine.ClaimSinceMS])
	}
	w.Option("RETRYCOUNT", op.N[machine.ClaimRetryCount], -1)
	w.Flag(op, machine.ClaimForce, "FORCE")
	w.Flag(op, machine.ClaimJustID, "JUSTID")
	if op.Flags&machine.ClaimLastID != 0 {
		w.Add("LASTID")
		w.IDs(last)
	}
}

func wordsXAutoClaim(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Group, op.Consumer)
	w.Int(op.N[machine.ClaimMinIdleMS])
	w.IDs(op.IDs[0])
	w.Option("COUNT", op.N[machine.AutoClaimCount], 0)
	w.Flag(op, machine.ClaimJustID, "JUSTID")
}

// wordsGroupID adds the arguments of XGROUP CREATE and SETID.
func wordsGroupID(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Group)
	if op.Flags&machine.GroupDollar != 0 {
		w.Add("$")
	} else {
		w.IDs(op.IDs[0])
	}
	w.Flag(op, machine.GroupMkStream, "MKSTREAM")
	w.Option("ENTRIESREAD", op.N[machine.EntriesRead], -1)
	w.Bytes(op.Args...)
}

func wordsXCfgSet(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Option("IDMP-DURATION", op.N[machine.IdmpDurationS], 0)
	w.Option("IDMP-MAXSIZE", op.N[machine.IdmpMaxSize], 0)
	w.Bytes(op.Args...)
}

func wordsStreamDue(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Int(op.N[machine.DueLimit])
	w.Option("REJECTED", op.N[machine.DueRejected], 0)
	w.Option("SHED-FINISHED", op.N[machine.DueShedFinished], 0)
	w.Option("SHED-HISTORY", op.N[machine.DueShedHistory], 0)
	if op.Flags&machine.DueWithheld != 0 {
		w.Add("WITHHELD")
	}
	w.Bytes(op.Args...)
}

func wordsNamed(op *machine.Op, w *machine.Words) { w.Bytes(op.Key, op.Name) }

func wordsXScheduleSet(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Name)
	if op.N[machine.ScheduleEveryMS] > 0 {
		w.Add("EVERY", policy.FormatDuration(op.N[machine.ScheduleEveryMS]))
	} else {
		w.Add("CRON", string(op.Cron()))
	}
	if len(op.TimeZone()) > 0 {
		w.Add("TZ", string(op.TimeZone()))
	}
	w.Option("UNTIL", op.N[machine.ScheduleUntilMS], 0)
	if op.Flags&machine.ScheduleNoMissed != 0 {
		w.Add("MISSED", "no")
	}
	if op.Flags&machine.ScheduleNoOverlap != 0 {
		w.Add("OVERLAP", "no")
	}
	w.Add("*")
	w.Bytes(op.Args...)
}

func wordsXPolicySet(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Add("MATCH")
	w.Bytes(op.Args[0])
	if len(op.Args[1]) > 0 {
		w.Add("GROUP")
		w.Bytes(op.Args[1])
	}
	w.Bytes(op.Args[2:]...)
}

func wordsSetPolicies(op *machine.Op, w *machine.Words) {
	all, _ := machine.ReadPolicies(op.Args[0])
	w.Option("REVISION", int64(all.Revision), 0)
	for _, p := range all.All() {
		w.Bytes([]byte(p.Name))
	}
}
