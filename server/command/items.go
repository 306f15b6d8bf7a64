package command

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Parts that the commands on lists, hashes, sets and sorted sets share.

const (
	errLongRange      resp.Error = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
	errOnlyHashValues resp.Error = "ERR NOVALUES option can only be used in HSCAN"
)

// long consumes an integer whose negative also fits into 64 bits.
func (c *ArgReader) long() (int64, error) {
	n, err := c.Integer()
	if n == math.MinInt64 {
		return 0, errLongRange
	}
	return n, err
}

// itemsParser reads a key, and the fields or members after it.
func itemsParser(kind machine.Kind, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = kind, args[1], flags
		op.Args = append(op.Args, args[2:]...)
		return notBlocking, nil
	}
}

// randomParser reads HRANDFIELD and ZRANDMEMBER: a count, and a word that asks for values or
// scores. The flag counted is set if a count is given, and the flag more if the word is given.
func randomParser(kind machine.Kind, counted machine.Flags, word string, more machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = kind, args[1]
		if len(args) == 2 {
			return notBlocking, nil
		}
		c := ReadArgs(args, 2)
		n, err := c.long()
		switch {
		case err != nil:
			return notBlocking, err
		case c.Keyword(word, 0):
			op.Flags = more
			if n < -math.MaxInt64/2 || n > math.MaxInt64/2 {
				err = resp.ErrOutOfRange
			}
		}
		if c.More() {
			err = resp.ErrSyntax
		}
		op.N[machine.SampleCount], op.Flags = n, op.Flags|counted
		return notBlocking, err
	}
}

// itemsScanParser reads HSCAN, SSCAN and ZSCAN. The machine checks the type of the key before it
// reports errors in the options. noValues is the flag for NOVALUES, or 0 if the command does not
// accept that option.
func itemsScanParser(kind machine.Kind, noValues machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = kind, args[1]
		at, ok := resp.ParseUint(args[2])
		if !ok {
			return notBlocking, errInvalidCursor
		}
		op.N[machine.ScanCursor], op.N[machine.ScanCount] = int64(at), defaultScanCount
		var pattern []byte
		for c := ReadArgs(args, 3); c.More() && op.Err == nil; {
			switch {
			case c.Keyword("COUNT", 1):
				op.N[machine.ScanCount], op.Err = c.Integer()
				if op.Err == nil && op.N[machine.ScanCount] < 1 {
					op.Err = resp.ErrSyntax
				}
			case c.Keyword("MATCH", 1):
				pattern = c.Next()
			case !c.Keyword("NOVALUES", 0):
				op.Err = resp.ErrSyntax
			case noValues == 0:
				op.Err = errOnlyHashValues
			default:
				op.Flags |= noValues
			}
		}
		op.Args = append(op.Args, pattern)
		return notBlocking, nil
	}
}
