package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// applyXGroupCreate creates a group. With MKSTREAM it also creates the stream, but only after all
// checks have passed.
func applyXGroupCreate(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case o == nil && op.Flags&machine.GroupMkStream == 0:
		return machine.Refuse(w, resp.ErrXGroupNeedsKey)
	case op.Err != nil:
		return machine.Refuse(w, op.Err)
	case o != nil && o.Groups.Get(op.Group) != nil:
		return machine.Refuse(w, resp.ErrBusyGroup)
	}
	if err := checkDeadLetters(m, op); err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		o = m.CreateStream(op.DB, op.Key)
		m.Changed(op.DB, op.Key, machine.Dirty|machine.Ready)
	} else {
		m.WillChange(o)
	}
	g := o.Groups.Create(op.Group, startOf(o, op), entriesReadOf(o, op))
	g.SetOptions(changeOptions(op, policy.Values{}))
	scratchOf(m).timings.forget(op.DB, op.Key, op.Group)
	governGroup(m, o, g)
	groupBegins(m, o, g)
	if first := o.Stream.FirstID(); o.Stream.Len() > 0 && !g.LastID().Less(first) && op.Improved(machine.GroupStart, 3) {
		g.SetStart(g.LastID())
	}
	m.Event(op.DB, 't', "xgroup-create", op.Key)
	w.OK()
	return machine.Changed
}

// startOf returns the id that XGROUP CREATE and SETID name.
func startOf(o *machine.Object, op *machine.Op) stream.ID {
	if op.Flags&machine.GroupDollar != 0 {
		return o.Stream.LastID()
	}
	return op.IDs[0]
}

// entriesReadOf returns the ENTRIESREAD of XGROUP CREATE and SETID. A group cannot have read more than was ever added.
func entriesReadOf(o *machine.Object, op *machine.Op) int64 {
	return min(op.N[machine.EntriesRead], o.Stream.EntriesAdded())
}

func applyXGroupSetID(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := namedGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.OK()
	m.Event(op.DB, 't', "xgroup-setid", op.Key)
	last, entriesRead := startOf(o, op), entriesReadOf(o, op)
	if g.LastID() == last && g.EntriesRead() == entriesRead && g.Flow() == nil {
		return 0
	}
	m.WillChange(o)
	settleLeftovers(o, op) // in a transaction, no timed work has come before
	g = o.Groups.Get(op.Group)
	g.SetLastID(last)
	g.SetEntriesRead(entriesRead)
	groupMoves(o, g)
	g.LookSoon(o.Stream, op.AtMS)
	return machine.Changed
}

// ReadAhead finds the groups of a stream whose entries-read exceeds the stream's entries-added. For
// each such group it returns an op that lowers entries-read to entries-added.
func ReadAhead(m *machine.Machine, db int, key []byte) (ops []*machine.Op) {
	o, err := lookupStream(m, db, key)
	if err != nil || o == nil {
		return nil
	}
	added := o.Stream.EntriesAdded()
	o.Groups.Ascend(func(g *groups.Group) bool {
		if g.EntriesRead() > added {
			ops = append(ops, &machine.Op{Logged: machine.Logged{
				Kind: machine.XGroupSetID, DB: db, Key: key, Group: g.Name(),
				IDs: []stream.ID{g.LastID()}, N: [4]int64{machine.EntriesRead: added},
			}})
		}
		return true
	})
	return ops
}

// namedGroup finds the group that an XGROUP subcommand names. An error about the key or the group
// takes precedence over an error in the arguments.
func namedGroup(m *machine.Machine, op *machine.Op) (*machine.Object, *groups.Group, error) {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return nil, nil, err
	}
	if o == nil {
		return nil, nil, resp.ErrXGroupNeedsKey
	}
	g := o.Groups.Get(op.Group)
	if g == nil {
		return nil, nil, noGroupNamed(op.Key, op.Group)
	}
	return o, g, op.Err
}

