package command

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Errors of the string commands.
const (
	errDecrement resp.Error = "ERR decrement would overflow"
	errOffset    resp.Error = "ERR offset is out of range"
	errCondition resp.Error = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	errNumKeys   resp.Error = "ERR invalid numkeys value"
	errLCSBoth   resp.Error = "ERR If you want both the length and indexes, please just use IDX."
	errPairs     resp.Error = "ERR wrong number of key-value pairs"
)

// multiShard tells cluster proxies to split a command by its keys.
const multiShard = "request_policy:multi_shard"

// stringRows are the commands on strings.
func stringRows() []Spec {
	rows := []Spec{
		{Name: "set", Arity: -3, Flags: Write | DenyOOM, Since: "1.0.0",
			Keys:    noted(keyAt(1, KeyRW|KeyAccess|KeyUpdate|KeyVariable), "GET reads the old value, too."),
			Args:    "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
			Summary: "Replaces any value of a key with a string, and clears its TTL unless KEEPTTL is given.",
			Parse:   parseSet},
		{Name: "setnx", Arity: 3, Flags: Write | DenyOOM | Fast, Since: "1.0.0", Keys: keyAt(1, KeyOW|KeyInsert),
			Args: "key value", Summary: "Sets a string unless the key exists.",
			Parse: parseSetNX},
		{Name: "setex", Arity: 4, Flags: Write | DenyOOM, Since: "2.0.0", Keys: keyAt(1, KeyOW|KeyUpdate),
			Args:    "key seconds value",
			Summary: "Sets a string that expires in some seconds.",
			Parse:   setExParser("setex", 1000)},
		{Name: "psetex", Arity: 4, Flags: Write | DenyOOM, Since: "2.6.0", Keys: keyAt(1, KeyOW|KeyUpdate),
			Args:    "key milliseconds value",
			Summary: "Sets a string that expires in some milliseconds.",
			Parse:   setExParser("psetex", 1)},
		{Name: "get", Arity: 2, Flags: ReadOnly | Fast, Since: "1.0.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Args: "key", Summary: "Returns a string, nil if there is none.", Parse: parseKey(machine.Get)},
		{Name: "getdel", Arity: 2, Flags: Write | Fast, Work: room.Deletions, Since: "6.2.0", Keys: keyAt(1, KeyRW|KeyAccess|KeyDelete),
			Args: "key", Summary: "Returns a string and deletes it.", Parse: parseKey(machine.GetDel)},
		{Name: "delex", Arity: -2, Flags: Write | Fast, Work: room.Deletions, Since: "8.4.0", Keys: keyAt(1, KeyRW|KeyDelete|KeyVariable),
			Args:       "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
			Summary:    "Deletes a string if its value, or the digest of it, meets a condition.",
			Complexity: "O(N) for N bytes compared or digested", Parse: parseDelEx},
		{Name: "digest", Arity: 2, Flags: ReadOnly | Fast, Since: "8.4.0", Keys: keyAt(1, KeyRO|KeyAccess), Args: "key",
			Summary:    "Computes the XXH3 digest of a string, which IFDEQ and IFDNE compare.",
			Complexity: "O(N) for N bytes", Parse: parseKey(machine.DigestValue)},
		{Name: "getex", Arity: -2, Flags: Write | Fast, Since: "6.2.0",
			Keys:    noted(keyAt(1, KeyRW|KeyAccess|KeyUpdate), "The deadline can change."),
			Args:    "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
			Summary: "Returns a string, and changes or removes its deadline.", Parse: parseGetEx},
		{Name: "getset", Arity: 3, Flags: Write | DenyOOM | Fast, Since: "1.0.0", Keys: keyAt(1, KeyRW|KeyAccess|KeyUpdate),
			Args: "key value", Summary: "Sets a string and returns the old one, as SET with GET does.",
			Parse: parseGetSet},
		{Name: "mget", Arity: -2, Flags: ReadOnly | Fast, Since: "1.0.0", Keys: keysFrom(1, 1, KeyRO|KeyAccess),
			Tips: []string{multiShard}, Args: "key [key ...]",
			Summary:    "Returns several strings, nil for those that are missing.",
			Complexity: "O(N) for N keys", Parse: parseKeys(machine.MGet)},
		{Name: "mset", Arity: -3, Flags: Write | DenyOOM, Since: "1.0.1", Keys: keysFrom(1, 2, KeyOW|KeyUpdate),
			Tips: []string{multiShard, "response_policy:all_succeeded"}, Args: "key value [key value ...]",
			Summary:    "Sets several strings at once.",
			Complexity: "O(N) for N keys", Parse: msetParser("mset", 0)},
		{Name: "msetnx", Arity: -3, Flags: Write | DenyOOM, Since: "1.0.1", Keys: keysFrom(1, 2, KeyOW|KeyInsert),
			Args:       "key value [key value ...]",
			Summary:    "Sets several strings at once, or none if one of the keys exists.",
			Complexity: "O(N) for N keys", Parse: msetParser("msetnx", machine.SetNX|machine.SetReplyInt)},
		{Name: "msetex", Arity: -4, Flags: Write | DenyOOM | MovableKeys, Since: "8.4.0",
			Keys:       []KeySpec{{Index: 1, Counted: true, Step: 2, Flags: KeyOW | KeyUpdate}},
			Tips:       []string{multiShard, "response_policy:all_succeeded"},
			Args:       "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
			Summary:    "Sets several strings at once, all with the same deadline.",
			Complexity: "O(N) for N keys", Parse: parseMSetEx},
		{Name: "append", Arity: 3, Flags: Write | DenyOOM | Fast, Since: "2.0.0", Keys: keyAt(1, KeyRW|KeyInsert),
			Args: "key value", Summary: "Adds bytes to the end of a string; a missing key counts as empty.",
			Complexity: "O(N) for N bytes added",
			Parse:      parseAppend},
		{Name: "lcs", Arity: -3, Flags: ReadOnly, Since: "7.0.0", Keys: []KeySpec{{Index: 1, Last: 1, Step: 1, Flags: KeyRO | KeyAccess}},
			Args:       "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
			Summary:    "Finds the longest sequence of bytes that two strings have in common, with gaps.",
			Complexity: "O(N*M) for N and M bytes", Parse: parseLCS},
		{Name: "strlen", Arity: 2, Flags: ReadOnly | Fast, Since: "2.2.0", Keys: keyAt(1, KeyRO),
			Args: "key", Summary: "Counts the bytes of a string.", Parse: parseKey(machine.StrLen)},
	}
	rows = append(rows, numberRows()...)
	rows = append(rows, substringRows()...)
	for i := range rows {
		s := &rows[i]
		s.Group, s.Cats = "string", s.Cats|CatString
		if s.Complexity == "" {
			s.Complexity = "O(1)"
		}
	}
	return rows
}

// numberRows are the commands on strings that hold a number.
func numberRows() []Spec {
	counter := func(name string, arity int, args, summary string, parse func([][]byte, *machine.Op) (int64, error)) Spec {
		return Spec{Name: name, Arity: arity, Flags: Write | DenyOOM | Fast, Since: "1.0.0",
			Keys: keyAt(1, KeyRW|KeyAccess|KeyUpdate), Args: args, Summary: summary, Parse: parse}
	}
	rows := []Spec{
		counter("incr", 2, "key", "Adds 1 to an integer; a missing key counts as 0.", incrParser(1)),
		counter("incrby", 3, "key increment", "Adds to an integer; a missing key counts as 0.", parseIncrBy),
		counter("decr", 2, "key", "Subtracts 1 from an integer; a missing key counts as 0.", incrParser(-1)),
		counter("decrby", 3, "key decrement", "Subtracts from an integer; a missing key counts as 0.", parseDecrBy),
		counter("incrbyfloat", 3, "key increment", "Adds a decimal number; a missing key counts as 0.", parseIncrByFloat),
	}
	rows[len(rows)-1].Since = "2.6.0"
	ex := counter("increx", -2, "key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
		"Adds to a number within bounds, and sets when it expires.", parseIncrEx)
	ex.Since = "8.8.0"
	return append(rows, ex)
}

// substringRows are the commands on parts of strings.
func substringRows() []Spec {
	return []Spec{
		{Name: "getrange", Arity: 4, Flags: ReadOnly, Since: "2.4.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Args: "key start end", Summary: "Returns a part of a string; negative offsets count from its end.",
			Complexity: "O(N) for N bytes returned",
			Parse:      parseGetRange},
		{Name: "substr", Arity: 4, Flags: ReadOnly, Since: "1.0.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Args: "key start end", Summary: "Does what GETRANGE does, whose older name it is.",
			Complexity: "O(N) for N bytes returned",
			Parse:      parseGetRange},
		{Name: "setrange", Arity: 4, Flags: Write | DenyOOM, Since: "2.2.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:       "key offset value",
			Summary:    "Overwrites a string from an offset on, and fills a gap with zero bytes.",
			Complexity: "O(N) for N bytes",
			Parse:      parseSetRange},
	}
}

// parser is the type of Spec.Parse.
type parser = func(args [][]byte, op *machine.Op) (blockMS int64, err error)

// parseKey reads a single key.
func parseKey(kind machine.Kind) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = kind, args[1]
		return notBlocking, nil
	}
}

