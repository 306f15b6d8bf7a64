package memwatch

import (
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// ErrProcessFull answers commands that could make the system kill the process.
const ErrProcessFull resp.Error = "OOM command not allowed when the process takes nearly all memory of its container or machine." +
	oom.Quote

// processMemory tracks the memory of the whole process: keys and values, and all requests and
// replies.
type processMemory struct {
	room.Process
	budget   room.Budget // without MaxMemory
	full     bool        // keys and values exceed the budget, and the log has said so
	fullAt   int64       // their size when full last changed
	nearFull bool        // they used more than half of it at the last tick

	majorities map[*machine.Machine]int64 // see HeedMajorities
	tightest   room.Budget                // budget, lowered to that of each majority
}

// watchProcess takes new measurements, and computes the budget.
func (w *Watch) watchProcess(used int64, h collector.Heap) {
	p := &w.process
	if h.Live != p.Live {
		p.Process = room.Process{Live: h.Live, Scanned: min(h.Scanned, h.Live), Data: used, Reserved: w.reservations.bytes.Load()}
		w.remeasurement.usual = min(w.remeasurement.usual, p.unexplained(p.Reserved))
	}
	p.Limit = w.options.Limit()
	p.budget = p.Budget(used)
	w.reservations.maxBytes.Store(p.budget.TemporaryBytes)
	w.reservations.dataBytes.Store(used)
	p.findTightest()
	p.nearFull = p.tightest.Limit > 0 && used > p.tightest.ProcessBytes/2
	full := p.tightest.Stage(used) >= room.Full
	if full == p.full {
		return
	}
	p.full = full
	p.fullAt = used
	if full {
		w.options.Logger.Warn("nearly all memory is used: commands that need more are refused",
			"keys", used, "most", p.tightest.ProcessBytes, "limit", p.tightest.Limit)
	} else {
		w.options.Logger.Info("memory is available again: commands that need more are accepted",
			"keys", used, "most", p.tightest.ProcessBytes, "limit", p.tightest.Limit)
	}
}

// ProcessFull reports whether keys and values use all that the limit of the process leaves them.
func (w *Watch) ProcessFull() bool { return w.process.tightest.Stage(w.Used()) >= room.Full }

// CollectIfFull calls collector.Await if the process is full, or if its garbage has taken it to
// room.Brink. That stops all commands for a moment.
func (w *Watch) CollectIfFull() {
	switch p := &w.process; {
	case p.full:
		collector.Await()
	case p.nearFull:
		brink, _ := room.Brink(p.Limit)
		collector.AwaitAbove(brink)
	}
}
