package machine

import (
	"fmt"

	"github.com/streamd/streamd/resp"
)

// OpSpec describes a kind of op that changes state. It is that kind's row in the table of ops. The
// codec, Apply, `streamd inspect` and docs/internals/format/ops.md take all that they know about
// the kind from it.
//
// A new option of a command needs version 8, and a new kind has Since: 8.
// docs/internals/format/README.md says how to begin that version.
//
// The fields and flags below are frozen, because released programs write and read them. A program
// that does not know an option must not carry the op out as if the option were not there. So each
// op has a version, and a program refuses the versions that it does not know:
//
// - version 1: the op has nothing but Fields and Flags, as in the first release
// - version 2: it uses a field of Fields2 or a flag of Flags2, which were added in 0.2.0
// - version 3: it uses a field of Fields3 or a flag of Flags3, or its Level is 3
// - version 4: the same for Fields4 and Flags4, or it has the flag Corrected
// - version 5: the same for Fields5 and Flags5, or it has the flag Corrected5
// - version 6: the same for Fields6 and Flags6, or it has the flag Corrected6
// - version 7: the same for Fields7 and Flags7, or it has the flag Corrected7
// - version 8: it has a flag of Flags8
//
// Ops of kinds that came after the first release have at least version 2.
type OpSpec struct {
	Name  string // command that clients send; lower case if there is none
	Also  string // other commands that are logged as this kind
	What  string // what the op does, if its name does not say so
	Apply func(*Machine, *Op, *resp.Writer) Result
	Fits  func(*Op) bool    // reports whether the op meets Apply's preconditions; nil: always
	Words func(*Op, *Words) // appends the arguments as a client writes them; nil: Words.plain does
	// Misfit explains why an op fails Fits. It returns a wrapped policy.ErrUnknownOption if a later
	// release may have written the op. If Misfit is nil, an op that fails Fits is damaged.
	Misfit func(*Op) error

	Traits Traits
	// Seed puts a random number into an op before it is applied and logged, so that all replicas
	// make the same choice; nil: the op chooses nothing.
	Seed   func(op *Op, random int64)
	Sequel Sequel // nil: the op is complete by itself

	Fields, Fields2, Fields3, Fields4, Fields5, Fields6, Fields7  OpFields
	Flags, Flags2, Flags3, Flags4, Flags5, Flags6, Flags7, Flags8 []OpFlag
	Since                                                         int // feature level that added the kind, if 3 or later
	// Level returns the feature level that an op's Args need, for kinds whose Args a later release
	// may extend. If Level is nil, the fields and flags alone determine the level.
	Level func(*Op) int
	// Needs returns the feature level that a command needs, where the version of its op does not
	// show that; nil: the version always does.
	Needs func(*Op) int

	Awaits Awaits // for commands that can wait until there is something to take
	Long   LongSpec
}

// OpFields says what each field of an op contains. An empty text means that the kind does not use
// the field.
type OpFields struct{ Key, Group, Consumer, Args, IDs, N0, N1, N2, N3, Scores, Name, Numbers, Room string }

// list returns the texts in the order in which an encoded op has the fields.
func (f *OpFields) list() [13]string {
	return [...]string{f.Key, f.Group, f.Consumer, f.Args, f.IDs, f.N0, f.N1, f.N2, f.N3, f.Scores, f.Name, f.Numbers, f.Room}
}

func (f *OpFields) numbers() [4]string { return [...]string{f.N0, f.N1, f.N2, f.N3} }

// OpFlag is a flag and its name, which is the word in the command if there is one. It is an alias
// so that rows in other packages can leave out the names of the fields.
type OpFlag = struct {
	Bit  Flags
	Name string
}

var paramFields = OpFields{
	N0: "stream-node-max-bytes",
	N1: "stream-node-max-entries",
	N2: "stream-idmp-duration",
	N3: "stream-idmp-maxsize",
}

// QuerySpec describes a kind of op that only reads.
type QuerySpec struct {
	// Answer writes the reply. It answers for the time that Machine.Query was given.
	Answer func(*Machine, *Op, *resp.Writer) Result
	Traits Traits
	Long   LongSpec
}

