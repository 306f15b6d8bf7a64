package strings

import (
	"sync/atomic"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/bitmap"
)

// longBytes is the total input size at which BITOP starts to read its strings without holding the
// lock.
const longBytes = 8 << 20

// applyCombine carries out BITOP.
func applyCombine(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	p, err := combinedTexts(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var result []byte
	if ahead, ok := m.Drafted(op).(*combined); ok {
		result = ahead.text
	} else {
		result = bitmap.Combine(p.how, p.texts)
	}
	w.Int(int64(len(result)))
	old := m.Lookup(op.DB, op.Key)
	if len(result) == 0 {
		if old == nil {
			return 0
		}
		m.Delete(op.DB, op.Key, old)
		return machine.Changed
	}
	m.SetOwnString(op.DB, op.Key, result, old, false, 0)
	m.EditText(m.Lookup(op.DB, op.Key), formEdited)
	m.Event(op.DB, '$', "set", op.Key)
	return machine.Changed
}

// combinePlan is the plan of a BITOP.
type combinePlan struct {
	how     bitmap.Operation
	texts   [][]byte // nil: there is no key
	strings []*machine.Object
}

// combined is the result of a combinePlan.
type combined struct {
	machine.Collection
	text []byte
}

// combinedTexts returns the plan of op.
func combinedTexts(m *machine.Machine, op *machine.Op) (*combinePlan, error) {
	p := &combinePlan{how: bitmap.Operation(op.N[machine.BitOperation])}
	for _, key := range op.Args {
		o, err := read(m, op.DB, key)
		if err != nil {
			return nil, err
		}
		if o == nil {
			p.texts = append(p.texts, nil)
			continue
		}
		p.texts, p.strings = append(p.texts, o.Text()), append(p.strings, o)
	}
	return p, nil
}

// planCombine returns the plan of op, nil if its strings are short.
func planCombine(m *machine.Machine, op *machine.Op) machine.Plan {
	p, err := combinedTexts(m, op)
	if err != nil {
		return nil
	}
	size := 0
	for _, text := range p.texts {
		size += len(text)
	}
	if size < longBytes {
		return nil
	}
	return p
}

// Freeze implements machine.Plan.
func (p *combinePlan) Freeze() machine.Plan {
	for _, o := range p.strings {
		o.KeepText()
	}
	return &combinePlan{how: p.how, texts: p.texts}
}

// Same implements machine.Plan.
func (p *combinePlan) Same(image machine.Plan) bool {
	then, ok := image.(*combinePlan)
	if !ok || p.how != then.how || len(p.texts) != len(then.texts) {
		return false
	}
	for i, text := range p.texts {
		if !machine.SameText(text, then.texts[i]) {
			return false
		}
	}
	return true
}

// Changes implements machine.Plan. It never lists changes, because any byte may differ.
func (p *combinePlan) Changes(machine.Plan, int) (members [][]byte, ok bool) { return nil, false }

// Update implements machine.Plan.
func (p *combinePlan) Update(machine.Collection, [][]byte) {}

// Compute implements machine.Plan.
func (p *combinePlan) Compute(*atomic.Bool) machine.Collection {
	return &combined{text: bitmap.Combine(p.how, p.texts)}
}

func fitsCombine(op *machine.Op) bool {
	how := bitmap.Operation(op.N[machine.BitOperation])
	return how.Known() && how.Takes(len(op.Args))
}

func wordsCombine(op *machine.Op, w *machine.Words) {
	w.Add(bitmap.Operation(op.N[machine.BitOperation]).String())
	w.Bytes(op.Key)
	w.Bytes(op.Args...)
}
