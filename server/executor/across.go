package executor

import (
	"math/rand/v2"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// In a cluster with several shards, a command that names no key covers all shards that this node
// leads, as it covers the slots of a node in Redis Cluster. For READONLY connections, for clients
// of standalone-port, and on a node that leads no shard, it covers all shards that the node holds.
// The reply waits for every shard whose state it reports.

const errFlushQueued resp.Error = "ERR FLUSHALL, FLUSHDB and XPOLICY are not allowed in a transaction of a cluster with several shards"

// shown returns the shards that commands without keys cover for s.
func (ex *Executor) shown(s *session.Session) (list []*shard.Shard) {
	t := ex.node.Topology.Load()
	if t == nil || len(t.Shards) == 0 {
		return nil // this node does not know yet which nodes have which shards
	}
	held := s.ReadOnly || s.Standalone || !t.Leads(t.Self)
	for _, sh := range ex.shards[:min(len(ex.shards), len(t.Shards))] {
		if sh.Leads() || sh.Split == shard.Paused || held && t.Holds(sh.At) || !held && t.Shards[sh.At].Leader == t.Self {
			list = append(list, sh)
		}
	}
	return list
}

// presentableAcross returns the error for a command without keys in a cluster with several shards,
// nil if the command may run.
func (ex *Executor) presentableAcross(s *session.Session, flags command.Flags) error {
	t := ex.node.Topology.Load()
	if t == nil || len(t.Shards) == 0 {
		return resp.ErrClusterDown
	}
	for _, sh := range ex.shown(s) {
		var err error
		switch {
		case sh.Halted() || outdates(sh, t):
			err = errSplitting
		case flags&command.Write == 0:
			err = ex.presentable(sh, s)
		case t.Shards[sh.At].Leader == t.Self || sh.Leads():
			err = sh.Writable()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// clusterRefuses returns an error if the cluster cannot carry out op, either because it has several
// shards or because one of its nodes would not understand the op. err is the error of parsing the
// op.
func (ex *Executor) clusterRefuses(t *session.Topology, op *machine.Op, err error) error {
	err = ex.slots.checkOp(t, op, err)
	if err == nil && t.Behind() && op.Kind.Writes() && !op.AddsNoLibrary() {
		err = t.MayLog(op.Level())
	}
	return err
}

// runAcross carries out a command without keys on all shards that it covers.
func (ex *Executor) runAcross(c *call) Outcome {
	s, op := c.s, &c.op
	op.Reset()
	_, err := c.spec.Parse(c.args, op)
	if err = ex.clusterRefuses(ex.node.Topology.Load(), op, err); err == nil && c.spec.Cluster == nil {
		err = ex.presentableAcross(s, c.spec.Flags) // again, in case EXEC runs the command later
		if err == nil {
			err = ex.node.CheckAllShards(s, c.spec.Flags&command.Write != 0)
		}
	}
	if err == nil && op.Minutes != nil {
		err = ex.warnings.checkMinutes(op, ex.shards...)
	}
	if err != nil {
		s.W.Error(err)
		return Done
	}
	if c.spec.Cluster != nil {
		c.ctx = command.Ctx{Node: ex.node, S: s, W: &s.W, Spec: c.spec, Args: c.args}
		if c.spec.Cluster(&c.ctx, op); c.ctx.Later == nil {
			return Done
		}
		return ex.await(s, c.spec, c.ctx.Later)
	}
	if op.DB = s.DB; !ex.whole(c) {
		op.Bound()
	}
	shards := ex.shown(s)
	for _, sh := range shards {
		sh.Show()
		c.seen |= sh.Bit()
		if !s.Scripted || sh == c.shard { // a script can be undone in its own shard only
			ex.expiry.expireDue(sh)
		}
	}
	if err := roomForResult(ex, c, op, shards...); err == errAwaitsResults {
		return ex.pressure.awaitResults(c)
	} else if err != nil {
		s.W.Error(err)
		return Done
	}
	run := acrossShards[op.Kind]
	if run == nil {
		panic("executor: a command without keys that several shards cannot answer") // no other command gets here
	}
	return run(ex, c, shards)
}

// acrossShards says for each kind of op without keys how several shards answer it together.
var acrossShards = map[machine.Kind]func(*Executor, *call, []*shard.Shard) Outcome{
	machine.FlushAll:  (*Executor).flush,
	machine.FlushDB:   (*Executor).flush,
	machine.DBSize:    (*Executor).sumKeys,
	machine.Keys:      (*Executor).matchKeys,
	machine.XQueues:   (*Executor).listQueues,
	machine.RandomKey: (*Executor).randomKey,
	machine.Scan:      (*Executor).scan,
}

// sumKeys carries out DBSIZE.
func (ex *Executor) sumKeys(c *call, shards []*shard.Shard) Outcome {
	s, op := c.s, &c.op
	n := int64(0)
	for _, sh := range shards {
		n += sh.Machine.Len(op.DB)
	}
	s.W.Int(n)
	return Done
}

// matchKeys carries out KEYS, in pieces if any shard has many keys.
func (ex *Executor) matchKeys(c *call, shards []*shard.Shard) Outcome {
	s, op := c.s, &c.op
	for i, sh := range shards {
		if ex.whole(c) {
			break
		}
		if p := sh.Machine.InPieces(op); p != nil {
			c.shard = sh
			return ex.runPieces(c, p, -1, slices.Concat(shards[:i], shards[i+1:])...)
		}
	}
	mark, n := s.W.Begin(), 0
	for _, sh := range shards {
		n += sh.Machine.MatchKeys(op, &s.W, ex.nowMS)
	}
	s.W.End(mark, n)
	return Done
}

// listQueues carries out XQUEUES, whose pieces join the results of the shards.
func (ex *Executor) listQueues(c *call, shards []*shard.Shard) Outcome {
	s, op := c.s, &c.op
	if len(shards) == 0 {
		s.W.Array(0)
		return Done
	}
	own := c.shard
	c.shard = shards[0]
	p := c.shard.Machine.InPieces(op)
	if !ex.whole(c) {
		return ex.runPieces(c, p, -1, shards[1:]...)
	}
	all := newPieces(c, p, shards[1:])
	for all.atOnce = true; ex.piece(all); { // carry out all pieces at once
	}
	c.shard = own // the rest of the transaction or script runs there
	p.Answer(&s.W)
	return Done
}

// flush empties the shards that this node leads, each with an op of its own.
func (ex *Executor) flush(c *call, shards []*shard.Shard) Outcome {
	s, op := c.s, &c.op
	c.changes = true
	for _, sh := range shards {
		if sh.Leads() {
			ex.propose(sh, op, nil)
		}
	}
	s.W.OK()
	return Done
}

// randomKey picks a shard, weighted by its number of keys, and returns a random key of it. If all
// keys of that shard have expired, it tries the next one.
func (ex *Executor) randomKey(c *call, shards []*shard.Shard) Outcome {
	s, op := c.s, &c.op
	total := int64(0)
	for _, sh := range shards {
		total += sh.Machine.Len(op.DB)
	}
	if total == 0 {
		s.W.Null()
		return Done
	}
	pick, first := rand.Int64N(total), 0
	for ; pick >= shards[first].Machine.Len(op.DB); first++ {
		pick -= shards[first].Machine.Len(op.DB)
	}
	for i := range shards {
		if key, found := shards[(first+i)%len(shards)].Machine.RandomLive(op.DB, ex.nowMS); found {
			s.W.BulkString(key)
			return Done
		}
	}
	s.W.Null()
	return Done
}

// scan carries out SCAN. The lowest bits of a cursor name the shard; the remaining bits are the
// cursor of that shard's machine. A shard that has left this node is skipped.
func (ex *Executor) scan(c *call, shards []*shard.Shard) Outcome {
	s, op := c.s, &c.op
	at := op.N[machine.ScanCursor] & machine.ScanTags
	op.N[machine.ScanCursor] &^= machine.ScanTags
	for i, sh := range shards {
		if int64(sh.At) < at {
			continue
		}
		if int64(sh.At) > at {
			op.N[machine.ScanCursor] = 0
		}
		op.N[machine.ScanTag] = int64(sh.At)
		if i+1 < len(shards) {
			op.N[machine.ScanEndCursor] = int64(shards[i+1].At)
		}
		sh.Query(op, &s.W, ex.nowMS)
		return Done
	}
	s.W.Array(2)
	s.W.BulkString("0")
	s.W.Array(0)
	return Done
}
