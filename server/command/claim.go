package command

import (
	"math"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Errors of XCLAIM and XAUTOCLAIM.
const (
	errClaimMinIdle     resp.Error = "ERR Invalid min-idle-time argument for XCLAIM"
	errClaimIdle        resp.Error = "ERR Invalid IDLE option argument for XCLAIM"
	errClaimTime        resp.Error = "ERR Invalid TIME option argument for XCLAIM"
	errClaimRetryCount  resp.Error = "ERR Invalid RETRYCOUNT option argument for XCLAIM"
	errAutoClaimMinIdle resp.Error = "ERR Invalid min-idle-time argument for XAUTOCLAIM"
	errAutoClaimCount   resp.Error = "ERR COUNT must be > 0"
)

const (
	// maxAutoClaimCount is Redis's: more would overflow its allocation of the reply.
	maxAutoClaimCount = math.MaxInt64 / 16
	// defaultAutoClaimCount is how many entries XAUTOCLAIM claims without COUNT.
	defaultAutoClaimCount = 100
)

func parseXClaim(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group, op.Consumer = machine.XClaim, args[1], args[2], args[3]
	op.Err = parseClaim(args, op)
	return notBlocking, nil
}

// parseClaim reads what follows the consumer: all of it is looked at only when the group exists.
func parseClaim(args [][]byte, op *machine.Op) error {
	minIdle, ok := resp.ParseInt(args[4])
	if !ok {
		return errClaimMinIdle
	}
	op.N[machine.ClaimMinIdleMS], op.N[machine.ClaimRetryCount] = max(minIdle, 0), -1
	c := ReadArgs(args, 5)
	op.IDs = slices.Grow(op.IDs, c.Left()) // nearly all are ids where there are many
	for c.More() {
		id, ok := stream.ParseID(c.args[c.at], 0)
		if !ok {
			break
		}
		op.IDs = append(op.IDs, id)
		c.at++
	}
	var lastID stream.ID
	for c.More() {
		if err := claimOption(&c, op, &lastID); err != nil {
			return err
		}
	}
	if op.Flags&machine.ClaimLastID != 0 {
		op.IDs = append(op.IDs, lastID)
	}
	return nil
}

// claimOption consumes one option of XCLAIM. The later of IDLE and TIME wins.
func claimOption(c *ArgReader, op *machine.Op, lastID *stream.ID) (err error) {
	switch {
	case c.Keyword("FORCE", 0):
		op.Flags |= machine.ClaimForce
	case c.Keyword("JUSTID", 0):
		op.Flags |= machine.ClaimJustID
	case c.Keyword("IDLE", 1):
		idle, ok := resp.ParseInt(c.Next())
		if !ok {
			return errClaimIdle
		}
		op.N[machine.ClaimSinceMS] = max(idle, 0)
		op.Flags = op.Flags&^machine.ClaimTime | machine.ClaimIdle
	case c.Keyword("TIME", 1):
		at, ok := resp.ParseInt(c.Next())
		if !ok {
			return errClaimTime
		}
		op.N[machine.ClaimSinceMS] = at
		op.Flags = op.Flags&^machine.ClaimIdle | machine.ClaimTime
	case c.Keyword("RETRYCOUNT", 1):
		n, ok := resp.ParseInt(c.Next())
		if !ok {
			return errClaimRetryCount
		}
		op.N[machine.ClaimRetryCount] = max(n, -1)
	case c.Keyword("LASTID", 1):
		*lastID, err = c.id()
		op.Flags |= machine.ClaimLastID
		return err
	default:
		return unrecognized("XCLAIM", c.Next())
	}
	return nil
}

func parseXAutoClaim(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group, op.Consumer = machine.XAutoClaim, args[1], args[2], args[3]
	minIdle, ok := resp.ParseInt(args[4])
	if !ok {
		return notBlocking, errAutoClaimMinIdle
	}
	start, err := rangeStart(args[5])
	if err != nil {
		return notBlocking, err
	}
	op.IDs = append(op.IDs, start)
	op.N[machine.ClaimMinIdleMS], op.N[machine.AutoClaimCount] = max(minIdle, 0), defaultAutoClaimCount
	for c := ReadArgs(args, 6); c.More(); {
		switch {
		case c.Keyword("COUNT", 1):
			n, ok := resp.ParseInt(c.Next())
			if !ok || n < 1 || n > maxAutoClaimCount {
				return notBlocking, errAutoClaimCount
			}
			op.N[machine.AutoClaimCount] = n
		case c.Keyword("JUSTID", 0):
			op.Flags |= machine.ClaimJustID
		default:
			return notBlocking, resp.ErrSyntax
		}
	}
	return notBlocking, nil
}
