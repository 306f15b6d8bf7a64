package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Errors of the commands on sets.
const (
	errSetKeys     resp.Error = "ERR numkeys should be greater than 0"
	errSetManyKeys resp.Error = "ERR Number of keys can't be greater than number of args"
	errSetLimit    resp.Error = "ERR LIMIT can't be negative"
)

// setRows are the commands on sets.
func setRows() []Spec {
	rows := []Spec{
		{
			Name:       "sadd",
			Arity:      -3,
			Flags:      Write | DenyOOM | Fast,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRW|KeyInsert),
			Args:       "key member [member ...]",
			Summary:    "Adds members to a set, and answers how many are new.",
			Complexity: "O(N) for N elements",
			Parse:      itemsParser(machine.SAdd, 0),
		},
		{
			Name:       "srem",
			Arity:      -3,
			Flags:      Write | Fast,
			Work:       room.Deletions,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRW|KeyDelete),
			Args:       "key member [member ...]",
			Summary:    "Removes members; a set without any is deleted.",
			Complexity: "O(N) for N members",
			Parse:      itemsParser(machine.SRem, 0),
		},
		{
			Name:       "smove",
			Arity:      4,
			Flags:      Write | Fast,
			Since:      "1.0.0",
			Keys:       append(keyAt(1, KeyRW|KeyAccess|KeyDelete), keyAt(2, KeyRW|KeyInsert)...),
			Args:       "source destination member",
			Summary:    "Takes a member out of one set and puts it into a second.",
			Complexity: "O(1)",
			Parse:      parseSMove,
		},
		{
			Name:       "spop",
			Arity:      -2,
			Flags:      Write | Fast,
			Work:       room.Deletions,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRW|KeyAccess|KeyDelete),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key [count]",
			Summary:    "Takes members out of a set at random.",
			Complexity: "O(N) for N members",
			Parse:      parseSPop,
		},
		{
			Name:       "scard",
			Arity:      2,
			Flags:      ReadOnly | Fast,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRO),
			Args:       "key",
			Summary:    "Counts the members of a set.",
			Complexity: "O(1)",
			Parse:      parseKey(machine.SCard),
		},
		{
			Name:       "sismember",
			Arity:      3,
			Flags:      ReadOnly | Fast,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRO),
			Args:       "key member",
			Summary:    "Tells whether a set has a member.",
			Complexity: "O(1)",
			Parse:      itemsParser(machine.SIsMember, machine.SetSingle),
		},
		{
			Name:       "smismember",
			Arity:      -3,
			Flags:      ReadOnly | Fast,
			Since:      "6.2.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key member [member ...]",
			Summary:    "Tells of each member whether a set has it.",
			Complexity: "O(N) for N members asked about",
			Parse:      itemsParser(machine.SIsMember, 0),
		},
		{
			Name:       "smembers",
			Arity:      2,
			Flags:      ReadOnly,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output_order"},
			Args:       "key",
			Summary:    "Returns the whole set.",
			Complexity: "O(N) for N members",
			Parse:      parseKey(machine.SMembers),
		},
		{
			Name:       "srandmember",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "1.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key [count]",
			Summary:    "Picks members at random; with a negative count, one may come twice.",
			Complexity: "O(N) for N members",
			Parse:      parseSRandMember,
		},
		{
			Name:       "sscan",
			Arity:      -3,
			Flags:      ReadOnly,
			Since:      "2.8.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key cursor [MATCH pattern] [COUNT count]",
			Summary:    "Lists some members and a cursor, with which to go on until it is 0.",
			Complexity: "O(1) a call, O(N) for all N elements",
			Parse:      itemsScanParser(machine.SScan, 0),
		},
	}
	rows = append(rows, setAlgebraRows()...)
	rows = append(rows, memberExpiryRows()...)
	for i := range rows {
		rows[i].Group, rows[i].Cats = "set", CatSet
	}
	return rows
}

