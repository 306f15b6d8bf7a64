package zset

import (
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/server/machine"
)

// storePlan is the plan of ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE.
type storePlan struct {
	*combination
	limits Limits
}

func planStore(m *machine.Machine, op *machine.Op) machine.Plan {
	c, err := sourcesOf(m, op)
	if err != nil {
		return nil
	}
	return &storePlan{c, limitsOf(m.Limits())}
}

func (p *storePlan) Freeze() machine.Plan { return &storePlan{p.freeze(), p.limits} }

// freeze returns the same combination with images of the sources. A source that is listed twice
// gets only one image.
func (c *combination) freeze() *combination {
	frozen, images := *c, map[scoredItems]scoredItems{}
	frozen.sources = slices.Clone(c.sources)
	for i := range frozen.sources {
		s := &frozen.sources[i]
		if s.items == nil {
			continue
		}
		image := images[s.items]
		if image == nil {
			switch items := s.items.(type) {
			case *T:
				image = items.Freeze()
			case plainSet:
				image = plainSet{items.Image()}
			}
			images[s.items] = image
		}
		s.items = image
	}
	return &frozen
}

func (p *storePlan) Same(image machine.Plan) bool {
	then, ok := image.(*storePlan)
	return ok && p.limits == then.limits && p.alike(then) &&
		!slices.ContainsFunc(p.sources, func(s scored) bool { return !s.same(then.source(s.place)) })
}

// alike reports whether two combinations combine the same keys in the same way. If there are
// exactly two sources and their scores are summed, their order does not matter.
func (p *storePlan) alike(then *storePlan) bool {
	if p.kind != then.kind || p.aggregate != then.aggregate || len(p.sources) != len(then.sources) {
		return false
	}
	free := len(p.sources) == 2 && (p.aggregate == machine.AggregateSum || p.aggregate == machine.AggregateCount)
	for i := range p.sources {
		if !free && p.sources[i].place != then.sources[i].place || p.sources[i].weight != then.source(p.sources[i].place).weight {
			return false
		}
	}
	return true
}

// source returns the source at the given position in the command.
func (c *combination) source(place int) *scored {
	return &c.sources[slices.IndexFunc(c.sources, func(s scored) bool { return s.place == place })]
}

func (s scored) same(then *scored) bool {
	switch items := s.items.(type) {
	case *T:
		old, ok := then.items.(*T)
		return ok && items.Same(old)
	case plainSet:
		old, ok := then.items.(plainSet)
		return ok && items.UnchangedSince(old.Members)
	}
	return then.items == nil
}

func (p *storePlan) Changes(image machine.Plan, limit int) (members [][]byte, ok bool) {
	then := image.(*storePlan)
	if p.limits != then.limits || !p.alike(then) {
		return nil, false
	}
	for _, s := range p.sources {
		changed, ok := s.changes(then.source(s.place), limit-len(members))
		if !ok {
			return nil, false
		}
		members = append(members, changed...)
	}
	return members, true
}

// changes returns the members whose scores may differ between s and its image `then`. Members that
// only one of them has are included.
func (s scored) changes(then *scored, limit int) (members [][]byte, ok bool) {
	switch items := s.items.(type) {
	case *T:
		if old, is := then.items.(*T); is {
			if members, ok = items.Changes(old, limit); ok {
				return members, true
			}
		}
	case plainSet:
		if old, is := then.items.(plainSet); is {
			return items.ChangesSince(old.Members, limit)
		}
	}
	if s.len()+then.len() > min(limit, machine.MostAtOnce) {
		return nil, false
	}
	for _, items := range []scoredItems{s.items, then.items} {
		if items != nil {
			for member := range items.All() {
				members = append(members, append([]byte(nil), member...))
			}
		}
	}
	return members, true
}

func (p *storePlan) Compute(stopped *atomic.Bool) machine.Collection {
	c := *p.combination
	c.stopped = stopped
	return c.result(p.limits)
}

// result computes the combination, as a set with the encoding skiplist.
func (c *combination) result(limits Limits) *T {
	switch c.kind {
	case machine.ZUnion, machine.ZUnionStore:
		return c.union(limits)
	case machine.ZInter, machine.ZInterStore:
		return collect(c.common(), limits)
	}
	return collect(c.difference(), limits)
}

