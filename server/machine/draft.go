package machine

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/stream"
)

// Draft is the result of an op that takes long, computed before the op is carried out: for example
// the result of a STORE command with very many members. A draft is computed from images of the
// sources, without the lock. If the sources change meanwhile, the draft is updated for the changed
// members. This repeats until so few changes remain that the update is quick. Then the op is
// carried out like any other. Apply uses a draft only if its images match the current values of the
// keys exactly, so the outcome never depends on whether there is a draft.
type Draft struct {
	plan    Plan       // the images from which result was computed; nil: no result yet
	result  Collection // all members, in the encoding for large collections
	begun   int        // how often the result was computed from the beginning
	givenUp bool       // the draft was abandoned because the sources kept changing

	entry *stream.Packed // packed entry of an XADD, which has no plan; else nil
	made  *precomputed   // result of a write with long texts, which has no plan; else nil
	small prepacked      // small value of a RESTORE, which has no plan
}

// Ahead returns a draft for an op with long arguments, nil if it needs none. The draft is complete
// when work has returned. work needs no lock. The arguments must not change until op was carried
// out.
func (m *Machine) Ahead(op *Op) (d *Draft, work func(stopped *atomic.Bool)) {
	if ahead := longSpecs[op.Kind].Ahead; ahead != nil {
		d, work = ahead(m, op)
	}
	if d == nil && op.makesLong() {
		return m.makeAside(op)
	}
	return d, work
}

// EntryAhead is the LongSpec.Ahead of an op whose Args are the fields and values of an entry.
func EntryAhead(_ *Machine, op *Op) (*Draft, func(*atomic.Bool)) {
	d, fields := &Draft{}, slices.Clone(op.Args)
	return d, func(*atomic.Bool) { d.entry = stream.Pack(fields) }
}

func restoreAhead(m *Machine, op *Op) (*Draft, func(*atomic.Bool)) {
	if !manyRestored(m, op, 0) {
		return nil, nil
	}
	d := &Draft{}
	return d, d.catchUp(m, op)
}

// Packed returns the entry that was packed ahead for op, nil if there is none.
func (op *Op) Packed() *stream.Packed {
	if op.Draft == nil {
		return nil
	}
	return op.Draft.entry
}

// Plan describes the result of a STORE command: the source collections, and how they are combined.
type Plan interface {
	// Freeze returns the same plan with images of the collections.
	Freeze() Plan
	// Same reports whether the collections are unchanged since image was made.
	Same(image Plan) bool
	// Changes returns the members that may differ between the results of this plan and of image. ok
	// is false if there are more than limit, or if any member may differ.
	Changes(image Plan, limit int) (members [][]byte, ok bool)
	// Compute returns the result. If stopped is set meanwhile, the result may be incomplete.
	Compute(stopped *atomic.Bool) Collection
	// Update brings members of the result up to date.
	Update(result Collection, members [][]byte)
}

// maxBegun is the maximum number of times that a draft is computed from scratch. If the sources
// have changed too much each time, the op is carried out without a draft.
const maxBegun = 3

// catchUp brings the draft up to date with the sources of op. If the update would take long,
// catchUp returns it as a function to run without the lock. Call catchUp again when the work is
// done. The draft is ready when catchUp returns nil.
func (d *Draft) catchUp(m *Machine, op *Op) (work func(stopped *atomic.Bool)) {
	now := m.planOf(op)
	if d.givenUp || now == nil || d.plan != nil && now.Same(d.plan) {
		return nil
	}
	if d.plan != nil {
		if members, ok := now.Changes(d.plan, PieceSize); ok {
			now.Update(d.result, members)
			d.plan = now.Freeze()
			return nil
		}
	}
	image := now.Freeze()
	return func(stopped *atomic.Bool) {
		if d.plan != nil {
			if members, ok := image.Changes(d.plan, math.MaxInt); ok {
				image.Update(d.result, members)
				d.plan = image
				return
			}
		}
		d.givenUp = d.begun == maxBegun
		if d.givenUp {
			return
		}
		d.begun++
		result := image.Compute(stopped)
		if !stopped.Load() {
			d.plan, d.result = image, result
		}
	}
}

