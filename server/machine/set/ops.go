package set

import (
	"iter"

	"github.com/streamd/streamd/server/machine"
)

var ops = map[machine.Kind]machine.OpSpec{
	machine.SAdd: {
		Name: "SADD", Apply: applyAdd, Fits: machine.SomeArgs,
		Fields2: machine.OpFields{Key: "key", Args: "members"},
	},
	machine.SRem: {
		Name: "SREM", Apply: applyRemove, Fits: machine.SomeArgs,
		Fields2: machine.OpFields{Key: "key", Args: "members"},
	},
	machine.SMove: {
		Name: "SMOVE", Apply: applyMove, Fits: machine.OneArg,
		Fields2: machine.OpFields{Key: "key", Group: "destination", Args: "member"},
	},
	machine.SPop: {
		Name: "SPOP", Apply: applyPop, Words: wordsPop,
		Fits:    func(op *machine.Op) bool { return op.N[machine.PopCount] >= 0 },
		Fields2: machine.OpFields{Key: "key", N0: "how many members", N1: "the seed from which follows which they are, see package choice"},
		Flags2:  []machine.OpFlag{{machine.SetCounted, "with a count"}},
		Long:    machine.LongSpec{Pieces: machine.Taking(func(op *machine.Op) []byte { return op.Key })},
		Seed:    func(op *machine.Op, random int64) { op.N[machine.PopSeed] = random },
	},
	machine.SStore: {
		Name: "SINTERSTORE", Also: "SUNIONSTORE, SDIFFSTORE", Apply: applyStore, Words: wordsStore,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 1 && op.N[machine.SetOperation] >= machine.SetInter && op.N[machine.SetOperation] <= machine.SetDiff
		},
		Fields2: machine.OpFields{Key: "destination", Args: "keys", N0: "0 SINTERSTORE, 1 SUNIONSTORE, 2 SDIFFSTORE"},
		Long:    machine.LongSpec{Pieces: machine.StoringArgs, Plan: planStore},
	},
	machine.SAddEx: {
		Name: "SADDEX", Since: 3, Apply: applyAddEx, Words: wordsAddEx,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 1 && op.N[machine.DeadlineMS] >= 0 &&
				machine.AtMostOne(op.Flags&(machine.ElementsNX|machine.ElementsXX)) &&
				machine.AtMostOne(op.Flags&(machine.ElementsKeepTTL|machine.ElementsAt))
		},
		Fields: machine.OpFields{Key: "key", Args: "members", N0: "deadline of the members in Unix ms"},
		Flags:  addExFlags,
	},
	machine.SExpire: {
		Name:  "SPEXPIREAT",
		Also:  "SEXPIRE, SPEXPIRE, SEXPIREAT, SPERSIST",
		Since: 3,
		Apply: applyExpire,
		Words: wordsExpire,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 1 && op.N[machine.DeadlineMS] >= 0 &&
				machine.AtMostOne(op.Flags&(machine.ElementsAt|machine.ElementsPersist))
		},
		Fields: machine.OpFields{Key: "key", Args: "members", N0: "deadline in Unix ms"},
		Flags: append([]machine.OpFlag{
			{machine.ElementsPersist, "SPERSIST"},
			{machine.ElementsAt, "with a deadline"},
		}, machine.ExpiryConditions()...),
	},
	machine.SExpired: {
		Name: "members-expired", Since: 3, Apply: machine.RemoveExpired[*Set]('s', "sexpired", removeExpired),
		What:   "The deadline of some members passed, and this is when they go, the earliest first: nothing else removes expired members.",
		Fits:   func(op *machine.Op) bool { return op.N[machine.ExpiredLimit] >= 1 },
		Fields: machine.OpFields{Key: "key", N0: "how many members at most"},
	},
}

// addExFlags has the options of SADDEX. The last one is followed by the deadline.
var addExFlags = []machine.OpFlag{
	{machine.ElementsNX, "MNX"}, {machine.ElementsXX, "MXX"}, {machine.ElementsKeepTTL, "KEEPTTL"}, {machine.ElementsAt, "PXAT"},
}

var queries = map[machine.Kind]machine.QuerySpec{
	machine.SCard:       {Answer: queryCard},
	machine.SIsMember:   {Answer: queryIsMember},
	machine.SMembers:    {Answer: queryMembers},
	machine.SRandMember: {Answer: queryRandom},
	machine.SCombine:    {Answer: queryCombine, Long: machine.LongSpec{Aside: longCombine}},
	machine.SScan:       {Answer: queryScan},
	machine.STTL:        {Answer: queryTTL},
}

func wordsPop(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	if op.Flags&machine.SetCounted != 0 {
		w.Int(op.N[machine.PopCount])
	}
}

func wordsStore(op *machine.Op, w *machine.Words) {
	(*w)[0] = []byte([...]string{"SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"}[op.N[machine.SetOperation]])
	w.Bytes(op.Key)
	w.Bytes(op.Args...)
}

func wordsAddEx(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Flags(op, addExFlags)
	if op.Flags&machine.ElementsAt != 0 {
		w.Int(op.N[machine.DeadlineMS])
	}
	w.Counted("MEMBERS", op.Args, 1)
}

func wordsExpire(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	if op.Flags&machine.ElementsPersist != 0 {
		(*w)[0] = []byte("SPERSIST")
	} else {
		w.Int(op.N[machine.DeadlineMS])
		w.Flags(op, machine.ExpiryConditions())
	}
	w.Counted("MEMBERS", op.Args, 1)
}

// Type returns the TypeSpec for sets. Package types registers it.
func Type() machine.TypeSpec {
	return machine.CollectionSpec[*Set]{
		Type: machine.TypeSet, Name: "set", Ops: ops, Queries: queries,
		Decode: DecodeFrom, Unpack: Unpack, Dump: dump, New: New, Join: join, Parts: parts,
		Sort: machine.SortSpec[*Set]{Elements: sorted, Same: (*Set).Same, Unordered: true},
	}.Row()
}

// sorted returns the members for SORT. A set has no order, so there is nothing to reverse.
func sorted(s *Set, from, to int, _ bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for c := s.From(from); from < to && c.Next(); from++ {
			if !yield(c.Text()) {
				return
			}
		}
	}
}

func limitsOf(l *machine.PackedLimits) Limits {
	return Limits{IntsetEntries: l.Intset, ListpackEntries: l.SetEntries, ListpackValue: l.SetValue}
}
