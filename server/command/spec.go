package command

import (
	"context"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// Flags of a command, as COMMAND INFO shows them.
type Flags uint32

const (
	Write Flags = 1 << iota
	ReadOnly
	DenyOOM
	Admin
	PubSub
	NoScript
	Blocking
	Loading
	Stale
	Fast
	NoAuth
	NoMulti
	AllowBusy
	MovableKeys
	SkipMonitor
	SkipSlowlog
	NoAsyncLoading
	NoMandatoryKeys
	Asking
	ScriptRunner
)

// Categories are ACL categories.
type Categories uint32

const (
	CatKeyspace Categories = 1 << iota
	CatRead
	CatWrite
	CatString
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatGeo
	CatBitmap
	CatHyperLogLog
)

// KeyFlags say what a command does with the keys of one KeySpec, as COMMAND INFO shows them.
type KeyFlags uint16

const (
	KeyRO KeyFlags = 1 << iota
	KeyRW
	KeyOW
	KeyRM
	KeyAccess
	KeyUpdate
	KeyInsert
	KeyDelete
	KeyNotKey
	KeyIncomplete
	KeyVariable // what is done depends on the arguments
)

// KeySpec says where keys stand: from Index, or after Keyword (searched from StartFrom), to Last (as in Redis: 0 the first
// alone, negative from the end) in steps of Step; Limit 2 takes the first half of the rest. With Counted their number stands at Index
// and they follow.
type KeySpec struct {
	Index     int // position of the first key; 0 when Keyword is set
	Counted   bool
	Keyword   string
	StartFrom int
	Last      int
	Step      int
	Limit     int
	Flags     KeyFlags
	Notes     string
	// Find returns where the only key stands, 0 if there is none. COMMAND INFO says then that this is unknown.
	Find func(args [][]byte) int
	// Span returns the keys' place, from first and before end, where the rest does not say it exactly.
	Span func(args [][]byte) (first, end int)
}

// Step names a command that the executor itself carries out, because it is about the order of commands.
type Step uint8

const (
	StepMulti Step = iota + 1
	StepExec
	StepDiscard
	StepWatch
	StepUnwatch
	StepWait
	StepWaitAOF
	StepEval
	StepMigrate
)

// Ctx is what a Local command works with, under the node's lock.
type Ctx struct {
	Node *session.Node
	S    *session.Session
	W    *resp.Writer // = &S.W
	Spec *Spec
	Args [][]byte // the whole command; valid during the call only

	// Later, if the command sets it, has the answer, which takes too long to wait for under the lock.
	Later Later
	// Delayed, if the command sets it, writes the reply when so many milliseconds have passed. It must not use the Ctx or its arguments either.
	Delayed func(w *resp.Writer)
	DelayMS int64
}

// Later carries out what a command asked for, without the lock and on a goroutine of its own; its client waits. It must not use
// the Ctx or its arguments, and returns soon after ctx ended. What it returns writes the reply, under the lock.
type Later func(ctx context.Context) (answer func(w *resp.Writer))

// Spec is one row of the command table. Exactly one of Local, Parse and Step is set, none for a container (but COMMAND,
// a container that also answers alone).
type Spec struct {
	Name   string // lower case; subcommands as "xgroup|create"
	Arity  int    // counting the name (and the container's); negative: at least
	Flags  Flags
	Hidden Flags  // those of Flags that COMMAND INFO does not show
	Traits Traits // what the gate has to know besides
	// Work decides what becomes of the command when memory or disk are short. A row that names none
	// gets the class that its Flags imply.
	Work room.Work
	// Frees, AtReserve and MayDrain are the released way to say Work. Only a new table reads them.
	Frees     bool
	AtReserve AtReserve
	MayDrain  bool
	// Step is carried out by the executor.
	Step      Step
	Container bool // has subcommands
	// ID is the row's place in Table, set by it: index of per-command counters.
	ID     int
	Parent *Spec // of a subcommand
	// Reads, of a command that runs a script, is the same command for one that declares to write nothing (flags=no-writes).
	Reads *Spec

	// Local answers from the connection's and node's own state.
	Local func(c *Ctx)
	// Parse turns arguments (args[0] is the name) into op. It is pure: errors it returns are answered before any look at the
	// state, errors that Redis reports later go into op.Err. blockMS: -1 does not block, 0 for ever.
	Parse func(args [][]byte, op *machine.Op) (blockMS int64, err error)
	// Session, beside Parse, adds what the arguments leave to the connection.
	Session func(s *session.Session, args [][]byte, op *machine.Op)

	// Every command needs the fields above, so they stand together in two lines of the cache.

	Keys       []KeySpec
	Channels   Channels   // which arguments are channels that a user needs a right to
	Cats       Categories // ACL categories; Table adds those that follow from Flags
	Group      string     // COMMAND DOCS group: "stream", "string", "list", "hash", "set", "sorted-set", "generic", "connection", "server", "transactions", "pubsub", "cluster"
	Since      string     // the Redis release that has it
	Tips       []string
	Args       string // grammar, as redis-cli shows it
	Summary    string
	Complexity string

	// Cluster, beside Parse, is for what a cluster with several shards does as a whole: any node can be asked. It has what Parse has read.
	Cluster func(c *Ctx, op *machine.Op)
	// AtLeaderOf returns the slot whose leader carries out a command without keys, -1 for any node.
	AtLeaderOf func(args [][]byte) (slot int)
	// OptionKeys returns the keys that options name beyond those of Keys. A user needs rights to them too.
	OptionKeys func(args [][]byte) []KeyRef
	// KeySets returns the keys that a command reaches beyond Keys, as patterns. A user needs rights
	// to all of them.
	KeySets func(args [][]byte) []acl.KeySet
	// Secrets calls hide with the place of each argument that MONITOR and the slow log must not
	// show; nil: there are none.
	Secrets func(args [][]byte, hide func(at int))
	// Audit is set for commands that the log of the server is told of.
	Audit *Audit
	// WithText, of a command that names a script by its SHA-1, is the command that brings the text.
	WithText string
	// CallsFunction is true for a command that names a function instead of a script.
	CallsFunction bool
	// Table is the table the row is in, set by it.
	Table  *Table
	Subs   []*Spec // of a container
	subIDs []int   // of Subs
	// onlyKey is where the only key stands, and how it is used, if neither depends on the arguments. 0: it does, or there are other keys, or none.
	onlyKey int
	uses    acl.Key
}
