package command

import "github.com/streamd/streamd/server/machine"

// setMembers describes the commands on deadlines of members.
var setMembers = elements{
	prefix: "s", noun: "member", keyword: "MEMBERS", since: "8.12.0", ifNone: "MNX", ifAll: "MXX",
	expire: machine.SExpire, ttl: machine.STTL,
}

// memberExpiryRows are the commands on deadlines of members.
func memberExpiryRows() []Spec {
	return setMembers.rows([]Spec{
		{
			Name:  "saddex",
			Arity: -5,
			Flags: Write | DenyOOM | Fast,
			Since: setMembers.since,
			Keys:  keyAt(1, KeyRW|KeyUpdate),
			Args: "key [MNX | MXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds " +
				"| PXAT unix-time-milliseconds | KEEPTTL] " + setMembers.grammar(),
			Summary: "Adds members that all have the same deadline.",
			Parse:   parseSAddEx,
		},
	})
}

func parseSAddEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.SAddEx, args[1]
	err := setMembers.options(ReadArgs(args, 2), op, "saddex")
	if op.Copied { // the condition held at the source, where expired members did not count
		op.Flags &^= machine.ElementsNX | machine.ElementsXX
	}
	return notBlocking, err
}