func applyXGroupDestroy(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err == nil && o == nil {
		err = resp.ErrXGroupNeedsKey
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o.Groups.Get(op.Group) == nil {
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	if o.Groups.Destroy(op.Group); o.Groups.Len() == 0 {
		o.Stream.FreeNamesUpTo(stream.MaxID)
	}
	o.Stream.ReviewExpired()
	letGo(o)
	m.Event(op.DB, 't', "xgroup-destroy", op.Key)
	m.Changed(op.DB, op.Key, machine.Ready|machine.Gone)
	w.Int(1)
	return machine.Changed
}

func applyXGroupAddConsumer(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := namedGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if g.Consumer(op.Consumer) != nil {
		w.Int(0)
		return 0
	}
	changeGroup(m, o, op.Group).AddConsumer(op.Consumer, op.AtMS)
	m.Event(op.DB, 't', "xgroup-createconsumer", op.Key)
	w.Int(1)
	return machine.Changed
}

func applyXGroupDelConsumer(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := namedGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if g.Consumer(op.Consumer) == nil {
		w.Int(0)
		return 0
	}
	g = changeGroup(m, o, op.Group)
	released := int64(0)
	l := lifeIn(m, op, op.Key, o, g)
	if c := g.Consumer(op.Consumer); g.IsSingle(c) {
		released = g.ReleaseOwned(c, g.FirstDue(op.AtMS), func() bool { return false })
	} else if l.retries() {
		released = g.ReleaseOwned(c, op.AtMS, func() bool { return op.Improved(machine.Strict, 3) })
	} else if c.Pending() > 0 && l.isQueue() && op.UseLevel4() {
		released = g.ReleaseOwned(c, groups.ReturnedMS, func() bool { return false })
	}
	if released > 0 {
		l.announceRetry()
		m.Changed(op.DB, op.Key, machine.Ready)
	}
	dropped, _ := g.DeleteConsumer(op.Consumer)
	if dropped > 0 {
		letGo(o)
	}
	if dropped+released > 0 {
		o.Stream.ReviewExpired()
	}
	m.Event(op.DB, 't', "xgroup-delconsumer", op.Key)
	w.Int(dropped + released)
	return machine.Changed
}

// isQueue reports whether the group has dead letters, or the stream deletes acknowledged entries.
// A deleted consumer's entries then stay pending, where Redis would forget them.
func (l *lifeOf) isQueue() bool {
	r := l.o.Rules
	return l.rules != nil && l.rules.DeadLetters != "" || r != nil && (r.DeletesFinished() || r.TrimMode == policy.Acked)
}

func applyXAck(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := lookupGroup(m, op.DB, op.Key, op.Group)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if g == nil {
		w.Int(0)
		return 0
	}
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	m.WillAck(o, g, op.IDs)
	l := lifeIn(m, op, op.Key, o, o.Groups.Get(op.Group))
	acked, timings := int64(0), l.timings()
	for _, id := range op.IDs {
		timings.settling(l.g, id, machine.DeliveryAck, op.AtMS)
		if l.acknowledge(id) {
			acked++
		}
	}
	w.Int(acked)
	return changedIf(acked > 0)
}

func changedIf(changed bool) machine.Result {
	if changed {
		return machine.Changed
	}
	return 0
}

// Elements of the replies of XDELEX and XACKDEL.
const (
	deleteAbsent = -1
	deleteDone   = 1
	deleteKept   = 2 // ACKED and still referenced
)

// applyXAckDel acknowledges and deletes entries. If an option is invalid, op.IDs is empty, and
// op.Err is answered even if the key or group is missing. If an id is invalid, op.IDs has as many
// ids as the command announced, and op.Err is answered only if the group exists.
func applyXAckDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := lookupGroup(m, op.DB, op.Key, op.Group)
	if err == nil && (g != nil || len(op.IDs) == 0) {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.IDs))
	if g == nil {
		for range op.IDs {
			w.Int(deleteAbsent)
		}
		return 0
	}
	g = changeGroup(m, o, op.Group)
	l, acked, deleted := lifeIn(m, op, op.Key, o, g), false, false
	timings := l.timings()
	for _, id := range op.IDs {
		timings.settling(g, id, machine.DeliveryAck, op.AtMS)
		if l.traces() {
			l.noteAck(id)
		}
		if l.heardFrom(id); !g.Ack(id) {
			w.Int(deleteAbsent)
			continue
		}
		acked = true
		asked(m, o, g)
		if op.Flags&machine.RefAcked != 0 && needed(o, id) {
			dropExpired(m, op.DB, o, id)
			w.Int(deleteKept)
			continue
		}
		if op.Flags&machine.RefDelete != 0 {
			o.Groups.Drop(id)
		}
		if deleteEntry(m, o, id, stream.Deleted) {
			deleted = true
		}
		w.Int(deleteDone)
	}
	if deleted {
		entriesDeleted(m, op)
	}
	return changedIf(acked)
}

