package admin

import (
	"context"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// handbackRows are the steps of `streamd import --back`.
func handbackRows() []command.Spec {
	const flags, since = command.Admin | command.NoScript | command.NoMulti, "0.4.0"
	return []command.Spec{
		{Name: "handback", Arity: -2, Container: true, Since: since, Summary: "Hands the keys back to a Redis, for streamd import --back."},
		{
			Name:    "handback|start",
			Arity:   2,
			Flags:   flags,
			Since:   since,
			Local:   handbackStart,
			Summary: "Starts recording changes, and tells to which server each led shard was handed back.",
		},
		{
			Name:       "handback|changes",
			Arity:      2,
			Flags:      flags,
			Since:      since,
			Local:      handbackChanges,
			Complexity: "O(N) for N changed keys",
			Summary:    "Lists the databases and keys changed since the last call; nil means all.",
		},
		{
			Name:       "handback|losses",
			Arity:      3,
			Flags:      flags,
			Since:      since,
			Args:       "name",
			Local:      handbackLosses,
			Complexity: "O(N) for N groups",
			Summary:    "Lists the parts of a stream that no Redis can hold.",
		},
		{
			Name:       "handback|dump",
			Arity:      3,
			Flags:      flags,
			Since:      since,
			Args:       "name",
			Local:      handbackDump,
			Complexity: "O(N) for N entries",
			Summary:    "Dumps a stream without its delayed entries.",
		},
		{
			Name:    "handback|hold",
			Arity:   3,
			Flags:   flags,
			Since:   since,
			Args:    "milliseconds",
			Local:   handbackHold,
			Summary: "Holds writes and timed work, at most until this connection ends.",
		},
		{
			Name:    "handback|commit",
			Arity:   3,
			Flags:   flags,
			Since:   since,
			Args:    "address",
			Audit:   changesSource,
			Local:   handbackCommit,
			Summary: "Refuses writes until REPLICAOF NO ONE, or answers 0 if changes are unread.",
		},
		command.HelpRow("handback", "server", since, 0),
	}
}

// handedBackTo returns the server that has taken over the keys that s sees, or "".
func handedBackTo(n *session.Node, s *session.Session) string {
	for _, m := range n.Host.Shown(s) {
		if to := m.HandedBackTo(); to != "" {
			addr, _, _ := strings.Cut(to, " only ") // the chosen keys follow
			return addr
		}
	}
	return ""
}

func handbackStart(c *command.Ctx) {
	states, err := c.Node.Host.Handback().Start(c.S)
	if err != nil {
		c.W.Error(err)
		return
	}
	c.W.Array(len(states))
	for _, m := range states {
		c.W.BulkString(m.HandedBackTo())
	}
}

const errHandbackPermissions resp.Error = "NOPERM a handback needs the right to read all keys"

func handbackChanges(c *command.Ctx) {
	var keys []session.WatchKey
	denied := false
	all, err := c.Node.Host.Handback().Changes(c.S, func(db int, key string) {
		denied = denied || c.S.Rights != nil && !c.S.Rights.MayRead([]byte(key))
		keys = append(keys, session.WatchKey{DB: db, Key: key})
	})
	switch {
	case err != nil:
		c.W.Error(err)
	case denied:
		c.W.Error(errHandbackPermissions)
	case all:
		c.W.Null()
	default:
		c.W.Array(2 * len(keys))
		for _, k := range keys {
			c.W.Int(int64(k.DB))
			c.W.BulkString(k.Key)
		}
	}
}

// withStream calls answer with the stream that a command names. If the shards led here have no such
// stream, it answers nil. A handback concerns one node, so its commands are never redirected.
func withStream(c *command.Ctx, answer func(*machine.Machine, *machine.Object)) {
	if c.S.Rights != nil && !c.S.Rights.MayRead(c.Args[2]) {
		c.W.Error(errHandbackPermissions)
		return
	}
	for _, m := range c.Node.Host.Shown(c.S) {
		m.AsOf(c.Node.Host.NowMS())
		if o := m.Lookup(c.S.DB, c.Args[2]); o != nil && o.Type() == machine.TypeStream {
			answer(m, o)
			return
		}
	}
	c.W.Null()
}

func handbackLosses(c *command.Ctx) {
	withStream(c, func(_ *machine.Machine, o *machine.Object) {
		losses := streams.DumpLosses(o)
		c.W.Array(len(losses))
		for _, text := range losses {
			c.W.BulkString(text)
		}
	})
}

func handbackDump(c *command.Ctx) {
	withStream(c, func(m *machine.Machine, o *machine.Object) {
		c.Later = payloadLater(string(c.Args[2]), streams.DumpArrived(m, o))
	})
}

func handbackHold(c *command.Ctx) {
	const hourMS = 3_600_000
	if ms, ok := resp.ParseInt(c.Args[2]); !ok || ms < 1 || ms > hourMS {
		c.W.Error(resp.Error("ERR a hold lasts from 1 to 3600000 milliseconds"))
	} else if err := c.Node.Host.Handback().Hold(c.S, ms); err != nil {
		c.W.Error(err)
	} else {
		c.W.OK()
	}
}

func handbackCommit(c *command.Ctx) {
	const longest = 300
	back, s, to := c.Node.Host.Handback(), c.S, string(c.Args[2])
	if to == "" || len(to) > longest || strings.ContainsFunc(to, func(r rune) bool { return r < ' ' }) {
		c.W.Error(resp.Error("ERR give the address of the server that takes over, as HOST:PORT"))
		return
	}
	c.Later = func(ctx context.Context) func(*resp.Writer) {
		done, err := back.Commit(ctx, s, to)
		return func(w *resp.Writer) {
			switch {
			case err != nil:
				w.Error(err)
			case done:
				w.Int(1)
			default:
				w.Int(0)
			}
		}
	}
}
