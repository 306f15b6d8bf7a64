package command

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/longdouble"
)

// Errors of INCREX.
const (
	errIncrementInt   resp.Error = "ERR Increment is not an integer or out of range"
	errIncrementFloat resp.Error = "ERR Increment is not a valid float"
	errIncrementInf   resp.Error = "ERR BYFLOAT increment cannot be Infinity"
	errBounds         resp.Error = "ERR LBOUND can't be greater than UBOUND"
	errENX            resp.Error = "ERR ENX flag requires an expiration"
)

// parseIncrEx reads INCREX. Each option comes once.
func parseIncrEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.IncrEx, args[1]
	op.N[machine.IncrExBy] = 1
	var float, lower, upper []byte
	var expires expiry
	byInt := false
	flag := func(f machine.Flags) bool { // it was not there yet
		was := op.Flags & f
		op.Flags |= f
		return was == 0
	}
	for c := ReadArgs(args, 2); c.More(); {
		good := false
		switch {
		case c.Keyword("BYINT", 1):
			good, byInt = !byInt && float == nil, true
			var ok bool
			if op.N[machine.IncrExBy], ok = resp.ParseInt(c.Next()); good && !ok {
				return notBlocking, errIncrementInt
			}
		case c.Keyword("BYFLOAT", 1):
			good, float = !byInt && float == nil, c.Next()
			if x, err := longdouble.Parse(float); good && err != nil {
				return notBlocking, errIncrementFloat
			} else if good && x.IsInf() {
				return notBlocking, errIncrementInf
			}
		case c.Keyword("LBOUND", 1):
			good, lower = lower == nil, c.Next()
		case c.Keyword("UBOUND", 1):
			good, upper = upper == nil, c.Next()
		case c.Keyword("SATURATE", 0):
			good = flag(machine.IncrSaturate)
		case c.Keyword("ENX", 0):
			good = flag(machine.IncrIfNone) && op.Flags&machine.IncrPersist == 0
		case c.Keyword("PERSIST", 0):
			good = flag(machine.IncrPersist) && op.Flags&machine.IncrIfNone == 0 && expires.text == nil
		case expires.text == nil:
			good, _ = expires.option(&c)
			good = good && op.Flags&machine.IncrPersist == 0
		}
		if !good {
			return notBlocking, resp.ErrSyntax
		}
	}
	if err := incrExBounds(op, float, lower, upper); err != nil {
		return notBlocking, err
	}
	if expires.text != nil {
		return notBlocking, expires.resolve(op, "increx")
	}
	if op.Flags&machine.IncrIfNone != 0 {
		return notBlocking, errENX
	}
	return notBlocking, nil
}

// incrExBounds puts the bounds into op, or all three numbers if float is the increment.
func incrExBounds(op *machine.Op, float, lower, upper []byte) error {
	if float != nil {
		op.N[machine.IncrExBy] = 0
		op.Args = append(op.Args, float, lower, upper)
		return floatBounds(lower, upper)
	}
	op.N[machine.IncrExLower], op.N[machine.IncrExUpper] = math.MinInt64, math.MaxInt64
	var ok bool
	if lower != nil {
		if op.N[machine.IncrExLower], ok = resp.ParseInt(lower); !ok {
			return resp.Error("ERR LBOUND is not an integer or out of range")
		}
	}
	if upper != nil {
		if op.N[machine.IncrExUpper], ok = resp.ParseInt(upper); !ok {
			return resp.Error("ERR UBOUND is not an integer or out of range")
		}
	}
	if op.N[machine.IncrExLower] > op.N[machine.IncrExUpper] {
		return errBounds
	}
	return nil
}

func floatBounds(lower, upper []byte) error {
	least, err := longdouble.Parse(lower)
	if lower != nil && err != nil {
		return resp.Error("ERR LBOUND is not a valid float")
	}
	most, err := longdouble.Parse(upper)
	if upper != nil && err != nil {
		return resp.Error("ERR UBOUND is not a valid float")
	}
	if lower != nil && upper != nil && least.Cmp(most) > 0 {
		return errBounds
	}
	return nil
}
