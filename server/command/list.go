package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Errors of the list commands.
const (
	errListNumKeys resp.Error = "ERR numkeys should be greater than 0"
	errListCount   resp.Error = "ERR count should be greater than 0"
	errRankZero    resp.Error = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
		"or use negative to start from the end of the list"
	errCountLess  resp.Error = "ERR COUNT can't be negative"
	errMaxLenLess resp.Error = "ERR MAXLEN can't be negative"
)

// listRows are the commands on lists.
func listRows() []Spec {
	rows := append(pushRows(), popRows()...)
	rows = append(rows, moveRows()...)
	rows = append(rows, elementRows()...)
	for i := range rows {
		s := &rows[i]
		s.Group, s.Cats = "list", s.Cats|CatList
		if s.Complexity == "" {
			s.Complexity = "O(1)"
		}
	}
	return rows
}

// pushRows are the commands that add elements at an end.
func pushRows() []Spec {
	push := func(name, since, summary string, flags machine.Flags) Spec {
		return Spec{
			Name:       name,
			Arity:      -3,
			Flags:      Write | DenyOOM | Fast,
			Since:      since,
			Keys:       keyAt(1, KeyRW|KeyInsert),
			Args:       "key element [element ...]",
			Summary:    summary,
			Complexity: "O(N) for N elements",
			Parse:      pushParser(flags),
		}
	}
	return []Spec{
		push("lpush", "1.0.0", "Puts elements at the head of a list, so that the last one given comes first.", machine.ListLeft),
		push("rpush", "1.0.0", "Puts elements at the tail of a list, and makes it if there is none.", 0),
		push("lpushx", "2.2.0", "Does what LPUSH does if the list exists.", machine.ListLeft|machine.PushXX),
		push("rpushx", "2.2.0", "Does what RPUSH does if the list exists.", machine.PushXX),
	}
}

// popRows are the commands that remove elements from an end.
func popRows() []Spec {
	const keyFlags = KeyRW | KeyAccess | KeyDelete
	pop := func(name, summary string, flags machine.Flags) Spec {
		return Spec{
			Name:       name,
			Arity:      -2,
			Flags:      Write | Fast,
			Work:       room.Deletions,
			Since:      "1.0.0",
			Keys:       keyAt(1, keyFlags),
			Args:       "key [count]",
			Summary:    summary,
			Complexity: "O(N) for N elements",
			Parse:      popParser(name, flags),
		}
	}
	wait := func(name, summary string, flags machine.Flags) Spec {
		return Spec{
			Name:       name,
			Arity:      -3,
			Flags:      Write | Blocking,
			Traits:     Quick,
			Work:       room.Deletions,
			Since:      "2.0.0",
			Keys:       []KeySpec{{Index: 1, Last: -2, Step: 1, Flags: keyFlags}},
			Args:       "key [key ...] timeout",
			Summary:    summary,
			Complexity: "O(N) for N keys",
			Parse:      blockingPopParser(flags),
		}
	}
	const complexity = "O(N+M) for N keys and M elements"
	return []Spec{
		pop("lpop", "Takes elements off the head of a list.", machine.ListLeft),
		pop("rpop", "Takes elements off the tail of a list.", 0),
		wait("blpop", "Takes the first element of the first list that has one, or waits for it.", machine.ListLeft),
		wait("brpop", "Takes the last element of the first list that has one, or waits for it.", 0),
		{
			Name:       "lmpop",
			Arity:      -4,
			Flags:      Write | MovableKeys,
			Work:       room.Deletions,
			Since:      "7.0.0",
			Keys:       []KeySpec{{Index: 1, Counted: true, Step: 1, Flags: keyFlags}},
			Args:       "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
			Summary:    "Takes elements off the first list that has any.",
			Complexity: complexity,
			Parse:      parseLMPop,
		},
		{
			Name:       "blmpop",
			Arity:      -5,
			Flags:      Write | Blocking | MovableKeys,
			Work:       room.Deletions,
			Since:      "7.0.0",
			Keys:       []KeySpec{{Index: 2, Counted: true, Step: 1, Flags: keyFlags}},
			Args:       "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
			Summary:    "Does what LMPOP does, and waits while all lists are empty.",
			Complexity: complexity,
			Parse:      parseBLMPop,
		},
	}
}

