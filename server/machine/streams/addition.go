package streams

import (
	"cmp"
	"fmt"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// An XADD may give its entry a delay, a TTL and a name. Each comes from an option of the command,
// or else from the field that an option of the stream names.
//
// While an entry with a name waits, no other entry of that name is added, unless it replaces the
// first. An entry waits until a group has received it or its position was set past it. In a stream
// without groups, only delayed entries wait.

// MaxNameBytes bounds the name of an entry or a schedule.
const MaxNameBytes = 512

// addition describes the delay, TTL and name that the options and fields of an XADD ask for.
type addition struct {
	dueMS int64
	terms stream.Terms

	waiting  stream.Holder // entry that has the same name, if keeps or replaces is set
	keeps    bool          // the XADD adds nothing
	replaces bool
}

// hasOwnOptions reports whether an XADD has options that Redis does not have.
func hasOwnOptions(op *machine.Op) bool {
	return op.Flags&(machine.AddDelay|machine.AddAt|machine.AddTTL) != 0 || len(op.Name) > 0
}

// read fills a. o is nil if the stream does not exist.
func (a *addition) read(o *machine.Object, rules *policy.StreamRules, op *machine.Op) (err error) {
	if err := checkOwnID(op, rules); err != nil {
		return err
	}
	if a.dueMS, err = delayedTo(op, rules); err != nil {
		return err
	}
	if a.terms.DeadlineMS, err = deadlineFor(op, rules, max(a.dueMS, op.ClockMS())); err != nil {
		return err
	}
	name, err := nameFor(op, rules)
	if len(name) == 0 || err != nil {
		return err
	}
	a.terms.Name, a.terms.SinceMS = stream.NameOf(name), op.ClockMS()
	if o == nil {
		return nil
	}
	waiting, waits := o.Stream.Holder(a.terms.Name)
	switch within := withinMS(op, rules); {
	case !waits:
	case op.Flags&machine.AddReplace == 0 && (rules == nil || !rules.Replace):
		a.waiting, a.keeps = waiting, true
	case within <= 0 || op.ClockMS() < waiting.SinceMS+within:
		a.waiting, a.replaces, a.terms.SinceMS = waiting, true, waiting.SinceMS
	}
	return nil
}

// deadlineFor returns the deadline of an entry whose TTL begins at fromMS. It returns 0 if the
// entry has no TTL of its own.
func deadlineFor(op *machine.Op, rules *policy.StreamRules, fromMS int64) (ms int64, err error) {
	switch {
	case op.Flags&machine.AddTTL != 0:
		ms = op.Numbers[machine.AddTTLMS]
	case rules == nil || rules.TTLField == "":
		return 0, nil
	default:
		value, ok := rules.TTLPath.In(op.Args)
		if !ok {
			return 0, nil
		}
		switch t, err := readFieldTime(op, rules.TTLField, value); {
		case err != nil || t.ms == unsetMS:
			return 0, err
		case t.absolute:
			return min(t.end(fromMS), stream.Forever), nil
		default:
			ms = t.ms
		}
	}
	if ms == 0 || fromMS >= stream.Forever {
		return stream.Forever, nil
	}
	return fromMS + ms, nil
}

// nameFor returns the name of an entry. It is empty if the entry has none.
func nameFor(op *machine.Op, rules *policy.StreamRules) ([]byte, error) {
	if len(op.Name) > 0 || rules == nil || rules.UniqueField == "" || op.Flags&machine.AddAutoID == 0 {
		return op.Name, nil
	}
	name, _ := rules.UniquePath.In(op.Args)
	if len(name) > MaxNameBytes {
		return nil, resp.Error(fmt.Sprintf("ERR %s has %d bytes: as UNIQUEFIELD it takes at most %d",
			rules.UniqueField, len(name), MaxNameBytes)).Safe()
	}
	return name, nil
}

// withinMS returns for how long entries of a name replace each other. 0 or less is no limit.
func withinMS(op *machine.Op, rules *policy.StreamRules) int64 {
	switch {
	case op.Flags&machine.AddWithin != 0:
		return op.Numbers[machine.AddWithinMS]
	case rules != nil && rules.WithinMS != 0:
		return rules.WithinMS
	}
	return policy.DefaultWithinMS
}

// keep answers an XADD whose entry is not added, because one of the same name waits.
func (a *addition) keep(m *machine.Machine, o *machine.Object, op *machine.Op, iid []byte, w *resp.Writer) machine.Result {
	beginAdd(m, o, op, iid, a.waiting.ID, false)
	a.prolong(op, o)
	o.Stream.Counters().Deduplicated++
	m.Event(op.DB, 't', "xdeduplicated", op.Key)
	answerID(m, w, a.waiting.ID)
	return machine.Changed
}

// prolong gives the waiting entry the deadline that the new one would have had, if that is later.
func (a *addition) prolong(op *machine.Op, o *machine.Object) {
	byStream := func(fromMS int64) int64 {
		if o.Rules == nil || o.Rules.TTLMS == 0 || fromMS == 0 {
			return stream.Forever
		}
		return min(fromMS, stream.Forever) + o.Rules.TTLMS
	}
	id, deadline, set := a.waiting.ID, o.Stream.Deadline, o.Stream.SetTerms
	if a.waiting.Delayed {
		deadline, set = o.Stream.DelayedDeadline, o.Stream.SetDelayedTerms
	}
	has, _ := deadline(id)
	wants := cmp.Or(a.terms.DeadlineMS, byStream(max(a.dueMS, op.ClockMS())))
	if wants > cmp.Or(has, byStream(timeOf(id))) && op.UseLevel4() {
		set(id, stream.Terms{DeadlineMS: wants})
	}
}

// replacedID returns the id of the entry that the XADD removes from the stream, 0-0 if there is
// none.
func (a *addition) replacedID() stream.ID {
	if a.replaces && !a.waiting.Delayed {
		return a.waiting.ID
	}
	return stream.ID{}
}

// removeReplaced removes the entry that the new one replaces, if there is one. The new entry has
// taken the name already.
func (a *addition) removeReplaced(m *machine.Machine, op *machine.Op, o *machine.Object) {
	if !a.replaces {
		return
	}
	if a.waiting.Delayed {
		o.Stream.CancelDelayed(a.waiting.ID)
		note(m, o, stream.Replaced, a.waiting.ID)
	} else {
		deleteEntry(m, o, a.waiting.ID, stream.Replaced)
	}
	o.Stream.Counters().Replaced++
	m.Event(op.DB, 't', "xreplaced", op.Key)
}

// setTerms sets the deadline and name of the entry id, which was just appended to o. Its TTL counts
// from fromMS.
func setTerms(o *machine.Object, id stream.ID, terms stream.Terms, fromMS int64) {
	if terms.DeadlineMS == 0 {
		terms.DeadlineMS = streamDeadline(o, id, fromMS)
	}
	if o.Groups.Len() == 0 {
		terms.Name = stream.Name{}
	}
	o.Stream.SetTerms(id, terms)
}
