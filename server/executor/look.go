package executor

import (
	"context"
	"runtime"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// Monitoring reads the server's state through a Client too, so it sees only what its user may see.

// May returns an error if the client's user may not run a command. It does not run the command. A
// refusal is recorded in ACL LOG.
func (c *Client) May(args ...string) error { return c.check(args, true) }

// Allowed reports whether the client's user may run a command. Unlike May it records nothing.
func (c *Client) Allowed(args ...string) bool { return c.check(args, false) == nil }

// User returns the name of the client's user, "" if the client has to log in.
func (c *Client) User() string {
	c.conn.ex.Lock()
	defer c.conn.ex.Unlock()
	if !c.conn.s.Authenticated {
		return ""
	}
	return c.conn.s.User
}

func (c *Client) check(args []string, record bool) error {
	ex, s := c.conn.ex, c.conn.s
	ex.Lock()
	defer ex.Unlock()
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	spec, err := ex.table.Find(words)
	switch {
	case c.conn.over():
		return ErrClientClosed
	case err != nil:
		return err
	case !s.Authenticated:
		return resp.ErrNoAuth
	case s.Rights == nil:
		return nil
	}
	if d := spec.DeniedTo(s.Rights, words, &ex.permissions.need); d != nil {
		if record {
			s.LastCommand = spec.Name
			ex.node.Denied(s, d, session.TopLevel)
		}
		return resp.Error("NOPERM " + missing(s, d)).Safe()
	}
	return nil
}

// Look calls see under the lock, with the node that all commands share. see must change nothing and
// return soon.
func (ex *Executor) Look(see func(*session.Node)) {
	ex.Lock()
	defer ex.Unlock()
	ex.BeginBatch()
	defer ex.EndBatch()
	see(ex.node)
}

// Table returns the command table.
func (ex *Executor) Table() *command.Table { return ex.table }

// streamWalk is the position of a walk over all streams.
type streamWalk struct {
	shard, db int
	from      uint64 // position in the keys of db
}

// unpausedTurns is how many turns SumStreams takes without a pause. They are enough for the first
// scan of a million small streams.
const unpausedTurns = 400

// SumStreams adds to an overview the streams that this node leads and that the client's user may
// read. It takes the lock for one turn at a time. A long walk pauses after each turn for as long as
// the turn took, so it uses half of a core.
func (c *Client) SumStreams(ctx context.Context, into *streams.Overview) error {
	for at, turns := (streamWalk{}), 0; ctx.Err() == nil; turns++ {
		began := time.Now()
		switch {
		case !c.conn.ex.lookStep(&at, c.conn.s, into):
			return nil
		case turns < unpausedTurns:
			runtime.Gosched() // lets a waiting loop take the lock
		default:
			time.Sleep(time.Since(began))
		}
	}
	return ctx.Err()
}

// SeesAllStreams reports whether the client's user may inspect a stream of any name.
func (c *Client) SeesAllStreams() bool {
	ex, s := c.conn.ex, c.conn.s
	ex.Lock()
	defer ex.Unlock()
	spec, err := ex.table.Find([][]byte{[]byte("XINFO"), []byte("STREAM"), nil})
	return s.Rights == nil || err == nil && s.Rights.ReadsAll(&acl.Need{Command: spec.ID})
}

// lookStep continues a walk, and reports whether there is more.
func (ex *Executor) lookStep(at *streamWalk, s *session.Session, into *streams.Overview) (more bool) {
	ex.Lock()
	defer ex.Unlock()
	nowMS := ex.now().UnixMilli()
	for turn := ex.meter.Begin(); !turn.Over(); ex.meter.Spend(1) {
		if at.shard == len(ex.shards) {
			return false
		}
		sh := ex.shards[at.shard]
		if !sh.Leads() || at.db >= sh.Machine.Databases() {
			at.shard, at.db, at.from = at.shard+1, 0, 0
			continue
		}
		if m := sh.Machine; m.Len(at.db) > 0 || at.from != 0 {
			if s.Rights != nil {
				m.MayRead, m.Reader = ex.permissions.inspectable(s), s.Rights
			}
			at.from = into.Step(m, at.db, at.from, turn.Left(), nowMS)
			m.MayRead, m.Reader = nil, nil
		}
		if at.from == 0 {
			at.db++
		}
	}
	return true
}

// StreamFigures measures a stream that SumStreams has found. It includes the maxGroups groups
// that are furthest behind. ok is false if the stream no longer exists or is no longer led here.
func (c *Client) StreamFigures(db int, key string, maxGroups int) (f streams.Figures, ok bool) {
	ex := c.conn.ex
	ex.Lock()
	defer ex.Unlock()
	m := ex.node.MachineOf([]byte(key))
	for _, sh := range ex.shards {
		if sh.Machine == m && sh.Leads() && db < m.Databases() {
			return streams.Measure(m, db, key, maxGroups, ex.now().UnixMilli())
		}
	}
	return f, false
}