// Register fills these tables.
var (
	opKinds [firstQuery]OpSpec                                 // the rows of ops
	opRules [NumKinds]opRule                                   // the checks for each kind of op
	queries [NumKinds]func(*Machine, *Op, *resp.Writer) Result // the handler of each query

	kindTraits [NumKinds]Traits
)

func registerOps(ops map[Kind]OpSpec, some map[Kind]QuerySpec) {
	for k, row := range ops {
		if opKinds[k].Apply != nil {
			panic(fmt.Sprintf("machine: two kinds of operations have number %d", k))
		}
		opKinds[k], opRules[k], kindTraits[k] = row, row.rule(k), row.Traits
		registerLong(k, row.Long)
	}
	for k, row := range some {
		if queries[k] != nil {
			panic(fmt.Sprintf("machine: two queries have number %d", k))
		}
		queries[k], kindTraits[k] = row.Answer, row.Traits
		registerLong(k, row.Long)
	}
}

// firstKinds describes the ops that work on keys of any type or on the shard itself. In the
// descriptions, "key" means the name of a key.
var firstKinds = map[Kind]OpSpec{
	Del: {
		Name: "DEL", Also: "UNLINK", Apply: (*Machine).applyDel,
		Fits:   func(op *Op) bool { return len(op.Args) >= 1 },
		Fields: OpFields{Args: "keys"},
		Traits: DeletesKeys,
	},
	Rename: {
		Name: "RENAME", Also: "RENAMENX", Apply: (*Machine).applyRename, Words: wordsRename,
		Fields: OpFields{Key: "key", Group: "new name"}, Flags: []OpFlag{{RenameNX, "RENAMENX"}},
	},
	Copy: {
		Name: "COPY", Apply: (*Machine).applyCopy, Words: wordsCopy,
		Fields: OpFields{Key: "key", Group: "destination", N0: "DB (-1 the same)"}, Flags: []OpFlag{{CopyReplace, "REPLACE"}},
	},
	Move: {
		Name: "MOVE", Apply: (*Machine).applyMove,
		Fields: OpFields{Key: "key", N0: "database"},
	},
	ExpireAt: {
		Name: "PEXPIREAT", Also: "EXPIRE, PEXPIRE, EXPIREAT", Apply: (*Machine).applyExpireAt,
		Fields: OpFields{Key: "key", N0: "deadline in Unix ms"},
		Flags:  []OpFlag{{ExpireNX, "NX"}, {ExpireXX, "XX"}, {ExpireGT, "GT"}, {ExpireLT, "LT"}},
	},
	Persist: {
		Name: "PERSIST", Apply: (*Machine).applyPersist,
		Fields: OpFields{Key: "key"},
	},
	Bless:    blessRow,
	Place:    placeRow,
	Function: functionRow,
	FlushDB:  {Name: "FLUSHDB", Apply: (*Machine).applyFlushDB},
	FlushAll: {Name: "FLUSHALL", Apply: (*Machine).applyFlushAll},
	SwapDB: {
		Name: "SWAPDB", Apply: (*Machine).applySwapDB,
		Fields: OpFields{N0: "database", N1: "database"},
	},
	Expire: {
		Name:   "expired",
		What:   "The key's deadline passed, and this is when it goes: nothing else removes an expired key.",
		Apply:  (*Machine).applyExpire,
		Fields: OpFields{Key: "key"},
	},
	SetParams: {
		Name: "CONFIG SET", What: "Only the settings that outcomes depend on.", Apply: (*Machine).applySetParams, Words: wordsSetParams,
		Fields: paramFields, Fields2: OpFields{Args: "those of packed values that are not as usual: name, value, …"},
		Fits: func(op *Op) bool {
			_, ok := readPacked(op.Args)
			return ok
		},
	},
	Restore: {
		Name:  "RESTORE",
		Apply: (*Machine).applyRestore,
		Words: wordsRestore,
		Needs: restoreNeeds,
		Fits: func(op *Op) bool {
			return len(op.Args) == 1 && op.N[DeadlineMS] >= 0 && op.Flags&(RestoreReplace|RestoreJoin) != RestoreReplace|RestoreJoin &&
				op.Flags&(WholeStream|RestoreJoin) != WholeStream|RestoreJoin
		},
		Fields: OpFields{
			Key:  "key",
			Args: "the payload, as DUMP returns it (package `rdb`)",
			N0:   "deadline in Unix ms (0 none)",
			N1:   "IDLETIME in s",
		},
		Flags:  []OpFlag{{RestoreReplace, "REPLACE"}},
		Flags3: []OpFlag{{RestoreJoin, "JOIN"}, {RestoreTimed, "a set whose members have deadlines"}},
		Flags4: []OpFlag{{WholeStream, "the payload is a stream of XIMPORT DUMP"}},
		Flags8: []OpFlag{{RestoreShort, "the payload has short back lengths"}},
		Long:   LongSpec{Ahead: restoreAhead, Pieces: &PieceSpec{manyRestored, nextStored, tookReply, answerReply}, Plan: planRestore},
	},
	Check: {
		Name: "check", Apply: (*Machine).applyCheck, Words: wordsCheck,
		What:   "It changes nothing; a replica whose own sum differs must stop.",
		Fields: OpFields{N0: "a sum over what the ops since the last check did, as the leader of a cluster had it"},
		Flags:  []OpFlag{{CheckTraced, "with a sum"}},
	},

	StreamBundle:  bundleRow,
	StreamRewrite: rewriteRow,
	Resumed: {
		Name: "resumed", Apply: (*Machine).applyResumed,
		What:    "Commands are served again after a time in which they were not. Deliveries do not fail because of that time.",
		Fits:    func(op *Op) bool { return op.N[ResumedAwayMS] >= 1 },
		Fields2: OpFields{N0: "how long they were not, in ms"}, Flags3: []OpFlag{{ResumedUnasked, "maybe without a delivery"}},
	},
	SetSlotRules: {
		Name: "slot rules", Apply: (*Machine).applySlotRules, Since: 4,
		What:  "It turns the rules of several shards on or off.",
		Flags: []OpFlag{{SlotRulesOn, "on"}},
	},
	ImportNote: {
		Name: "XIMPORT NOTE", Also: "XIMPORT FORGET", Apply: (*Machine).applyImportNote, Words: wordsImportNote, Since: 4,
		What:   "It stores a note. Without a text it deletes the notes whose names begin with the name.",
		Fits:   func(op *Op) bool { return len(op.Args) <= 1 },
		Fields: OpFields{Key: "name", Args: "the text"},
	},
	Follow: {
		Name:  "follow",
		Apply: (*Machine).applyFollow,
		Since: 3,
		What: "The keys are copied from another server, and contain all that it did up to the offset. " +
			"Without a source they are this server's own. With the flag Corrected, policies have no effect until then.",
		Fits: func(op *Op) bool { return op.N[FollowOffset] >= 0 && op.N[FollowDB] >= 0 && op.N[FollowDB] < maxOpDB },
		Fields: OpFields{
			Group:    "source: host and port, or a path",
			Consumer: "its replication id",
			N0:       "offset",
			N1:       "selected database",
			N2:       "how much could not be copied",
		},
		Fields4: OpFields{N3: "how much of that is damaged or belongs to modules"},
		Flags: []OpFlag{
			{FollowOn, "the same source as before"},
			{FollowTyped, "chosen by REPLICAOF"},
			{FollowPartial, "a snapshot is being loaded"},
		},
	},
}

