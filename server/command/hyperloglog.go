package command

import "github.com/streamd/streamd/server/machine"

// hyperLogLogRows are the commands that estimate how many different elements there are.
func hyperLogLogRows() []Spec {
	rows := []Spec{
		{
			Name:       "pfadd",
			Arity:      -2,
			Flags:      Write | DenyOOM | Fast,
			Keys:       keyAt(1, KeyRW|KeyInsert),
			Args:       "key [element [element ...]]",
			Summary:    "Adds elements to a HyperLogLog, and returns 1 if the estimate may have changed.",
			Complexity: "O(N) for N elements",
			Parse:      itemsParser(machine.PFAdd, 0),
		},
		{
			Name:       "pfcount",
			Arity:      -2,
			Flags:      ReadOnly,
			Keys:       noted(keysFrom(1, 1, KeyRW|KeyAccess), "Redis also stores the answer."),
			Args:       "key [key ...]",
			Summary:    "Estimates how many different elements were added to HyperLogLogs.",
			Complexity: "O(N) for N keys",
			Parse:      parseKeys(machine.PFCount),
		},
		{
			Name:       "pfmerge",
			Arity:      -2,
			Flags:      Write | DenyOOM,
			Keys:       append(keyAt(1, KeyRW|KeyAccess|KeyInsert), keysFrom(2, 1, KeyRO|KeyAccess)...),
			Args:       "destkey [sourcekey [sourcekey ...]]",
			Summary:    "Adds the elements of several HyperLogLogs to another one.",
			Complexity: "O(N) for N keys",
			Parse:      itemsParser(machine.PFMerge, 0),
		},
	}
	for i := range rows {
		rows[i].Group, rows[i].Cats, rows[i].Since = "hyperloglog", CatHyperLogLog, "2.8.9"
	}
	return rows
}
