package zset

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// scored is a source of ZUNION and the like: a sorted set, or a plain set, whose members all have
// the score 1.
type scored struct {
	items  scoredItems // nil: the key does not exist
	weight float64
	place  int // position of the key in the command
}

// scoredItems has the members of a source.
type scoredItems interface {
	Len() int
	All() iter.Seq2[[]byte, float64]
	ScoreOf(member []byte) (float64, bool)
}

// plainSet is a plain set as a source.
type plainSet struct{ machine.Members }

// All returns the members.
func (s plainSet) All() iter.Seq2[[]byte, float64] {
	return func(yield func([]byte, float64) bool) {
		for member := range s.Members.All() {
			if !yield(member, 1) {
				return
			}
		}
	}
}

// ScoreOf returns 1 for a member.
func (s plainSet) ScoreOf(member []byte) (score float64, found bool) { return 1, s.Has(member) }

func (s scored) len() int {
	if s.items == nil {
		return 0
	}
	return s.items.Len()
}

// combination is a ZUNION, ZINTER or ZDIFF with its sources.
type combination struct {
	kind      machine.Kind
	sources   []scored
	aggregate int64
	stopped   *atomic.Bool // is set when nobody needs the result any more; nil: never
}

// members returns the members of a source. It ends early once nobody needs the result any more.
func (c *combination) members(of scoredItems) iter.Seq2[[]byte, float64] {
	if c.stopped == nil {
		return of.All()
	}
	return func(yield func([]byte, float64) bool) {
		for member, score := range of.All() {
			if c.stopped.Load() || !yield(member, score) {
				return
			}
		}
	}
}

// sourcesOf returns the combination that op asks for.
func sourcesOf(m *machine.Machine, op *machine.Op) (*combination, error) {
	c := &combination{kind: op.Kind, sources: make([]scored, len(op.Args)), aggregate: op.N[machine.Aggregate]}
	for i, key := range op.Args {
		s := &c.sources[i]
		s.place = i
		s.weight = 1
		if len(op.Scores) > 0 {
			s.weight = op.Scores[i]
		}
		o := m.Lookup(op.DB, key)
		if o == nil {
			m.Miss(op.DB, key)
			continue
		}
		m.Touch(o)
		switch items := m.LiveItems(o).(type) {
		case *T:
			s.items = items
		case machine.Members:
			s.items = plainSet{items}
		default:
			return nil, resp.ErrWrongType
		}
	}
	if op.Kind != machine.ZDiff && op.Kind != machine.ZDiffStore {
		// As in Redis, the smallest source comes first: rounded sums depend on the order.
		slices.SortStableFunc(c.sources, func(a, b scored) int { return cmp.Compare(a.len(), b.len()) })
	}
	return c, nil
}

// weighted returns what a source adds to the score of a member: the member's score there times the
// weight of the source, or with AGGREGATE COUNT only the weight.
func (c *combination) weighted(s *scored, score float64) float64 {
	if c.aggregate == machine.AggregateCount {
		return s.weight
	}
	return s.weight * score
}

// join combines two scores of a member, as AGGREGATE says. The sum of inf and -inf is 0.
func (c *combination) join(a, b float64) float64 {
	switch c.aggregate {
	case machine.AggregateMin:
		if b < a {
			return b
		}
		return a
	case machine.AggregateMax:
		if b > a {
			return b
		}
		return a
	}
	return orZero(a + b)
}

func orZero(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

func (c *combination) union(limits Limits) *T {
	set := New()
	set.Expect(math.MaxInt, 0, limits)
	for i := range c.sources {
		s := &c.sources[i]
		if s.items == nil {
			continue
		}
		for member, score := range c.members(s.items) {
			score = orZero(c.weighted(s, score))
			is := set.Find(member)
			if is.Found {
				score = c.join(is.Score, score)
			}
			set.Set(is, member, score, limits)
		}
	}
	return set
}

// common returns the members that all sources have, with their scores.
func (c *combination) common() iter.Seq2[[]byte, float64] {
	return func(yield func([]byte, float64) bool) {
		first := &c.sources[0]
		if first.items == nil {
			return
		}
		for member, score := range c.members(first.items) {
			if sum, all := c.sum(member, c.weighted(first, score)); all && !yield(member, sum) {
				return
			}
		}
	}
}

// sum aggregates an initial score with the member's scores in all sources but the first. It returns
// false if a source does not have the member.
func (c *combination) sum(member []byte, sum float64) (float64, bool) {
	sum = orZero(sum)
	for i := 1; i < len(c.sources); i++ {
		s := &c.sources[i]
		score, found := s.items.ScoreOf(member)
		if !found {
			return 0, false
		}
		sum = c.join(sum, c.weighted(s, score))
	}
	return sum, true
}

// difference returns the members of the first source that no other source has.
func (c *combination) difference() iter.Seq2[[]byte, float64] {
	first, others := c.sources[0].items, c.sources[1:]
	return func(yield func([]byte, float64) bool) {
		if first == nil || slices.ContainsFunc(others, func(s scored) bool { return s.items == first }) {
			return
		}
		for member, score := range c.members(first) {
			elsewhere := slices.ContainsFunc(others, func(s scored) bool {
				if s.items == nil {
					return false
				}
				_, found := s.items.ScoreOf(member)
				return found
			})
			if !elsewhere && !yield(member, score) {
				return
			}
		}
	}
}

// collect builds a set from distinct members. It uses the encoding skiplist even for a few members,
// because only that encoding distinguishes -0 from 0. The method union does the same.
func collect(members iter.Seq2[[]byte, float64], limits Limits) *T {
	set := NewBuilder(limits)
	for member, score := range members {
		set.Add(member, score)
	}
	return set.Set()
}
