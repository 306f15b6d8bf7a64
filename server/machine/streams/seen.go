package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// minUnloggedTTLMS is the shortest CONSUMERTTL under which a seen-time may stay out of the log.
const minUnloggedTTLMS = 60_000

// skips reports whether the read would change nothing in o but a recent seen-time. If so, it notes
// the attempt outside of the state. minIdle is that of CLAIM.
func (d *delivery) skips(o *machine.Object, after stream.ID, minIdle int64) bool {
	op := d.op
	g := o.Groups.Get(op.Group)
	if after != stream.MaxID || !d.room.full && mayFind(o, g, op, minIdle) {
		return false
	}
	if needsExactTimes(o, g) || Expires(o, op.AtMS) {
		return false
	}
	c := g.Consumer(op.Consumer)
	return c != nil && g.Try(c, op.AtMS)
}

// mayFind reports whether `>` may deliver an entry in g, or do other work.
func mayFind(o *machine.Object, g *groups.Group, op *machine.Op, minIdle int64) bool {
	return supplyOf(g, minIdle).hasAny(o, g, op, op.AtMS) || g.FlowIsBehind(o.Stream, op.AtMS) ||
		!g.Filters() && o.Stream.HasNamesUpTo(g.LastID())
}

func needsExactTimes(o *machine.Object, g *groups.Group) bool {
	r := g.Rules()
	return watchesIdle(o) || r != nil && (r.Flow.SingleMS > 0 || r.ConsumerTTLMS > 0 && r.ConsumerTTLMS < minUnloggedTTLMS)
}
