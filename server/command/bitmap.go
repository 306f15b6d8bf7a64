package command

import (
	"fmt"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/bitmap"
)

// Errors of the commands on bits.
const (
	errBit       resp.Error = "ERR bit is not an integer or out of range"
	errFind      resp.Error = "ERR The bit argument must be 1 or 0."
	errNot       resp.Error = "ERR BITOP NOT must be called with a single source key."
	errFieldsGet resp.Error = "ERR BITFIELD_RO only supports the GET subcommand"
)

// bitmapRows are the commands on the bits of strings.
func bitmapRows() []Spec {
	const perByte = "O(N) for N bytes"
	const perField = "O(1) for each integer"
	rows := []Spec{
		{
			Name:       "setbit",
			Arity:      4,
			Flags:      Write | DenyOOM,
			Since:      "2.2.0",
			Keys:       keyAt(1, KeyRW|KeyAccess|KeyUpdate),
			Args:       "key offset value",
			Summary:    "Sets a bit of a string to 0 or 1, and returns what it was.",
			Complexity: "O(1)",
			Parse:      parseSetBit,
		},
		{
			Name:       "getbit",
			Arity:      3,
			Flags:      ReadOnly | Fast,
			Since:      "2.2.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key offset",
			Summary:    "Returns a bit of a string; behind its end all are 0.",
			Complexity: "O(1)",
			Parse:      parseGetBit,
		},
		{
			Name:       "bitcount",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "2.6.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key [start end [BYTE | BIT]]",
			Summary:    "Counts the bits of a string that are 1.",
			Complexity: perByte,
			Parse:      parseBitCount,
		},
		{
			Name:       "bitpos",
			Arity:      -3,
			Flags:      ReadOnly,
			Since:      "2.8.7",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key bit [start [end [BYTE | BIT]]]",
			Summary:    "Finds the first bit of a string that is 0 or 1.",
			Complexity: perByte,
			Parse:      parseBitPos,
		},
		{
			Name:       "bitop",
			Arity:      -4,
			Flags:      Write | DenyOOM,
			Since:      "2.6.0",
			Keys:       append(keyAt(2, KeyOW|KeyUpdate), keysFrom(3, 1, KeyRO|KeyAccess)...),
			Args:       "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
			Summary:    "Combines strings bit by bit, and stores the result.",
			Complexity: perByte,
			Parse:      parseBitOp,
		},
		{
			Name:  "bitfield",
			Arity: -2,
			Flags: Write | DenyOOM,
			Since: "3.2.0",
			Keys:  noted(keyAt(1, KeyRW|KeyAccess|KeyUpdate|KeyVariable), "GET only reads."),
			Args: "key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value " +
				"| INCRBY encoding offset increment> [GET encoding offset | [OVERFLOW <WRAP | SAT " +
				"| FAIL>] <SET encoding offset value | INCRBY encoding offset increment> ...]]",
			Summary:    "Reads and changes integers of any number of bits within a string.",
			Complexity: perField,
			Parse:      parseBitField,
		},
		{
			Name:       "bitfield_ro",
			Arity:      -2,
			Flags:      ReadOnly | Fast,
			Since:      "6.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key [GET encoding offset [GET encoding offset ...]]",
			Summary:    "Reads integers of any number of bits within a string.",
			Complexity: perField,
			Parse:      parseBitFieldRO,
		},
	}
	for i := range rows {
		rows[i].Group, rows[i].Cats = "bitmap", CatBitmap
	}
	return rows
}

func parseSetBit(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.SetBit, args[1]
	if op.N[machine.BitOffset], err = bitmap.ParsePlace(args[2]); err != nil {
		return notBlocking, err
	}
	bit, ok := resp.ParseInt(args[3])
	if !ok || bit != 0 && bit != 1 {
		return notBlocking, errBit
	}
	op.N[machine.BitValue] = bit
	return notBlocking, nil
}

func parseGetBit(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.GetBit, args[1]
	op.N[machine.BitOffset], err = bitmap.ParsePlace(args[2])
	return notBlocking, err
}

func parseBitCount(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.BitCount, args[1]
	switch len(args) {
	case 2:
		return notBlocking, nil
	case 4, 5:
	default:
		return notBlocking, resp.ErrSyntax
	}
	c := ReadArgs(args, 2)
	if op.N[machine.RangeFirst], err = c.Integer(); err != nil {
		return notBlocking, err
	}
	if op.N[machine.RangeLast], err = c.Integer(); err != nil {
		return notBlocking, err
	}
	op.Flags |= machine.BitsEnd
	return notBlocking, c.bitUnit(op)
}

func parseBitPos(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.BitPos, args[1]
	c := ReadArgs(args, 2)
	if op.N[machine.BitSought], err = c.Integer(); err != nil {
		return notBlocking, err
	}
	if op.N[machine.BitSought] != 0 && op.N[machine.BitSought] != 1 {
		return notBlocking, errFind
	}
	if len(args) > 6 {
		return notBlocking, resp.ErrSyntax
	}
	if c.More() {
		if op.N[machine.RangeFirst], err = c.Integer(); err != nil {
			return notBlocking, err
		}
	}
	if !c.More() {
		return notBlocking, nil
	}
	end := c.Next()
	if err := c.bitUnit(op); err != nil { // Redis checks the unit before the end
		return notBlocking, err
	}
	n, ok := resp.ParseInt(end)
	if !ok {
		return notBlocking, resp.ErrNotInteger
	}
	op.N[machine.RangeLast] = n
	op.Flags |= machine.BitsEnd
	return notBlocking, nil
}

// bitUnit reads BYTE or BIT, if an argument is left.
func (c *ArgReader) bitUnit(op *machine.Op) error {
	switch {
	case !c.More(), c.Keyword("BYTE", 0):
		return nil
	case c.Keyword("BIT", 0):
		op.Flags |= machine.BitsNotBytes
		return nil
	}
	return resp.ErrSyntax
}

func parseBitOp(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.BitOp, args[2]
	op.Args = append(op.Args, args[3:]...)
	for _, how := range bitmap.Operations() {
		switch {
		case !resp.Is(args[1], how.String()):
		case how.Takes(len(op.Args)):
			op.N[machine.BitOperation] = int64(how)
			return notBlocking, nil
		case how == bitmap.Not:
			return notBlocking, errNot
		default:
			return notBlocking, resp.Error(fmt.Sprintf("ERR BITOP %v must be called with at least two source keys.", how))
		}
	}
	return notBlocking, resp.ErrSyntax
}

// parseBitField reads BITFIELD. A BITFIELD with only GET operations changes nothing, so it is a
// query.
func parseBitField(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.BitFieldGet, args[1]
	op.Args = append(op.Args, args[2:]...)
	fields := bitmap.ReadFields(op.Args)
	f, more, err := fields.Next()
	for ; more; f, more, err = fields.Next() {
		if f.Writes {
			op.Kind = machine.BitField
		}
	}
	return notBlocking, err
}

func parseBitFieldRO(args [][]byte, op *machine.Op) (int64, error) {
	blockMS, err := parseBitField(args, op)
	if err == nil && op.Kind == machine.BitField {
		err = errFieldsGet
	}
	return blockMS, err
}
