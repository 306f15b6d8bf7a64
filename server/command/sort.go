package command

import (
	"bytes"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

const (
	errSortByMode  resp.Error = "ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
	errSortGetMode resp.Error = "ERR GET option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
)

// sortRows are SORT and SORT_RO.
func sortRows() []Spec {
	const complexity = "O(N+M*log(M)) for N elements, M of them returned; O(N) unsorted"
	const options = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]"
	keys := append(keyAt(1, KeyRO|KeyAccess), KeySpec{
		Step:  1,
		Flags: KeyRO | KeyAccess,
		Find:  func([][]byte) int { return 0 },
		Notes: "BY and GET name keys by the elements that are sorted.",
	})
	rows := []Spec{
		{
			Name:    "sort",
			Arity:   -2,
			Flags:   Write | DenyOOM | MovableKeys,
			Since:   "1.0.0",
			Args:    options + " [STORE destination]",
			Summary: "Sorts the elements of a list or set as numbers, or with ALPHA as text.",
			Keys: append(keys[:2:2], KeySpec{
				Step:  1,
				Flags: KeyOW | KeyUpdate,
				Find:  sortDestination,
				Notes: "STORE can stand anywhere among the options.",
			}),
			Parse: parseSort,
		},
		{
			Name:    "sort_ro",
			Arity:   -2,
			Flags:   ReadOnly | MovableKeys,
			Since:   "7.0.0",
			Args:    options,
			Summary: "Does what SORT does, without STORE.",
			Keys:    keys,
			Parse:   parseSort,
		},
	}
	for i := range rows {
		rows[i].Group, rows[i].Complexity, rows[i].Cats = "generic", complexity, CatSet|CatSortedSet|CatList|CatDangerous
	}
	return rows
}

// sortDestination returns the index of the key after the last STORE, 0 if there is none.
func sortDestination(args [][]byte) (at int) {
	for i := 2; i < len(args); i++ {
		switch {
		case resp.Is(args[i], "LIMIT"):
			i += 2
		case resp.Is(args[i], "GET"), resp.Is(args[i], "BY"):
			i++
		case resp.Is(args[i], "STORE") && i+1 < len(args):
			i++ // the key may be spelled like an option
			at = i
		}
	}
	return at
}

func parseSort(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.N[machine.SortCount] = machine.SortRO, args[1], -1
	if len(args[0]) == len("sort") {
		op.Kind = machine.Sort
	}
	for c := ReadArgs(args, 2); c.More(); {
		switch {
		case c.Keyword("ASC", 0):
			op.Flags &^= machine.SortDesc
		case c.Keyword("DESC", 0):
			op.Flags |= machine.SortDesc
		case c.Keyword("ALPHA", 0):
			op.Flags |= machine.SortAlpha
		case c.Keyword("LIMIT", 2):
			if err := c.limit(&op.N[machine.SortOffset], &op.N[machine.SortCount]); err != nil {
				return notBlocking, err
			}
		case op.Kind == machine.Sort && c.Keyword("STORE", 1):
			op.Flags |= machine.SortStore
			op.SetDestination(c.Next())
		case c.Keyword("BY", 1):
			op.SetSortBy(c.Next())
			if bytes.IndexByte(op.SortBy(), '*') < 0 {
				op.Flags |= machine.SortAsIs // the flag stays set, even if a later BY has a '*'
			}
		case c.Keyword("GET", 1):
			op.Args = append(op.Args, c.Next())
		default:
			return notBlocking, resp.ErrSyntax
		}
	}
	if op.Flags&machine.SortAsIs != 0 {
		op.SetSortBy(nil)
	}
	return notBlocking, nil
}

// sortAcrossSlots returns an error for a SORT whose patterns may name keys outside the slot of the
// sorted key. A cluster with several shards refuses such a SORT.
func sortAcrossSlots(op *machine.Op) error {
	slot := machine.Slot(op.Key)
	if len(op.SortBy()) > 0 && slotOfPattern(op.SortBy()) != slot {
		return errSortByMode
	}
	for _, pattern := range op.Args {
		if slotOfPattern(pattern) != slot {
			return errSortGetMode
		}
	}
	return nil
}

// slotOfPattern returns the slot of all keys that a pattern can match, or -1 if these may be in
// several slots.
func slotOfPattern(pattern []byte) int {
	wild := bytes.IndexAny(pattern, `*?[\`)
	if wild < 0 {
		return machine.Slot(pattern)
	}
	open := bytes.IndexByte(pattern[:wild], '{')
	if open < 0 || bytes.IndexByte(pattern[open+1:wild], '}') <= 0 {
		return -1
	}
	return machine.Slot(pattern[:wild])
}