func (p *storePlan) Update(result machine.Collection, members [][]byte) {
	t := result.(*T)
	for _, member := range members {
		score, has := p.scoreOf(member)
		t.Put(member, score, has, p.limits)
	}
}

// scoreOf returns the score of a member of the result.
func (c *combination) scoreOf(member []byte) (score float64, has bool) {
	first := &c.sources[0]
	switch c.kind {
	case machine.ZUnionStore:
		for i := range c.sources {
			s := &c.sources[i]
			if s.items == nil {
				continue
			}
			more, found := s.items.ScoreOf(member)
			if !found {
				continue
			}
			more = orZero(c.weighted(s, more))
			if has {
				more = c.join(score, more)
			}
			score, has = more, true
		}
		return score, has
	case machine.ZInterStore:
		if first.items == nil {
			return 0, false
		}
		if score, has = first.items.ScoreOf(member); !has {
			return 0, false
		}
		return c.sum(member, c.weighted(first, score))
	}
	for i := range c.sources {
		if s := &c.sources[i]; s.items != nil {
			own, found := s.items.ScoreOf(member)
			if found != (i == 0) {
				return 0, false
			}
			if i == 0 {
				score = own
			}
		}
	}
	return score, first.items != nil
}

// rangePlan is the plan of ZRANGESTORE, whose result has the members with ranks in [from, to). It
// is also the plan of ZREMRANGEBYRANK and the like, whose result has all other members.
type rangePlan struct {
	set      *T
	from, to int
	others   bool
	limits   Limits
}

// planRange returns the plan of op, nil if op stores or removes few members.
func planRange(m *machine.Machine, op *machine.Op) machine.Plan {
	_, t, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil || t == nil {
		return nil
	}
	p := &rangePlan{set: t, others: op.Kind != machine.ZRangeStore, limits: limitsOf(m.Limits())}
	p.from, p.to = memberRange(op, t)
	if p.to-p.from <= max(p.limits.Entries, machine.MostAtOnce) {
		return nil
	}
	return p
}

func (p *rangePlan) Freeze() machine.Plan {
	image := *p
	image.set = p.set.Freeze()
	return &image
}

func (p *rangePlan) Same(image machine.Plan) bool {
	then, ok := image.(*rangePlan)
	return ok && p.limits == then.limits && p.from == then.from && p.to == then.to && p.set.Same(then.set)
}

// Changes also returns the members near the ends of the range, which may have entered or left it: n
// changes move the rank of another member by at most 2n.
func (p *rangePlan) Changes(image machine.Plan, limit int) (members [][]byte, ok bool) {
	then := image.(*rangePlan)
	if members, ok = p.set.Changes(then.set, limit/16); !ok || p.limits != then.limits {
		return nil, false
	}
	far := 2 * len(members)
	for _, end := range []int{p.from, p.to} {
		c := p.set.From(max(end-far, 0))
		for i := max(end-far, 0); i < end+far && c.Next(); i++ {
			members = append(members, c.Member)
		}
	}
	return members, true
}

func (p *rangePlan) Compute(stopped *atomic.Bool) machine.Collection {
	if p.others {
		t := p.set.Clone()
		for n := p.to; n > p.from && !stopped.Load(); n = max(n-machine.PieceSize, p.from) {
			t.DeleteRange(max(n-machine.PieceSize, p.from), n)
		}
		return t
	}
	t := NewBuilder(p.limits)
	c := p.set.From(p.from)
	for i := p.from; i < p.to && c.Next() && !stopped.Load(); i++ {
		t.Add(c.Member, c.Score)
	}
	return t.Set()
}

func (p *rangePlan) Update(result machine.Collection, members [][]byte) {
	t := result.(*T)
	for _, member := range members {
		is := p.set.Find(member)
		if is.Found {
			rank := p.set.Rank(is, member)
			is.Found = (p.from <= rank && rank < p.to) != p.others
		}
		t.Put(member, is.Score, is.Found, p.limits)
	}
}
