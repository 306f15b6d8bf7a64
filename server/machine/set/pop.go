package set

import "github.com/streamd/streamd/server/machine/packed"

// RemoveRank removes the member with the given rank. If `see` is not nil, RemoveRank first calls it
// with the member.
func (s *Set) RemoveRank(rank int, see func(text []byte)) {
	if s.deadlines != nil {
		c := s.From(rank)
		c.Next()
		s.dropDeadline(c.Text())
	}
	if s.form == formMany {
		s.tree.removeAt(rank, see)
		return
	}
	c := s.From(rank)
	from := c.at
	c.Next()
	if see != nil {
		see(c.Text())
	}
	s.write()
	if s.form == formInts {
		s.setInts(s.ints().remove(rank))
		return
	}
	s.small = packed.Delete(s.small, from, c.at)
	s.n--
}

// RemoveRanks removes the members with these ranks. The ranks are in ascending order and do not
// cover the whole set.
func (s *Set) RemoveRanks(ranks []int, l *Limits) {
	if s.leavesFew(len(ranks)) {
		s.keepOthers(ranks, l)
		return
	}
	for i := len(ranks) - 1; i >= 0; i-- { // backwards, so that the other ranks stay right
		s.RemoveRank(ranks[i], nil)
	}
}

// leavesFew reports whether the removal of so many members makes a new set.
func (s *Set) leavesFew(count int) bool { return s.form == formMany && (s.Len()-count)*5 <= count }

// keepOthers is RemoveRanks for the case that only a few members remain. Like Redis, it puts them
// into a new set, which is a listpack if it is small enough.
func (s *Set) keepOthers(ranks []int, l *Limits) {
	rest := Set{form: formFew}
	if s.deadlines != nil {
		rest.AllowDeadlines(l)
	}
	at := 0
	for text := range s.All() {
		if len(ranks) > 0 && ranks[0] == at {
			ranks = ranks[1:]
		} else {
			rest.Add(text, l)
			rest.SetDeadline(text, s.Deadline(text), l)
		}
		at++
	}
	*s = rest
}
