package set

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/choice"
)

func applyAdd(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ItemsAt[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	l := limitsOf(m.Limits())
	if o == nil {
		s = NewFor(op.Args[0], int64(len(op.Args)), &l)
		added := addMembers(s, op.Args, &l)
		m.Create(op.DB, op.Key, machine.TypeSet, s)
		m.Changed(op.DB, op.Key, machine.Dirty)
		m.Event(op.DB, 's', "sadd", op.Key)
		w.Int(added)
		return machine.Changed
	}
	m.WillChange(o)
	form := s.Encoding()
	s.Expect(int64(len(op.Args)), &l)
	added := addMembers(s, op.Args, &l)
	w.Int(added)
	if added > 0 {
		m.Changed(op.DB, op.Key, machine.Dirty)
		m.Event(op.DB, 's', "sadd", op.Key)
		return machine.Changed
	}
	// As in Redis, Expect also counts arguments that are already members, so the form may change
	// even if nothing was added.
	if s.Encoding() != form {
		return machine.Changed | machine.Quiet
	}
	return 0
}

func addMembers(s *Set, members [][]byte, l *Limits) (added int64) {
	for _, text := range members {
		if s.Add(text, l) {
			added++
		}
	}
	return added
}

func applyRemove(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ItemsAt[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	removed := int64(0)
	if o != nil {
		m.WillChange(o)
		for _, text := range op.Args {
			if s.Remove(text) {
				removed++
			}
		}
	}
	w.Int(removed)
	if removed == 0 {
		return 0
	}
	m.Event(op.DB, 's', "srem", op.Key)
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

// applyMove carries out SMOVE. The member keeps its deadline. If it has none in the source, it has
// none in the destination either.
func applyMove(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	from, s, err := machine.ItemsAt[*Set](m, op.DB, op.Key)
	if from == nil && err == nil {
		w.Int(0)
		return 0
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	to, other, err := machine.ItemsAt[*Set](m, op.DB, op.Destination())
	if err != nil {
		return machine.Refuse(w, err)
	}
	text := op.Args[0]
	deadlineMS, found := s.Find(text)
	if !found {
		w.Int(0)
		return 0
	}
	w.Int(1)
	if to == from {
		return 0
	}
	m.WillChange(from)
	s.Remove(text)
	m.Event(op.DB, 's', "srem", op.Key)
	m.Shrunk(op.DB, op.Key, from)
	l := limitsOf(m.Limits())
	if to == nil {
		other = NewFor(text, 1, &l)
		m.Create(op.DB, op.Destination(), machine.TypeSet, other)
	} else {
		m.WillChange(to)
	}
	if deadlineMS != 0 {
		other.AllowDeadlines(&l)
	}
	persisted := deadlineMS == 0 && other.Deadline(text) != 0
	added := other.Add(text, &l)
	other.SetDeadline(text, deadlineMS, &l)
	if added || persisted || deadlineMS != 0 {
		m.Changed(op.DB, op.Destination(), machine.Dirty)
	}
	if added {
		m.Event(op.DB, 's', "sadd", op.Destination())
	}
	if deadlineMS != 0 {
		m.Event(op.DB, 's', "sexpire", op.Destination())
	} else if persisted {
		m.Event(op.DB, 's', "spersist", op.Destination())
	}
	return machine.Changed
}

// applyPop carries out SPOP. The random number PopSeed decides which members it removes.
func applyPop(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ItemsAt[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	counted := op.Flags&machine.SetCounted != 0
	if o == nil || op.N[machine.PopCount] == 0 {
		if counted {
			w.Set(0)
		} else {
			w.Null()
		}
		return 0
	}
	m.WillChange(o)
	count := int(min(op.N[machine.PopCount], int64(s.Len())))
	if counted {
		w.Set(count)
	}
	m.Event(op.DB, 's', "spop", op.Key)
	if count == s.Len() {
		putMembers(w, s)
		m.Delete(op.DB, op.Key, o)
		return machine.Changed
	}
	l := limitsOf(m.Limits())
	if count == 1 {
		s.RemoveRank(choice.One(uint64(op.N[machine.PopSeed]), s.Len()), w.Bulk)
	} else {
		chosen := choice.Many(uint64(op.N[machine.PopSeed]), s.Len(), false)
		if w != nil {
			rest := choice.Rest{From: chosenTexts{s}, Choice: chosen, Left: int64(count)}
			if s.leavesFew(count) {
				rest.Put(w)
			} else { // beside an image, each removal would copy a whole leaf
				rest.Append(w, math.MaxInt)
			}
		}
		s.RemoveRanks(chosen.Sorted(count), &l)
	}
	m.Changed(op.DB, op.Key, machine.Dirty)
	return machine.Changed
}

// applyStore carries out SINTERSTORE, SUNIONSTORE and SDIFFSTORE.
func applyStore(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	sets, err := setsOf(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	l := limitsOf(m.Limits())
	var result *Set
	how := op.N[machine.SetOperation]
	event := [...]string{machine.SetInter: "sinterstore", machine.SetUnion: "sunionstore", machine.SetDiff: "sdiffstore"}[how]
	draft := m.Drafted(op)
	switch {
	case draft != nil:
		result = (&storePlan{how, sets, l}).stored(draft)
	case how == machine.SetInter:
		result = StoredInter(sets, &l)
	case how == machine.SetUnion:
		result = Union(sets, true, &l)
	default:
		result = Diff(sets, true, &l)
	}
	if draft == nil {
		result.inherit(how, sets, &l)
	}
	w.Int(int64(result.Len()))
	if result.Len() > 0 {
		m.Store(op.DB, op.Key, machine.TypeSet, result)
		m.Event(op.DB, 's', event, op.Key)
		return machine.Changed
	}
	if old := m.Lookup(op.DB, op.Key); old != nil {
		m.Delete(op.DB, op.Key, old)
		return machine.Changed
	}
	return 0
}

// setsOf returns the sets at the keys in Args, nil for each key that does not exist. For a query,
// the sets exclude expired members.
func setsOf(m *machine.Machine, op *machine.Op) ([]*Set, error) {
	sets := make([]*Set, len(op.Args))
	for i, key := range op.Args {
		s, err := machine.ReadLive[*Set](m, op.DB, key)
		if err != nil {
			return nil, err
		}
		sets[i] = s
	}
	return sets, nil
}
