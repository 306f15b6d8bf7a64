package command

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Errors of the commands on deadlines of fields.
const (
	errFieldsWord    resp.Error = "ERR Mandatory argument FIELDS is missing or not at the right position"
	errFieldsCount   resp.Error = "ERR Number of fields must be a positive integer"
	errFieldsMatch   resp.Error = "ERR The `numfields` parameter must match the number of arguments"
	errFieldsTwice   resp.Error = "ERR FIELDS keyword specified multiple times"
	errFieldsMissing resp.Error = "ERR missing FIELDS argument"
	errFieldsNone    resp.Error = "ERR FIELDS requires at least numfields and one field argument"
	errFieldsZero    resp.Error = "ERR Parameter `numFields` should be greater than 0"
	errFieldsInvalid resp.Error = "ERR invalid number of fields"
	errFieldsFew     resp.Error = "ERR wrong number of arguments"
	errFieldTime     resp.Error = "ERR invalid expire time, must be >= 0"
	errFieldNoTime   resp.Error = "ERR missing expire time"
	errTwoConditions resp.Error = "ERR Multiple condition flags specified"
	errFNXOrFXX      resp.Error = "ERR Only one of FXX or FNX arguments can be specified"
	errSetOneExpiry  resp.Error = "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
	errGetOneExpiry  resp.Error = "ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified"
)

// fieldExpiryRows are the commands on deadlines of fields.
func fieldExpiryRows() []Spec {
	const fields = "FIELDS numfields field [field ...]"
	setter := func(name, arg, summary string, unitMS int64, relative bool) Spec {
		return Spec{Name: name, Arity: -6, Flags: Write | Fast, Since: "7.4.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args: "key " + arg + " [NX | XX | GT | LT] " + fields, Summary: summary, Parse: fieldExpireParser(name, unitMS, relative)}
	}
	getter := func(name, summary string, flags machine.Flags) Spec {
		s := Spec{Name: name, Arity: -5, Flags: ReadOnly | Fast, Since: "7.4.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Args: "key " + fields, Summary: summary, Parse: fieldsParser(machine.HashTTL, flags)}
		if flags&machine.TTLAbsolute == 0 {
			s.Tips = []string{"nondeterministic_output"}
		}
		return s
	}
	rows := []Spec{
		setter("hexpire", "seconds", "Removes fields in some seconds.", 1000, true),
		setter("hpexpire", "milliseconds", "Removes fields in some milliseconds.", 1, true),
		setter("hexpireat", "unix-time-seconds", "Removes fields at a Unix time in seconds.", 1000, false),
		setter("hpexpireat", "unix-time-milliseconds", "Removes fields at a Unix time in milliseconds.", 1, false),
		getter("httl", "Tells in how many seconds fields expire: -1 never, -2 no field.", 0),
		getter("hpttl", "Tells in how many milliseconds fields expire: -1 never, -2 no field.", machine.TTLInMS),
		getter("hexpiretime", "Tells the Unix second at which fields expire: -1 never, -2 no field.", machine.TTLAbsolute),
		getter("hpexpiretime", "Tells the Unix millisecond at which fields expire: -1 never, -2 no field.", machine.TTLAbsolute|machine.TTLInMS),
		{Name: "hpersist", Arity: -5, Flags: Write | Fast, Since: "7.4.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args: "key " + fields, Summary: "Removes the deadlines of fields, which then stay.",
			Parse: fieldsParser(machine.HashExpire, machine.ElementsPersist)},
		{Name: "hgetdel", Arity: -5, Flags: Write | Fast, Frees: true, Since: "8.0.0", Keys: keyAt(1, KeyRW|KeyAccess|KeyDelete),
			Args: "key " + fields, Summary: "Returns the values of fields and removes them.",
			Parse: fieldsParser(machine.HashDel, machine.HashValued)},
		{Name: "hgetex", Arity: -5, Flags: Write | Fast, Since: "8.0.0",
			Keys:    noted(keyAt(1, KeyRW|KeyAccess|KeyUpdate), "Deadlines of fields can change."),
			Args:    "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] " + fields,
			Summary: "Returns the values of fields, and changes or removes their deadlines.", Parse: parseHGetEx},
		{Name: "hsetex", Arity: -6, Flags: Write | DenyOOM | Fast, Since: "8.0.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:       "key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
			Summary:    "Sets fields that all have the same deadline.",
			Complexity: "O(N) for N fields", Parse: parseHSetEx},
	}
	for i := range rows {
		if rows[i].Complexity == "" {
			rows[i].Complexity = "O(N) for N fields"
		}
	}
	return rows
}

// fieldsParser reads a key with FIELDS and nothing else. The machine checks the type of the key
// before it reports errors in FIELDS.
func fieldsParser(kind machine.Kind, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = kind, args[1], flags
		n, ok := resp.ParseInt(args[3])
		switch {
		case !resp.Is(args[2], "FIELDS"):
			op.Err = errFieldsWord
		case !ok || n < 1:
			op.Err = errFieldsCount
		case n != int64(len(args)-4):
			op.Err = errFieldsMatch
		default:
			op.Args = append(op.Args, args[4:]...)
		}
		return notBlocking, nil
	}
}

// fieldTime reads a deadline of fields into op.
func fieldTime(text []byte, op *machine.Op, name string, unitMS int64, relative bool) error {
	n, ok := resp.ParseInt(text)
	switch {
	case !ok:
		return resp.ErrNotInteger
	case n < 0:
		return errFieldTime
	case n > machine.MaxFieldDeadlineMS/unitMS:
		return invalidExpire(name)
	}
	op.N[0] = n * unitMS
	op.Flags |= machine.ElementsAt
	if relative {
		op.Flags |= machine.Relative
	}
	return nil
}

// fieldExpireParser reads HEXPIRE and related commands. The machine checks the type of the key
// before it reports other errors.
func fieldExpireParser(name string, unitMS int64, relative bool) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = machine.HashExpire, args[1]
		if op.Err = fieldTime(args[2], op, name, unitMS, relative); op.Err == nil {
			op.Err = fieldExpireOptions(ReadArgs(args, 3), op)
		}
		return notBlocking, nil
	}
}

