package machine

import (
	"errors"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/resp"
)

// trace is a digest of the effects of ops, so that replicas can be compared. A replica applies the
// same ops as the leader, and the next Check tells whether both have done the same. The digest
// covers only the key of each op, so it costs little. It is not part of the state.
type trace struct {
	on    bool
	whole bool   // sum covers all ops since the last Check
	sum   uint64 // digest of the ops since the last Check
	first uint64 // sum as release 0.1.0 computes it, whose results lack Lapsed
	count int64  // number of Checks whose digests were compared and matched
}

// tracedBytes is how much of a string goes into the digest.
const tracedBytes = 64

// ErrDiverged means that the state differs from that of the node that logged a Check, although both
// applied the same ops.
var ErrDiverged = errors.New("this copy of the data is not what the leader's is, although both were made by the same log")

// Trace makes the machine keep a digest of the effects of ops, for Check. Digests are compared
// starting with the second Check.
func (m *Machine) Trace() { m.trace.on = true }

// Checks returns the number of Checks whose digest this machine has compared and found equal to its
// own.
func (m *Machine) Checks() int64 { return m.trace.count }

// CheckOp makes op a Check. A replica that applies it finds out whether its state still equals the
// state of m. At feature level 1 (op.Known), the op has no digest if the releases disagree on it.
func (m *Machine) CheckOp(op *Op) {
	op.Kind, op.N = Check, [4]int64{}
	if m.trace.on && m.trace.whole && (op.Known != 1 || m.trace.sum == m.trace.first) {
		op.Flags, op.N[CheckDigest] = CheckTraced, int64(m.trace.sum)
	}
}

// applyCheck compares the digests and begins a new one. A machine that has not seen all ops since
// the last Check cannot compare. It only starts its digest at this Check.
func (m *Machine) applyCheck(op *Op, w *resp.Writer) Result {
	t := &m.trace
	if op.Flags&CheckTraced != 0 && t.whole && t.sum != uint64(op.N[CheckDigest]) && t.first != uint64(op.N[CheckDigest]) {
		return Refuse(w, resp.Error("ERR "+ErrDiverged.Error()))
	}
	if op.Flags&CheckTraced != 0 && t.whole {
		t.count++
	}
	t.whole, t.sum, t.first = t.on, 0, 0
	w.OK()
	return Changed | Quiet
}

// note adds a number to the digest.
func (t *trace) note(v uint64) { t.sum, t.first = traced(t.sum, v), traced(t.first, v) }

func traced(sum, v uint64) uint64 {
	sum = (sum ^ v) * 0x9E3779B97F4A7C15
	return sum ^ sum>>32
}

// account adds op and its result to the digest. It also adds those properties of the op's key that
// are cheap to read after the op.
func (m *Machine) account(op *Op, res Result) {
	t := &m.trace
	t.sum = traced(t.sum, uint64(op.Kind)|uint64(res)<<8)
	t.first = traced(t.first, uint64(op.Kind)|uint64(res&^Lapsed)<<8)
	t.note(uint64(op.AtMS))
	key := op.Key
	if len(key) == 0 && len(op.Args) > 0 {
		key = op.Args[0]
	}
	if o := m.Find(op.DB, key); o != nil {
		valueTypes[o.kind].note(t, o, op.Group)
	} else {
		t.note(uint64(m.dbs[op.DB].keys.n))
	}
}

func noteString(t *trace, o *Object, _ []byte) {
	t.note(uint64(len(o.str)))
	t.note(xxh3.Hash(o.str[:min(len(o.str), tracedBytes)]))
	t.note(uint64(o.deadlineMS))
}
