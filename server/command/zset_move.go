package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Errors of ZMOVEMEMBER.
const (
	errMembersFew   resp.Error = "ERR Number of members must be a positive integer"
	errMembersCount resp.Error = "ERR The `num-members` parameter must match the number of arguments"
)

func parseZMove(args [][]byte, op *machine.Op) (int64, error) {
	c := readMove(args, op)
	if !c.Keyword("BYSCORE", 0) {
		if err := readMoveEnd(&c, op); err != nil {
			return notBlocking, err
		}
		return notBlocking, readMoveCount(c, op)
	}
	if c.Left() < 2 {
		return notBlocking, WrongArity("zmove")
	}
	op.Flags, op.N[machine.MoveCount] = machine.RangeByScore, 0
	if err := readRangeEnds(c.Next(), c.Next(), op); err != nil {
		return notBlocking, err
	}
	return notBlocking, readMoveCount(c, op)
}

func parseBZMove(args [][]byte, op *machine.Op) (int64, error) {
	c := readMove(args, op)
	if err := readMoveEnd(&c, op); err != nil {
		return notBlocking, err
	}
	blockMS, err := parseSeconds(c.Next())
	if err == nil {
		err = readMoveCount(c, op)
	}
	return blockMS, err
}

// readMove reads the keys of ZMOVE and BZMOVE.
func readMove(args [][]byte, op *machine.Op) (rest ArgReader) {
	op.Kind, op.N[machine.MoveCount] = machine.ZMove, 1
	op.SetDestination(args[2])
	op.Args = append(op.Args, args[1])
	return ReadArgs(args, 3)
}

// readMoveEnd reads <MIN | MAX>.
func readMoveEnd(c *ArgReader, op *machine.Op) error {
	switch {
	case c.Keyword("MAX", 0):
		op.Flags = machine.PopMax
	case !c.Keyword("MIN", 0):
		return resp.ErrSyntax
	}
	return nil
}

// readMoveCount reads [COUNT count], which must end the command.
func readMoveCount(c ArgReader, op *machine.Op) (err error) {
	switch {
	case !c.More():
		return nil
	case c.Left() != 2 || !c.Keyword("COUNT", 1):
		return resp.ErrSyntax
	}
	op.N[machine.MoveCount], err = c.positive(errPopCount)
	return err
}

// parseZMoveMember reads ZMOVEMEMBER. Its options may come before or after the members. A missing
// MEMBERS needs no check of its own: NX and XX may each appear only once, so they cannot fill the
// command's minimum length.
func parseZMoveMember(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.ZMoveMember, args[1]
	op.SetDestination(args[2])
	for c := ReadArgs(args, 3); c.More(); {
		switch {
		case op.Flags&machine.ScoreNX == 0 && c.Keyword("NX", 0):
			op.Flags |= machine.ScoreNX
		case op.Flags&machine.ScoreXX == 0 && c.Keyword("XX", 0):
			op.Flags |= machine.ScoreXX
		case len(op.Args) == 0 && c.Keyword("MEMBERS", 1):
			n, err := c.positive(errMembersFew)
			if err != nil {
				return notBlocking, err
			}
			if n > int64(c.Left()) {
				return notBlocking, errMembersCount
			}
			for range n {
				op.Args = append(op.Args, c.Next())
			}
		default:
			return notBlocking, resp.ErrSyntax
		}
	}
	if !machine.AtMostOne(op.Flags) {
		return notBlocking, errNXandXX
	}
	return notBlocking, nil
}
