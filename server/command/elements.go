package command

import (
	"math"
	"strings"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Errors of the expiry commands for hash fields and set members. elements.err fills in the words in
// braces.
const (
	errElementsWord    = "ERR Mandatory argument {KEYWORD} is missing or not at the right position"
	errElementsCount   = "ERR Number of {noun}s must be a positive integer"
	errElementsMatch   = "ERR The `num{noun}s` parameter must match the number of arguments"
	errElementsTwice   = "ERR {KEYWORD} keyword specified multiple times"
	errElementsMissing = "ERR missing {KEYWORD} argument"
	errElementsNone    = "ERR {KEYWORD} requires at least num{noun}s and one {noun} argument"
	errElementsZero    = "ERR Parameter `num{Noun}s` should be greater than 0"
	errElementsInvalid = "ERR invalid number of {noun}s"
	errNoneOrAll       = "ERR Only one of {XX} or {NX} arguments can be specified"
)

// Errors that are the same for fields and members.
const (
	errElementsFew   resp.Error = "ERR wrong number of arguments"
	errElementTime   resp.Error = "ERR invalid expire time, must be >= 0"
	errElementNoTime resp.Error = "ERR missing expire time"
	errTwoConditions resp.Error = "ERR Multiple condition flags specified"
	errSetOneExpiry  resp.Error = "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
	errGetOneExpiry  resp.Error = "ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified"
)

// elements describes a family of expiry commands: for hash fields or for set members. The two
// families differ only in their words and in the kinds of their ops.
type elements struct {
	prefix        string // first letter of the commands
	noun          string // what an element is called
	keyword       string // comes before the number of elements
	since         string // release of Redis that brought the commands
	ifNone, ifAll string // options that add elements only if none of them exists, or if all do
	expire, ttl   machine.Kind
}

// err returns pattern as an error, with its placeholders replaced by the words of e.
func (e *elements) err(pattern string) error {
	words := strings.NewReplacer("{KEYWORD}", e.keyword, "{noun}", e.noun,
		"{Noun}", e.keyword[:1]+e.noun[1:], "{NX}", e.ifNone, "{XX}", e.ifAll)
	return resp.Error(words.Replace(pattern))
}

// grammar returns the syntax of a command's list of elements.
func (e *elements) grammar() string {
	return e.keyword + " num" + e.noun + "s " + e.noun + " [" + e.noun + " ...]"
}

// rows returns the commands that set, read and remove deadlines, followed by the rows in others.
func (e *elements) rows(others []Spec) []Spec {
	plural := e.noun + "s"
	setter := func(name, arg, when string, unitMS int64, relative bool) Spec {
		return Spec{
			Name:    e.prefix + name,
			Arity:   -6,
			Flags:   Write | Fast,
			Since:   e.since,
			Keys:    keyAt(1, KeyRW|KeyUpdate),
			Args:    "key " + arg + " [NX | XX | GT | LT] " + e.grammar(),
			Summary: "Removes " + plural + " " + when + ".",
			Parse:   e.expireParser(e.prefix+name, unitMS, relative),
		}
	}
	getter := func(name, when string, flags machine.Flags) Spec {
		s := Spec{
			Name:    e.prefix + name,
			Arity:   -5,
			Flags:   ReadOnly | Fast,
			Since:   e.since,
			Keys:    keyAt(1, KeyRO|KeyAccess),
			Args:    "key " + e.grammar(),
			Summary: "Tells " + when + " " + plural + " expire: -1 never, -2 no " + e.noun + ".",
			Parse:   e.listParser(e.ttl, flags),
		}
		if flags&machine.TTLAbsolute == 0 {
			s.Tips = []string{"nondeterministic_output"}
		}
		return s
	}
	rows := append([]Spec{
		setter("expire", "seconds", "in some seconds", 1000, true),
		setter("pexpire", "milliseconds", "in some milliseconds", 1, true),
		setter("expireat", "unix-time-seconds", "at a Unix time in seconds", 1000, false),
		setter("pexpireat", "unix-time-milliseconds", "at a Unix time in milliseconds", 1, false),
		getter("ttl", "in how many seconds", 0),
		getter("pttl", "in how many milliseconds", machine.TTLInMS),
		getter("expiretime", "the Unix second at which", machine.TTLAbsolute),
		getter("pexpiretime", "the Unix millisecond at which", machine.TTLAbsolute|machine.TTLInMS),
		{
			Name:    e.prefix + "persist",
			Arity:   -5,
			Flags:   Write | Fast,
			Since:   e.since,
			Keys:    keyAt(1, KeyRW|KeyUpdate),
			Args:    "key " + e.grammar(),
			Summary: "Removes the deadlines of " + plural + ", which then stay.",
			Parse:   e.listParser(e.expire, machine.ElementsPersist),
		},
	}, others...)
	for i := range rows {
		rows[i].Complexity = "O(N) for N " + plural
	}
	return rows
}

// listParser reads a key with its elements and nothing else. The machine checks the type of the key
// before it reports errors in the list.
func (e *elements) listParser(kind machine.Kind, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = kind, args[1], flags
		n, ok := resp.ParseInt(args[3])
		switch {
		case !resp.Is(args[2], e.keyword):
			op.Err = e.err(errElementsWord)
		case !ok || n < 1:
			op.Err = e.err(errElementsCount)
		case n != int64(len(args)-4):
			op.Err = e.err(errElementsMatch)
		default:
			op.Args = append(op.Args, args[4:]...)
		}
		return notBlocking, nil
	}
}

