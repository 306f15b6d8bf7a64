package command

import (
	"bytes"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Errors of RESTORE.
const (
	errIdleTime   resp.Error = "ERR Invalid IDLETIME value, must be >= 0"
	errFrequency  resp.Error = "ERR Invalid FREQ value, must be >= 0 and <= 255"
	errRestoreTTL resp.Error = "ERR Invalid TTL value, must be >= 0"
)

// keyspaceRows are the commands on keys of any type.
func keyspaceRows() []Spec {
	perKey := "O(N) for N keys"
	sum := []string{multiShard, "response_policy:agg_sum"}
	rows := []Spec{
		{Name: "del", Arity: -2, Flags: Write, Traits: Remedy, Work: room.Deletions,
			Since: "1.0.0", Keys: keysFrom(1, 1, KeyRM|KeyDelete), Tips: sum,
			Args: "key [key ...]", Summary: "Deletes keys, and answers how many there were.",
			Complexity: "O(N) for N keys", Parse: parseKeys(machine.Del)},
		{Name: "unlink", Arity: -2, Flags: Write | Fast, Traits: Remedy, Work: room.Deletions,
			Since: "4.0.0", Keys: keysFrom(1, 1, KeyRM|KeyDelete), Tips: sum,
			Args: "key [key ...]", Summary: "Does what DEL does.",
			Complexity: "O(N) for N keys", Parse: parseKeys(machine.Del)},
		{Name: "exists", Arity: -2, Flags: ReadOnly | Fast, Traits: Remedy, Since: "1.0.0", Keys: keysFrom(1, 1, KeyRO), Tips: sum,
			Args: "key [key ...]", Summary: "Counts the keys that exist; one that is named twice counts twice.", Complexity: perKey,
			Parse: parseKeys(machine.Exists)},
		{Name: "touch", Arity: -2, Flags: ReadOnly | Fast, Since: "3.2.1", Keys: keysFrom(1, 1, KeyRO), Tips: sum,
			Args:       "key [key ...]",
			Summary:    "Counts the keys that exist, and notes that they were used.",
			Complexity: perKey, Parse: parseKeys(machine.Touch)},
		{Name: "type", Arity: 2, Flags: ReadOnly | Fast, Traits: Remedy, Since: "1.0.0", Keys: keyAt(1, KeyRO),
			Args: "key", Summary: "Names the type of a value, or \"none\".", Parse: parseKey(machine.Type)},
		{Name: "keys", Arity: 2, Flags: ReadOnly, Cats: CatDangerous, Since: "1.0.0",
			Tips: []string{"request_policy:all_shards", "nondeterministic_output_order"},
			Args: "pattern", Summary: "Lists all keys that match; SCAN does so in small steps.",
			Complexity: "O(N) for N keys in the database",
			Parse:      parseKeysPattern},
		{Name: "scan", Arity: -2, Flags: ReadOnly, Since: "2.8.0",
			Tips: []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
			Args: "cursor [MATCH pattern] [COUNT count] [TYPE type]", Summary: "Lists some keys and a cursor, with which to go on until it is 0.",
			Complexity: "O(1) a call, O(N) for all N elements",
			Parse:      parseScan},
		{Name: "randomkey", Arity: 1, Flags: ReadOnly, Since: "1.0.0",
			Tips:    []string{"request_policy:all_shards", "response_policy:special", "nondeterministic_output"},
			Summary: "Picks a key at random.", Parse: parseNothing(machine.RandomKey)},
		{Name: "dbsize", Arity: 1, Flags: ReadOnly | Fast, Group: "server", Since: "1.0.0",
			Tips:    []string{"request_policy:all_shards", "response_policy:agg_sum"},
			Summary: "Counts the keys of this database.", Parse: parseNothing(machine.DBSize)},
		{Name: "rename", Arity: 3, Flags: Write, Since: "1.0.0",
			Keys: append(keyAt(1, KeyRW|KeyAccess|KeyDelete), keyAt(2, KeyOW|KeyUpdate)...),
			Args: "key newkey", Summary: "Gives a key another name; an existing key of that name is replaced.", Parse: renameParser(0)},
		{Name: "renamenx", Arity: 3, Flags: Write | Fast, Since: "1.0.0",
			Keys: append(keyAt(1, KeyRW|KeyAccess|KeyDelete), keyAt(2, KeyOW|KeyInsert)...),
			Args: "key newkey", Summary: "Gives a key another name unless that is taken.",
			Parse: renameParser(machine.RenameNX)},
		{Name: "copy", Arity: -3, Flags: Write | DenyOOM, Since: "6.2.0",
			Keys: append(keyAt(1, KeyRO|KeyAccess), keyAt(2, KeyOW|KeyUpdate)...),
			Args: "source destination [DB destination-db] [REPLACE]", Summary: "Copies a key, its deadline too; an existing destination needs REPLACE.",
			Complexity: "O(N) for N elements or bytes",
			Parse:      parseCopy},
		{Name: "move", Arity: 3, Flags: Write | Fast, Since: "1.0.0", Keys: keyAt(1, KeyRW|KeyAccess|KeyUpdate),
			Args: "key db", Summary: "Puts a key into a second database, if that has none of its name.", Parse: parseMove},
		{Name: "dump", Arity: 2, Flags: ReadOnly, Since: "2.6.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Tips: []string{"nondeterministic_output"}, Args: "key", Summary: "Returns a value in Redis's format, for RESTORE on streamd or Redis.",
			Complexity: "O(N) for N bytes",
			Parse:      parseKey(machine.Dump)},
		restoreRow("restore", 0),
		restoreRow("restore-asking", Asking),
		migrateRow(),
	}
	rows = append(rows, expiryRows()...)
	rows = append(rows, flushRows()...)
	rows = append(rows, objectRows()...)
	for i := range rows {
		s := &rows[i]
		if s.Group == "" {
			s.Group = "generic"
		}
		if s.Complexity == "" {
			s.Complexity = "O(1)"
		}
		if !s.Container && s.Name != "memory|usage" {
			s.Cats |= CatKeyspace
		}
	}
	return rows
}

// flushRows are the commands on whole databases.
func flushRows() []Spec {
	all := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	return []Spec{
		{Name: "flushdb", Arity: -1, Flags: Write, Work: room.Deletions, Cats: CatDangerous, Group: "server",
			Since: "1.0.0", Tips: all,
			Args: "[ASYNC | SYNC]", Summary: "Empties this database.",
			Complexity: "O(N) for N keys", Parse: flushParser(machine.FlushDB)},
		{Name: "flushall", Arity: -1, Flags: Write, Work: room.Deletions, Cats: CatDangerous, Group: "server",
			Since: "1.0.0", Tips: all,
			Args: "[ASYNC | SYNC]", Summary: "Empties all databases.",
			Complexity: "O(N) for N keys", Parse: flushParser(machine.FlushAll)},
		{Name: "swapdb", Arity: 3, Flags: Write | Fast, Cats: CatDangerous, Group: "server", Since: "4.0.0",
			Args: "index1 index2", Summary: "Exchanges two databases, for all clients at once.",
			Complexity: "O(N) for N clients that wait or watch",
			Parse:      parseSwapDB},
	}
}

// objectRows are OBJECT, and MEMORY USAGE.
func objectRows() []Spec {
	object := func(sub, since, summary string, what int64) Spec {
		s := Spec{Name: "object|" + sub, Arity: 3, Flags: ReadOnly, Since: since, Keys: keyAt(2, KeyRO),
			Tips: []string{"nondeterministic_output"}, Args: "key", Summary: summary, Parse: objectParser(what)}
		if what == objectFreq {
			s.Tips = nil
		}
		return s
	}
	rows := []Spec{
		{Name: "object", Arity: -2, Since: "2.2.3", Container: true,
			Summary: "Tells how a value is stored.", Complexity: "See its subcommands"},
		object("encoding", "2.2.3", "Names the way in which a value is stored, in Redis's words.", ObjectEncoding),
		object("freq", "4.0.0", "Answers an error: uses are not counted, as nothing is evicted.", objectFreq),
		object("idletime", "2.2.3", "Tells for how many seconds a key has not been used.", objectIdleTime),
		object("refcount", "2.2.3", "Answers 1: values are not shared.", objectRefCount),
		HelpRow("object", "generic", "6.2.0", CatKeyspace),
		{Name: "memory", Arity: -2, Group: "server", Since: "4.0.0", Container: true,
			Summary: "Tells where memory goes.", Complexity: "See its subcommands"},
		{Name: "memory|usage", Arity: -3, Flags: ReadOnly, Group: "server", Since: "4.0.0", Keys: keyAt(2, KeyRO),
			Args: "key [SAMPLES count]", Summary: "Tells how many bytes a key takes.",
			Complexity: "O(1)", Parse: parseMemoryUsage},
	}
	rows[2].Tips = []string{"nondeterministic_output"}
	return rows
}

// What OBJECT asks for, as machine.ObjectInfo numbers it.
const (
	ObjectEncoding = iota
	objectRefCount
	objectIdleTime
	objectFreq
)

func objectParser(what int64) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.N[machine.ObjectAspect] = machine.ObjectInfo, args[2], what
		return notBlocking, nil
	}
}

