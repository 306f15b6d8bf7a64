package executor

import (
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/script"
)

// errScriptGrows answers a script that was undone at its end.
const errScriptGrows resp.Error = "OOM the script was undone, because it adds data while the process takes nearly all " +
	"memory of its container or machine." + oom.Quote

// scriptGrowth notes what a script adds to keys and values. Once a script has written, maxmemory no
// longer refuses its commands, so only their sum can be judged.
type scriptGrowth struct {
	before   int64 // bytes of the shard
	takesJob bool  // the script has taken from a list, or from a group
}

// note counts a write of the script.
func (g *scriptGrowth) note(spec *command.Spec) {
	switch spec.Work {
	case room.Moves, room.Deliveries, room.Acks, room.Results:
		g.takesJob = true
	case room.Deletions:
		g.takesJob = g.takesJob || spec.Cats&command.CatList != 0
	default:
	}
}

// overfills reports whether the script has to be undone, now that its shard has so many bytes.
func (g *scriptGrowth) overfills(after int64, memory *memwatch.Watch) bool {
	return after > g.before && memory.Used() > memwatch.ScriptDataBytes(memory, g.takesJob)
}

// shrinkScripts drops the scripts that came with EVAL, if they stand in the way of writes.
func shrinkScripts(scripts *script.Engine, memory *memwatch.Watch) {
	b := memory.OwnBudget()
	b.MaxMemory = 0 // scripts do not count for it
	if b.Stage(memory.Used()) >= room.Tight {
		scripts.Shrink()
	}
}
