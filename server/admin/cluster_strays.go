package admin

import (
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// maxStrays bounds the reply of CLUSTER STRAYS.
const maxStrays = 1000

// strayRows are the commands about keys that lie in a wrong shard, see session.Stray.
func strayRows() []command.Spec {
	return []command.Spec{
		{
			Name:       "cluster|strays",
			Arity:      2,
			Flags:      command.Admin | command.Stale,
			Since:      "0.4.0",
			Tips:       []string{"nondeterministic_output"},
			Summary:    "Lists keys that lie in a wrong shard, among the shards that this node leads.",
			Complexity: "O(N) for N such keys",
			Local:      clustered(clusterStrays),
		},
		// Only the new name counts as a key, so that the command is sent to the shard of that name.
		{
			Name:    "cluster|recover",
			Arity:   4,
			Flags:   command.Admin | command.Write | command.NoScript,
			Since:   "0.4.0",
			Args:    "stray newkey",
			Keys:    []command.KeySpec{{Index: 3, Step: 1, Flags: command.KeyRW | command.KeyAccess | command.KeyInsert}},
			Summary: "Gives a key that lies in a wrong shard a name that belongs to that shard.",
			Traits:  command.NamesStray,
			Parse:   parseRecover,
			OptionKeys: func(args [][]byte) []command.KeyRef {
				return []command.KeyRef{{Key: args[2], Flags: command.KeyAccess | command.KeyDelete}}
			},
		},
	}
}

func clusterStrays(c *command.Ctx) {
	t := topology(c)
	var all []session.Stray
	for at, m := range c.Node.Machines {
		if at < len(t.Shards) && t.Shards[at].Leader == t.Self {
			list, _ := t.Strays(at, m, maxStrays-len(all))
			all = append(all, list...)
		}
	}
	c.W.Array(len(all))
	for _, s := range all {
		c.W.Array(2)
		c.W.BulkString(s.Key)
		c.W.BulkString(s.NewKey)
	}
}

func parseRecover(args [][]byte, op *machine.Op) (blockMS int64, _ error) {
	op.Kind, op.Flags, op.Key = machine.Rename, machine.RenameNX, args[2]
	op.SetDestination(args[3])
	return -1, nil
}