func parseMemoryUsage(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.MemoryUsage, args[2]
	for c := ReadArgs(args, 3); c.More(); {
		if !c.Keyword("SAMPLES", 1) {
			return notBlocking, resp.ErrSyntax
		}
		n, err := c.Integer()
		if err == nil && n < 0 {
			err = resp.ErrSyntax
		}
		if err != nil {
			return notBlocking, err
		}
	}
	return notBlocking, nil
}

// parseNothing reads a query without arguments.
func parseNothing(kind machine.Kind) parser {
	return func(_ [][]byte, op *machine.Op) (int64, error) {
		op.Kind = kind
		return notBlocking, nil
	}
}

func parseKeysPattern(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind = machine.Keys
	op.Args = append(op.Args, args[1])
	return notBlocking, nil
}

const (
	errInvalidCursor resp.Error = "ERR invalid cursor"
	errFirstDB       resp.Error = "ERR invalid first DB index"
	errSecondDB      resp.Error = "ERR invalid second DB index"
)

// defaultScanCount is how many keys SCAN looks at without COUNT.
const defaultScanCount = 10

func parseScan(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind = machine.Scan
	at, ok := resp.ParseUint(args[1])
	if !ok {
		return notBlocking, errInvalidCursor
	}
	op.N[machine.ScanCursor], op.N[machine.ScanCount] = keyCursor(at), defaultScanCount
	var pattern, kind []byte
	for c := ReadArgs(args, 2); c.More(); {
		var err error
		switch {
		case c.Keyword("COUNT", 1):
			if op.N[machine.ScanCount], err = c.Integer(); err == nil && op.N[machine.ScanCount] < 1 {
				err = resp.ErrSyntax
			}
		case c.Keyword("MATCH", 1):
			pattern = c.Next()
		case c.Keyword("TYPE", 1):
			kind = bytes.ToLower(c.Next()) // no key is of a type that nobody knows
		default:
			err = resp.ErrSyntax
		}
		if err != nil {
			return notBlocking, err
		}
	}
	op.Args = append(op.Args, pattern, kind)
	return notBlocking, nil
}

