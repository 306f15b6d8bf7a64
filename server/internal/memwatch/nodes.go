package memwatch

import (
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// ErrMajorityFull answers additions for which only a minority of a shard's nodes has memory.
const ErrMajorityFull resp.Error = "OOM command not allowed when the data takes nearly all memory of other nodes of the shard." +
	oom.Quote

// HeedMajorities sets room.MajorityLimit for the states of the shards that this node leads.
func (w *Watch) HeedMajorities(limits map[*machine.Machine]int64) {
	w.process.majorities = limits
	w.process.findTightest()
}

// findTightest sets p.tightest.
func (p *processMemory) findTightest() {
	p.tightest = p.budget
	for m := range p.majorities {
		p.tightest = p.lowered(p.tightest, m)
	}
}

// lowered returns b, with the room for data of a shard's majority if that is less. A process
// without a limit may have other things on its heap, so it cannot estimate that room.
func (p *processMemory) lowered(b room.Budget, m *machine.Machine) room.Budget {
	theirs := p.Within(p.majorities[m])
	if theirs.Limit > 0 && theirs.ProcessBytes < b.ProcessBytes {
		b.Limit = theirs.Limit
		b.ProcessBytes = theirs.ProcessBytes
	}
	return b
}

// OwnBudget is Budget without regard to other nodes.
func (w *Watch) OwnBudget() room.Budget {
	b := w.process.budget
	b.MaxMemory = w.settings.MaxMemory()
	return b
}

// MajorityFits reports whether the followers that m needs for its majority can allocate size bytes.
func (w *Watch) MajorityFits(m *machine.Machine, size int64) bool {
	return room.ReplicaFits(w.process.majorities[m], w.Used(), size)
}
