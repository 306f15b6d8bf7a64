package admin

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
)

// debugRows is DEBUG. It is no container: its subcommands have no rows of their own, and their errors read differently.
func debugRows() []command.Spec {
	return []command.Spec{{Name: "debug", Arity: -2, Flags: adminFlags, Since: "1.0.0", Args: "subcommand [arg [arg ...]]",
		Summary: "Provides tools for tests: digests, reloads, errors, sleep.", Complexity: "See its subcommands", Traits: command.Debugs,
		Audit: &command.Audit{}, Local: debugCommand}}
}

// debugSub is a subcommand of DEBUG; arity as in Spec.
type debugSub struct {
	name  string
	arity int
	run   func(c *command.Ctx)
	help  []string
}

func debugSubs() []debugSub {
	return []debugSub{
		{"BUNDLES", -3, debugBundles, []string{"BUNDLES <TINY|NORMAL|DELAY <ms>>", "    TINY moves all entries into small bundles before each command, and caches none.", "    DELAY makes each read of a bundle take <ms> longer."}},
		{"DIGEST", 2, debugDigest, []string{"DIGEST", "    Answers a digest of all data; equal data has equal digests."}},
		{"DIGEST-VALUE", -2, debugDigestValue, []string{"DIGEST-VALUE <key> [<key> ...]", "    Answers a digest of each value."}},
		{"ERROR", 3, debugError, []string{"ERROR <string>", "    Answers <string> as an error."}},
		{"LOADAOF", 2, func(c *command.Ctx) { debugReload(c, false) }, []string{"LOADAOF", "    Writes the log to disk and reads all data from it again."}},
		{"OBJECT", 3, debugObject, []string{"OBJECT <key>", "    Tells encoding, size and idle time of a value."}},
		{"RELOAD", -2, debugReloadOptions, []string{"RELOAD [option ...]", "    Writes a snapshot and reads all data from disk again; NOSAVE writes none.", "    MERGE and NOFLUSH have no effect."}},
		{"SET-ACTIVE-EXPIRE", 3, debugActiveExpire, []string{"SET-ACTIVE-EXPIRE <0|1>", "    With 0, keys that expired are deleted when they are next used, not before."}},
		{"SLEEP", 3, debugSleep, []string{"SLEEP <seconds>", "    Holds up all clients for <seconds>, such as 0.5."}},
	}
}

func debugCommand(c *command.Ctx) {
	subs := debugSubs()
	if resp.Is(c.Args[1], "HELP") && len(c.Args) == 2 {
		debugHelp(c, subs)
		return
	}
	for _, sub := range subs {
		if n := len(c.Args); resp.Is(c.Args[1], sub.name) && (n == sub.arity || sub.arity < 0 && n >= -sub.arity) {
			sub.run(c)
			return
		}
	}
	c.W.Error(command.BadSubcommand(c.Args))
}

func debugHelp(c *command.Ctx, subs []debugSub) {
	at, n := c.W.Begin(), 3
	c.W.Simple("DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, sub := range subs {
		for _, line := range sub.help {
			n++
			c.W.Simple(line)
		}
	}
	c.W.Simple("HELP")
	c.W.Simple("    Lists the subcommands.")
	c.W.End(at, n)
}

func debugDigest(c *command.Ctx) {
	var sum [20]byte
	if shown := c.Node.Host.Shown(c.S); keyCount(shown) > 0 {
		sum = machine.DigestAllWith(collector.Await, shown...)
	}
	c.W.Simple(hex.EncodeToString(sum[:]))
}

func debugDigestValue(c *command.Ctx) {
	c.W.Array(len(c.Args) - 2)
	for _, key := range c.Args[2:] {
		sum := c.Node.MachineOf(key).DigestOf(c.S.DB, key)
		c.W.Simple(hex.EncodeToString(sum[:]))
	}
}

func debugError(c *command.Ctx) { c.W.Error(resp.Error(c.Args[2])) }

// debugSleep holds everything up, as it does in Redis: that is what it is for.
func debugSleep(c *command.Ctx) {
	seconds, err := strconv.ParseFloat(string(c.Args[2]), 64)
	if err == nil && seconds > 0 {
		time.Sleep(time.Duration(seconds * float64(time.Second)))
	}
	c.W.OK()
}

func debugActiveExpire(c *command.Ctx) {
	c.Node.Host.SetActiveExpire(string(c.Args[2]) != "0")
	c.W.OK()
}

func debugReloadOptions(c *command.Ctx) {
	save := true
	for _, option := range c.Args[2:] {
		switch {
		case resp.Is(option, "NOSAVE"):
			save = false
		case resp.Is(option, "MERGE"), resp.Is(option, "NOFLUSH"):
		default:
			c.W.Error(resp.Error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options."))
			return
		}
	}
	debugReload(c, save)
}

func debugReload(c *command.Ctx, save bool) {
	if c.Node.Host.Reload(save) != nil { // the host has logged why
		c.W.Error(resp.Error("ERR Error trying to load the RDB dump, check server logs."))
		return
	}
	c.W.OK()
}

func debugObject(c *command.Ctx) {
	m := c.Node.MachineOf(c.Args[2])
	ask := func(op machine.Op) string {
		var w resp.Writer
		op.DB, op.Key = c.S.DB, c.Args[2]
		m.Query(&op, &w, c.Node.Host.NowMS())
		text := strings.TrimSuffix(string(w.Buf), "\r\n")
		return text[strings.LastIndexByte(text, '\n')+1:] // the body of a bulk string, or a line
	}
	if !m.Has(c.S.DB, c.Args[2]) {
		c.W.Error(resp.ErrNoSuchKey)
		return
	}
	var object machine.Op
	object.Kind, object.N[machine.ObjectAspect] = machine.ObjectInfo, command.ObjectEncoding
	encoding := ask(object)
	size := strings.TrimPrefix(ask(machine.Op{Logged: machine.Logged{Kind: machine.MemoryUsage}}), ":")
	lru := c.Node.Host.NowMS() / 1000 % (1 << 24)
	c.W.Simple(fmt.Sprintf("Value at:0x0 refcount:1 encoding:%s serializedlength:%s lru:%d lru_seconds_idle:0", encoding, size, lru))
}
