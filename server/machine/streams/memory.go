package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// This file tells how much memory the ops of workers and timers take. The leader asks the exported
// functions before it proposes an op, and they read no bundles.

// leftShare is the part of its own size that a dead-letter stream leaves free. So a flood of
// letters ends while producers, pending entries and the letters of other queues still have room.
const leftShare = 4

// A letter that replaces its message needs no room if it is at most 1/slightShare larger, or is
// among the first fewLetters of its stream. Otherwise a full server could never pass letters on.
const (
	slightShare = 32
	fewLetters  = 100
)

// takeLetterRoom reports whether the op may add the letter of the entry id to the stream `to`,
// which may be nil.
func (l *lifeOf) takeLetterRoom(id stream.ID, to *machine.Object, messageBytes, letterBytes int64) bool {
	var letters, leaveBytes int64
	if to != nil {
		letters = to.Stream.Len()
		leaveBytes = to.Stream.ResidentBytes() / leftShare
	}
	if l.op.TakeRoom(letterBytes, leaveBytes) {
		return true
	}
	cheap := letters < fewLetters || letterBytes-messageBytes <= messageBytes/slightShare
	return cheap && l.o.Stream.LastBundledID().Less(id) && goesWithAck(l.m, l.op, l.o, l.g, id)
}

func fieldBytes(fields [][]byte) (n int64) {
	for _, f := range fields {
		n += int64(len(f)) + 1
	}
	return n
}

// GroupAt returns the stream at key and one of its groups. Each may be nil.
func GroupAt(m *machine.Machine, db int, key, group []byte) (*machine.Object, *groups.Group) {
	o := m.StreamAt(db, key)
	if o == nil {
		return nil, nil
	}
	return o, o.Groups.Get(group)
}

// AckAddFrees reports whether an XACKADD frees as much as it adds. spills says that entries move
// to disk.
func AckAddFrees(m *machine.Machine, op *machine.Op, spills bool, nowMS int64) bool {
	o, g := GroupAt(m, op.DB, op.Args[0], op.Args[1])
	id := op.IDs[0]
	if g == nil || !leased(g, op.Args[2], id, nowMS) {
		return g != nil // the op changes nothing
	}
	if o.Rules == nil || !o.Rules.DeletesFinished() || !finishes(o, g, id) {
		return false
	}
	if o.Stream.Bundled() && !o.Stream.LastBundledID().Less(id) {
		return spills && !hasOwnOptions(op) // the result takes the place of the message on disk
	}
	c := o.Stream.Scan(id, id)
	return c.Next() && fieldBytes(op.Args[ackArgs:]) <= fieldBytes(c.Fields(nil)) && letterKeptUntil(m, o, id) <= nowMS
}

// ErrorFits reports whether the errors of g stay within maxBytes, or do not grow, if op stores its
// ERROR. If the entries are about to become dead letters, the group's other errors do not count.
func ErrorFits(g *groups.Group, op *machine.Op, maxBytes int64) bool {
	l := lifeOf{rules: g.Rules()}
	buries := l.rules != nil && l.rules.DeadLetters != "" && g.NumStuck() == 0
	growth, mode := int64(0), op.N[machine.NackMode]
	for _, id := range op.IDs {
		p, _ := g.Get(id)
		buries = buries && (mode == machine.NackFatal || mode == machine.NackFail && l.retries() && l.atLimit(&p))
		growth += int64(len(op.Failure()) - len(g.LastError(id)))
	}
	if buries {
		return growth <= maxBytes
	}
	return growth <= 0 || g.ErrorBytes()+growth <= maxBytes
}

// ExpiryPilesUp reports whether the next expired entries of o would join dead letters that wait.
// Each of them would become pending in all groups that have EXPIRED DLQ.
func ExpiryPilesUp(o *machine.Object, nowMS int64) (piles bool) {
	if o.Groups.NumStuck() > 0 && Expires(o, nowMS) {
		o.Groups.EachBurying(func(g *groups.Group) { piles = piles || g.NumStuck() > 0 })
	}
	return piles
}

// shrink is called when entries have moved, which can double the memory of a small stream.
func shrink(m *machine.Machine, o *machine.Object) {
	if !m.Ample {
		o.Stream.Shrink()
	}
}

func buriesExpired(o *machine.Object) (found bool) {
	o.Groups.EachBurying(func(*groups.Group) { found = true })
	return found
}

// DueAdds reports whether the work that is due in o may add entries or dead letters, and is not
// known to delete data.
func DueAdds(o *machine.Object, nowMS int64) bool {
	if ms := o.DeadlineMS(); ms != 0 && ms <= nowMS || retentionDue(o, nowMS) <= nowMS {
		return false
	}
	if Expires(o, nowMS) {
		return buriesExpired(o)
	}
	first, delayed := o.Stream.FirstDelayed()
	return delayed && int64(first.MS) <= nowMS || o.Groups.Due(nowMS) <= nowMS
}