// moveRows are the commands that move elements from an end of a list to an end of the same or
// another list.
func moveRows() []Spec {
	const ends = "source destination <LEFT | RIGHT> <LEFT | RIGHT>"
	const many = " [<COUNT count | EXACTLY exactly> <OBO | BULK>]"
	const linear = "O(N) for N elements"
	rows := []Spec{
		{
			Name:    "lmove",
			Work:    room.Moves,
			Arity:   5,
			Since:   "6.2.0",
			Args:    ends,
			Parse:   parseLMove,
			Summary: "Moves an element from an end of one list to an end of another.",
		},
		{
			Name:    "rpoplpush",
			Work:    room.Moves,
			Arity:   3,
			Since:   "1.2.0",
			Args:    "source destination",
			Parse:   parseRPopLPush,
			Summary: "Does what LMOVE with RIGHT LEFT does.",
		},
		{
			Name:       "lmovem",
			Work:       room.Moves,
			Arity:      -5,
			Since:      "8.10.0",
			Args:       ends + many,
			Complexity: linear,
			Parse:      parseLMoveM,
			Summary:    "Moves several elements from an end of one list to an end of another.",
		},
		{
			Name:    "blmove",
			Work:    room.Moves,
			Arity:   6,
			Flags:   Blocking,
			Since:   "6.2.0",
			Args:    ends + " timeout",
			Parse:   parseBLMove,
			Summary: "Does what LMOVE does, and waits while the source is empty.",
		},
		{
			Name:    "brpoplpush",
			Work:    room.Moves,
			Arity:   4,
			Flags:   Blocking,
			Since:   "2.2.0",
			Args:    "source destination timeout",
			Parse:   parseBRPopLPush,
			Summary: "Does what RPOPLPUSH does, and waits while the source is empty.",
		},
		{
			Name:       "blmovem",
			Work:       room.Moves,
			Arity:      -6,
			Flags:      Blocking,
			Since:      "8.10.0",
			Args:       ends + " timeout" + many,
			Complexity: linear,
			Parse:      parseBLMoveM,
			Summary:    "Does what LMOVEM does, and waits while it would move nothing.",
		},
	}
	for i := range rows {
		rows[i].Flags |= Write | DenyOOM
		rows[i].Keys = []KeySpec{{Index: 1, Step: 1, Flags: KeyRW | KeyAccess | KeyDelete}, {Index: 2, Step: 1, Flags: KeyRW | KeyInsert}}
	}
	return rows
}

// elementRows are the commands on elements anywhere in a list.
func elementRows() []Spec {
	return []Spec{
		{
			Name:    "llen",
			Arity:   2,
			Flags:   ReadOnly | Fast,
			Since:   "1.0.0",
			Keys:    keyAt(1, KeyRO),
			Args:    "key",
			Summary: "Counts the elements of a list.",
			Parse:   parseKey(machine.LLen),
		},
		{
			Name:       "lindex",
			Arity:      3,
			Flags:      ReadOnly,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key index",
			Summary:    "Returns the element at an index; -1 is the last.",
			Complexity: "O(N) for N elements up to the nearer end",
			Parse:      parseLIndex,
		},
		{
			Name:       "lrange",
			Arity:      4,
			Flags:      ReadOnly,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key start stop",
			Summary:    "Returns the elements from one index to another, that one included.",
			Complexity: "O(S+N) for N elements, S from the nearer end",
			Parse:      rangeParser(machine.LRange),
		},
		{
			Name:       "lpos",
			Arity:      -3,
			Flags:      ReadOnly,
			Since:      "6.0.6",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
			Summary:    "Tells at which index an element stands, or all of them with COUNT 0.",
			Complexity: "O(N) for N elements looked at",
			Parse:      parseLPos,
		},
		{
			Name:       "lset",
			Arity:      4,
			Flags:      Write | DenyOOM,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRW|KeyUpdate),
			Args:       "key index element",
			Summary:    "Replaces the element at an index.",
			Complexity: "O(N) for N elements up to the nearer end",
			Parse:      parseLSet,
		},
		{
			Name:       "linsert",
			Arity:      5,
			Flags:      Write | DenyOOM,
			Since:      "2.2.0",
			Keys:       keyAt(1, KeyRW|KeyInsert),
			Args:       "key <BEFORE | AFTER> pivot element",
			Summary:    "Puts an element next to the first one that equals the pivot.",
			Complexity: "O(N) for N elements up to the pivot",
			Parse:      parseLInsert,
		},
		{
			Name:       "lrem",
			Arity:      4,
			Flags:      Write,
			Work:       room.Deletions,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRW|KeyDelete),
			Args:       "key count element",
			Summary:    "Removes elements that equal a value, from the tail on if the count is negative.",
			Complexity: "O(N) for N elements in the list",
			Parse:      parseLRem,
		},
		{
			Name:       "ltrim",
			Arity:      4,
			Flags:      Write,
			Work:       room.Deletions,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRW|KeyDelete),
			Args:       "key start stop",
			Summary:    "Keeps the elements from one index to another, and removes the rest.",
			Complexity: "O(N) for N elements removed",
			Parse:      rangeParser(machine.ListTrim),
		},
	}
}

