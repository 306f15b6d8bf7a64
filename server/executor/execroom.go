package executor

import (
	"errors"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/need"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

const (
	// replyFactor is how many times larger than its CostBytes a command's reply may be, unless that
	// refers to the data or is a large result.
	replyFactor = 64
	// freeReplyBytes is what the replies of a transaction may take however full the process is.
	freeReplyBytes = 1 << 20
	// frozenKeyBytes is what a running snapshot needs for a key that changes.
	frozenKeyBytes = 640
)

// errAwaitsSnapshot means that a transaction may fit once the running snapshot is complete.
var errAwaitsSnapshot = errors.New("a snapshot takes the memory")

// execRoom asks for all memory of a writing transaction before it runs, because it cannot be
// undone.
type execRoom struct {
	ex    *Executor
	small []bool // by Spec.ID: the command is known never to have a large result
	lends bool   // the reply of the admitted transaction has to refer to values, see mayLend
}

// admit returns an error unless the queue of c has room, or says what it awaits. It overwrites
// c.op.
func (x *execRoom) admit(c *call) error {
	s := c.s
	x.lends = false
	if command.Flags(s.QueueFlags)&command.Write == 0 || s.MultiDirty || s.WatchDirty {
		return nil
	}
	if s.QueueBytes <= freeReplyBytes/replyFactor && x.allSmall(s.Queue) {
		return nil
	}
	return x.ask(c)
}

func (x *execRoom) ask(c *call) error {
	s, ex := c.s, x.ex
	var text, copied int
	if s.QueueBytes >= largeWrite {
		text, copied = queuedText(c)
		if err := roomForCopies(ex, c, text, unstagedCopies(c, command.Flags(s.QueueFlags))); err != nil {
			return err
		}
	}
	if large := !x.allSmall(s.Queue) && x.hasLargeResult(c); large || x.mayOverflow(s) {
		if err := x.askForAll(c, int64(copied), large); err != nil {
			return err
		}
	}
	if text > 0 {
		c.shard.Expect(text)
	}
	return nil
}

// mayOverflow reports whether the replies to a queue are worth an estimate.
func (x *execRoom) mayOverflow(s *session.Session) bool {
	copies := replyFactor * int64(s.QueueBytes)
	if copies <= freeReplyBytes {
		return false
	}
	versions := int64(len(s.Queue)/2) * (x.ex.memory.Used() / need.IndexShare)
	return !memwatch.SurelyFits(x.ex.memory, copies+versions)
}

// queuedText returns the size of a transaction's arguments, and that of their copies in the log and
// in the data. A script is taken to store its arguments.
func queuedText(c *call) (text, copied int) {
	for _, q := range c.s.Queue {
		size, flags := textBytes(q.Args), specOf(q).Flags
		if specOf(q).Step == command.StepEval && flags&command.Write != 0 {
			flags |= command.DenyOOM
		}
		text += size
		copied += size * unstagedCopies(c, flags)
	}
	return text, copied
}

// askForAll asks for the replies and results, beside so many bytes of copied arguments.
func (x *execRoom) askForAll(c *call, copied int64, large bool) error {
	t, w := need.NewTransaction(c.s.W.Piece), &c.s.W
	x.eachRequest(c, func(spec *command.Spec, r need.Request) {
		if len(spec.Keys) > 0 || need.Grows(r.Op.Kind) {
			t.Add(r, spec.Work, mayLend(spec))
		}
	})
	// The measurement must not find t alive.
	size := t.Peak + copied
	result := t.PeakResult
	gaps := t.Gaps
	limit := x.ex.memory.OwnBudget().Limit
	asked := size + freeReplyBytes // commands with large results ask again, and must pass
	if !large {
		asked = copied + room.ClearlyNeeded(limit, t.Peak)
	}
	saving := memwatch.Saving(x.ex.memory)
	if saving {
		asked += int64(min(t.Changed, int(c.shard.Machine.Len(c.s.DB)))) * frozenKeyBytes
	}
	answer := room.Granted
	if asked > freeReplyBytes {
		answer = x.ex.memory.Ask(room.Copies, asked)
	}
	switch {
	case answer == room.Wait:
		return errAwaitsResults
	case answer == room.Refused && saving && room.ResultFits(limit, x.ex.memory.Used(), size):
		return errAwaitsSnapshot
	case answer == room.Refused:
		return errNoRoom(c.spec, true, size)
	case result > 0 && !x.ex.memory.MajorityFits(c.shard.Machine, result):
		return errNoRoomOnMajority(c.spec, result)
	}
	x.lends = true
	w.Gaps = slices.Grow(w.Gaps, gaps)
	return nil
}

func (x *execRoom) allSmall(queue []session.Queued) bool {
	for i := range queue {
		if spec := queue[i].Spec.(*command.Spec); !x.small[spec.ID] && spec.Parse != nil {
			return false
		}
	}
	return true
}

// hasLargeResult reports whether a queued command would ask for its result.
func (x *execRoom) hasLargeResult(c *call) (found bool) {
	x.eachRequest(c, func(spec *command.Spec, r need.Request) {
		movesOne := r.Op.Kind == machine.ListMove && spec.Arity > 0
		x.small[spec.ID] = !need.Grows(r.Op.Kind) || movesOne
		found = found || r.IsLarge()
	})
	return found
}

// eachRequest visits the ops of the queue.
func (x *execRoom) eachRequest(c *call, visit func(*command.Spec, need.Request)) {
	r := need.Request{Machine: c.shard.Machine, Op: &c.op, NowMS: x.ex.nowMS, Whole: true}
	db := c.s.DB
	for _, q := range c.s.Queue {
		spec := specOf(q)
		db = selected(q, db, r.Machine)
		if spec.Parse == nil {
			continue
		}
		r.Op.Reset()
		if _, err := spec.Parse(q.Args, r.Op); err == nil && r.Op.Err == nil {
			r.Op.DB = db
			visit(spec, r)
		}
	}
}

// selected returns the database after a queued command, which found db.
func selected(q session.Queued, db int, m *machine.Machine) int {
	if specOf(q).Traits.Has(command.Selects) {
		if n, ok := resp.ParseInt(q.Args[1]); ok && n >= 0 && n < int64(m.Databases()) {
			return int(n)
		}
	}
	return db
}