// parseKeys reads a list of keys.
func parseKeys(kind machine.Kind) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind = kind
		op.Args = append(op.Args, args[1:]...)
		return notBlocking, nil
	}
}

// expiryUnit reads the name of an expiry option: how many milliseconds its unit has, and whether it counts from now.
func expiryUnit(c *ArgReader) (ms int64, relative, ok bool) {
	switch {
	case c.Keyword("EX", 1):
		return 1000, true, true
	case c.Keyword("PX", 1):
		return 1, true, true
	case c.Keyword("EXAT", 1):
		return 1000, false, true
	case c.Keyword("PXAT", 1):
		return 1, false, true
	}
	return 0, false, false
}

// expiry is the deadline that SET, SETEX and GETEX ask for; none while text is nil.
type expiry struct {
	text     []byte
	unitMS   int64
	relative bool
}

// option consumes an expiry option, which may be repeated but not joined by another.
func (e *expiry) option(c *ArgReader) (bool, error) {
	unitMS, relative, ok := expiryUnit(c)
	if !ok {
		return false, nil
	}
	if e.text != nil && (e.unitMS != unitMS || e.relative != relative) {
		return true, resp.ErrSyntax
	}
	*e = expiry{c.Next(), unitMS, relative}
	return true, nil
}

// resolve puts the deadline, which must be after the epoch, into op.
func (e *expiry) resolve(op *machine.Op, name string) error {
	n, ok := resp.ParseInt(e.text)
	if !ok {
		return resp.ErrNotInteger
	}
	if n <= 0 || n > math.MaxInt64/e.unitMS {
		return invalidExpire(name)
	}
	op.N[machine.DeadlineMS] = n * e.unitMS
	if e.relative {
		op.Flags |= machine.Relative
	}
	return nil
}

