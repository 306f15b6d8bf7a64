package set

import (
	"slices"

	"github.com/streamd/streamd/server/machine"
)

// inherited returns the deadline that a member gets when a STORE combines sets. An intersection
// takes the member's earliest deadline, a union its latest, and a difference its deadline in the
// first set. As in Redis, a set in which the member has no deadline does not count.
func inherited(how int64, sets []*Set, text []byte) (deadlineMS int64) {
	for _, s := range deadlineSources(how, sets) {
		if s == nil {
			continue
		}
		if ms := s.Deadline(text); ms != 0 && (deadlineMS == 0 || ms > deadlineMS == (how == machine.SetUnion)) {
			deadlineMS = ms
		}
	}
	return deadlineMS
}

// deadlineSources returns the sets whose deadlines go into the result.
func deadlineSources(how int64, sets []*Set) []*Set {
	if how == machine.SetDiff {
		return sets[:1]
	}
	return sets
}

// inherit gives each member of s its inherited deadline. s is the result of combining sets.
func (s *Set) inherit(how int64, sets []*Set, l *Limits) {
	if !slices.ContainsFunc(deadlineSources(how, sets), func(from *Set) bool { return from != nil && from.NextDue() != 0 }) {
		return
	}
	for text := range s.Freeze().All() {
		s.SetDeadline(text, inherited(how, sets, text), l)
	}
}
