package command

import "github.com/streamd/streamd/server/machine"

// xdamagedRows are the commands for entries whose files cannot be read.
func xdamagedRows() []Spec {
	rows := []Spec{
		ContainerRow("xdamaged", "", "Shows and deletes entries whose files are damaged."),
		{
			Name:       "xdamaged|list",
			Arity:      3,
			Flags:      ReadOnly,
			Traits:     Remedy,
			Cats:       CatStream,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Args:       "key",
			Summary:    "Lists the entries of a stream that this node cannot read from disk.",
			Complexity: "O(N) for N bundles",
			Parse:      xdamagedParser(machine.XDamagedList),
		},
		{
			Name:       "xdamaged|drop",
			Arity:      3,
			Flags:      Write,
			Traits:     Remedy,
			Cats:       CatAdmin | CatDangerous,
			Keys:       keyAt(2, KeyRW|KeyDelete),
			Args:       "key",
			Summary:    "Deletes the entries of XDAMAGED LIST, and counts them as lost.",
			Complexity: "O(N) for N bundles",
			Parse:      xdamagedParser(machine.XDamagedDrop),
			Audit:      &Audit{Changes: func([][]byte) bool { return true }},
		},
		HelpRow("xdamaged", "stream", "", CatStream),
	}
	for i := range rows {
		rows[i].Group, rows[i].Since = "stream", sinceDisk
	}
	return rows
}

func xdamagedParser(kind machine.Kind) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = kind, args[2]
		return notBlocking, nil
	}
}
