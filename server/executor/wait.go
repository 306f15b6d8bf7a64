package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// wait is WAIT. On one machine there are no replicas to wait for, so it answers 0 at the deadline. In a cluster it answers how many
// replicas besides the leader are known to have synced this connection's last write.
func (ex *Executor) wait(c *call) Outcome {
	s, args := c.s, c.args
	if ex.follows() {
		s.W.Error(errWaitFollower)
		return Done
	}
	replicas, ok := resp.ParseInt(args[1])
	if !ok {
		s.W.Error(resp.ErrNotInteger)
		return Done
	}
	timeoutMS, err := command.ParseTimeout(args[2])
	if err != nil {
		s.W.Error(err)
		return Done
	}
	sh := ex.lastWritten(s)
	w := &waiter{s: s, spec: c.spec, kind: waitReplicas, shard: sh, index: lastWrite(sh, s), replicas: replicas}
	if replicas <= 0 || s.Deny || ex.parked.waitSatisfied(w) {
		answerWait(s, w)
		return Done
	}
	ex.parked.parkWait(w, timeoutMS)
	return Parked
}

// What WAIT and WAITAOF answer on a node that leads nothing, as Redis does.
const (
	errWaitFollower    resp.Error = "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured to be writable (which is not the default) writes to replicas are just local and are not propagated."
	errWaitAOFFollower resp.Error = "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated."
)

// follows tells that clients see this node as the replica of others.
func (ex *Executor) follows() bool {
	t := ex.node.Topology.Load()
	if t == nil || ex.replicated && slices.ContainsFunc(ex.shards, (*shard.Shard).Leads) {
		return false
	}
	_, replica := t.IsReplica(t.Self)
	return replica
}

// lastWrite is the index that holds the last write of s. A node that forwards uses any of its connections for any client: there it is
// the last of all.
func lastWrite(sh *shard.Shard, s *session.Session) uint64 {
	if s.Forwarded() {
		return sh.Index()
	}
	return s.LastWrite
}

// waitAOF is WAITAOF: answers once this connection's last write is synced on this machine, and by as many others.
func (ex *Executor) waitAOF(c *call) Outcome {
	s, args := c.s, c.args
	if ex.follows() {
		s.W.Error(errWaitAOFFollower)
		return Done
	}
	local, ok := resp.ParseInt(args[1])
	if !ok {
		s.W.Error(resp.ErrNotInteger)
		return Done
	}
	if local < 0 || local > 1 {
		s.W.Error(resp.Error("ERR value is out of range, value must between 0 and 1"))
		return Done
	}
	replicas, ok := resp.ParseInt(args[2])
	if !ok {
		s.W.Error(resp.ErrNotInteger)
		return Done
	}
	if replicas < 0 {
		s.W.Error(resp.ErrMustBePositive)
		return Done
	}
	timeoutMS, err := command.ParseTimeout(args[3])
	if err != nil {
		s.W.Error(err)
		return Done
	}
	sh := ex.lastWritten(s)
	if local > 0 && !sh.Logged() {
		s.W.Error(resp.Error("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."))
		return Done
	}
	w := &waiter{s: s, spec: c.spec, kind: waitSync, shard: sh, index: lastWrite(sh, s), local: local, replicas: replicas}
	if local > 0 && !s.Deny {
		_ = sh.Commit() // a sync reaches only what was written before it was asked for
	}
	if s.Deny || ex.parked.waitSatisfied(w) {
		answerWait(s, w)
		return Done
	}
	ex.parked.parkWait(w, timeoutMS)
	if local > 0 {
		sh.RequestSync()
	}
	return Parked
}

// lastWritten is the shard that a connection wrote to last. What it wrote to others before is waited for as well: the replies to that leave
// first.
func (ex *Executor) lastWritten(s *session.Session) *shard.Shard { return ex.shards[s.LastShard] }

// awaitsSync tells whether what becomes durable can end the wait of w; else it ends at its deadline.
func (p *parking) awaitsSync(w *waiter) bool {
	return (w.kind == waitSync || w.kind == waitReplicas) && (w.replicas <= 0 || p.replicated)
}

// waitSatisfied tells whether w need not wait longer. For what was refused, or is in doubt, there is nothing to wait for.
func (p *parking) waitSatisfied(w *waiter) bool {
	if !p.awaitsSync(w) {
		return false
	}
	return w.shard.Lost(w.index) || (w.local == 0 || w.shard.Synced(w.index)) && w.replicas <= w.shard.Copies(w.index)
}

func answerWait(s *session.Session, w *waiter) {
	if w.kind == waitReplicas {
		s.W.Int(w.shard.Copies(w.index))
		return
	}
	s.W.Array(2)
	s.W.Bool(w.shard.Synced(w.index))
	s.W.Int(w.shard.Copies(w.index))
}
