package executor

import (
	"iter"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// A blocked read counts as a request, but only this node knows of it. So timed work names the
// waiters whose seen-times a rule needs. It does so long before the rule would act on them: once a
// seen-time is older than the rule's period divided by one of these numbers.
const (
	consumerTTLParts = 8
	groupIdleParts   = 64
)

// A GROUPIDLE that is switched on counts from the logged times, and lets entries be deleted.
const (
	// maxGroupLagMS is the age of a seen-time from which one waiter of each group is named anyway.
	maxGroupLagMS = 500
	// shortGroupIdleMS is the longest GROUPIDLE for which the reads that were not logged matter.
	shortGroupIdleMS = 60_000
)

// unheardReaders returns the consumers whose group only seems idle, because their last read before
// GROUPIDLE was not logged. They are named like waiters.
func unheardReaders(o *machine.Object, nowMS int64) [][]byte {
	if o.Rules == nil || o.Rules.GroupIdleMS == 0 || o.Rules.GroupIdleMS > shortGroupIdleMS {
		return nil
	}
	return o.Groups.AppendUnheard(nil, o.Rules.GroupIdleMS, nowMS)
}

// oldestWaiter caches the lowest seen-time in a line, for one stream under one CONSUMERTTL.
type oldestWaiter struct {
	stream *machine.Object
	ttlMS  int64
	seenMS int64
}

// appendWaiting appends the group and the consumer of each waiter that timed work on o has to name.
func (l *line) appendWaiting(dst [][]byte, o *machine.Object, nowMS int64) [][]byte {
	group := l.items[0].w.op.Group
	g := o.Groups.Get(group)
	if g == nil {
		return dst
	}
	if l.nearsConsumerTTL(o, g, nowMS) {
		for _, p := range l.items {
			dst = append(dst, group, p.w.op.Consumer)
		}
		return dst
	}
	if c := g.Active(); c != nil && l.firstOf(c.Name()) != nil {
		return append(dst, group, c.Name())
	}
	lagMS := int64(maxGroupLagMS)
	if o.Rules != nil && o.Rules.GroupIdleMS > 0 {
		lagMS = min(lagMS, o.Rules.GroupIdleMS/groupIdleParts)
	}
	for c := range l.consumers(g) { // one of them keeps the group from going idle
		if nowMS-c.SeenMS >= lagMS {
			dst = append(dst, group, c.Name())
		}
		break
	}
	return dst
}

func (l *line) nearsConsumerTTL(o *machine.Object, g *groups.Group, nowMS int64) bool {
	if g.Rules() == nil || g.Rules().ConsumerTTLMS == 0 {
		return false
	}
	ttlMS := g.Rules().ConsumerTTLMS
	oldMS := nowMS - ttlMS/consumerTTLParts
	if l.oldest.stream != o || l.oldest.ttlMS != ttlMS || l.oldest.seenMS <= oldMS {
		l.oldest = oldestWaiter{o, ttlMS, nowMS}
		for c := range l.consumers(g) {
			l.oldest.seenMS = min(l.oldest.seenMS, c.SeenMS)
		}
	}
	return l.oldest.seenMS <= oldMS
}

// consumers iterates over the consumers of g that wait in l.
func (l *line) consumers(g *groups.Group) iter.Seq[*groups.Consumer] {
	return func(yield func(*groups.Consumer) bool) {
		for _, p := range l.items {
			if c := g.Consumer(p.w.op.Consumer); c != nil && !yield(c) {
				return
			}
		}
	}
}
