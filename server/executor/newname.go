package executor

import (
	"fmt"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// checkNewName checks a RENAME or COPY of a stream that sends entries to other keys. The options of
// its groups go along to the new name, and with RENAME its totals. So the command must meet the
// conditions for setting them there: the user's permissions, and a DLQ in the same shard.
func checkNewName(ex *Executor, c *call) error {
	op := &c.op
	if c.spec.Traits.Has(command.NamesStray) {
		return ex.slots.checkStray(c)
	}
	guarded := ex.slots.guardsNames(c.shard.Machine)
	if op.Err != nil || c.s.Rights == nil && !ex.several() && !guarded {
		return nil
	}
	o := c.shard.Machine.UnexpiredAt(op.DB, op.Key, ex.nowMS)
	if o == nil || o.Type() != machine.TypeStream {
		return nil
	}
	renames := op.Kind == machine.Rename
	keys := []acl.Key{{Name: op.Destination(), Writes: true, Reads: renames && len(o.Stream.Totals()) > 0}}
	var err error
	o.Groups.Ascend(func(g *groups.Group) bool {
		pattern, set := g.Options().Get(policy.DeadLetters)
		if !set {
			return true
		}
		dlq := []byte(policy.DeadLetterKey(pattern, string(op.Destination())))
		if !ex.slots.owns(c.shard, dlq) {
			err = resp.Error(fmt.Sprintf("ERR the DLQ of group '%s' would be '%s', which is in another shard: "+
				"change it with XGROUP CFGSET first",
				command.Shown(g.Name()), command.Shown(dlq))).Safe()
		}
		if pattern != policy.DeadLetters.Row().Default {
			keys[0].Reads = true
			if !renames || string(dlq) != policy.DeadLetterKey(pattern, string(op.Key)) {
				keys = append(keys, acl.Key{Name: dlq, Writes: true})
			}
		}
		return err == nil
	})
	if err == nil && guarded {
		err = newObstacle(o, op)
	}
	if err != nil || c.s.Rights == nil {
		return err
	}
	return ex.permissions.refusal(c.s, c.s.Rights.Denies(&acl.Need{Command: c.spec.ID, Keys: keys}))
}