// Conditions exclude each other.
const (
	keyConditions   = machine.SetNX | machine.SetXX
	valueConditions = machine.IfEq | machine.IfNe | machine.IfDeq | machine.IfDne
)

func parseSet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.Set, args[1]
	op.Args = append(op.Args, args[2])
	return notBlocking, parseSetOptions(ReadArgs(args, 3), op, "set")
}

// parseSetOptions reads the options of SET, or those that MSETEX has of them.
func parseSetOptions(c ArgReader, op *machine.Op, name string) error {
	single := op.Kind == machine.Set
	var expires expiry
	var compare []byte
	for c.More() {
		if single && c.Keyword("GET", 0) {
			op.Flags |= machine.SetGet
			continue
		}
		flag := keyCondition(&c)
		if flag == 0 && single {
			if flag = valueCondition(&c); flag != 0 {
				compare = c.Next()
			}
		}
		if flag != 0 {
			if op.Flags&(keyConditions|valueConditions)&^flag != 0 {
				return resp.ErrSyntax
			}
			op.Flags |= flag
			continue
		}
		if expires.text == nil && c.Keyword("KEEPTTL", 0) {
			op.Flags |= machine.SetKeepTTL
			continue
		}
		ok, err := expires.option(&c)
		if err != nil || !ok || op.Flags&machine.SetKeepTTL != 0 {
			return resp.ErrSyntax
		}
	}
	if op.Flags&valueConditions != 0 {
		op.Args = append(op.Args, compare)
	}
	if expires.text != nil {
		return expires.resolve(op, name)
	}
	return nil
}

// keyCondition consumes a condition that asks whether a key is there, 0 if there is none.
func keyCondition(c *ArgReader) machine.Flags {
	switch {
	case c.Keyword("NX", 0):
		return machine.SetNX
	case c.Keyword("XX", 0):
		return machine.SetXX
	}
	return 0
}

// valueCondition consumes the name of a condition with which a value or digest is compared, 0 if there is none.
func valueCondition(c *ArgReader) machine.Flags {
	switch {
	case c.Keyword("IFEQ", 1):
		return machine.IfEq
	case c.Keyword("IFNE", 1):
		return machine.IfNe
	case c.Keyword("IFDEQ", 1):
		return machine.IfDeq
	case c.Keyword("IFDNE", 1):
		return machine.IfDne
	}
	return 0
}

// parseDelEx reads DELEX, which looks at the key before it judges the condition.
func parseDelEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.DelEx, args[1]
	switch len(args) {
	case 2:
		return notBlocking, nil
	case 4:
	default:
		return notBlocking, WrongArity("delex")
	}
	c := ReadArgs(args, 2)
	if op.Flags = valueCondition(&c); op.Flags == 0 {
		op.Err = errCondition
		return notBlocking, nil
	}
	op.Args = append(op.Args, args[3])
	return notBlocking, nil
}