// pushParser reads LPUSH and related commands.
func pushParser(flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = machine.ListPush, args[1], flags
		op.Args = append(op.Args, args[2:]...)
		return notBlocking, nil
	}
}

// popParser reads LPOP and RPOP.
func popParser(name string, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Flags, op.N[machine.PopCount] = machine.ListPop, flags, 1
		op.Args = append(op.Args, args[1])
		switch len(args) {
		case 2:
			return notBlocking, nil
		case 3:
		default:
			return notBlocking, WrongArity(name)
		}
		n, ok := resp.ParseInt(args[2])
		if !ok || n < 0 {
			return notBlocking, resp.ErrMustBePositive
		}
		op.N[machine.PopCount] = n
		op.Flags |= machine.PopMany
		return notBlocking, nil
	}
}

// blockingPopParser reads BLPOP and BRPOP.
func blockingPopParser(flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		last := len(args) - 1
		op.Kind, op.Flags, op.N[machine.PopCount] = machine.ListPop, flags|machine.PopNamed, 1
		op.Args = append(op.Args, args[1:last]...)
		return parseSeconds(args[last])
	}
}

func parseLMPop(args [][]byte, op *machine.Op) (int64, error) {
	return notBlocking, parsePopFrom(ReadArgs(args, 1), op)
}

func parseBLMPop(args [][]byte, op *machine.Op) (int64, error) {
	if err := parsePopFrom(ReadArgs(args, 2), op); err != nil {
		return notBlocking, err
	}
	return parseSeconds(args[1])
}

// parsePopFrom reads the arguments that LMPOP and BLMPOP share.
func parsePopFrom(c ArgReader, op *machine.Op) error {
	op.Kind, op.Flags, op.N[machine.PopCount] = machine.ListPop, machine.PopNamed|machine.PopMany, 1
	n, err := c.positive(errListNumKeys)
	if err != nil {
		return err
	}
	if n >= int64(c.Left()) {
		return resp.ErrSyntax
	}
	op.Args = append(op.Args, c.args[c.at:c.at+int(n)]...)
	c.at += int(n)
	if err = readEnds(&c, op, machine.ListLeft); err != nil || !c.More() {
		return err
	}
	if !c.Keyword("COUNT", 1) {
		return resp.ErrSyntax
	}
	op.N[machine.PopCount], err = c.positive(errListCount)
	if err == nil && c.More() {
		err = resp.ErrSyntax
	}
	return err
}

// readEnds reads one word, LEFT or RIGHT, for each flag in left. It sets the flag if the word is
// LEFT.
func readEnds(c *ArgReader, op *machine.Op, left ...machine.Flags) error {
	for _, flag := range left {
		switch {
		case c.Keyword("LEFT", 0):
			op.Flags |= flag
		case !c.Keyword("RIGHT", 0):
			return resp.ErrSyntax
		}
	}
	return nil
}

// parseListMove reads the keys of LMOVE and related commands and, if ends is true, their two LEFT
// or RIGHT arguments.
func parseListMove(args [][]byte, op *machine.Op, ends bool) (rest ArgReader, err error) {
	op.Kind, op.N[machine.MoveCount] = machine.ListMove, 1
	op.SetDestination(args[2])
	op.Args = append(op.Args, args[1])
	rest = ReadArgs(args, 3)
	if !ends {
		op.Flags = machine.MoveToLeft
		return rest, nil
	}
	return rest, readEnds(&rest, op, machine.ListLeft, machine.MoveToLeft)
}

func parseLMove(args [][]byte, op *machine.Op) (int64, error) {
	_, err := parseListMove(args, op, true)
	return notBlocking, err
}

