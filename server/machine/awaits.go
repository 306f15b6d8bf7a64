package machine

import "github.com/streamd/streamd/resp"

// Awaits says what a client waits for if its command finds nothing: one of the keys in Args must
// get enough elements.
type Awaits struct {
	Type  ValueType       // type of the keys
	Least func(*Op) int64 // returns how many elements are enough; nil: 1
	// Nothing writes the reply for a client that cannot wait; nil: a null array. Clients whose wait
	// times out always get a null array.
	Nothing func(*Op, *resp.Writer)
}

// Awaits returns the type of the keys that op waits for, and how many elements one of them must
// have. kind is "" if op does not wait, or reads streams.
func (op *Op) Awaits() (kind string, least int64) {
	if !op.Kind.Writes() || opKinds[op.Kind].Awaits.Type == 0 {
		return "", 0
	}
	return opKinds[op.Kind].Awaits.Type.String(), op.least()
}

func (op *Op) least() int64 {
	if least := opKinds[op.Kind].Awaits.Least; least != nil {
		return least(op)
	}
	return 1
}

// Nothing writes the reply to an op that found nothing and whose client does not wait.
func (op *Op) Nothing(w *resp.Writer) {
	if op.Kind.Writes() && opKinds[op.Kind].Awaits.Nothing != nil {
		opKinds[op.Kind].Awaits.Nothing(op, w)
		return
	}
	w.NullArray()
}

// Servable reports whether a blocked op would get a reply now, even an error. It changes nothing,
// so a blocked command that would still find nothing costs no record in the log. A key whose
// deadline has passed by nowMS counts as missing.
func (m *Machine) Servable(op *Op, nowMS int64) bool {
	if op.Err != nil {
		return true
	}
	m.AsOf(nowMS)
	if !op.Kind.Has(ReadsStreams) {
		return m.poppable(op)
	}
	return streams().Servable(m, op)
}

// poppable reports whether one of the keys of op has what its client waits for.
func (m *Machine) poppable(op *Op) bool {
	of, least := opKinds[op.Kind].Awaits.Type, op.least()
	for _, key := range op.Args {
		if o := m.Lookup(op.DB, key); o != nil && o.kind == of && valueTypes[of].weight(o) >= least {
			return true
		}
	}
	return false
}