func fieldExpireOptions(c ArgReader, op *machine.Op) error {
	for c.More() {
		switch {
		case c.Keyword("NX", 0):
			op.Flags |= machine.ExpireNX
		case c.Keyword("XX", 0):
			op.Flags |= machine.ExpireXX
		case c.Keyword("GT", 0):
			op.Flags |= machine.ExpireGT
		case c.Keyword("LT", 0):
			op.Flags |= machine.ExpireLT
		case c.Keyword("FIELDS", 0):
			switch {
			case len(op.Args) > 0:
				return errFieldsTwice
			case c.Left() < 2:
				return errFieldsNone
			}
			if err := c.fields(op, 1, errFieldsZero); err != nil {
				return err
			}
		default:
			return unknownArgument(c.Next())
		}
	}
	conditions := op.Flags & (machine.ExpireNX | machine.ExpireXX | machine.ExpireGT | machine.ExpireLT)
	switch {
	case len(op.Args) == 0:
		return errFieldsMissing
	case conditions&(conditions-1) != 0:
		return errTwoConditions
	}
	return nil
}

// fields consumes numfields and that many fields, each followed by each-1 values.
func (c *ArgReader) fields(op *machine.Op, each int64, invalid resp.Error) error {
	n, ok := resp.ParseInt(c.Next())
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return invalid
	case n*each > int64(c.Left()):
		return errFieldsFew
	}
	end := c.at + int(n*each)
	op.Args = append(op.Args, c.args[c.at:end]...)
	c.at = end
	return nil
}

func unknownArgument(word []byte) error {
	return resp.Error("ERR unknown argument: " + string(word)).Safe()
}

// parseHGetEx reads HGETEX. The machine checks the type of the key before it reports other errors.
func parseHGetEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.HashExpire, args[1], machine.HashValued
	op.Err = fieldOptions(ReadArgs(args, 2), op, "hgetex")
	return notBlocking, nil
}

func parseHSetEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.HashSet, args[1], machine.HashTold
	return notBlocking, fieldOptions(ReadArgs(args, 2), op, "hsetex")
}

// fieldOptions reads the options of HGETEX and HSETEX, including FIELDS.
func fieldOptions(c ArgReader, op *machine.Op, name string) error {
	sets := op.Kind == machine.HashSet
	keep, keepWord, onlyOne, each := machine.ElementsPersist, "PERSIST", errGetOneExpiry, int64(1)
	if sets {
		keep, keepWord, onlyOne, each = machine.ElementsKeepTTL, "KEEPTTL", errSetOneExpiry, 2
	}
	for c.More() {
		if c.Keyword("FIELDS", 0) {
			switch {
			case len(op.Args) > 0:
				return errFieldsTwice
			case !c.More():
				return WrongArity(name)
			}
			if err := c.fields(op, each, errFieldsInvalid); err != nil {
				return err
			}
			continue
		}
		word := c.Next()
		unitMS, relative, isTime := timeWord(word)
		switch {
		case isTime || resp.Is(word, keepWord):
			if op.Flags&(machine.ElementsAt|keep) != 0 {
				return onlyOne
			}
			if !isTime {
				op.Flags |= keep
				continue
			}
			if !c.More() {
				return errFieldNoTime
			}
			if err := fieldTime(c.Next(), op, name, unitMS, relative); err != nil {
				return err
			}
		case sets && (resp.Is(word, "FXX") || resp.Is(word, "FNX")):
			if op.Flags&(machine.ElementsNX|machine.ElementsXX) != 0 {
				return errFNXOrFXX
			}
			op.Flags |= machine.ElementsXX
			if word[1]|0x20 == 'n' {
				op.Flags ^= machine.ElementsXX | machine.ElementsNX
			}
		default:
			return unknownArgument(word)
		}
	}
	if len(op.Args) == 0 {
		return errFieldsMissing
	}
	return nil
}

// timeWord returns the unit of the deadline that follows an option such as EX, and whether the
// deadline counts from now.
func timeWord(word []byte) (unitMS int64, relative, ok bool) {
	c := ArgReader{args: [][]byte{word, nil}}
	return expiryUnit(&c)
}
