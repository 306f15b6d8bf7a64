package strings

import (
	"math"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
)

// Type returns the TypeSpec for strings. Package types registers it.
func Type() machine.TypeSpec {
	return machine.StringSpec{
		Ops: ops, Queries: queries, LastForm: lastForm, Encoding: encoding,
		Dump: rdb.AppendString,
		Load: func(v *rdb.Value) []byte { return pages.Clone(v.Text) },
	}.Row()
}

var ops = map[machine.Kind]machine.OpSpec{
	machine.Set: {
		Name:   "SET",
		Also:   "SETNX, SETEX, PSETEX, GETSET",
		Apply:  applySet,
		Fits:   fitsSet,
		Words:  wordsSet,
		Fields: machine.OpFields{Key: "key", Args: "value, then the value or digest to compare with", N0: "deadline in Unix ms (0 none)"},
		Flags: append([]machine.OpFlag{
			{machine.SetNX, "NX"},
			{machine.SetXX, "XX"},
			{machine.SetGet, "GET"},
			{machine.SetKeepTTL, "KEEPTTL"},
			{machine.SetReplyInt, "SETNX"},
		}, conditionFlags...),
		Traits: machine.KeepsInput,
	},
	machine.GetDel: {
		Name: "GETDEL", Apply: applyGetDel,
		Fields: machine.OpFields{Key: "key"},
	},
	machine.GetEx: {
		Name: "GETEX", Apply: applyGetEx, Words: wordsGetEx,
		Fields: machine.OpFields{Key: "key", N0: "deadline in Unix ms"},
		Flags:  []machine.OpFlag{{machine.GetExPersist, "PERSIST"}, {machine.GetExExpire, "PXAT"}},
	},
	machine.MSet: {
		Name:   "MSET",
		Also:   "MSETNX, MSETEX",
		Apply:  applyMSet,
		Words:  wordsMSet,
		Fits:   func(op *machine.Op) bool { return len(op.Args) >= 2 && len(op.Args)%2 == 0 },
		Fields: machine.OpFields{Args: "key, value, …", N0: "deadline in Unix ms (0 none)"},
		Flags: []machine.OpFlag{
			{machine.SetNX, "NX"},
			{machine.SetXX, "XX"},
			{machine.SetKeepTTL, "KEEPTTL"},
			{machine.SetReplyInt, "MSETNX or MSETEX"},
		},
		Long: machine.LongSpec{Texts: &machine.LongTexts{Without: machine.SetXX}},
	},
	machine.Append: {
		Name: "APPEND", Apply: applyAppend, Fits: machine.OneArg,
		Fields: machine.OpFields{Key: "key", Args: "what to append"},
		Long:   machine.LongSpec{Texts: &machine.LongTexts{Edits: true}},
	},
	machine.IncrBy: {
		Name: "INCRBY", Also: "INCR, DECR, DECRBY", Apply: applyIncrBy,
		Fields: machine.OpFields{Key: "key", N0: "increment"},
	},
	machine.IncrByFloat: {
		Name: "INCRBYFLOAT", Apply: applyIncrByFloat, Fits: machine.OneArg,
		Fields: machine.OpFields{Key: "key", Args: "increment as text (summed with a 64-bit mantissa, as x86 long doubles are)"},
	},
	machine.SetRange: {
		Name: "SETRANGE", Apply: applySetRange, Fits: machine.OneArg,
		Fields: machine.OpFields{Key: "key", Args: "value", N0: "offset"},
		Long:   machine.LongSpec{Texts: &machine.LongTexts{Edits: true}},
	},
	machine.DelEx: {
		Name: "DELEX", Apply: applyDelEx, Words: wordsDelEx,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 1 == (op.Flags&conditions != 0) && machine.AtMostOne(op.Flags&conditions)
		},
		Fields: machine.OpFields{Key: "key", Args: "the value or digest to compare with"}, Flags: conditionFlags,
	},
	machine.IncrEx: {
		Name: "INCREX", Apply: applyIncrEx, Words: wordsIncrEx,
		Fits: func(op *machine.Op) bool {
			return (len(op.Args) == 0 || len(op.Args) == 3) && op.N[machine.DeadlineMS] >= 0
		},
		Fields: machine.OpFields{
			Key:  "key",
			Args: "with BYFLOAT: increment, LBOUND and UBOUND as text, empty for no bound",
			N0:   "deadline in Unix ms (0 none)",
			N1:   "increment",
			N2:   "LBOUND",
			N3:   "UBOUND",
		},
		Flags: []machine.OpFlag{{machine.IncrSaturate, "SATURATE"}, {machine.IncrPersist, "PERSIST"}, {machine.IncrIfNone, "ENX"}},
	},
	machine.SetBit: {
		Name: "SETBIT", Since: 3, Apply: applySetBit, Fits: fitsSetBit,
		Fields: machine.OpFields{Key: "key", N0: "offset", N1: "0 or 1"},
	},
	machine.BitField: {
		Name: "BITFIELD", Since: 3, Apply: applyFields, Fits: fitsFields,
		Fields: machine.OpFields{Key: "key", Args: "the other words of the command"},
	},
	machine.BitOp: {
		Name: "BITOP", Since: 3, Apply: applyCombine, Fits: fitsCombine, Words: wordsCombine,
		Fields: machine.OpFields{Key: "destination", Args: "keys", N0: "0 AND, 1 OR, 2 XOR, 3 NOT, 4 DIFF, 5 DIFF1, 6 ANDOR, 7 ONE"},
		Long:   machine.LongSpec{Pieces: machine.StoringTexts, Plan: planCombine},
	},
	machine.PFAdd: {
		Name: "PFADD", Since: 3, Apply: applyCountAdd,
		Fields: machine.OpFields{Key: "key", Args: "elements"},
	},
	machine.PFMerge: {
		Name: "PFMERGE", Since: 3, Apply: applyCountMerge,
		Fields: machine.OpFields{Key: "destination", Args: "keys"},
	},
}