// setAlgebraRows are the commands on several sets.
func setAlgebraRows() []Spec {
	const worst = "O(N*K) for N members in the smallest of K sets"
	const total = "O(N) for N members in all"
	read := func(name, summary, complexity string, how int64) Spec {
		return Spec{
			Name:       name,
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "1.0.0",
			Keys:       keysFrom(1, 1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output_order"},
			Args:       "key [key ...]",
			Summary:    summary,
			Complexity: complexity,
			Parse: func(args [][]byte, op *machine.Op) (int64, error) {
				op.Kind, op.N[machine.SetOperation] = machine.SCombine, how
				op.Args = append(op.Args, args[1:]...)
				return notBlocking, nil
			},
		}
	}
	store := func(name, summary, complexity string, how int64) Spec {
		return Spec{
			Name:       name,
			Arity:      -3,
			Flags:      Write | DenyOOM,
			Since:      "1.0.0",
			Keys:       append(keyAt(1, KeyOW|KeyUpdate), keysFrom(2, 1, KeyRO|KeyAccess)...),
			Args:       "destination key [key ...]",
			Summary:    summary,
			Complexity: complexity,
			Parse: func(args [][]byte, op *machine.Op) (int64, error) {
				op.Kind, op.Key, op.N[machine.SetOperation] = machine.SStore, args[1], how
				op.Args = append(op.Args, args[2:]...)
				return notBlocking, nil
			},
		}
	}
	card := func(name, since, args, summary, complexity string, how int64) Spec {
		return Spec{
			Name:       name,
			Arity:      -3,
			Flags:      ReadOnly | MovableKeys,
			Since:      since,
			Keys:       []KeySpec{{Index: 1, Counted: true, Step: 1, Flags: KeyRO | KeyAccess}},
			Args:       args,
			Summary:    summary,
			Complexity: complexity,
			Parse: func(args [][]byte, op *machine.Op) (int64, error) {
				return notBlocking, parseSetCard(args, op, how)
			},
		}
	}
	return []Spec{
		read("sinter", "Returns the members that all sets have.", worst, machine.SetInter),
		read("sunion", "Returns the members that any of the sets has.", total, machine.SetUnion),
		read("sdiff", "Returns the members of the first set that no other has.", total, machine.SetDiff),
		store("sinterstore", "Stores what SINTER returns, in place of what the destination had.", worst, machine.SetInter),
		store("sunionstore", "Stores what SUNION returns, in place of what the destination had.", total, machine.SetUnion),
		store("sdiffstore", "Stores what SDIFF returns, in place of what the destination had.", total, machine.SetDiff),
		card("sintercard", "7.0.0", "numkeys key [key ...] [LIMIT limit]",
			"Counts the members that all sets have, at most to LIMIT.", worst,
			machine.SetInterCard),
		card("sunioncard", "8.10.0", "numkeys key [key ...] [APPROX] [LIMIT limit]", "Counts the members that any of the sets has.", total,
			machine.SetUnionCard),
		card("sdiffcard", "8.10.0", "numkeys key [key ...] [LIMIT limit]",
			"Counts the members of the first set that no other has.", total, machine.SetDiffCard),
	}
}

func parseSMove(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.SMove, args[1]
	op.SetDestination(args[2])
	op.Args = append(op.Args, args[3])
	return notBlocking, nil
}

// parseSPop reads SPOP. The leader sets the seed later, so that every replica removes the same
// members.
func parseSPop(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.N[machine.PopCount] = machine.SPop, args[1], 1
	if len(args) == 2 {
		return notBlocking, nil
	}
	if len(args) > 3 {
		return notBlocking, resp.ErrSyntax
	}
	n, ok := resp.ParseInt(args[2])
	if !ok || n < 0 {
		return notBlocking, resp.ErrMustBePositive
	}
	op.N[machine.PopCount], op.Flags = n, machine.SetCounted
	return notBlocking, nil
}

func parseSRandMember(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.SRandMember, args[1]
	if len(args) == 2 {
		return notBlocking, nil
	}
	if len(args) > 3 {
		return notBlocking, resp.ErrSyntax
	}
	c := ReadArgs(args, 2)
	n, err := c.long()
	op.N[machine.SampleCount], op.Flags = n, machine.SetCounted
	return notBlocking, err
}

func parseSetCard(args [][]byte, op *machine.Op, how int64) error {
	op.Kind, op.N[machine.SetOperation] = machine.SCombine, how
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return errSetKeys
	case n > int64(len(args)-2):
		return errSetManyKeys
	}
	op.Args = append(op.Args, args[2:2+n]...)
	for c := ReadArgs(args, 2+int(n)); c.More(); {
		if how == machine.SetUnionCard && c.Keyword("APPROX", 0) {
			continue // an exact answer is an approximate one too
		}
		if !c.Keyword("LIMIT", 1) {
			return resp.ErrSyntax
		}
		limit, ok := resp.ParseInt(c.Next())
		if !ok || limit < 0 {
			return errSetLimit
		}
		op.N[machine.CardLimit] = limit
	}
	return nil
}
