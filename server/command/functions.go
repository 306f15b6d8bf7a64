package command

import (
	"context"
	"errors"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/script"
	"github.com/streamd/streamd/server/session"
)

// functionRows are FUNCTION and its subcommands. LIST and DUMP are reads, so that they are
// forwarded and wait for the log, though Redis does not list that among their flags.
func functionRows() []Spec {
	masters := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	const byCount, bySize = "O(N) for N functions", "O(N) for N bytes"
	rows := []Spec{
		{
			Name:       "function|delete",
			Arity:      3,
			Flags:      Write,
			Work:       room.Deletions,
			Tips:       masters,
			Args:       "library-name",
			Summary:    "Deletes a library with its functions.",
			Complexity: byCount,
			Parse:      parseFunctionDelete,
			Cluster:    changeClusterLibraries,
		},
		{
			Name:       "function|dump",
			Arity:      2,
			Flags:      ReadOnly,
			Hidden:     ReadOnly,
			Summary:    "Answers all libraries as a payload for FUNCTION RESTORE.",
			Complexity: bySize,
			Parse:      parseNothing(machine.FunctionDump),
			Cluster:    showClusterLibraries,
		},
		{
			Name:       "function|flush",
			Arity:      -2,
			Flags:      Write,
			Work:       room.Deletions,
			Tips:       masters,
			Args:       "[ASYNC | SYNC]",
			Summary:    "Deletes all libraries.",
			Complexity: byCount,
			Parse:      parseFunctionFlush,
			Cluster:    changeClusterLibraries,
		},
		{
			Name:    "function|kill",
			Arity:   2,
			Flags:   AllowBusy,
			Tips:    []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			Summary: "Answers NOTBUSY: functions that take too long end by themselves.",
			Local:   func(c *Ctx) { c.W.Error(errNotBusy) },
		},
		{
			Name:       "function|list",
			Arity:      -2,
			Flags:      ReadOnly,
			Hidden:     ReadOnly,
			Tips:       []string{"nondeterministic_output_order"},
			Args:       "[LIBRARYNAME library-name-pattern] [WITHCODE]",
			Summary:    "Lists the libraries and their functions.",
			Complexity: byCount,
			Parse:      parseFunctionList,
			Cluster:    showClusterLibraries,
		},
		{
			Name:       "function|load",
			Arity:      -3,
			Flags:      Write | DenyOOM,
			Tips:       masters,
			Args:       "[REPLACE] function-code",
			Summary:    "Stores a library of Lua functions for FCALL, and answers its name.",
			Complexity: bySize,
			Parse:      parseFunctionLoad,
			Cluster:    changeClusterLibraries,
		},
		{
			Name:       "function|restore",
			Arity:      -3,
			Flags:      Write | DenyOOM,
			Tips:       masters,
			Args:       "serialized-value [FLUSH | APPEND | REPLACE]",
			Summary:    "Stores the libraries of a FUNCTION DUMP, all or none.",
			Complexity: bySize,
			Parse:      parseFunctionRestore,
			Cluster:    changeClusterLibraries,
		},
		{
			Name:    "function|stats",
			Arity:   2,
			Flags:   AllowBusy,
			Tips:    []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Summary: "Counts the libraries and functions.",
			Local:   functionStats,
		},
	}
	for i := range rows {
		rows[i].Flags, rows[i].Cats, rows[i].Since = rows[i].Flags|NoScript, CatScripting, "7.0.0"
	}
	container := []Spec{ContainerRow("function", "7.0.0", "Manages the libraries of functions that FCALL can run.")}
	return append(append(container, rows...), HelpRow("function", "scripting", "7.0.0", CatScripting))
}

func parseFunctionLoad(args [][]byte, op *machine.Op) (_ int64, err error) {
	var c library.Change
	for _, word := range args[2 : len(args)-1] {
		if !resp.Is(word, "REPLACE") {
			return -1, resp.Error("ERR Unknown option given: " + string(Shown(word))).Safe()
		}
		c.Mode = library.Replace
	}
	code := args[len(args)-1]
	if c.Name, err = script.LibraryName(code); err != nil {
		return -1, err
	}
	c.Add, op.Err = readLibraries(code) // a name that is taken wins over an error in the code
	machine.LibraryOp(op, c)
	return -1, nil
}