func parseRPopLPush(args [][]byte, op *machine.Op) (int64, error) {
	_, err := parseListMove(args, op, false)
	return notBlocking, err
}

func parseBLMove(args [][]byte, op *machine.Op) (int64, error) {
	if _, err := parseListMove(args, op, true); err != nil {
		return notBlocking, err
	}
	return parseSeconds(args[5])
}

func parseBRPopLPush(args [][]byte, op *machine.Op) (int64, error) {
	_, _ = parseListMove(args, op, false)
	return parseSeconds(args[3])
}

func parseLMoveM(args [][]byte, op *machine.Op) (int64, error) {
	c, err := parseListMove(args, op, true)
	if err == nil {
		err = parseHowMany(c, op)
	}
	return notBlocking, err
}

func parseBLMoveM(args [][]byte, op *machine.Op) (int64, error) {
	c, err := parseListMove(args, op, true)
	if err != nil {
		return notBlocking, err
	}
	blockMS, err := parseSeconds(c.Next())
	if err == nil {
		err = parseHowMany(c, op)
	}
	return blockMS, err
}

// parseHowMany reads [<COUNT count | EXACTLY exactly> <OBO | BULK>].
func parseHowMany(c ArgReader, op *machine.Op) (err error) {
	op.Flags |= machine.MoveMany
	if !c.More() {
		return nil
	}
	switch {
	case c.Left() != 3:
		return resp.ErrSyntax
	case c.Keyword("EXACTLY", 1):
		op.Flags |= machine.MoveExactly
	case !c.Keyword("COUNT", 1):
		return resp.ErrSyntax
	}
	if op.N[machine.MoveCount], err = c.positive(errListCount); err != nil {
		return err
	}
	switch {
	case c.Keyword("BULK", 0):
		op.Flags |= machine.MoveBulk
	case !c.Keyword("OBO", 0):
		return resp.ErrSyntax
	}
	return nil
}

func parseLIndex(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.LIndex, args[1]
	op.Args = append(op.Args, args[2])
	return notBlocking, nil
}

func parseLSet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.ListSet, args[1]
	c := ReadArgs(args, 2)
	op.N[machine.ListSetIndex], op.Err = c.Integer()
	op.Args = append(op.Args, args[3])
	return notBlocking, nil
}

// rangeParser reads LRANGE and LTRIM.
func rangeParser(kind machine.Kind) parser {
	return func(args [][]byte, op *machine.Op) (_ int64, err error) {
		op.Kind, op.Key = kind, args[1]
		c := ReadArgs(args, 2)
		if op.N[machine.RangeFirst], err = c.Integer(); err == nil {
			op.N[machine.RangeLast], err = c.Integer()
		}
		return notBlocking, err
	}
}

func parseLInsert(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.ListInsert, args[1]
	c := ReadArgs(args, 2)
	switch {
	case c.Keyword("AFTER", 0):
		op.Flags = machine.InsertAfter
	case !c.Keyword("BEFORE", 0):
		return notBlocking, resp.ErrSyntax
	}
	op.Args = append(op.Args, args[3], args[4])
	return notBlocking, nil
}

func parseLRem(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.ListRemove, args[1]
	c := ReadArgs(args, 2)
	op.N[machine.RemoveCount], err = c.long()
	op.Args = append(op.Args, args[3])
	return notBlocking, err
}

func parseLPos(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.LPos, args[1]
	op.Args = append(op.Args, args[2])
	op.N[machine.PosRank], op.N[machine.PosCount] = 1, -1
	for c := ReadArgs(args, 3); c.More() && err == nil; {
		switch {
		case c.Keyword("RANK", 1):
			if op.N[machine.PosRank], err = c.long(); err == nil && op.N[machine.PosRank] == 0 {
				err = errRankZero
			}
		case c.Keyword("COUNT", 1):
			op.N[machine.PosCount], err = c.notNegative(errCountLess)
		case c.Keyword("MAXLEN", 1):
			op.N[machine.PosMaxLen], err = c.notNegative(errMaxLenLess)
		default:
			err = resp.ErrSyntax
		}
	}
	return notBlocking, err
}

// notNegative consumes an integer that is not negative. Otherwise it returns the error fail.
func (c *ArgReader) notNegative(fail resp.Error) (int64, error) {
	n, ok := resp.ParseInt(c.Next())
	if !ok || n < 0 {
		return 0, fail
	}
	return n, nil
}