// entriesDeleted notifies observers that entries were deleted from the stream at op's key.
func entriesDeleted(m *machine.Machine, op *machine.Op) {
	m.Event(op.DB, 't', "xdel", op.Key)
	m.Changed(op.DB, op.Key, machine.Dirty)
}

func applyXNack(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := groupToChange(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	l, nacked := lifeIn(m, op, op.Key, o, g), int64(0)
	if op.Flags&machine.NackDelay != 0 && !l.retries() {
		return machine.Refuse(w, errNackDelay)
	}
	failure := string(op.Failure()) // all entries share it
	timings := l.timings()
	for _, id := range op.IDs {
		p, ok := g.Get(id)
		if !ok && (op.Flags&machine.NackForce == 0 || !o.Stream.Has(id) || o.Stream.IsExpired(id)) {
			continue
		}
		if p.ID = id; !ok {
			o.Stream.FreeName(id)
		}
		timings.settling(g, id, op.N[machine.NackMode], op.AtMS)
		l.nack(p, failure)
		nacked++
	}
	w.Int(nacked)
	if nacked > 0 {
		asked(m, o, g)
		l.announceRetry()
		m.Changed(op.DB, op.Key, machine.Ready)
	}
	return changedIf(nacked > 0)
}

// errNackDelay is the reply to an XNACK with DELAY in a group where the delay would have no effect.
const errNackDelay resp.Error = "ERR DELAY needs a group with VISIBILITY: XGROUP CFGSET key group VISIBILITY duration"

// nack is XNACK for one entry.
func (l *lifeOf) nack(p groups.Pending, failure string) {
	l.heardFrom(p.ID)
	l.note(stream.Nacked, &p)
	if l.op.Flags&machine.NackError != 0 {
		l.giveBackFailed(p, failure)
	} else {
		l.giveBack(l.op, p)
	}
}

// giveBack makes p a retry, a NACKed entry or a dead letter.
func (l *lifeOf) giveBack(op *machine.Op, p groups.Pending) {
	mode := op.N[machine.NackMode]
	if l.rules != nil && mode == machine.NackFatal &&
		(l.bury(&p, reasonFatal) || l.rules.DeadLetters != "" && l.stick(&p, groups.StuckFatal)) {
		return
	}
	p.Count = nackCount(op, p.Count)
	switch {
	case l.expired(&p):
	case !l.retries():
		l.g.Nack(p.ID, p.Count)
	case mode == machine.NackSilent && op.N[machine.NackDelayMS] > 0 && op.UseLevel5():
		l.g.PutRetry(p.ID, p.Owner, l.op.AtMS+op.N[machine.NackDelayMS], p.Count)
	case mode == machine.NackSilent:
		l.g.PutRetry(p.ID, p.Owner, l.op.AtMS, p.Count)
	case l.spent(&p):
	case op.Flags&machine.NackDelay != 0:
		l.g.PutRetry(p.ID, p.Owner, l.op.AtMS+op.N[machine.NackDelayMS], p.Count)
	default:
		l.fail(&p, l.op.AtMS)
	}
}

// nackCount returns the delivery count that an entry has after XNACK.
func nackCount(op *machine.Op, count int64) int64 {
	switch mode := op.N[machine.NackMode]; {
	case op.N[machine.NackRetryCount] >= 0:
		return op.N[machine.NackRetryCount]
	case mode == machine.NackFatal:
		return math.MaxInt64
	case mode == machine.NackSilent && count > 0:
		return count - 1
	}
	return count
}
