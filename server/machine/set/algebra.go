package set

import (
	"math"
	"slices"

	"github.com/streamd/streamd/resp"
)

// Unions, intersections and differences. The result has the same form as in Redis. A small result
// also has the same order. A nil set stands for a key that does not exist.

// inter visits the members that all sets have, in the order of the smallest set, until visit
// returns false.
func inter(sets []*Set, visit func(text []byte) bool) {
	if slices.Contains(sets, nil) {
		return
	}
	sorted := slices.Clone(sets)
	slices.SortStableFunc(sorted, func(a, b *Set) int { return a.Len() - b.Len() })
	first, rest := sorted[0], sorted[1:]
next:
	for c := first.Members(); c.Next(); {
		text := c.Text()
		for _, other := range rest {
			if other != first && !other.Has(text) {
				continue next
			}
		}
		if !visit(text) {
			return
		}
	}
}

// count returns how many members a walk over sets visits. It counts up to limit, unless limit is 0.
func count(walk func([]*Set, func([]byte) bool), sets []*Set, limit int64) (n int64) {
	walk(sets, func([]byte) bool {
		n++
		return n != limit
	})
	return n
}

// InterCard returns how many members all sets have in common. It counts up to limit, unless limit
// is 0.
func InterCard(sets []*Set, limit int64) int64 { return count(inter, sets, limit) }

// Inter returns the members that all sets have, in the order of the smallest set.
func Inter(sets []*Set) *Set {
	result := New()
	if slices.Contains(sets, nil) {
		return result
	}
	var many treeBuilder
	none := Limits{IntsetEntries: math.MaxInt64}
	form := smallest(sets).form
	inter(sets, func(text []byte) bool {
		switch form {
		case formInts:
			result.Add(text, &none)
		case formFew:
			result.addFew(text)
		default:
			_ = many.add(text) // the members come in order
		}
		return true
	})
	result.form = form
	if form == formMany {
		result.tree = many.tree()
	}
	return result
}

func smallest(sets []*Set) *Set {
	return slices.MinFunc(sets, func(a, b *Set) int { return a.Len() - b.Len() })
}

// StoredInter returns the set that SINTERSTORE stores.
func StoredInter(sets []*Set, l *Limits) *Set {
	result, integers := New(), true
	if !slices.Contains(sets, nil) && smallest(sets).form != formInts {
		result.form = formFew
	}
	inter(sets, func(text []byte) bool {
		if integers {
			_, integers = resp.ParseInt(text)
		}
		result.Add(text, l)
		return true
	})
	if integers {
		result.becomeInts(l)
	}
	return result
}

// Union returns the members that at least one of the sets has. stored says that the result will be
// stored, and so needs the same form as in Redis.
func Union(sets []*Set, stored bool, l *Limits) *Set {
	result := newResult(sets, stored)
	large := slices.MaxFunc(sets, func(a, b *Set) int { return a.len() - b.len() })
	// One set is so large that the result is large, too.
	if int64(large.len()) > max(l.IntsetEntries, l.ListpackEntries) {
		result = large.Clone()
		result.becomeMany()
	} else {
		large = nil
	}
	for _, s := range sets {
		if s != large {
			result.addAll(s, l)
		}
	}
	return result
}

// UnionCard returns how many members at least one of the sets has. It counts up to limit, unless
// limit is 0.
func UnionCard(sets []*Set, limit int64, l *Limits) int64 {
	if limit == 0 {
		limit = math.MaxInt64
	}
	for _, s := range sets {
		if int64(s.len()) >= limit {
			return limit
		}
	}
	return min(int64(Union(sets, false, l).Len()), limit)
}

// len returns the number of members, 0 for nil.
func (s *Set) len() int {
	if s == nil {
		return 0
	}
	return s.Len()
}

// newResult returns an empty set for the result of a union or difference.
func newResult(sets []*Set, stored bool) *Set {
	result := New()
	if !stored && slices.ContainsFunc(sets, func(s *Set) bool { return s != nil && s.form != formInts }) {
		result.becomeMany()
	}
	return result
}

func (s *Set) addAll(from *Set, l *Limits) {
	if from != nil {
		for c := from.Members(); c.Next(); {
			s.Add(c.Text(), l)
		}
	}
}

// Diff returns the members of the first set that no other set has. stored says that the result will
// be stored, and so needs the same form as in Redis.
func Diff(sets []*Set, stored bool, l *Limits) *Set {
	result := newResult(sets, stored)
	first, rest := sets[0], sets[1:]
	if first == nil || slices.Contains(rest, first) {
		return result
	}
	if subtracts(sets) {
		result.addAll(first, l)
		for _, s := range rest {
			if s == nil {
				continue
			}
			for c := s.Members(); result.Len() > 0 && c.Next(); {
				result.Remove(c.Text())
			}
		}
		return result
	}
	diff(sets, func(text []byte) bool {
		result.Add(text, l)
		return true
	})
	return result
}

// diff visits the members of the first set that no other set has, until visit returns false.
func diff(sets []*Set, visit func(text []byte) bool) {
	if sets[0] == nil {
		return
	}
next:
	for c := sets[0].Members(); c.Next(); {
		for _, s := range sets[1:] {
			if s != nil && s.Has(c.Text()) {
				continue next
			}
		}
		if !visit(c.Text()) {
			return
		}
	}
}

// DiffCard returns how many members of the first set no other set has. It counts up to limit,
// unless limit is 0.
func DiffCard(sets []*Set, limit int64) int64 { return count(diff, sets, limit) }

// subtracts reports how a difference is computed. If true, the members of the other sets are
// removed from a copy of the first set. If false, each member of the first set is looked up in all
// others. Removing is less work if the other sets are small. The form of the result depends on the
// method, so the threshold is the same as in Redis.
func subtracts(sets []*Set) bool {
	look, take := 0, 0
	for _, s := range sets {
		if s != nil {
			look += sets[0].Len()
			take += s.Len()
		}
	}
	return look/2 > take
}