// opRule is the part of a row that the codec and Apply need for every op.
type opRule struct {
	fields uint16 // presence bits of the fields that the kind may have
	flags  Flags
	// first is the mask of the flags and fields that an op of version 1 may have: flags << 16 |
	// fields | anyOp. It is 0 if the first release does not have the kind.
	first uint64
	// second is the mask of the flags and fields that an op of version 1 or 2 may have, in the same
	// layout as first.
	second  uint64
	third   uint64 // the same mask for the versions up to 3
	fourth  uint64 // the same mask for the versions up to 4
	fifth   uint64 // the same mask for the versions up to 5
	sixth   uint64 // the same mask for the versions up to 6
	seventh uint64 // the same mask for the versions up to 7
	fits    func(*Op) bool
	needs   func(*Op) int
	level   func(*Op) int                            // nil: 1 or 2
	apply   func(*Machine, *Op, *resp.Writer) Result // nil: there is no such kind
}

// anyOp is a presence bit that every op has, even one without fields.
const anyOp = 1 << 15

func (k *OpSpec) rule(number Kind) opRule {
	fields, flags := allowed(&k.Fields, k.Flags)
	fields2, flags2 := allowed(&k.Fields2, k.Flags2)
	fields3, flags3 := allowed(&k.Fields3, k.Flags3)
	fields4, flags4 := allowed(&k.Fields4, k.Flags4)
	fields5, flags5 := allowed(&k.Fields5, k.Flags5)
	r := opRule{fits: k.Fits, level: k.Level, needs: k.Needs, apply: k.Apply}
	r.fields, r.flags = fields|fields2|fields3|fields4|fields5, flags|flags2|flags3|flags4|flags5
	if number <= lastOfFirst {
		r.first = uint64(flags)<<16 | uint64(fields) | anyOp
	}
	if k.Since < 3 {
		r.second = uint64(flags|flags2)<<16 | uint64(fields|fields2) | anyOp
	}
	if k.Since < 4 {
		r.third = uint64(flags|flags2|flags3)<<16 | uint64(fields|fields2|fields3) | anyOp
	}
	if k.Since < 5 {
		r.fourth = uint64(flags|flags2|flags3|flags4|Corrected)<<16 | uint64(fields|fields2|fields3|fields4|hasFlags) | anyOp
	}
	if k.Since < 6 {
		r.fifth = uint64(r.flags|Corrected|Corrected5)<<16 | uint64(r.fields|hasFlags) | anyOp
	}
	fields6, flags6 := allowed(&k.Fields6, k.Flags6)
	r.fields |= fields6
	r.flags |= flags6
	if k.Since < 7 {
		r.sixth = uint64(r.flags|Corrected|Corrected5|Corrected6)<<16 | uint64(r.fields|hasFlags) | anyOp
	}
	fields7, flags7 := allowed(&k.Fields7, k.Flags7)
	r.fields |= fields7
	r.flags |= flags7
	if k.Since < 8 {
		r.seventh = uint64(r.flags|corrections)<<16 | uint64(r.fields|hasFlags) | anyOp
	}
	_, flags8 := allowed(&OpFields{}, k.Flags8)
	r.flags |= flags8
	return r
}

