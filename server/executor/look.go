package executor

import (
	"context"
	"time"

	"github.com/streamd/streamd/resp"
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
	if d := spec.DeniedTo(s.Rights, words, &ex.rights.need); d != nil {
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

// lookKeys is how many keys, or empty databases, EachStream looks at in one step under the lock. A
// step takes a few hundred microseconds.
const lookKeys = 256

// streamWalk is the position of a walk over all streams.
type streamWalk struct {
	shard, db int
	from      uint64 // position in the keys of db
}

// EachStream calls visit with a summary of each stream that this node leads and that the client's
// user may read. It takes the lock for one step at a time, and after each step pauses for as long
// as the step took. So it uses half of a core at most.
func (c *Client) EachStream(ctx context.Context, visit func(db int, s streams.Brief)) error {
	for at := (streamWalk{}); ; {
		began := time.Now()
		if !c.conn.ex.lookStep(&at, c.conn.s, visit) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Since(began)):
		}
	}
}

// lookStep continues a walk, and reports whether there is more.
func (ex *Executor) lookStep(at *streamWalk, s *session.Session, visit func(db int, s streams.Brief)) (more bool) {
	ex.Lock()
	defer ex.Unlock()
	nowMS := ex.now().UnixMilli()
	for left := lookKeys; left > 0; left-- {
		if at.shard == len(ex.shards) {
			return false
		}
		sh := ex.shards[at.shard]
		if !sh.Leads() || at.db >= sh.Machine.Databases() {
			at.shard, at.db, at.from = at.shard+1, 0, 0
			continue
		}
		if sh.Machine.Len(at.db) > 0 {
			at.from = streams.Walk(sh.Machine, at.db, at.from, left, nowMS, func(b streams.Brief) {
				if ex.rights.mayRead(s, b.Key) {
					visit(at.db, b)
				}
			})
			left = 0
		}
		if at.from == 0 {
			at.db++
		}
	}
	return true
}

// StreamFigures measures a stream that EachStream has reported. It includes the mostGroups groups
// that are furthest behind. ok is false if the stream no longer exists or is no longer led here.
func (c *Client) StreamFigures(db int, key string, mostGroups int) (f streams.Figures, ok bool) {
	ex := c.conn.ex
	ex.Lock()
	defer ex.Unlock()
	m := ex.node.MachineOf([]byte(key))
	for _, sh := range ex.shards {
		if sh.Machine == m && sh.Leads() && db < m.Databases() {
			return streams.Measure(m, db, key, mostGroups, ex.now().UnixMilli())
		}
	}
	return f, false
}
