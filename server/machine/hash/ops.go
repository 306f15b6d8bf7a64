package hash

import (
	"iter"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine"
)

// T is the value of a hash.
type T = fieldmap.T

// Type returns the TypeSpec for hashes. Package types registers it.
func Type() machine.TypeSpec {
	return machine.CollectionSpec[*T]{
		Type: machine.TypeHash, Name: "hash", Ops: ops, Queries: queries,
		Decode: fieldmap.DecodeFrom, Unpack: fieldmap.Unpack, Dump: dump, New: fieldmap.New, Join: join, Parts: parts,
	}.Row()
}

var ops = map[machine.Kind]machine.OpSpec{
	machine.HashSet: {
		Name:  "HSET",
		Also:  "HMSET, HSETNX, HSETEX",
		Apply: applySet,
		Words: wordsSet,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 2 && len(op.Args)%2 == 0 && machine.AtMostOne(op.Flags&(machine.ElementsNX|machine.ElementsXX))
		},
		Fields2: machine.OpFields{Key: "key", Args: "field, value, …", N0: "deadline of the fields in Unix ms"},
		Flags2: []machine.OpFlag{
			{machine.ElementsNX, "FNX"},
			{machine.ElementsXX, "FXX"},
			{machine.ElementsKeepTTL, "KEEPTTL"},
			{machine.ElementsAt, "PXAT"},
			{machine.HashTold, "HSETNX, HSETEX"},
			{machine.HashOK, "HMSET"},
		},
		Long: machine.LongSpec{Texts: &machine.LongTexts{Without: machine.ElementsXX}},
	},
	machine.HashDel: {
		Name: "HDEL", Also: "HGETDEL", Apply: applyDel, Words: wordsDel,
		Fits:    func(op *machine.Op) bool { return len(op.Args) >= 1 },
		Fields2: machine.OpFields{Key: "key", Args: "fields"},
		Flags2:  []machine.OpFlag{{machine.HashValued, "HGETDEL"}},
	},
	machine.HashIncr: {
		Name: "HINCRBY", Apply: applyIncr, Fits: machine.OneArg, Words: wordsIncr,
		Fields2: machine.OpFields{Key: "key", Args: "field", N0: "increment"},
	},
	machine.HashIncrFloat: {
		Name: "HINCRBYFLOAT", Apply: applyIncrFloat,
		Fits:    func(op *machine.Op) bool { return len(op.Args) == 2 },
		Fields2: machine.OpFields{Key: "key", Args: "field, increment"},
	},
	machine.HashExpire: {
		Name:  "HPEXPIREAT",
		Also:  "HEXPIRE, HPEXPIRE, HEXPIREAT, HPERSIST, HGETEX",
		Apply: applyExpire,
		Words: wordsExpire,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) >= 1 && machine.AtMostOne(op.Flags&(machine.ElementsAt|machine.ElementsPersist))
		},
		Fields2: machine.OpFields{Key: "key", Args: "fields", N0: "deadline in Unix ms"},
		Flags2: []machine.OpFlag{
			{machine.HashValued, "HGETEX"},
			{machine.ElementsPersist, "PERSIST"},
			{machine.ElementsAt, "PXAT"},
			{machine.ExpireNX, "NX"},
			{machine.ExpireXX, "XX"},
			{machine.ExpireGT, "GT"},
			{machine.ExpireLT, "LT"},
		},
	},
	machine.HashImport: {
		Name: "hash-imported", Apply: applyImport,
		What:    "`HIMPORT SET`, with the fields that its client had prepared. They take the place of all that the hash had.",
		Fits:    func(op *machine.Op) bool { return len(op.Args) >= 2 && len(op.Args)%2 == 0 },
		Fields2: machine.OpFields{Key: "key", Args: "field, value, …"},
	},
	machine.HashExpired: {
		Name: "fields-expired", Apply: machine.RemoveExpired[*T]('h', "hexpired", removeExpired),
		What:    "The deadline of some fields passed, and this is when they go: nothing else removes expired fields.",
		Fits:    func(op *machine.Op) bool { return op.N[machine.ExpiredLimit] >= 1 },
		Fields2: machine.OpFields{Key: "key", N0: "how many fields at most"},
		Flags3:  []machine.OpFlag{{machine.ExpiredInOrder, "the earliest first"}},
	},
}

