package strings

import (
	"math/big"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/longdouble"
)

// Errors of INCREX.
const (
	errInfinite      resp.Error = "ERR value cannot be Infinity"
	errDeltaOverflow resp.Error = "ERR applied increment would overflow"
	errDeltaInfinite resp.Error = "ERR applied increment would be Infinity"
)

// applyIncrBy carries out INCR, DECR, INCRBY and DECRBY.
func applyIncrBy(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n := int64(0)
	if o != nil {
		var ok bool
		if n, ok = resp.ParseInt(o.Text()); !ok {
			return machine.Refuse(w, resp.ErrNotInteger)
		}
	}
	sum := n + op.N[machine.Increment]
	if (sum > n) != (op.N[machine.Increment] > 0) && op.N[machine.Increment] != 0 {
		return machine.Refuse(w, resp.ErrOverflow)
	}
	var scratch [20]byte
	putNumber(m, op, o, strconv.AppendInt(scratch[:0], sum, 10), formPlain)
	m.Event(op.DB, '$', "incrby", op.Key)
	w.Int(sum)
	return machine.Changed
}

// putNumber stores a number in the string o, or in a new one if o is nil. It returns the string,
// which keeps its deadline.
func putNumber(m *machine.Machine, op *machine.Op, o *machine.Object, text []byte, form uint8) *machine.Object {
	o = m.PutText(op, o, text, form)
	m.Changed(op.DB, op.Key, machine.Dirty)
	return o
}

func applyIncrByFloat(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	text := []byte("0")
	if o != nil {
		text = o.Text()
	}
	sum, err := longdouble.Add(text, op.Args[0])
	if err != nil {
		return machine.Refuse(w, err)
	}
	putNumber(m, op, o, sum, formText)
	m.Event(op.DB, '$', "incrbyfloat", op.Key)
	w.Bulk(sum)
	return machine.Changed
}

// applyIncrEx carries out INCREX. If the sum is out of bounds, the key and its deadline stay as
// they are. With IncrSaturate, the number stops at the bound instead.
func applyIncrEx(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var sum []byte // nil: refused
	form, event := formPlain, "incrby"
	if len(op.Args) == 0 {
		sum, err = addBounded(op, o, w)
	} else {
		sum, err = addBoundedFloats(op, o, w)
		form, event = formText, "incrbyfloat"
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if sum == nil {
		return 0
	}
	expires := o != nil && o.DeadlineMS() != 0
	sets := op.N[machine.DeadlineMS] != 0 && (!expires || op.Flags&machine.IncrIfNone == 0)
	if sets && op.N[machine.DeadlineMS] <= op.AtMS {
		return m.Lapse(op, o)
	}
	o = putNumber(m, op, o, sum, form)
	m.Event(op.DB, '$', event, op.Key)
	switch {
	case sets:
		setDeadline(m, op, o, op.N[machine.DeadlineMS])
	case op.Flags&machine.IncrPersist != 0 && expires:
		setDeadline(m, op, o, 0)
	}
	return machine.Changed
}

// addBounded answers INCREX for integers. It returns the sum, or nil if the increment is refused.
func addBounded(op *machine.Op, o *machine.Object, w *resp.Writer) ([]byte, error) {
	n := int64(0)
	if o != nil {
		var ok bool
		if n, ok = resp.ParseInt(o.Text()); !ok {
			return nil, resp.ErrNotInteger
		}
	}
	by, lower, upper := op.N[machine.IncrExBy], op.N[machine.IncrExLower], op.N[machine.IncrExUpper]
	sum := n + by
	overflows := (sum > n) != (by > 0) && by != 0
	above := overflows && by > 0 || !overflows && sum > upper
	refused := false
	if above || overflows || sum < lower {
		if refused = op.Flags&machine.IncrSaturate == 0; refused {
			sum = n
		} else if sum = lower; above {
			sum = upper
		}
	}
	delta := sum - n
	if (delta > 0) != (sum > n) && sum != n {
		return nil, errDeltaOverflow
	}
	w.Array(2)
	w.Int(sum)
	w.Int(delta)
	if refused {
		return nil, nil
	}
	return strconv.AppendInt(nil, sum, 10), nil
}

// addBoundedFloats is addBounded for INCREX BYFLOAT.
func addBoundedFloats(op *machine.Op, o *machine.Object, w *resp.Writer) ([]byte, error) {
	n := longdouble.New()
	if o != nil {
		var err error
		if n, err = longdouble.Parse(o.Text()); err != nil {
			return nil, err
		}
		if n.IsInf() {
			return nil, errInfinite
		}
	}
	given := [3]*big.Float{nil, new(big.Float).Neg(longdouble.Max), longdouble.Max}
	for i, text := range op.Args {
		if len(text) == 0 && i > 0 {
			continue
		}
		var err error
		if given[i], err = longdouble.Parse(text); err != nil {
			return nil, err
		}
	}
	by, lower, upper := given[0], given[1], given[2]
	if by.IsInf() {
		return nil, longdouble.ErrNaN
	}
	sum := longdouble.New().Add(n, by)
	above := sum.Cmp(upper) > 0 || longdouble.TooLarge(sum) && by.Sign() > 0
	refused := false
	if above || sum.Cmp(lower) < 0 || longdouble.TooLarge(sum) {
		if refused = op.Flags&machine.IncrSaturate == 0; refused {
			sum = n
		} else if sum = lower; above {
			sum = upper
		}
	}
	delta := longdouble.New().Sub(sum, n)
	if longdouble.TooLarge(delta) {
		return nil, errDeltaInfinite
	}
	text := longdouble.Text(sum)
	w.Array(2)
	w.Decimal(text)
	w.Decimal(longdouble.Text(delta))
	if refused {
		return nil, nil
	}
	return text, nil
}