var queries = map[machine.Kind]machine.QuerySpec{
	machine.Get:         {Answer: queryGet},
	machine.MGet:        {Answer: queryMGet},
	machine.StrLen:      {Answer: queryStrLen},
	machine.GetRange:    {Answer: queryGetRange},
	machine.DigestValue: {Answer: queryDigest},
	machine.GetBit:      {Answer: queryGetBit},
	machine.BitCount:    {Answer: queryBits},
	machine.BitPos:      {Answer: queryBits},
	machine.BitFieldGet: {Answer: queryFields},
	machine.PFCount:     {Answer: queryCount},
	machine.LCS:         {Answer: queryLCS, Long: machine.LongSpec{Aside: longLCS}},
}

func fitsSet(op *machine.Op) bool {
	return len(op.Args) >= 1 && (len(op.Args) >= 2 || op.Flags&conditions == 0) && machine.AtMostOne(op.Flags&conditions)
}

func wordsSet(op *machine.Op, w *machine.Words) {
	if op.Flags&machine.SetReplyInt != 0 {
		*w = machine.Words{[]byte("SETNX"), op.Key, op.Args[0]}
		return
	}
	w.Bytes(op.Key, op.Args[0])
	w.Flag(op, machine.SetNX, "NX")
	w.Flag(op, machine.SetXX, "XX")
	addCondition(w, op, 1)
	w.Flag(op, machine.SetGet, "GET")
	w.Flag(op, machine.SetKeepTTL, "KEEPTTL")
	w.Option("PXAT", op.N[machine.DeadlineMS], 0)
}

func wordsGetEx(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Flag(op, machine.GetExPersist, "PERSIST")
	if op.Flags&machine.GetExExpire != 0 {
		w.Add("PXAT")
		w.Int(op.N[machine.DeadlineMS])
	}
}

func wordsMSet(op *machine.Op, w *machine.Words) {
	switch {
	case op.Flags == 0 && op.N[machine.DeadlineMS] == 0:
		w.Bytes(op.Args...)
		return
	case op.Flags == machine.SetReplyInt|machine.SetNX && op.N[machine.DeadlineMS] == 0:
		*w = append(machine.Words{[]byte("MSETNX")}, op.Args...)
		return
	}
	*w = machine.Words{[]byte("MSETEX")}
	w.Int(int64(len(op.Args) / 2))
	w.Bytes(op.Args...)
	w.Flag(op, machine.SetNX, "NX")
	w.Flag(op, machine.SetXX, "XX")
	w.Flag(op, machine.SetKeepTTL, "KEEPTTL")
	w.Option("PXAT", op.N[machine.DeadlineMS], 0)
}

func wordsDelEx(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	addCondition(w, op, 0)
}

func wordsIncrEx(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	if len(op.Args) == 0 {
		w.Option("BYINT", op.N[machine.IncrExBy], 1)
		w.Option("LBOUND", op.N[machine.IncrExLower], math.MinInt64)
		w.Option("UBOUND", op.N[machine.IncrExUpper], math.MaxInt64)
	}
	for i, arg := range op.Args {
		if len(arg) > 0 {
			w.Add([]string{"BYFLOAT", "LBOUND", "UBOUND"}[i])
			w.Bytes(arg)
		}
	}
	w.Flag(op, machine.IncrSaturate, "SATURATE")
	w.Flag(op, machine.IncrPersist, "PERSIST")
	w.Option("PXAT", op.N[machine.DeadlineMS], 0)
	w.Flag(op, machine.IncrIfNone, "ENX")
}
