package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/longdouble"
)

// Errors of the commands on hashes.
const (
	errNotHashFloat resp.Error = "ERR value is NaN or Infinity"
)

// hashRows are the commands on hashes.
func hashRows() []Spec {
	perField := "O(N) for N fields"
	allOf := "O(N) for N fields"
	anyOrder, anyOutput := []string{"nondeterministic_output_order"}, []string{"nondeterministic_output"}
	setComplexity := "O(N) for N fields"
	rows := []Spec{
		{
			Name:       "hset",
			Arity:      -4,
			Flags:      Write | DenyOOM | Fast,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRW|KeyUpdate),
			Args:       "key field value [field value ...]",
			Summary:    "Sets fields, and answers how many are new.",
			Complexity: setComplexity,
			Parse:      hashSetParser("hset", 0),
		},
		{
			Name:       "hmset",
			Arity:      -4,
			Flags:      Write | DenyOOM | Fast,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRW|KeyUpdate),
			Args:       "key field value [field value ...]",
			Summary:    "Sets fields and answers OK; HSET tells how many are new.",
			Complexity: "O(N) for N fields",
			Parse:      hashSetParser("hmset", machine.HashOK),
		},
		{
			Name:    "hsetnx",
			Arity:   4,
			Flags:   Write | DenyOOM | Fast,
			Since:   "2.0.0",
			Keys:    keyAt(1, KeyRW|KeyInsert),
			Args:    "key field value",
			Summary: "Sets a field unless the hash has it.",
			Parse:   hashSetParser("hsetnx", machine.ElementsNX|machine.HashTold),
		},
		{
			Name:    "hget",
			Arity:   3,
			Flags:   ReadOnly | Fast,
			Since:   "2.0.0",
			Keys:    keyAt(1, KeyRO|KeyAccess),
			Args:    "key field",
			Summary: "Reads one field; nil if it is missing.",
			Parse:   itemsParser(machine.HashGet, 0),
		},
		{
			Name:       "hmget",
			Arity:      -3,
			Flags:      ReadOnly | Fast,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key field [field ...]",
			Summary:    "Reads several fields; nil for each that is missing.",
			Complexity: perField,
			Parse:      itemsParser(machine.HashMGet, 0),
		},
		{
			Name:       "hgetall",
			Arity:      2,
			Flags:      ReadOnly,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       anyOrder,
			Args:       "key",
			Summary:    "Reads a whole hash: each field, then its value.",
			Complexity: allOf,
			Parse:      itemsParser(machine.HashAll, machine.HashFields|machine.HashValues),
		},
		{
			Name:       "hkeys",
			Arity:      2,
			Flags:      ReadOnly,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       anyOrder,
			Args:       "key",
			Summary:    "Returns the names of all fields.",
			Complexity: allOf,
			Parse:      itemsParser(machine.HashAll, machine.HashFields),
		},
		{
			Name:       "hvals",
			Arity:      2,
			Flags:      ReadOnly,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       anyOrder,
			Args:       "key",
			Summary:    "Returns the values of all fields.",
			Complexity: allOf,
			Parse:      itemsParser(machine.HashAll, machine.HashValues),
		},
		{
			Name:    "hlen",
			Arity:   2,
			Flags:   ReadOnly | Fast,
			Since:   "2.0.0",
			Keys:    keyAt(1, KeyRO),
			Args:    "key",
			Summary: "Counts the fields of a hash.",
			Parse:   itemsParser(machine.HashLen, 0),
		},
		{
			Name:    "hstrlen",
			Arity:   3,
			Flags:   ReadOnly | Fast,
			Since:   "3.2.0",
			Keys:    keyAt(1, KeyRO),
			Args:    "key field",
			Summary: "Counts the bytes in a field.",
			Parse:   itemsParser(machine.HashStrLen, 0),
		},
		{
			Name:    "hexists",
			Arity:   3,
			Flags:   ReadOnly | Fast,
			Since:   "2.0.0",
			Keys:    keyAt(1, KeyRO),
			Args:    "key field",
			Summary: "Tells whether a hash has a field.",
			Parse:   itemsParser(machine.HashStrLen, machine.HashExists),
		},
		{
			Name:       "hdel",
			Arity:      -3,
			Flags:      Write | Fast,
			Work:       room.Deletions,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRW|KeyDelete),
			Args:       "key field [field ...]",
			Summary:    "Removes fields; a hash without any is deleted.",
			Complexity: "O(N) for N fields",
			Parse:      itemsParser(machine.HashDel, 0),
		},
		{
			Name:    "hincrby",
			Arity:   4,
			Flags:   Write | DenyOOM | Fast,
			Since:   "2.0.0",
			Keys:    keyAt(1, KeyRW|KeyAccess|KeyUpdate),
			Args:    "key field increment",
			Summary: "Adds to the integer in a field; a missing field counts as 0.",
			Parse:   parseHIncrBy,
		},
		{
			Name:    "hincrbyfloat",
			Arity:   4,
			Flags:   Write | DenyOOM | Fast,
			Since:   "2.6.0",
			Keys:    keyAt(1, KeyRW|KeyAccess|KeyUpdate),
			Args:    "key field increment",
			Summary: "Adds a decimal number to a field; a missing field counts as 0.",
			Parse:   parseHIncrByFloat,
		},
		{
			Name:       "hrandfield",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "6.2.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       anyOutput,
			Args:       "key [count [WITHVALUES]]",
			Summary:    "Picks fields at random; with a negative count, one may come twice.",
			Complexity: "O(N) for N fields",
			Parse:      randomParser(machine.HashRandom, machine.HashCount, "WITHVALUES", machine.HashValues),
		},
		{
			Name:       "hscan",
			Arity:      -3,
			Flags:      ReadOnly,
			Since:      "2.8.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       anyOutput,
			Args:       "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
			Summary:    "Lists some fields and a cursor, with which to go on until it is 0.",
			Complexity: "O(1) a call, O(N) for all N elements",
			Parse:      itemsScanParser(machine.HashScan, machine.HashNoValues),
		},
	}
	rows = append(rows, fieldExpiryRows()...)
	rows = append(rows, importRows()...)
	for i := range rows {
		s := &rows[i]
		s.Group, s.Cats = "hash", CatHash
		if s.Complexity == "" {
			s.Complexity = "O(1)"
		}
	}
	return rows
}

// hashSetParser reads HSET, HMSET and HSETNX.
func hashSetParser(name string, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		if len(args)%2 != 0 {
			return notBlocking, WrongArity(name)
		}
		op.Kind, op.Key, op.Flags = machine.HashSet, args[1], flags
		op.Args = append(op.Args, args[2:]...)
		return notBlocking, nil
	}
}

func parseHIncrBy(args [][]byte, op *machine.Op) (int64, error) {
	n, ok := resp.ParseInt(args[3])
	if !ok {
		return notBlocking, resp.ErrNotInteger
	}
	op.Kind, op.Key, op.N[machine.Increment] = machine.HashIncr, args[1], n
	op.Args = append(op.Args, args[2])
	return notBlocking, nil
}

func parseHIncrByFloat(args [][]byte, op *machine.Op) (int64, error) {
	x, err := longdouble.Parse(args[3])
	switch {
	case err != nil:
		return notBlocking, err
	case x.IsInf():
		return notBlocking, errNotHashFloat
	}
	op.Kind, op.Key = machine.HashIncrFloat, args[1]
	op.Args = append(op.Args, args[2], args[3])
	return notBlocking, nil
}
