package command

import (
	"fmt"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func parseXDelayed(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.XDelayed, args[1]
	for c := ReadArgs(args, 2); c.More() && err == nil; {
		switch {
		case op.N[machine.ShowCount] == 0 && c.Keyword("COUNT", 1):
			op.N[machine.ShowCount], err = c.positive(errCountPositive)
		case op.N[machine.ShowCutBytes] == 0 && c.Keyword("CUT", 1):
			op.N[machine.ShowCutBytes], err = c.positive(errCutPositive)
		case len(op.IDs) == 0 && c.Keyword("FROM", 1):
			op.IDs, err = appendIDs(op.IDs, [][]byte{c.Next()})
		default:
			err = c.misplaced("COUNT", "FROM", "CUT")
		}
	}
	if err == nil && len(op.IDs) > 0 && (op.N[machine.ShowCount] == 0 || op.N[machine.ShowCount] > maxMatches) {
		err = resp.Error(fmt.Sprintf("ERR FROM needs a COUNT of %d or less", maxMatches))
	}
	return notBlocking, err
}

func parseXDelay(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.XDelay, args[1]
	if op.IDs, err = appendIDs(op.IDs, args[2:3]); err == nil {
		op.N[machine.NewDelayMS], err = parseDuration(op, "the delay", args[3])
	}
	return notBlocking, err
}
