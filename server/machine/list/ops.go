package list

import (
	"iter"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Type returns the TypeSpec for lists. Package types registers it.
func Type() machine.TypeSpec {
	return machine.CollectionSpec[*List]{
		Type: machine.TypeList, Name: "list", Awaited: true, Ops: ops, Queries: queries,
		Decode: DecodeFrom, Unpack: Unpack, Dump: dump, New: New, Join: join, Parts: parts,
		Sort: machine.SortSpec[*List]{Elements: sorted, Same: (*List).Same}, Sorted: ofTexts,
	}.Row()
}

// sorted returns the elements that SORT asks for.
func sorted(l *List, from, to int, back bool) iter.Seq[[]byte] {
	at := from
	if back {
		at = l.Len() - 1 - from
	}
	return func(yield func([]byte) bool) {
		for c := l.Cursor(at, back); from < to; from++ {
			if text, _ := c.Next(); !yield(text) {
				return
			}
		}
	}
}

// ofTexts makes a list of the result of SORT with STORE.
func ofTexts(texts [][]byte, p *machine.Params) *List {
	l := New()
	l.Push(Limit(p.Packed.ListSize), false, texts...)
	return l
}

func dump(dst []byte, l *List) []byte {
	c := l.Cursor(0, false)
	return rdb.AppendList(dst, l.Len(), func() []byte {
		text, _ := c.Next()
		return text
	})
}

func parts(l *List) iter.Seq[[]byte] {
	elements := func(yield func([]byte) bool) {
		c := l.Cursor(0, false)
		for text, ok := c.Next(); ok && yield(text); {
			text, ok = c.Next()
		}
	}
	return machine.InParts(elements, func(text []byte) int { return len(text) }, func(part [][]byte) []byte {
		i := 0
		return rdb.AppendList(nil, len(part), func() []byte {
			i++
			return part[i-1]
		})
	})
}

func join(l *List, v *rdb.Value, p *machine.Params) *List {
	limit := Limit(p.Packed.ListSize)
	l.Push(limit, false, v.Texts...)
	l.Settle(limit)
	return l
}

var ops = map[machine.Kind]machine.OpSpec{
	machine.ListPush: {
		Name: "RPUSH", Also: "LPUSH, LPUSHX, RPUSHX", Apply: applyPush, Words: wordsPush,
		Fits:    func(op *machine.Op) bool { return len(op.Args) >= 1 },
		Fields2: machine.OpFields{Key: "key", Args: "elements"},
		Flags2:  []machine.OpFlag{{machine.ListLeft, "LPUSH"}, {machine.PushXX, "RPUSHX"}},
		Long:    machine.LongSpec{Texts: &machine.LongTexts{Without: machine.PushXX}},
	},
	machine.ListPop: {
		Name: "LMPOP", Also: "LPOP, RPOP, BLPOP, BRPOP, BLMPOP", Apply: applyPop, Words: wordsPop,
		Fits:    func(op *machine.Op) bool { return len(op.Args) >= 1 && op.N[machine.PopCount] >= 0 },
		Fields2: machine.OpFields{Args: "keys", N0: "COUNT"},
		Flags2: []machine.OpFlag{
			{machine.ListLeft, "LEFT"}, {machine.PopMany, "answer with an array of elements"},
			{machine.PopNamed, "answer with the key"},
		},
		Awaits: machine.Awaits{Type: machine.TypeList},
	},
	machine.ListMove: {
		Name: "LMOVEM", Also: "LMOVE, RPOPLPUSH, BLMOVE, BRPOPLPUSH, BLMOVEM", Apply: applyMove, Words: wordsMove,
		Fits: func(op *machine.Op) bool {
			return len(op.Args) == 1 && op.N[machine.MoveCount] >= 1 && (op.Flags&machine.MoveMany != 0 || op.N[machine.MoveCount] == 1)
		},
		Fields2: machine.OpFields{Group: "destination", Args: "source", N0: "COUNT"},
		Flags2: []machine.OpFlag{
			{machine.ListLeft, "from LEFT"}, {machine.MoveToLeft, "to LEFT"},
			{machine.MoveMany, "answer with an array"}, {machine.MoveExactly, "EXACTLY"},
			{machine.MoveBulk, "BULK"},
		},
		Awaits: machine.Awaits{Type: machine.TypeList, Least: minMoved, Nothing: nothingMoved},
	},
	machine.ListSet: {
		Name: "LSET", Apply: applySet, Fits: machine.OneArg,
		Fields2: machine.OpFields{Key: "key", Args: "element", N0: "index"},
	},
	machine.ListInsert: {
		Name: "LINSERT", Apply: applyInsert, Words: wordsInsert,
		Fits:    func(op *machine.Op) bool { return len(op.Args) == 2 },
		Fields2: machine.OpFields{Key: "key", Args: "pivot, element"},
		Flags2:  []machine.OpFlag{{machine.InsertAfter, "AFTER"}},
	},
	machine.ListRemove: {
		Name: "LREM", Apply: applyRemove, Fits: machine.OneArg,
		Fields2: machine.OpFields{Key: "key", Args: "element", N0: "count"},
	},
	machine.ListTrim: {
		Name: "LTRIM", Apply: applyTrim,
		Fields2: machine.OpFields{Key: "key", N0: "start", N1: "stop"},
	},
}

var queries = map[machine.Kind]machine.QuerySpec{
	machine.LLen:   {Answer: machine.QueryLen[*List]},
	machine.LIndex: {Answer: queryIndex},
	machine.LRange: {Answer: queryRange},
	machine.LPos:   {Answer: queryPos},
}

func minMoved(op *machine.Op) int64 {
	if op.Flags&machine.MoveExactly != 0 {
		return op.N[machine.MoveCount]
	}
	return 1
}

func nothingMoved(op *machine.Op, w *resp.Writer) {
	if op.Flags&machine.MoveMany != 0 {
		w.NullArray()
	} else {
		w.Null()
	}
}

// end returns "LEFT" if op has the flag `left`, otherwise "RIGHT".
func end(op *machine.Op, left machine.Flags) string {
	if op.Flags&left != 0 {
		return "LEFT"
	}
	return "RIGHT"
}

func wordsPush(op *machine.Op, w *machine.Words) {
	names := []string{"RPUSH", "LPUSH", "RPUSHX", "LPUSHX"}
	*w = machine.Words{[]byte(names[op.Flags&(machine.ListLeft|machine.PushXX)]), op.Key}
	w.Bytes(op.Args...)
}

func wordsPop(op *machine.Op, w *machine.Words) {
	if op.Flags&(machine.PopNamed|machine.PopMany) != machine.PopNamed|machine.PopMany {
		names := []string{"RPOP", "LPOP", "", "", "BRPOP", "BLPOP"}
		*w = machine.Words{[]byte(names[op.Flags&(machine.PopNamed|machine.ListLeft)])}
		w.Bytes(op.Args...)
		switch {
		case op.Flags&machine.PopNamed != 0:
			w.Add("0")
		case op.Flags&machine.PopMany != 0:
			w.Int(op.N[machine.PopCount])
		}
		return
	}
	w.Int(int64(len(op.Args)))
	w.Bytes(op.Args...)
	w.Add(end(op, machine.ListLeft))
	w.Option("COUNT", op.N[machine.PopCount], 1)
}

func wordsMove(op *machine.Op, w *machine.Words) {
	if op.Flags&machine.MoveMany == 0 {
		*w = machine.Words{[]byte("LMOVE")}
	}
	w.Bytes(op.Args[0], op.Destination())
	w.Add(end(op, machine.ListLeft), end(op, machine.MoveToLeft))
	if op.Flags&machine.MoveExactly == 0 && op.N[machine.MoveCount] == 1 {
		return
	}
	how, order := "COUNT", "OBO"
	if op.Flags&machine.MoveExactly != 0 {
		how = "EXACTLY"
	}
	if op.Flags&machine.MoveBulk != 0 {
		order = "BULK"
	}
	w.Add(how)
	w.Int(op.N[machine.MoveCount])
	w.Add(order)
}

func wordsInsert(op *machine.Op, w *machine.Words) {
	where := "BEFORE"
	if op.Flags&machine.InsertAfter != 0 {
		where = "AFTER"
	}
	w.Bytes(op.Key)
	w.Add(where)
	w.Bytes(op.Args...)
}
