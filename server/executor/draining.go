package executor

import (
	"fmt"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/stream"
)

// Workers must be able to drain a full server, and must not get it killed while they do.

// drains is the check room.IfDrains. It overwrites c.op.
func (b *backPressure) drains(c *call) bool {
	c.op.Reset()
	if _, err := c.spec.Parse(c.args, &c.op); err != nil || c.op.Err != nil {
		return false
	}
	c.op.DB = c.s.DB
	drains := opSteps[c.op.Kind].drains
	return drains != nil && drains(b, c.shard.Machine, &c.op)
}

// startsWorker admits XGROUP CREATE and CREATECONSUMER. Each takes few bytes, but there may be
// many.
func startsWorker(b *backPressure, m *machine.Machine, op *machine.Op) bool {
	o, g := streams.GroupAt(m, op.DB, op.Key, op.Group)
	switch {
	case b.memory.Stage() < room.Overfull:
		return true
	case o == nil:
		return false
	case op.Kind == machine.XGroupAddCons:
		return g == nil || g.NumConsumers() < criticalCount
	}
	return g != nil || o.Groups.Len() == 0 || !b.memory.Critical()
}

func ackAddDrains(b *backPressure, m *machine.Machine, op *machine.Op) bool {
	return streams.AckAddFrees(m, op, b.spill.Spills(), b.clock.nowMS)
}

// redriveDrains admits an XREDRIVE of letters in memory, which are larger than their messages.
func redriveDrains(_ *backPressure, m *machine.Machine, op *machine.Op) bool {
	o := m.StreamAt(op.DB, op.Key)
	return o != nil && !o.Stream.Bundled()
}

// criticalCount is how many pending entries, and how many consumers, a group can have however full
// the process is.
const criticalCount = 1000

func boundDelivery(ex *Executor, c *call) error { return roomToDeliver(ex, c.shard.Machine, &c.op) }

// boundDeliveryOfPiece ends a long read early, because its pending entries may not fit.
func boundDeliveryOfPiece(ex *Executor, p *piecewise, op *machine.Op) error {
	return roomToDeliver(ex, p.shard.Machine, op)
}

func roomToDeliver(ex *Executor, m *machine.Machine, op *machine.Op) error {
	if !ex.memory.NearFull() || room.Deliveries.InMemory(ex.memory.Stage()) == room.Runs {
		return nil
	}
	return criticalDelivery(m, op, ex.nowMS)
}

// criticalDelivery keeps an op that delivers entries from taking the last memory of the process. It
// limits a read to the retries that are due, or else returns an error.
func criticalDelivery(m *machine.Machine, op *machine.Op, nowMS int64) error {
	keys, reads := [][]byte{op.Key}, op.Kind.Has(machine.ReadsStreams)
	if reads {
		keys = op.Args
	}
	for i, key := range keys {
		o, g := streams.GroupAt(m, op.DB, key, op.Group)
		switch {
		case g == nil || op.Err != nil:
		case streams.ExpiryPilesUp(o, nowMS):
			return errCritical(key, g, "dead letters wait: delete or retry them")
		case g.NumConsumers() >= criticalCount && g.Consumer(op.Consumer) == nil:
			return errCritical(key, g, fmt.Sprint(g.NumConsumers(), " consumers exist: use one of them"))
		case reads && op.IDs[i] == stream.MaxID && op.Flags&machine.ReadNoAck == 0:
			count := max(criticalCount-g.NumPending(), dueRetries(g, nowMS))
			if count == 0 {
				return errCritical(key, g, fmt.Sprint(g.NumPending(), " entries are pending: acknowledge or delete some"))
			}
			if n := &op.N[machine.ReadCount]; *n <= 0 || *n > count {
				*n = count
			}
		}
	}
	return nil
}

// dueRetries counts the retries of g that are due, up to criticalCount.
func dueRetries(g *groups.Group, nowMS int64) (n int64) {
	g.ByDue(nowMS, func(groups.Pending) bool {
		n++
		return n < criticalCount
	})
	return n
}

func errCritical(key []byte, g *groups.Group, why string) error {
	const text = "OOM the process takes nearly all memory of its container or machine, and in group '%.128s' of '%.128s' %s"
	return resp.Error(fmt.Sprintf(text, g.Name(), key, why)).Safe() + oom.Quote
}
