package command

import (
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// hashFields describes the commands on deadlines of fields.
var hashFields = elements{
	prefix: "h", noun: "field", keyword: "FIELDS", since: "7.4.0", ifNone: "FNX", ifAll: "FXX",
	expire: machine.HashExpire, ttl: machine.HashTTL,
}

// fieldExpiryRows are the commands on deadlines of fields.
func fieldExpiryRows() []Spec {
	fields := hashFields.grammar()
	return hashFields.rows([]Spec{
		{
			Name:    "hgetdel",
			Arity:   -5,
			Flags:   Write | Fast,
			Work:    room.Deletions,
			Since:   "8.0.0",
			Keys:    keyAt(1, KeyRW|KeyAccess|KeyDelete),
			Args:    "key " + fields,
			Summary: "Returns the values of fields and removes them.",
			Parse:   hashFields.listParser(machine.HashDel, machine.HashValued),
		},
		{
			Name:    "hgetex",
			Arity:   -5,
			Flags:   Write | Fast,
			Since:   "8.0.0",
			Keys:    noted(keyAt(1, KeyRW|KeyAccess|KeyUpdate), "Deadlines of fields can change."),
			Args:    "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] " + fields,
			Summary: "Returns the values of fields, and changes or removes their deadlines.",
			Parse:   parseHGetEx,
		},
		{
			Name:  "hsetex",
			Arity: -6,
			Flags: Write | DenyOOM | Fast,
			Since: "8.0.0",
			Keys:  keyAt(1, KeyRW|KeyUpdate),
			Args: "key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT " +
				"unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
			Summary: "Sets fields that all have the same deadline.",
			Parse:   parseHSetEx,
		},
	})
}

// parseHGetEx reads HGETEX. The machine checks the type of the key before it reports other errors.
func parseHGetEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.HashExpire, args[1], machine.HashValued
	op.Err = hashFields.options(ReadArgs(args, 2), op, "hgetex")
	return notBlocking, nil
}

func parseHSetEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.HashSet, args[1], machine.HashTold
	return notBlocking, hashFields.options(ReadArgs(args, 2), op, "hsetex")
}