var queries = map[machine.Kind]machine.QuerySpec{
	machine.HashGet:    {Answer: queryGet},
	machine.HashMGet:   {Answer: queryMGet},
	machine.HashLen:    {Answer: queryLen},
	machine.HashStrLen: {Answer: queryStrLen},
	machine.HashAll:    {Answer: queryAll},
	machine.HashRandom: {Answer: queryRandom},
	machine.HashScan:   {Answer: queryScan},
	machine.HashTTL:    {Answer: queryTTL},
}

func dump(dst []byte, h *T) []byte {
	c := h.Cursor()
	return rdb.AppendHash(dst, h.Len(), h.NextDue(), func() (field, value []byte, deadlineMS int64) {
		c.Next()
		return c.Field(), c.Value(), c.DeadlineMS()
	})
}

func parts(h *T) iter.Seq[[]byte] {
	type element struct {
		field, value []byte
		deadlineMS   int64
	}
	fields := func(yield func(element) bool) {
		for c := h.Cursor(); c.Next() && yield(element{c.Field(), c.Value(), c.DeadlineMS()}); {
		}
	}
	size := func(e element) int { return len(e.field) + len(e.value) }
	return machine.InParts(fields, size, func(part []element) []byte {
		i, soonest := 0, int64(0)
		for _, e := range part {
			if e.deadlineMS != 0 && (soonest == 0 || e.deadlineMS < soonest) {
				soonest = e.deadlineMS
			}
		}
		return rdb.AppendHash(nil, len(part), soonest, func() (field, value []byte, deadlineMS int64) {
			e := &part[i]
			i++
			return e.field, e.value, e.deadlineMS
		})
	})
}

func join(h *T, v *rdb.Value, p *machine.Params) *T {
	limits := limitsOf(&p.Packed)
	for i := 0; i < len(v.Texts); i += 2 {
		h.Set(v.Texts[i], v.Texts[i+1], false, limits)
		if v.DeadlinesMS != nil && v.DeadlinesMS[i/2] != 0 {
			h.SetDeadline(v.Texts[i], v.DeadlinesMS[i/2])
		}
	}
	return h
}

func limitsOf(l *machine.PackedLimits) fieldmap.Limits {
	return fieldmap.Limits{Entries: int(l.HashEntries), Bytes: int(l.HashValue)}
}

func wordsSet(op *machine.Op, w *machine.Words) {
	name := "HSETEX"
	switch {
	case op.Flags == 0:
		name = "HSET"
	case op.Flags == machine.HashOK:
		name = "HMSET"
	case op.Flags == machine.ElementsNX|machine.HashTold && len(op.Args) == 2:
		name = "HSETNX"
	}
	*w = (*w)[:0]
	w.Add(name)
	if name != "HSETEX" {
		w.Bytes(op.Key)
		w.Bytes(op.Args...)
		return
	}
	w.Bytes(op.Key)
	w.Flag(op, machine.ElementsNX, "FNX")
	w.Flag(op, machine.ElementsXX, "FXX")
	w.Flag(op, machine.ElementsKeepTTL, "KEEPTTL")
	if op.Flags&machine.ElementsAt != 0 {
		w.Add("PXAT")
		w.Int(op.N[machine.DeadlineMS])
	}
	w.Counted("FIELDS", op.Args, 2)
}

func wordsDel(op *machine.Op, w *machine.Words) {
	if op.Flags&machine.HashValued == 0 {
		w.Bytes(op.Key)
		w.Bytes(op.Args...)
		return
	}
	*w = (*w)[:0]
	w.Add("HGETDEL")
	w.Bytes(op.Key)
	w.Counted("FIELDS", op.Args, 1)
}

func wordsIncr(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Args[0])
	w.Int(op.N[machine.Increment])
}

func wordsExpire(op *machine.Op, w *machine.Words) {
	switch {
	case op.Flags&machine.HashValued != 0:
		*w = (*w)[:0]
		w.Add("HGETEX")
		w.Bytes(op.Key)
		w.Flag(op, machine.ElementsPersist, "PERSIST")
		if op.Flags&machine.ElementsAt != 0 {
			w.Add("PXAT")
			w.Int(op.N[machine.DeadlineMS])
		}
	case op.Flags&machine.ElementsPersist != 0:
		*w = (*w)[:0]
		w.Add("HPERSIST")
		w.Bytes(op.Key)
	default:
		w.Bytes(op.Key)
		w.Int(op.N[machine.DeadlineMS])
		w.Flags(op, machine.ExpiryConditions())
	}
	w.Counted("FIELDS", op.Args, 1)
}