// Foresee prepares the Replay of a frame whose first op is slow. It returns the work to do before
// Replay, without the lock, as Pieces.Aside does. It returns nil if Replay will not take long.
func (m *Machine) Foresee(frame []byte) (work func(stopped *atomic.Bool)) {
	op := &Op{}
	if _, err := DecodeOp(frame, op); err != nil || op.DB >= len(m.dbs) {
		return nil
	}
	m.readMS = 1 // Apply finds keys whose deadline has passed, and so must the plan
	if m.foreseen == nil {
		if rule := longSpecs[op.Kind].Pieces; rule == nil || !rule.Many(m, op, MostAtOnce) {
			return nil
		}
		m.foreseen = &Draft{}
	}
	return m.foreseen.catchUp(m, op)
}

// MayForesee reports whether a frame may need Foresee.
func MayForesee(frame []byte) bool { return len(frame) > 0 && drafts(Kind(frame[0])) }

// planOf returns the plan of op, nil if op is not worth a draft. Observers are not notified until
// op is carried out.
func (m *Machine) planOf(op *Op) Plan {
	if op.Err != nil {
		return nil
	}
	planned := longSpecs[op.Kind].Plan
	if planned == nil {
		return nil
	}
	observer, untouched := m.Observer, m.NoTouch
	m.Observer, m.NoTouch = nil, true
	defer func() { m.Observer, m.NoTouch = observer, untouched }()
	return planned(m, op)
}

// Drafted returns the result that was computed ahead for op. It returns nil if there is none, or if
// the sources have changed since.
func (m *Machine) Drafted(op *Op) Collection {
	if d := op.Draft; d != nil && d.plan != nil {
		if now := m.planOf(op); now != nil && now.Same(d.plan) {
			return d.result
		}
	}
	return nil
}

// StoringArgs is the PieceSpec for ops that combine the values at the keys in Args, store the
// result, and answer with a number. These ops have a Plan.
var StoringArgs = &PieceSpec{
	Many: func(m *Machine, op *Op, limit int64) bool { return m.WeightOf(op) > limit && m.planOf(op) != nil },
	Next: nextStored, Took: TookNumber, Answer: AnswerNumber,
}

// StoringKey is StoringArgs for ops that compute their result from the value at Key.
var StoringKey = &PieceSpec{
	Many: func(m *Machine, op *Op, limit int64) bool {
		return m.weightAt(op.DB, op.Key) > limit && m.planOf(op) != nil
	},
	Next: nextStored, Took: TookNumber, Answer: AnswerNumber,
}

// StoringTexts is StoringArgs for ops on strings. Such an op has a Plan only if the strings are
// long.
var StoringTexts = &PieceSpec{
	Many: func(m *Machine, op *Op, _ int64) bool { return m.planOf(op) != nil },
	Next: nextStored, Took: TookNumber, Answer: AnswerNumber,
}

// WeightOf returns about how many elements the values at all keys in Args have.
func (m *Machine) WeightOf(op *Op) (n int64) {
	for _, key := range op.Args {
		n += m.weightAt(op.DB, key)
	}
	return n
}

// weightAt returns about how many elements the value at key has, 0 if the key does not exist or has
// expired.
func (m *Machine) weightAt(db int, key []byte) int64 {
	if o, _, _ := m.seek(db, key); o != nil && m.live(o) {
		return valueTypes[o.kind].weight(o)
	}
	return 0 // a packed key has only a few elements
}

// IsLong reports whether the value at op's key has so many elements that looking at all of them
// takes too long.
func (m *Machine) IsLong(op *Op) bool { return m.weightAt(op.DB, op.Key) > MostAtOnce }

// nextStored returns the whole op as the only piece, with its draft.
func nextStored(p *Pieces, _ *Machine, _ int64) bool {
	p.Piece.Draft, p.Ended = p.draft, true
	return true
}

// drafts reports whether ops of a kind can have drafts.
func drafts(k Kind) bool { return longSpecs[k].Plan != nil }