// allowed returns the presence bits of the fields, and all flags in one number.
func allowed(fields *OpFields, flags []OpFlag) (present uint16, all Flags) {
	for i, what := range fields.list() {
		if what != "" {
			present |= hasKey << i
		}
	}
	for _, f := range flags {
		present |= hasFlags
		all |= f.Bit
	}
	return present, all
}

// String returns the name of the command.
func (k Kind) String() string {
	if int(k) < len(opKinds) && opKinds[k].Name != "" {
		return opKinds[k].Name
	}
	return fmt.Sprintf("kind %d", uint16(k))
}

// wellFormed reports whether Apply can use op without further checks. A well-formed op has only
// flags that its kind knows, the right number of arguments and ids, and numbers within their
// ranges. DecodeOp checks this to find damage that the log's checksums missed. Apply checks it so
// that no op gets into the log that could not be read back.
func (r *opRule) wellFormed(op *Op) bool {
	return op.Flags&^(r.flags|corrections) == 0 && (r.fits == nil || r.fits(op))
}

// OneArg reports whether op has exactly one argument. Many kinds use it as OpSpec.Fits.
func OneArg(op *Op) bool { return len(op.Args) == 1 }

// SomeArgs reports whether op has at least one argument.
func SomeArgs(op *Op) bool { return len(op.Args) >= 1 }

// AtMostOne reports whether fs has at most one flag.
func AtMostOne(fs Flags) bool { return fs&(fs-1) == 0 }
