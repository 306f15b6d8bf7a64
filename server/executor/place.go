package executor

import (
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// beforePlace checks an XIMPORT RESTORE whose payload is stored in a key.
func beforePlace(ex *Executor, c *call) error {
	op := &c.op
	if err := beforeRestore(ex, c); err != nil {
		return err
	}
	rest := c.shard.Machine.UnexpiredAt(op.DB, op.Args[1], ex.nowMS)
	if rest == nil || rest.Type() != machine.TypeString {
		return nil // Apply reports the error
	}
	whole := machine.Logged{Kind: machine.Restore, Flags: machine.WholeStream, Key: op.Key, Args: [][]byte{rest.Text()}}
	restore := &machine.Op{Logged: whole}
	if t := ex.node.Topology.Load(); t != nil && t.Behind() {
		if err := t.MayLog(restore.Level()); err != nil {
			return err
		}
	}
	if !ex.several() && !ex.slots.guardsNames(c.shard.Machine) {
		return nil
	}
	return command.ClusterRefuses(restore, nil)
}
