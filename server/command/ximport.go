package command

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// ximportRows are the commands that `streamd import` sends to a streamd. The name of a note counts
// as a key, which gives the note its shard.
func ximportRows() []Spec {
	const admin = CatAdmin | CatDangerous
	rows := []Spec{
		ContainerRow("ximport", "", "Serves `streamd import` and `streamd restore`."),
		{
			Name:       "ximport|dump",
			Arity:      3,
			Flags:      ReadOnly,
			Cats:       CatKeyspace,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Args:       "key",
			Summary:    "Does what DUMP does, but returns a stream with all that Redis's format cannot hold.",
			Complexity: "O(N) for N bytes",
			Parse:      ximportParser(machine.Dump, machine.WholeStream),
		},
		{
			Name:       "ximport|restore",
			Arity:      -5,
			Flags:      Write | DenyOOM,
			Cats:       admin,
			Keys:       keyAt(2, KeyOW|KeyUpdate),
			Args:       "key unix-time-milliseconds serialized-value [NX]",
			Summary:    "Sets a key to a stream that XIMPORT DUMP has returned.",
			Complexity: "O(N) for N bytes",
			Parse:      parseXImportRestore,
			KeySets:    everyKey,
		},
		{
			Name:       "ximport|place",
			Arity:      -6,
			Flags:      Write,
			Cats:       admin,
			Keys:       slices.Concat(keyAt(2, KeyRW|KeyUpdate), keyAt(3, KeyRW|KeyAccess|KeyDelete), keyAt(4, KeyRW|KeyAccess|KeyDelete)),
			Args:       "key entries-key rest-key unix-time-milliseconds [REPLACE | MERGE id]",
			Summary:    "Puts together a stream that has arrived in parts.",
			Complexity: "O(N) for N pending and delayed entries",
			Parse:      parseXImportPlace,
			KeySets:    everyKey,
		},
		{
			Name:       "ximport|start",
			Arity:      4,
			Flags:      ReadOnly,
			Cats:       admin,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Args:       "key group",
			Summary:    "Returns the id of the last entry that a group skipped when it was made.",
			Complexity: "O(1)",
			Parse:      parseXImportStart,
		},
		{
			Name:       "ximport|note",
			Arity:      4,
			Flags:      Write | DenyOOM,
			Cats:       admin,
			Keys:       keyAt(2, KeyOW|KeyUpdate),
			Args:       "key text",
			Summary:    "Stores a note about copied keys, outside of the databases.",
			Complexity: "O(N) for N notes",
			Parse:      ximportParser(machine.ImportNote, 0),
			KeySets:    everyKey,
		},
		{
			Name:       "ximport|next",
			Arity:      3,
			Flags:      ReadOnly,
			Cats:       admin,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Args:       "key",
			Summary:    "Returns the name and text of the note that follows a name.",
			Complexity: "O(log N) for N notes",
			Parse:      ximportParser(machine.ImportNext, 0),
			KeySets:    readsEveryKey,
		},
		{
			Name:       "ximport|forget",
			Arity:      3,
			Flags:      Write,
			Cats:       admin,
			Keys:       keyAt(2, KeyRW|KeyDelete),
			Args:       "key",
			Summary:    "Deletes the notes whose names begin with a text.",
			Complexity: "O(N) for N notes",
			Parse:      ximportParser(machine.ImportNote, 0),
			KeySets:    everyKey,
		},
		HelpRow("ximport", "generic", "", CatKeyspace),
	}
	for i := range rows {
		rows[i].Group, rows[i].Since = "generic", sinceDisk
	}
	return rows
}

func ximportParser(kind machine.Kind, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Flags, op.Key, op.Args = kind, flags, args[2], append(op.Args, args[3:]...)
		return notBlocking, nil
	}
}

func parseXImportRestore(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Flags = machine.Restore, machine.RestoreReplace|machine.WholeStream
	op.Key, op.Args = args[2], append(op.Args, args[4])
	if len(args) == 6 && bytes.EqualFold(args[5], []byte("NX")) {
		op.Flags = machine.WholeStream
	} else if len(args) > 5 {
		return notBlocking, resp.ErrSyntax
	}
	return notBlocking, parseImportDeadline(args[3], op)
}

func parseXImportPlace(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Args = machine.Place, args[2], append(op.Args, args[3], args[4])
	switch {
	case len(args) == 7 && bytes.EqualFold(args[6], []byte("REPLACE")):
		op.Flags = machine.RestoreReplace
	case len(args) == 8 && bytes.EqualFold(args[6], []byte("MERGE")):
		id, ok := stream.ParseID(args[7], 0)
		if !ok {
			return notBlocking, resp.ErrInvalidID
		}
		op.IDs = append(op.IDs, id)
	case len(args) > 6:
		return notBlocking, resp.ErrSyntax
	}
	return notBlocking, parseImportDeadline(args[5], op)
}

func parseXImportStart(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.ImportStart, args[2], args[3]
	return notBlocking, nil
}

func parseImportDeadline(arg []byte, op *machine.Op) error {
	var ok bool
	if op.N[machine.DeadlineMS], ok = resp.ParseInt(arg); !ok {
		return resp.ErrNotInteger
	} else if op.N[machine.DeadlineMS] < 0 {
		return errRestoreTTL
	}
	return nil
}

// readsEveryKey is the KeySets of a command whose reply can reveal any key.
func readsEveryKey([][]byte) []acl.KeySet {
	return []acl.KeySet{{Elements: elementsOf("*"), Reads: true}}
}

// everyKey is the KeySets of a command that can reach any key. A payload can name any stream for
// dead letters or results, and a note tells the next import which keys to delete.
func everyKey([][]byte) []acl.KeySet {
	return []acl.KeySet{{Elements: elementsOf("*"), Reads: true, Writes: true}}
}

// slotsOfWhole returns an error if the stream of an XIMPORT RESTORE would write to another slot.
func slotsOfWhole(op *machine.Op) (err error) {
	v, _ := rdb.DecodeWhole(op.Args[0]) // Apply reports the error
	if v.Stream == nil {
		return nil
	}
	for _, t := range v.Stream.Totals() {
		total := machine.Op{Logged: machine.Logged{Key: op.Key}}
		total.SetDestination([]byte(t.To))
		if err := slotOfResults(&total); err != nil {
			return err
		}
	}
	v.Groups.Ascend(func(g *groups.Group) bool {
		if dlq, named := g.Options().Get(policy.DeadLetters); named {
			option := [][]byte{[]byte(policy.DeadLetters.String()), []byte(dlq)}
			err = slotOfDeadLetters(&machine.Op{Logged: machine.Logged{Kind: machine.XGroupCfgSet, Key: op.Key, Args: option}})
		}
		return err == nil
	})
	return err
}
