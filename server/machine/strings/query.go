package strings

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func queryGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case o == nil:
		w.Null()
	default:
		answer(w, o, o.Text())
	}
	return 0
}

func queryMGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	w.Array(len(op.Args))
	for _, key := range op.Args {
		if o, err := read(m, op.DB, key); o == nil || err != nil {
			w.Null()
		} else {
			answer(w, o, o.Text())
		}
	}
	return 0
}

func queryStrLen(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case o == nil:
		w.Int(0)
	default:
		w.Int(int64(len(o.Text())))
	}
	return 0
}

// queryGetRange answers GETRANGE and SUBSTR. Both ends are part of the range, and negative ones
// count from the end of the text. The range may be larger than the text. As in Redis since 7.4, it
// is empty if it ends before the first byte.
func queryGetRange(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Bulk(nil)
		return 0
	}
	start, end, n := op.N[machine.RangeFirst], op.N[machine.RangeLast], int64(len(o.Text()))
	reversed := end < start && start < 0
	if start < 0 {
		start += n
	}
	if end < 0 {
		end = max(end+n, 0) // as in Redis, an end before the string means its first byte
	}
	start, end = max(start, 0), min(end, n-1)
	if reversed || start > end {
		w.Bulk(nil)
		return 0
	}
	answer(w, o, o.Text()[start:end+1])
	return 0
}
