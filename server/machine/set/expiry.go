package set

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// changed counts the members that an op has changed, and gathers them for its events.
type changed struct {
	n       int
	hears   bool // an observer wants to know the members
	members [][]byte
}

func (c *changed) add(text []byte) {
	c.n++
	if c.hears {
		c.members = append(c.members, text)
	}
}

// applyAddEx carries out SADDEX. It answers 1 if it has changed a member, else 0.
func applyAddEx(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ItemsAt[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	lapsed := op.Flags&machine.ElementsAt != 0 && op.N[machine.DeadlineMS] <= op.AtMS
	if !membersAllow(op, s) || !slices.ContainsFunc(op.Args, func(text []byte) bool { return alters(op, s, text, lapsed) }) {
		w.Int(0)
		return 0
	}
	w.Int(1)
	l := limitsOf(m.Limits())
	if o == nil {
		s = NewFor(op.Args[0], int64(len(op.Args)), &l)
		o = m.Create(op.DB, op.Key, machine.TypeSet, s)
	} else {
		m.WillChange(o)
	}
	deadlineMS, done := op.DeadlineMS(), changed{hears: m.HearsFields()}
	if deadlineMS != 0 && !lapsed {
		s.AllowDeadlines(&l)
	}
	for _, text := range op.Args {
		if !alters(op, s, text, lapsed) {
			continue
		}
		done.add(text)
		if lapsed {
			s.Remove(text)
		} else {
			s.Add(text, &l)
			s.SetDeadline(text, deadlineMS, &l)
		}
	}
	if lapsed {
		m.ElementsEvent(op, 's', "srem", done.members)
	} else {
		m.ElementsEvent(op, 's', "sadd", done.members)
		if deadlineMS != 0 {
			m.ElementsEvent(op, 's', "sexpire", done.members)
		}
	}
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

// membersAllow reports whether the condition MNX or MXX of op holds, or op has none. s may be nil.
func membersAllow(op *machine.Op, s *Set) bool {
	if op.Flags&(machine.ElementsNX|machine.ElementsXX) == 0 {
		return true
	}
	return !slices.ContainsFunc(op.Args, func(text []byte) bool {
		return (s != nil && s.Has(text)) == (op.Flags&machine.ElementsNX != 0)
	})
}

// alters reports whether a SADDEX adds text to s, removes it, or changes its deadline. lapsed says
// that the deadline of op has passed. s may be nil.
func alters(op *machine.Op, s *Set, text []byte, lapsed bool) bool {
	ms, found := s.Find(text)
	if lapsed {
		return found
	}
	return !found || op.Flags&machine.ElementsKeepTTL == 0 && ms != op.DeadlineMS()
}

// applyExpire carries out SEXPIRE and its relatives, and SPERSIST.
func applyExpire(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ItemsAt[*Set](m, op.DB, op.Key)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.Args))
	l, done := limitsOf(m.Limits()), changed{hears: m.HearsFields()}
	event := "sexpire" // the changed members are either all removed or all updated
	if op.Flags&machine.ElementsPersist != 0 {
		event = "spersist"
	}
	for _, text := range op.Args {
		answer := int64(machine.ElementMissing)
		if ms, found := s.Find(text); found {
			answer = machine.ElementFate(op, ms)
		}
		w.Int(answer)
		switch answer {
		case machine.ElementDone:
			m.WillChange(o)
			s.SetDeadline(text, op.DeadlineMS(), &l)
			done.add(text)
		case machine.ElementGoneAtOnce:
			m.WillChange(o)
			s.Remove(text)
			done.add(text)
			event = "srem"
		}
	}
	if done.n == 0 {
		return 0
	}
	m.ElementsEvent(op, 's', event, done.members)
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

// queryTTL answers STTL and its relatives.
func queryTTL(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, s, err := machine.ReadItems[*Set](m, op.DB, op.Key)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.Args))
	for _, text := range op.Args {
		ms, found := s.Find(text)
		w.Int(m.ElementTTL(op, ms, found))
	}
	return 0
}

// Renewed returns the expired members that op has re-added on the other server that carried it out.
// These are the members of op whose deadline has passed at nowMS, if op would keep that deadline
// here. Redis replaces such a member without sending an SREM first.
func Renewed(m *machine.Machine, op *machine.Op, nowMS int64) (members [][]byte) {
	keeps := op.Kind == machine.SAdd || op.Kind == machine.SAddEx && op.Flags&machine.ElementsKeepTTL != 0
	if !keeps || op.DB >= m.Databases() || m.ExpiredFields(op.DB, op.Key, nowMS, 1) == 0 {
		return nil
	}
	s, ok := m.Find(op.DB, op.Key).Items.(*Set)
	if !ok {
		return nil
	}
	for _, text := range op.Args {
		if ms := s.Deadline(text); ms != 0 && ms <= nowMS {
			members = append(members, text)
		}
	}
	return members
}

// removeExpired removes the expired members for a members-expired op.
func removeExpired(s *Set, op *machine.Op, gone func([]byte)) {
	s.Expire(op.AtMS, int(op.N[machine.ExpiredLimit]), gone)
}