func parseSetNX(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.Set, args[1], machine.SetNX|machine.SetReplyInt
	op.Args = append(op.Args, args[2])
	return notBlocking, nil
}

// setExParser reads SETEX and PSETEX.
func setExParser(name string, unitMS int64) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = machine.Set, args[1]
		op.Args = append(op.Args, args[3])
		expires := expiry{args[2], unitMS, true}
		return notBlocking, expires.resolve(op, name)
	}
}

func parseGetSet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.Set, args[1], machine.SetGet
	op.Args = append(op.Args, args[2])
	return notBlocking, nil
}

func parseGetEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.GetEx, args[1]
	var expires expiry
	for c := ReadArgs(args, 2); c.More(); {
		if expires.text == nil && c.Keyword("PERSIST", 0) {
			op.Flags |= machine.GetExPersist
			continue
		}
		ok, err := expires.option(&c)
		if err != nil || !ok || op.Flags&machine.GetExPersist != 0 {
			return notBlocking, resp.ErrSyntax
		}
	}
	if expires.text == nil {
		return notBlocking, nil
	}
	op.Flags |= machine.GetExExpire
	op.Err = expires.resolve(op, "getex")
	return notBlocking, nil
}

// msetParser reads MSET and MSETNX.
func msetParser(name string, flags machine.Flags) parser {
	odd := WrongArity(name)
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Flags = machine.MSet, flags
		if len(args)%2 == 0 {
			return notBlocking, odd
		}
		op.Args = append(op.Args, args[1:]...)
		return notBlocking, nil
	}
}

func parseMSetEx(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Flags = machine.MSet, machine.SetReplyInt
	n, ok := resp.ParseInt(args[1])
	if !ok || n < 1 || n > math.MaxInt32 {
		return notBlocking, errNumKeys
	}
	pairs := 2 * int(n)
	if len(args) < 2+pairs {
		return notBlocking, errPairs
	}
	op.Args = append(op.Args, args[2:2+pairs]...)
	return notBlocking, parseSetOptions(ReadArgs(args, 2+pairs), op, "msetex")
}

// parseLCS reads LCS, which looks at the keys before it judges the options.
func parseLCS(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind = machine.LCS
	op.Args = append(op.Args, args[1:3]...)
	for c := ReadArgs(args, 3); c.More(); {
		switch {
		case c.Keyword("IDX", 0):
			op.Flags |= machine.LCSIndexes
		case c.Keyword("LEN", 0):
			op.Flags |= machine.LCSLen
		case c.Keyword("WITHMATCHLEN", 0):
			op.Flags |= machine.LCSLengths
		case c.Keyword("MINMATCHLEN", 1):
			op.N[machine.LCSMinMatch], op.Err = c.Integer()
		default:
			op.Err = resp.ErrSyntax
		}
		if op.Err != nil {
			return notBlocking, nil
		}
	}
	if op.Flags&machine.LCSLen != 0 && op.Flags&machine.LCSIndexes != 0 {
		op.Err = errLCSBoth
	}
	return notBlocking, nil
}

func parseAppend(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.Append, args[1]
	op.Args = append(op.Args, args[2])
	return notBlocking, nil
}

// incrParser reads INCR and DECR.
func incrParser(by int64) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.N[machine.Increment] = machine.IncrBy, args[1], by
		return notBlocking, nil
	}
}

func parseIncrBy(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.IncrBy, args[1]
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return notBlocking, resp.ErrNotInteger
	}
	op.N[machine.Increment] = by
	return notBlocking, nil
}

func parseDecrBy(args [][]byte, op *machine.Op) (int64, error) {
	if _, err := parseIncrBy(args, op); err != nil {
		return notBlocking, err
	}
	if op.N[machine.Increment] == math.MinInt64 {
		return notBlocking, errDecrement
	}
	op.N[machine.Increment] = -op.N[machine.Increment]
	return notBlocking, nil
}

// parseIncrByFloat leaves the increment as text: whether it is a number is asked after the type of the key.
func parseIncrByFloat(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.IncrByFloat, args[1]
	op.Args = append(op.Args, args[2])
	return notBlocking, nil
}

func parseGetRange(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.GetRange, args[1]
	start, ok := resp.ParseInt(args[2])
	end, ok2 := resp.ParseInt(args[3])
	if !ok || !ok2 {
		return notBlocking, resp.ErrNotInteger
	}
	op.N[machine.RangeFirst], op.N[machine.RangeLast] = start, end
	return notBlocking, nil
}

func parseSetRange(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.SetRange, args[1]
	offset, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return notBlocking, resp.ErrNotInteger
	case offset < 0:
		return notBlocking, errOffset
	}
	op.N[machine.ByteOffset] = offset
	op.Args = append(op.Args, args[3])
	return notBlocking, nil
}
