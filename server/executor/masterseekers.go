package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/script"
	"github.com/streamd/streamd/server/session"
)

// With sentinel-port, a node that does not lead treats clients as a replica of Redis under Sentinel
// does: it serves reads, answers READONLY to writes, and hangs up when it stops being the master.

const (
	errOnlyMaster resp.Error = "MASTERDOWN this replica is too far behind, or only the master serves this command: " +
		"ask Sentinel for the master"
	errNotForwarded resp.Error = "ERR another node leads this shard, " +
		"and shard channels and commands with CLIENT TRACKING are not forwarded: use a cluster client"
)

// several reports whether the cluster has more than one shard.
func (p *sentinelPort) several() bool { return len(p.host.Shards()) > 1 }

// seeksMaster reports whether s is treated as a client of Sentinel. With several shards and without
// forwarding there is no such client, because no master is named.
func (p *sentinelPort) seeksMaster(s *session.Session) bool {
	return s.SeeksMaster() && (!p.several() || p.node.Settings.Forward())
}

// readsReplica reports whether s may read the state of a follower.
func (p *sentinelPort) readsReplica(s *session.Session) bool {
	return s.ReadOnly || s.SeeksMaster() && !p.several() && (!p.node.Settings.Forward() || s.Track.On())
}

// triesScript reports whether a follower runs a script that declares no flags. As at a replica of
// Redis, the script fails at its first write. During an election it waits like a write.
func (p *sentinelPort) triesScript(c *call) bool {
	if !c.s.SeeksMaster() || !p.readsReplica(c.s) || c.spec.CallsFunction || c.shard.Leads() {
		return false
	}
	t := p.node.Topology.Load()
	switch {
	case len(t.Shards) == 0, t.Shards[0].Leader == t.Self:
		return false
	case t.Master() < 0 && (!t.Shards[0].Lost || !p.node.Settings.ReadsWhenDown()):
		return false
	case c.spec.WithText != "":
		return !p.node.Scripts.Declares(c.args[1], script.Declared)
	}
	return script.FlagsOf(c.args[1])&script.Declared == 0
}

// refuseWritesForMS is how long a client may go on sending writes to a follower.
const refuseWritesForMS = 1000

// refusedWrite notes that s gets READONLY, and hangs up after the reply if s keeps writing. A
// client that got null from a Sentinel port may return to its old master after dismissSeekers has
// run there, and would never ask again. An open transaction is not cut, because clients send the
// rest of it again without MULTI.
func (p *sentinelPort) refusedWrite(s *session.Session) {
	switch nowMS := p.ticks.clock.nowMS; {
	case s.RefusedWriteMS == 0 || s.RefusedWriteMS > nowMS:
		s.RefusedWriteMS = nowMS
	case nowMS-s.RefusedWriteMS >= refuseWritesForMS && !s.Multi && s.Upstream.Pending == 0:
		s.CloseAfter = true
	}
}

// withoutMoved replaces an error such as MOVED with one that a client of Sentinel understands.
func (p *sentinelPort) withoutMoved(s *session.Session, spec *command.Spec, err error) error {
	switch {
	case !p.seeksMaster(s):
		return err
	case !p.several() && (isMoved(err) || passes(err)) && alters(s, spec), err == resp.ErrReadOnly && !p.host.Shards()[0].Machine.Follows():
		p.refusedWrite(s)
		return resp.ErrReadOnly
	case !isMoved(err):
		return err
	case p.several():
		return errNotForwarded
	}
	return errOnlyMaster
}

// sendAway ends a wait that this node can no longer serve. A client that seeks the master loses its
// connection instead of getting err, because many workers exit on an error that they do not know.
func (ex *Executor) sendAway(w *waiter, err error) {
	if ex.sentinel.seeksMaster(w.s) {
		ex.sentinel.dismiss(w.s)
		return
	}
	ex.finish(w, func(to *resp.Writer) { to.Error(err) })
}

// dismiss closes a connection once it has the replies to the commands that were carried out.
func (p *sentinelPort) dismiss(s *session.Session) {
	p.host.EndWait(s)
	s.Conn.Close("", false)
}

// dismissSeekers makes the clients of a former master look for the next one. A client stays if
// another node is carrying out its commands. If this node was not the master until now, a client
// with a waiting read stays too: it probably wants a replica, and would wait for its timeout.
func (p *sentinelPort) dismissSeekers() {
	count := 0
	for _, s := range p.node.Clients.All() {
		if t := p.tasks.bySession[s]; !p.wasMaster && t != nil && t.spec != nil && !alters(s, t.spec) {
			continue
		}
		if p.seeksMaster(s) && s.Upstream.Pending == 0 {
			p.dismiss(s)
			count++
		}
	}
	if count > 0 {
		p.node.Logger.Info("this node is not the master: its clients are disconnected, so that they ask Sentinel again", "clients", count)
	}
}

// promoteSeekers runs when this node becomes the master. Sentinel disconnects the clients of a
// replica that it promotes, and some read the role only when they connect. A transaction that has
// queued a script as a read ends too, because only its other writes would succeed. The remaining
// clients stay: other nodes may have sent them here already.
func (p *sentinelPort) promoteSeekers() {
	tried := func(q session.Queued) bool { return admittedAsRead(q.Spec.(*command.Spec)) }
	for _, s := range p.node.Clients.All() {
		s.RefusedWriteMS = 0
		if p.seeksMaster(s) && s.Upstream.Pending == 0 && (s.SawReplica || slices.ContainsFunc(s.Queue, tried)) {
			p.dismiss(s)
		}
	}
}

// admittedAsRead reports whether spec is the Spec.Reads of a command that runs scripts.
func admittedAsRead(spec *command.Spec) bool { return spec.Hidden&^spec.Flags&command.Write != 0 }
