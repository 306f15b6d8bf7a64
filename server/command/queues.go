package command

import (
	"fmt"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// queueRows are the commands that show the state of queues. Redis does not have these commands.
func queueRows() []Spec {
	return []Spec{
		{
			Name:       "xtrace",
			Arity:      3,
			Flags:      ReadOnly,
			Since:      sinceFlow,
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key id",
			Summary:    "Tells what became of an entry, and what holds for it in each group.",
			Complexity: "O(N) for N groups, and for dead letters that it may be among",
			Parse:      parseXTrace,
		},
		{
			Name:  "xsearch",
			Arity: -3,
			Flags: ReadOnly,
			Since: sinceFlow,
			Keys:  keyAt(1, KeyRO|KeyAccess),
			Tips:  []string{"nondeterministic_output"},
			Args: "key <id | +> [STREAM stream] [GROUP group] [REASON reason] [ERROR line] [BYCAUSE] " +
				"[TEXT text] [NOCASE] [WITHERRORS] [FILTER expression] [COUNT count] [CUT bytes] [TALLY]",
			Summary:    "Searches a part of a stream from an ID back, and tells where to go on.",
			Complexity: "O(1): it examines some thousand entries",
			Parse:      parseXSearch,
		},
		{
			Name:       "xrates",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      sinceFlow,
			Keys:       keyAt(1, KeyRO),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key [group [TIMES]]",
			Summary:    "Tells how much went through a queue in the last hour, or how long it took.",
			Complexity: "O(1)",
			Parse:      parseXRates,
		},
		{
			Name:       "xdelay",
			Arity:      4,
			Flags:      Write | DenyOOM,
			Since:      sinceFlow,
			Keys:       keyAt(1, KeyRW|KeyUpdate),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key id duration",
			Summary:    "Gives a delayed entry another due time, and answers its new ID.",
			Complexity: "O(log N) for N delayed entries",
			Parse:      parseXDelay,
		},
		{
			Name:       "xqueues",
			Arity:      -1,
			Flags:      ReadOnly,
			Since:      sinceFlow,
			Tips:       []string{"request_policy:all_shards", "nondeterministic_output"},
			Args:       "[MATCH pattern] [COUNT count] [TROUBLE | DELAYED]",
			Summary:    "Lists all queues with their backlogs; with COUNT, the longest ones.",
			Complexity: "O(N) for N keys and groups",
			Parse:      parseXQueues,
		},
	}
}

// MostQueues is the largest COUNT of XQUEUES, because its queues are sorted and written in one
// step.
const MostQueues = 1000

func parseXTrace(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XTrace, args[1]
	c := ReadArgs(args, 2)
	id, err := c.id()
	op.IDs, op.Err = append(op.IDs, id), err
	return notBlocking, nil
}

func parseXQueues(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind = machine.XQueues
	for c := ReadArgs(args, 1); c.More(); {
		switch {
		case len(op.Args) == 0 && c.Keyword("MATCH", 1):
			op.Args = append(op.Args, c.Next())
		case op.N[machine.QueuesCount] == 0 && c.Keyword("COUNT", 1):
			n, ok := resp.ParseInt(c.Next())
			if !ok || n < 1 || n > MostQueues {
				return notBlocking, resp.Error(fmt.Sprintf(
					"ERR COUNT must be a number from 1 to %d; without it all queues are listed", MostQueues))
			}
			op.N[machine.QueuesCount] = n
		case op.Flags == 0 && c.Keyword("TROUBLE", 0):
			op.Flags = machine.QueuesTrouble
		case op.Flags == 0 && c.Keyword("DELAYED", 0):
			op.Flags = machine.QueuesDelayed
		default:
			return notBlocking, c.misplaced("MATCH", "COUNT")
		}
	}
	if op.Flags != 0 && op.N[machine.QueuesCount] == 0 {
		return notBlocking, resp.Error("ERR TROUBLE and DELAYED need COUNT: the list of all queues has no order")
	}
	if len(op.Args) == 0 {
		op.Args = append(op.Args, []byte("*"))
	}
	return notBlocking, nil
}