// elementTime reads a deadline of fields or members into op.
func elementTime(text []byte, op *machine.Op, name string, unitMS int64, relative bool) error {
	n, ok := resp.ParseInt(text)
	switch {
	case !ok:
		return resp.ErrNotInteger
	case n < 0:
		return errElementTime
	case n > machine.MaxFieldDeadlineMS/unitMS && (!op.Copied || n > rdb.MaxDeadlineMS/unitMS): // Valkey allows more
		return invalidExpire(name)
	}
	op.N[machine.DeadlineMS] = n * unitMS
	op.Flags |= machine.ElementsAt
	if relative {
		op.Flags |= machine.Relative
	}
	return nil
}

// expireParser reads HEXPIRE, SEXPIRE and related commands. The machine checks the type of the key
// before it reports other errors.
func (e *elements) expireParser(name string, unitMS int64, relative bool) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = e.expire, args[1]
		op.Err = elementTime(args[2], op, name, unitMS, relative)
		if op.Err == nil {
			op.Err = e.expireOptions(ReadArgs(args, 3), op)
		}
		return notBlocking, nil
	}
}

func (e *elements) expireOptions(c ArgReader, op *machine.Op) error {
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
		case c.Keyword(e.keyword, 0):
			switch {
			case len(op.Args) > 0:
				return e.err(errElementsTwice)
			case c.Left() < 2:
				return e.err(errElementsNone)
			}
			if err := e.list(&c, op, 1, errElementsZero); err != nil {
				return err
			}
		default:
			return unknownArgument(c.Next())
		}
	}
	conditions := op.Flags & (machine.ExpireNX | machine.ExpireXX | machine.ExpireGT | machine.ExpireLT)
	switch {
	case len(op.Args) == 0:
		return e.err(errElementsMissing)
	case conditions&(conditions-1) != 0:
		return errTwoConditions
	}
	return nil
}

// list consumes a count and that many elements. The parameter each is the number of arguments per
// element.
func (e *elements) list(c *ArgReader, op *machine.Op, each int64, invalid string) error {
	n, ok := resp.ParseInt(c.Next())
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return e.err(invalid)
	case n*each > int64(c.Left()):
		return errElementsFew
	}
	end := c.at + int(n*each)
	op.Args = append(op.Args, c.args[c.at:end]...)
	c.at = end
	return nil
}

func unknownArgument(word []byte) error {
	return resp.Error("ERR unknown argument: " + string(word)).Safe()
}

// options reads the options of HGETEX, HSETEX and SADDEX, including the list of elements.
func (e *elements) options(c ArgReader, op *machine.Op, name string) error {
	sets := op.Kind != e.expire
	keep, keepWord, onlyOne, each := machine.ElementsPersist, "PERSIST", errGetOneExpiry, int64(1)
	if sets {
		keep, keepWord, onlyOne = machine.ElementsKeepTTL, "KEEPTTL", errSetOneExpiry
	}
	if op.Kind == machine.HashSet {
		each = 2
	}
	for c.More() {
		if c.Keyword(e.keyword, 0) {
			switch {
			case len(op.Args) > 0:
				return e.err(errElementsTwice)
			case !c.More():
				return WrongArity(name)
			}
			if err := e.list(&c, op, each, errElementsInvalid); err != nil {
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
				return errElementNoTime
			}
			if err := elementTime(c.Next(), op, name, unitMS, relative); err != nil {
				return err
			}
		case sets && (resp.Is(word, e.ifAll) || resp.Is(word, e.ifNone)):
			if op.Flags&(machine.ElementsNX|machine.ElementsXX) != 0 {
				return e.err(errNoneOrAll)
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
		return e.err(errElementsMissing)
	}
	return nil
}

// timeWord returns the unit of the deadline that follows an option such as EX, and whether the
// deadline counts from now.
func timeWord(word []byte) (unitMS int64, relative, ok bool) {
	c := ArgReader{args: [][]byte{word, nil}}
	return expiryUnit(&c)
}
