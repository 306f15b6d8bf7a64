package set

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/machine"
)

// storePlan is the plan of SINTERSTORE, SUNIONSTORE and SDIFFSTORE.
type storePlan struct {
	how    int64
	sets   []*Set // nil: the key does not exist
	limits Limits
}

// planStore returns the plan of op. It returns nil if the result would be built from a small set or
// would start out small, because such a result depends on the order in which members are added.
func planStore(m *machine.Machine, op *machine.Op) machine.Plan {
	sets, err := setsOf(m, op)
	if err != nil {
		return nil
	}
	p := &storePlan{op.N[machine.SetOperation], sets, limitsOf(m.Limits())}
	if !p.ordered() {
		return nil
	}
	return p
}

// ordered reports whether the result is a tree (formMany) from the start, so that its members are
// in hash order.
func (p *storePlan) ordered() bool {
	if p.how == machine.SetDiff {
		return p.sets[0].Many(&p.limits)
	}
	many := 0
	for _, s := range p.sets {
		if s.Many(&p.limits) {
			many++
		}
	}
	return many == len(p.sets) || p.how == machine.SetUnion && many > 0
}

func (p *storePlan) Freeze() machine.Plan { return &storePlan{p.how, frozenSets(p.sets), p.limits} }

// frozenSets returns images of sets. A set that is listed twice gets only one image.
func frozenSets(sets []*Set) []*Set {
	images, frozen := map[*Set]*Set{nil: nil}, make([]*Set, len(sets))
	for i, s := range sets {
		if images[s] == nil && s != nil {
			images[s] = s.Freeze()
		}
		frozen[i] = images[s]
	}
	return frozen
}

func (p *storePlan) Same(image machine.Plan) bool {
	then, ok := image.(*storePlan)
	if !ok || p.limits != then.limits || len(p.sets) != len(then.sets) {
		return false
	}
	for i, s := range p.sets {
		if old := then.sets[i]; (s == nil) != (old == nil) || s != nil && !s.Same(old) {
			return false
		}
	}
	return true
}

func (p *storePlan) Changes(image machine.Plan, limit int) (members [][]byte, ok bool) {
	then := image.(*storePlan)
	if p.limits != then.limits {
		return nil, false
	}
	for i, s := range p.sets {
		changed, ok := ChangesOf(s, then.sets[i], limit-len(members), machine.MostAtOnce)
		if !ok {
			return nil, false
		}
		members = append(members, changed...)
	}
	return members, true
}

func (p *storePlan) Compute(*atomic.Bool) machine.Collection {
	var result *Set
	switch p.how {
	case machine.SetInter:
		result = Inter(p.sets)
	case machine.SetUnion:
		result = Union(p.sets, false, &p.limits)
	default:
		result = Diff(p.sets, false, &p.limits)
	}
	result.inherit(p.how, p.sets, &p.limits)
	return result
}

func (p *storePlan) Update(result machine.Collection, members [][]byte) {
	s := result.(*Set)
	for _, text := range members {
		if p.has(text) {
			s.Add(text, &p.limits)
			s.SetDeadline(text, inherited(p.how, p.sets, text), &p.limits)
		} else {
			s.Remove(text)
		}
	}
}

// has reports whether text is a member of the result.
func (p *storePlan) has(text []byte) bool {
	for i, s := range p.sets {
		switch is := s != nil && s.Has(text); {
		case p.how == machine.SetUnion && is:
			return true
		case p.how == machine.SetInter && !is, p.how == machine.SetDiff && is != (i == 0):
			return false
		}
	}
	return p.how != machine.SetUnion
}

// stored returns the result of a draft in the form that applyStore would have given it.
func (p *storePlan) stored(result machine.Collection) *Set {
	s := result.(*Set)
	switch p.how {
	case machine.SetInter:
		s = s.AsStoredInter(&p.limits)
	case machine.SetDiff:
		s = s.AsStoredDiff(p.sets, &p.limits)
	}
	if s != result { // a new set, without deadlines
		s.inherit(p.how, p.sets, &p.limits)
	}
	return s
}