// renameParser reads RENAME and RENAMENX.
func renameParser(flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = machine.Rename, args[1], flags
		op.SetDestination(args[2])
		return notBlocking, nil
	}
}

func parseCopy(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.N[machine.TargetDB] = machine.Copy, args[1], -1
	op.SetDestination(args[2])
	for c := ReadArgs(args, 3); c.More(); {
		switch {
		case c.Keyword("REPLACE", 0):
			op.Flags |= machine.CopyReplace
		case c.Keyword("DB", 1):
			var err error
			if op.N[machine.TargetDB], err = database(c.Next()); err != nil {
				return notBlocking, err
			}
		default:
			return notBlocking, resp.ErrSyntax
		}
	}
	return notBlocking, nil
}

// restoreRow is RESTORE, or the form of it that a Redis server sends in a cluster (MIGRATE).
func restoreRow(name string, flags Flags) Spec {
	s := Spec{Name: name, Arity: -4, Flags: Write | DenyOOM | flags, Cats: CatDangerous, Since: "2.6.0", Keys: keyAt(1, KeyOW|KeyUpdate),
		Args:       "key ttl serialized-value [REPLACE | JOIN] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
		Summary:    "Makes a key of what DUMP has returned.",
		Complexity: "O(N) for N bytes; O(M*log(M)) for M members of a sorted set",
		Parse:      parseRestore}
	if flags != 0 {
		s.Group, s.Since, s.Summary = "server", "3.0.0", "Does what RESTORE does; tools that move slots send it."
	}
	return s
}