// readLibraries runs the codes of libraries, and returns what they register.
func readLibraries(codes ...[]byte) (library.Set, error) {
	var all []*library.Library
	size := 0
	for _, code := range codes {
		l, err := script.ReadLibrary(code)
		if err != nil {
			return library.Set{}, err
		}
		all, size = append(all, l), size+l.SizeBytes()
		if err := library.CheckSize(size, library.MaxBytes); err != nil {
			return library.Set{}, err
		}
	}
	return library.NewSet(all...)
}

func parseFunctionRestore(args [][]byte, op *machine.Op) (int64, error) {
	var c library.Change
	switch {
	case len(args) > 4:
		return -1, BadSubcommand(args)
	case len(args) == 3 || resp.Is(args[3], "APPEND"):
	case resp.Is(args[3], "REPLACE"):
		c.Mode = library.Replace
	case resp.Is(args[3], "FLUSH"):
		c.Mode = library.Flush
	default:
		return -1, resp.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	}
	codes, err := rdb.DecodeLibraries(args[2])
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return -1, resp.Error("ERR DUMP payload version or checksum are wrong")
	case errors.Is(err, rdb.ErrEarlyLibrary):
		return -1, resp.Error("ERR Pre-GA function format not supported")
	case errors.Is(err, rdb.ErrNoLibrary):
		return -1, resp.Error("ERR given type is not a function")
	case err != nil:
		return -1, resp.Error("ERR Failed loading library payload")
	}
	c.Add, err = readLibraries(codes...)
	machine.LibraryOp(op, c)
	return -1, err
}

func parseFunctionDelete(args [][]byte, op *machine.Op) (int64, error) {
	name := string(args[2])
	if !library.ValidName(name) {
		return -1, library.ErrNotFound
	}
	machine.LibraryOp(op, library.Change{Mode: library.Delete, Name: name})
	return -1, nil
}

func parseFunctionFlush(args [][]byte, op *machine.Op) (int64, error) {
	switch {
	case len(args) > 3:
		return -1, BadSubcommand(args)
	case !flushes(args):
		return -1, resp.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	machine.LibraryOp(op, library.Change{Mode: library.Flush})
	return -1, nil
}

func parseFunctionList(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind = machine.FunctionList
	for words := ReadArgs(args, 2); words.More(); {
		switch {
		case op.N[machine.FunctionWithCode] == 0 && words.Keyword("WITHCODE", 0):
			op.N[machine.FunctionWithCode] = 1
		case len(op.Args) == 0 && words.Keyword("LIBRARYNAME", 0):
			if !words.More() {
				return -1, resp.Error("ERR library name argument was not given")
			}
			op.Args = append(op.Args, words.Next())
		default:
			return -1, resp.Error("ERR Unknown argument " + string(Shown(words.Next()))).Safe()
		}
	}
	if len(op.Args) == 0 {
		op.Args = append(op.Args, []byte("*"))
	}
	return -1, nil
}

func functionStats(c *Ctx) {
	all, w := c.Node.Libraries(), c.W
	w.Map(2)
	w.BulkString("running_script")
	w.Null()
	w.BulkString("engines")
	w.Map(1)
	w.BulkString("LUA")
	w.Map(2)
	w.BulkString("libraries_count")
	w.Int(int64(len(all.All())))
	w.BulkString("functions_count")
	w.Int(int64(all.Functions()))
}

func showClusterLibraries(c *Ctx, op *machine.Op) { machine.ShowLibraries(c.Node.Libraries(), op, c.W) }

// changeClusterLibraries passes a change on to a cluster with several shards.
func changeClusterLibraries(c *Ctx, op *machine.Op) {
	if op.Err != nil {
		c.W.Error(op.Err)
		return
	}
	change, _ := machine.LibraryChange(op) // Parse has just made it
	ask(c, func(ctx context.Context, a session.ClusterActions) (func(*resp.Writer), error) {
		return func(w *resp.Writer) { machine.AnswerLibraryChange(w, change) }, a.ChangeLibraries(ctx, change)
	})
}
