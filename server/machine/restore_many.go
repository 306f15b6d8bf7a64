package machine

import "github.com/streamd/streamd/rdb"

// An import brings millions of keys by RESTORE. Their payloads can be read on another goroutine,
// and small values become packed keys at once, with little garbage.

// Restorer makes the drafts of RESTORE ops. It needs no lock; one goroutine at a time may use it.
type Restorer struct {
	params  *Params // copy of the machine's Params; the drafts are useless if those change
	decoder rdb.Decoder
	scratch Object
	buf     []byte // the last packed value
}

// NewRestorer returns a Restorer for the ops of m.
func (m *Machine) NewRestorer() *Restorer {
	params := m.params
	return &Restorer{params: &params}
}

// prepacked is a small collection in the form for a packedKey. It implements only the Collection
// methods that addPacked calls.
type prepacked struct {
	Collection
	params *Params // nil: there is no value
	kind   ValueType
	text   []byte
}

func (p *prepacked) PackedBytes() int               { return len(p.text) }
func (p *prepacked) AppendPacked(dst []byte) []byte { return append(dst, p.text...) }

// Draft returns the draft for a RESTORE of a payload. joins says that the key will exist, and the
// op has JOIN. Call Keep before the next call.
func (r *Restorer) Draft(payload []byte, joins bool) (d Draft) {
	if o := &r.scratch; !joins && loadSmall(o, payload, &r.decoder, r.params) && o.Items.PackedBytes() > 0 {
		r.buf = o.Items.AppendPacked(r.buf[:0])
		return Draft{small: prepacked{params: r.params, kind: o.kind, text: r.buf}}
	}
	if joins && rdb.IsCollection(payload) { // the draft would refer to the payload
		payload = append([]byte(nil), payload...)
	}
	plan := &restorePlan{payload, *r.params, joins, rdb.IsWhole(payload)}
	return Draft{plan: plan, result: plan.value()}
}

// Keep ties a draft of a Restorer to the copy of the payload that the op will have. own must copy a
// text to memory that lasts as long as that payload.
func (d *Draft) Keep(payload []byte, own func([]byte) []byte) {
	if plan, ok := d.plan.(*restorePlan); ok {
		plan.payload = payload
	}
	d.small.text = own(d.small.text)
}

// Slow reports whether the op would take long without its draft d. d may be nil.
func (d *Draft) Slow() bool {
	if d == nil || d.small.params != nil {
		return false
	}
	plan, restores := d.plan.(*restorePlan)
	return !restores || len(plan.payload) >= minForeseen
}

// loadSmall decodes a payload into o if the payload is a small collection, and reports whether it
// did.
func loadSmall(o *Object, payload []byte, decoder *rdb.Decoder, params *Params) bool {
	if len(payload) > maxPackedBytes/2 || !rdb.IsCollection(payload) {
		return false
	}
	defer decoder.Release()
	v, err := decoder.Decode(payload)
	if err != nil || v.ShortLengths {
		return false
	}
	*o = Object{kind: kindOfPayload(v)}
	valueTypes[o.kind].load(o, v, params)
	return true
}

// restoreSmall carries out a RESTORE of a small collection to a new key, and reports whether it
// did.
func (m *Machine) restoreSmall(op *Op) bool {
	o := &m.packing
	switch d := op.Draft; {
	case op.N[DeadlineMS] != 0 && op.N[DeadlineMS] <= op.AtMS:
		return false
	case d != nil && d.small.params != nil && *d.small.params == m.params:
		*o = Object{kind: d.small.kind, Items: &d.small}
	case d != nil && d.plan != nil, !loadSmall(o, op.Args[0], &m.decoder, &m.params):
		return false
	}
	o.deadlineMS, o.usedS = op.N[DeadlineMS], uint32(max(int64(m.nowS)-op.N[RestoreIdleS], 0))
	change := o.came()
	if !m.addPacked(op.DB, op.Key) {
		return false
	}
	m.Event(op.DB, 'g', "restore", op.Key)
	m.Changed(op.DB, op.Key, change)
	return true
}