// parseRestore reads RESTORE, which looks at the key before it judges the time to live.
func parseRestore(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.Restore, args[1]
	payload, mended := rdb.Portable(args[3]) // an older release may have a replica, or read the log
	op.Args, op.Mended = append(op.Args, payload), mended
	if rdb.IsTimedSet(payload) {
		op.Flags |= machine.RestoreTimed
	}
	absolute, idle, frequency := false, int64(-1), int64(-1)
	for c := ReadArgs(args, 4); c.More(); {
		switch {
		case c.Keyword("REPLACE", 0):
			op.Flags |= machine.RestoreReplace
		case c.Keyword("JOIN", 0):
			op.Flags |= machine.RestoreJoin
		case c.Keyword("ABSTTL", 0):
			absolute = true
		case frequency < 0 && c.Keyword("IDLETIME", 1):
			var ok bool
			if idle, ok = resp.ParseInt(c.Next()); !ok {
				return notBlocking, resp.ErrNotInteger
			} else if idle < 0 {
				return notBlocking, errIdleTime
			}
		case idle < 0 && c.Keyword("FREQ", 1):
			var ok bool
			if frequency, ok = resp.ParseInt(c.Next()); !ok {
				return notBlocking, resp.ErrNotInteger
			} else if frequency < 0 || frequency > 255 {
				return notBlocking, errFrequency
			}
		default:
			return notBlocking, resp.ErrSyntax
		}
	}
	if op.Flags&machine.RestoreReplace != 0 && op.Flags&machine.RestoreJoin != 0 {
		return notBlocking, resp.ErrSyntax
	}
	op.N[machine.RestoreIdleS] = max(idle, 0)
	switch ttl, ok := resp.ParseInt(args[2]); {
	case !ok:
		op.Err = resp.ErrNotInteger
	case ttl < 0:
		op.Err = errRestoreTTL
	case ttl > 0:
		if op.N[machine.DeadlineMS] = ttl; !absolute {
			op.Flags |= machine.Relative
		}
	}
	return notBlocking, nil
}

func parseMove(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key = machine.Move, args[1]
	op.N[machine.TargetDB], err = database(args[2])
	return notBlocking, err
}

// database reads a database's number, which has 32 bits; whether there are that many is the machine's to say.
func database(b []byte) (int64, error) {
	n, ok := resp.ParseInt(b)
	switch {
	case !ok:
		return 0, resp.ErrNotInteger
	case n != int64(int32(n)):
		return 0, ErrIntRange
	case n < 0:
		return 0, resp.ErrDBIndex
	}
	return n, nil
}

func parseSwapDB(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind = machine.SwapDB
	first, ok := resp.ParseInt(args[1])
	if !ok || first != int64(int32(first)) {
		return notBlocking, errFirstDB
	}
	second, ok := resp.ParseInt(args[2])
	switch {
	case !ok || second != int64(int32(second)):
		return notBlocking, errSecondDB
	case first < 0 || second < 0:
		return notBlocking, resp.ErrDBIndex
	}
	op.N[machine.SwapFirstDB], op.N[machine.SwapSecondDB] = first, second
	return notBlocking, nil
}

// flushParser reads FLUSHDB and FLUSHALL; both modes do the same here.
func flushParser(kind machine.Kind) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind = kind
		if len(args) > 2 || len(args) == 2 && !resp.Is(args[1], "ASYNC") && !resp.Is(args[1], "SYNC") {
			return notBlocking, resp.ErrSyntax
		}
		return notBlocking, nil
	}
}

// keyCursor returns a cursor of SCAN, which has 32 bits of a hash beside its tags. A longer one is from
// an earlier release, and begins the scan again.
func keyCursor(at uint64) int64 {
	if at >= (machine.ScanTags+1)<<32 {
		return 0
	}
	return int64(at)
}
