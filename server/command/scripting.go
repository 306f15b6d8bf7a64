package command

import (
	"cmp"

	"github.com/streamd/streamd/resp"
)

// scriptingRows are the commands on scripts and functions, and MODULE.
func scriptingRows() []Spec {
	all := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	rows := append(append(evalRows(), functionRows()...),
		ContainerRow("script", "2.6.0", "Manages the scripts that EVALSHA can run."),
		Spec{Name: "script|exists", Arity: -3, Flags: NoScript, Cats: CatScripting, Since: "2.6.0",
			Tips: []string{"request_policy:all_shards", "response_policy:agg_logical_and"}, Args: "sha1 [sha1 ...]",
			Summary:    "Tells of each SHA1 whether EVALSHA knows it.",
			Complexity: "O(N) for N scripts", Local: scriptExists},
		Spec{Name: "script|flush", Arity: -2, Flags: NoScript, Cats: CatScripting, Since: "2.6.0", Tips: all,
			Args: "[ASYNC | SYNC]", Summary: "Forgets all scripts.",
			Complexity: "O(N) for N scripts", Local: scriptFlush},
		Spec{Name: "script|kill", Arity: 2, Flags: NoScript | AllowBusy, Cats: CatScripting, Since: "2.6.0",
			Tips:    []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			Summary: "Answers NOTBUSY: scripts that take too long end by themselves.", Complexity: "O(1)",
			Local: func(c *Ctx) { c.W.Error(errNotBusy) }},
		Spec{Name: "script|load", Arity: 3, Flags: NoScript | Stale, Cats: CatScripting, Since: "2.6.0", Tips: all, Args: "script",
			Summary:    "Keeps a script for EVALSHA, and answers its SHA1.",
			Complexity: "O(N) for N bytes", Local: scriptLoad},
		HelpRow("script", "scripting", "5.0.0", CatScripting),
	)
	for i := range rows {
		rows[i].Group = "scripting"
	}
	rows = append(rows,
		moduleRow(),
		Spec{Name: "module|list", Arity: 2, Flags: Admin | NoScript, Since: "4.0.0", Tips: []string{"nondeterministic_output_order"},
			Summary: "Answers an empty list: there are no modules.", Local: func(c *Ctx) { c.W.Array(0) }},
		HelpRow("module", "server", "5.0.0", 0),
	)
	for i := range rows {
		rows[i].Group = cmp.Or(rows[i].Group, "server")
		rows[i].Complexity = cmp.Or(rows[i].Complexity, "O(1)")
	}
	return rows
}

// moduleRow is MODULE. Attempts to load one are for the log.
func moduleRow() Spec {
	row := ContainerRow("module", "4.0.0", "Answers as a server on which no modules are loaded.")
	row.Audit = &Audit{}
	return row
}

// evalRows are the commands that run a script. It may write, though Redis does not list that among their flags.
func evalRows() []Spec {
	flags := NoScript | Stale | SkipMonitor | NoMandatoryKeys | MovableKeys | ScriptRunner
	counted := func(f KeyFlags) []KeySpec { return []KeySpec{{Index: 2, Counted: true, Step: 1, Flags: f}} }
	const grammar = " numkeys [key [key ...]] [arg [arg ...]]"
	rows := []Spec{
		{Name: "eval", Flags: flags | Write, Since: "2.6.0", Args: "script" + grammar, Summary: "Runs a Lua script; no other command comes in between.",
			Keys: noted(counted(KeyRW|KeyAccess|KeyUpdate), "The script decides what it does with them.")},
		{Name: "eval_ro", Flags: flags | ReadOnly, Since: "7.0.0", Args: "script" + grammar, Summary: "Runs a Lua script that cannot write.",
			Keys: noted(counted(KeyRO|KeyAccess), "The script decides what it reads of them.")},
		{Name: "evalsha", Flags: flags | Write, Since: "2.6.0", Args: "sha1" + grammar,
			Summary: "Runs a Lua script that SCRIPT LOAD or EVAL has left here, by its SHA1.", Keys: counted(KeyRW | KeyAccess | KeyUpdate), WithText: "EVAL"},
		{Name: "evalsha_ro", Flags: flags | ReadOnly, Since: "7.0.0", Args: "sha1" + grammar,
			Summary: "Does what EVALSHA does, for scripts that cannot write.", Keys: counted(KeyRO | KeyAccess), WithText: "EVAL_RO"},
		{Name: "fcall", Flags: flags | Write, Since: "7.0.0", Args: "function" + grammar, CallsFunction: true,
			Summary: "Runs a function of a library; no other command comes in between.",
			Keys:    noted(counted(KeyRW|KeyAccess|KeyUpdate), "The function decides what it does with them.")},
		{Name: "fcall_ro", Flags: flags | ReadOnly, Since: "7.0.0", Args: "function" + grammar, CallsFunction: true,
			Summary: "Runs a function that has the flag no-writes.",
			Keys:    noted(counted(KeyRO|KeyAccess), "The function decides what it reads of them.")},
	}
	for i := range rows {
		rows[i].Arity, rows[i].Cats, rows[i].Step = -3, CatScripting, StepEval
		rows[i].Hidden, rows[i].Complexity = rows[i].Flags&Write, "That of the script"
	}
	return rows
}

const errNotBusy resp.Error = "NOTBUSY No scripts in execution right now."

// flushes reports whether the FLUSH of a container has valid arguments.
func flushes(args [][]byte) bool {
	return len(args) == 2 || len(args) == 3 && (resp.Is(args[2], "ASYNC") || resp.Is(args[2], "SYNC"))
}

func scriptFlush(c *Ctx) {
	if !flushes(c.Args) {
		c.W.Error(resp.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option"))
		return
	}
	c.Node.Scripts.Flush()
	c.W.OK()
}

func scriptLoad(c *Ctx) {
	s, err := c.Node.Scripts.Load(c.Args[2], true)
	if err != nil {
		c.W.Error(err)
		return
	}
	c.W.BulkString(s.SHA)
}

func scriptExists(c *Ctx) {
	c.W.Array(len(c.Args) - 2)
	for _, sha := range c.Args[2:] {
		c.W.Bool(c.Node.Scripts.Find(sha) != nil)
	}
}
