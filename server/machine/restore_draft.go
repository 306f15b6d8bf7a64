package machine

import (
	"sync/atomic"

	"github.com/streamd/streamd/rdb"
)

// minForeseen is the minimum length of a RESTORE payload that is decoded ahead, without the lock.
const minForeseen = 64 << 10

// restorePlan is the plan of a RESTORE, which makes a value from a payload.
type restorePlan struct {
	payload []byte
	params  Params
	joins   bool // the elements are added to the key's existing value
	whole   bool // the op has WholeStream
}

// restored is the draft of a RESTORE.
type restored struct {
	Collection
	value *Object    // the new value; it has no key yet
	more  *rdb.Value // elements to add to the existing key; if set, value is nil
	err   error      // the error of rdb.Decode

	short bool // see rdb.Value.ShortLengths
}

// manyRestored reports whether the payload of a RESTORE is long. It returns false if the command is
// refused anyway, because the key exists.
func manyRestored(m *Machine, op *Op, _ int64) bool {
	return len(op.Args[0]) >= minForeseen && (op.Flags&(RestoreReplace|RestoreJoin) != 0 || !m.Has(op.DB, op.Key))
}

func planRestore(m *Machine, op *Op) Plan { return m.restorePlan(op) }

func (m *Machine) restorePlan(op *Op) *restorePlan {
	return &restorePlan{op.Args[0], m.params, op.Flags&RestoreJoin != 0 && m.Has(op.DB, op.Key), op.Flags&WholeStream != 0}
}

func (p *restorePlan) Freeze() Plan { return p }

func (p *restorePlan) Same(image Plan) bool {
	then, ok := image.(*restorePlan)
	return ok && p.params == then.params && p.joins == then.joins &&
		len(p.payload) == len(then.payload) && (len(p.payload) == 0 || &p.payload[0] == &then.payload[0])
}

func (p *restorePlan) Changes(Plan, int) (members [][]byte, ok bool) { return nil, false }

func (p *restorePlan) Update(Collection, [][]byte) {}

func (p *restorePlan) Compute(*atomic.Bool) Collection { return p.value() }

// value reads the payload.
func (p *restorePlan) value() *restored { return p.read(rdb.Decode) }

// read reads the payload with decode, unless it is a whole stream.
func (p *restorePlan) read(decode func([]byte) (rdb.Value, error)) *restored {
	if p.whole {
		decode = rdb.DecodeWhole
	}
	v, err := decode(p.payload)
	if err != nil {
		return &restored{err: err}
	}
	if p.joins {
		return &restored{more: &v, short: v.ShortLengths}
	}
	o := &Object{kind: kindOfPayload(&v)}
	valueTypes[o.kind].load(o, &v, &p.params)
	return &restored{value: o, short: v.ShortLengths}
}
