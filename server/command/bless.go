package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// defaultBlessCount is how many keys BLESS SCAN looks at without COUNT.
const defaultBlessCount = 1024

const errBlessCount resp.Error = "ERR value is out of range, value must between 1 and 9223372036854775807"

// blessRows are BLESS and its subcommands. In Redis, BLESS GET and BLESS SCAN lack the readonly
// flag. Here they need the flag to reach a node that has the keys, so they have it as a hidden
// flag.
func blessRows() []Spec {
	const since = "8.12.0"
	rows := []Spec{
		ContainerRow("bless", since, "Keeps the marks with which Redis protects keys from eviction."),
		{
			Name:       "bless|set",
			Arity:      4,
			Flags:      Write | DenyOOM | Fast,
			Cats:       CatDangerous,
			Keys:       keyAt(2, KeyRW),
			Args:       "key NO-EVICT",
			Summary:    "Marks a key as protected; nothing is evicted here in any case.",
			Complexity: "O(log(N)) for N marked keys",
			Parse:      blessParser(0),
		},
		{
			Name:       "bless|clear",
			Arity:      4,
			Flags:      Write | Fast,
			Cats:       CatDangerous,
			Keys:       keyAt(2, KeyRW),
			Args:       "key NO-EVICT",
			Summary:    "Takes the mark from a key.",
			Complexity: "O(log(N)) for N marked keys",
			Parse:      blessParser(machine.BlessClear),
		},
		{
			Name:       "bless|get",
			Arity:      3,
			Flags:      ReadOnly | Fast,
			Hidden:     ReadOnly,
			Cats:       CatKeyspace,
			Keys:       keyAt(2, KeyRO),
			Args:       "key",
			Summary:    "Lists the marks of a key.",
			Complexity: "O(log(N)) for N marked keys",
			Parse:      parseBlessGet,
		},
		{
			Name:       "bless|scan",
			Arity:      -4,
			Flags:      ReadOnly,
			Hidden:     ReadOnly,
			Cats:       CatKeyspace,
			Tips:       []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
			Args:       "cursor NO-EVICT [COUNT count]",
			Summary:    "Lists some marked keys and a cursor, as SCAN does.",
			Complexity: "O(1) a call, O(N) for all N marked keys",
			Parse:      parseBlessScan,
		},
		HelpRow("bless", "generic", since, CatKeyspace),
	}
	for i := range rows {
		rows[i].Group, rows[i].Since = "generic", since
	}
	return rows
}

// blessParser reads BLESS SET and BLESS CLEAR.
func blessParser(flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = machine.Bless, args[2], flags
		if !resp.Is(args[3], "NO-EVICT") {
			return notBlocking, resp.ErrSyntax
		}
		return notBlocking, nil
	}
}

func parseBlessGet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.BlessGet, args[2]
	return notBlocking, nil
}

func parseBlessScan(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Flags = machine.Scan, machine.ScanBlessed
	at, ok := resp.ParseUint(args[2])
	if !ok {
		return notBlocking, errInvalidCursor
	}
	op.N[machine.ScanCursor], op.N[machine.ScanCount] = keyCursor(at), defaultBlessCount
	counted := len(args) == 6 && resp.Is(args[4], "COUNT")
	if !resp.Is(args[3], "NO-EVICT") || len(args) > 4 && !counted {
		return notBlocking, resp.ErrSyntax
	}
	if counted {
		if op.N[machine.ScanCount], ok = resp.ParseInt(args[5]); !ok {
			return notBlocking, resp.ErrNotInteger
		} else if op.N[machine.ScanCount] < 1 {
			return notBlocking, errBlessCount
		}
	}
	return notBlocking, nil
}
