package set

import (
	"bytes"
	"iter"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
)

func dump(dst []byte, s *Set) []byte {
	if size, integers := s.Integers(); size > 0 {
		return rdb.AppendIntegers(dst, size, integers)
	}
	if ms := s.NextDue(); ms != 0 {
		return rdb.AppendTimedSet(dst, s.Len(), ms, s.Timed())
	}
	return rdb.AppendSet(dst, s.Len(), s.All())
}

// member is a member in a part of a large set.
type member struct {
	text       []byte
	deadlineMS int64
}

func parts(s *Set) iter.Seq[[]byte] {
	members := func(yield func(member) bool) {
		for text, ms := range s.Timed() {
			if !yield(member{bytes.Clone(text), ms}) {
				return
			}
		}
	}
	return machine.InParts(members, func(x member) int { return len(x.text) }, dumpPart)
}

func dumpPart(part []member) []byte {
	soonest := int64(0)
	for _, x := range part {
		if x.deadlineMS != 0 && (soonest == 0 || x.deadlineMS < soonest) {
			soonest = x.deadlineMS
		}
	}
	return rdb.AppendTimedSet(nil, len(part), soonest, func(yield func([]byte, int64) bool) {
		for _, x := range part {
			if !yield(x.text, x.deadlineMS) {
				return
			}
		}
	})
}

// join adds the members of a payload to a set, which gets the same form as in Redis. If a member is
// already in the set, the payload's deadline replaces its own. If the payload has no deadline for
// that member, the member loses its deadline.
func join(s *Set, v *rdb.Value, p *machine.Params) *Set {
	limits := limitsOf(&p.Packed)
	if v.DeadlinesMS != nil {
		s.LoadTimed(v.Texts, v.DeadlinesMS, v.Packed, &limits)
		return s
	}
	s.Load(v.Texts, v.Packed, &limits)
	if s.NextDue() != 0 {
		for _, text := range v.Texts {
			s.SetDeadline(text, 0, &limits)
		}
	}
	return s
}
