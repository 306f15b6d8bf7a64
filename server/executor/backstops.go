package executor

import (
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/room"
)

const (
	// registeredBytes is about the memory of a key or channel in a registry, besides its name.
	registeredBytes = 512
	// queueSlotBytes is the size of a session.Queued.
	queueSlotBytes = 40
	// A connection may have fewKeys keys in a registry, and fewBytes of other state, however
	// full the process is. Workers need no more.
	fewKeys  = 16
	fewBytes = 4 << 10
)

func (b *backPressure) registers(bytes int) bool {
	return b.memory.Ask(room.Registrations, int64(bytes)) == room.Granted
}

// mayRegister reports whether a connection may add names to a registry in which it has so many
// already.
func (b *backPressure) mayRegister(names [][]byte, already int) bool {
	size := textBytes(names)
	few := already+len(names) <= fewKeys && size <= fewBytes
	return few || b.registers(size+len(names)*registeredBytes)
}

// mayKeep reports whether a command may leave its arguments in the state of its connection, as
// subscriptions, names and prefixes do. cost is their CostBytes.
func (b *backPressure) mayKeep(c *call, cost int) bool {
	switch {
	case classOf(c.spec) == room.Subscriptions:
		return b.mayRegister(c.args[1:], c.s.Subs.Count())
	case c.spec.Cats&command.CatConnection != 0:
		return cost <= fewBytes || b.registers(cost)
	}
	return true
}

// mayQueue reports whether a transaction may get another command. cost is its CostBytes. The gate
// has asked for additions, which is enough until the queue is long.
func (b *backPressure) mayQueue(c *call, cost int) bool {
	s := c.s
	if cost >= stagedCommand && b.memory.Ask(room.Copies, 2*int64(cost)) != room.Granted { // in the queue and the log
		return false
	}
	if s.QueueBytes <= fewBytes || c.spec.Flags&command.DenyOOM != 0 && s.QueueBytes <= stagedCommand {
		return true
	}
	if len(s.Queue) == cap(s.Queue) {
		cost += len(s.Queue) / 4 * 5 * queueSlotBytes
	}
	return b.memory.Ask(room.Buffers, int64(cost)) == room.Granted
}
