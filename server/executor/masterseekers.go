package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// With sentinel-port, a node that does not lead treats clients as a replica of Redis under Sentinel
// does: it serves reads, answers READONLY to writes, and hangs up when it stops being the master.

const (
	errOnlyMaster   resp.Error = "MASTERDOWN this replica is too far behind, or only the master serves this command: ask Sentinel for the master"
	errNotForwarded resp.Error = "ERR another node leads this shard, and shard channels and commands with CLIENT TRACKING are not forwarded: use a cluster client"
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

// withoutMoved translates a refusal for a client that seeks the master.
func (p *sentinelPort) withoutMoved(s *session.Session, spec *command.Spec, err error) error {
	switch {
	case !p.seeksMaster(s):
		return err
	case !p.several() && (isMoved(err) || passes(err)) && alters(s, spec):
		return resp.ErrReadOnly
	case !isMoved(err):
		return err
	case p.several():
		return errNotForwarded
	}
	return errOnlyMaster
}

// sendAway ends a wait that this node can no longer serve. A client that seeks the master loses its
// connection instead of getting err, because many workers end at an error that they do not know.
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
// another node is carrying out its commands.
func (p *sentinelPort) dismissSeekers() {
	count := 0
	for _, s := range p.node.Clients.All() {
		if p.seeksMaster(s) && s.Upstream.Pending == 0 {
			p.dismiss(s)
			count++
		}
	}
	p.node.Logger.Info("this node is no longer the master: its clients are disconnected, so that they ask Sentinel again", "clients", count)
}
