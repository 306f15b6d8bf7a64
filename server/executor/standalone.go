package executor

import (
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/errcode"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

const errTrackedElsewhere resp.Error = "ERR another node leads the shard of this key, " +
	"and commands with CLIENT TRACKING are not forwarded: use a cluster client"

// overloadPoll is the time after which a command that met back pressure is retried.
const overloadPoll = 5 * time.Millisecond

// standalonePort makes a failover look like a restart to the clients of standalone-port. They take
// the errors of a cluster for final, but connect again when their connection ends.
type standalonePort struct {
	host   sentinelHost
	node   *session.Node
	tasks  *tasks
	ticks  *ticks
	splits *splits

	leaving []*session.Session // dismissed, but a command of theirs has yet to be answered
}

// OfFailover reports whether an error comes from a change of leader, or from a shard without one.
func OfFailover(err resp.Error) bool {
	return errcode.Has(err.Code(), errcode.Failover) || err == resp.ErrUnblockedRole
}

// followMaster dismisses all clients once this node is not the master. It also dismisses those of a
// silent relay, whose blocked commands would take messages that nobody gets.
func (p *standalonePort) followMaster(t *session.Topology) {
	if t == nil || p.node.Clients.Standalone() == 0 {
		return
	}
	serves := t.Master() == t.Self || t.Master() < 0 && p.splits.keepsClients(0)
	if serves && !slices.ContainsFunc(t.Nodes, func(n session.ClusterNode) bool { return !n.Connected }) {
		return
	}
	count := 0
	for _, s := range p.node.Clients.All() {
		if s.Standalone && !s.CloseAfter && (!serves || s.RelayedBy != "" && !t.InContact(s.RelayedBy)) {
			p.dismiss(s)
			count++
		}
	}
	switch {
	case count == 0:
	case serves:
		p.node.Logger.Info("a node is silent: the clients that it relays are disconnected", "clients", count)
	default:
		p.node.Logger.Info("this node no longer leads: the clients of standalone-port are disconnected", "clients", count)
	}
}

// dismiss runs no further command of s, and closes its connection once those that ran are answered.
func (p *standalonePort) dismiss(s *session.Session) {
	s.Dismissed = true
	s.CloseAfter = true
	if !p.closeIfAnswered(s) {
		p.leaving = append(p.leaving, s)
		p.ticks.stir()
	}
}

// closeIfAnswered reports whether s has no command under way, and closes its connection if so. A
// command that only waits is dropped.
func (p *standalonePort) closeIfAnswered(s *session.Session) bool {
	if s.Closed {
		return true
	}
	if s.Task&session.TaskRuns != 0 || s.Upstream.Pending > 0 && !s.Upstream.Blocked {
		return false
	}
	p.host.EndWait(s)
	s.Conn.Close("", false)
	return true
}

func (p *standalonePort) tick() {
	if len(p.leaving) > 0 {
		p.leaving = slices.DeleteFunc(p.leaving, p.closeIfAnswered)
	}
}

// hides reports whether s must not get err, and dismisses s if so.
func (p *standalonePort) hides(s *session.Session, err error) bool {
	e, _ := err.(resp.Error)
	if !s.Standalone || !OfFailover(e) || p.node.Topology.Load() == nil {
		return false
	}
	p.dismiss(s)
	return true
}

// checkReply takes back the reply that begins at s.W.Buf[from] if it is the error of a failover. A
// script may return any error, so only the gate hides those of scripts.
func (p *standalonePort) checkReply(s *session.Session, spec *command.Spec, from int) {
	if from >= len(s.W.Buf) || s.W.Buf[from] != '-' || spec == nil || spec.Step == command.StepEval {
		return
	}
	if p.hides(s, s.W.LastError) {
		s.W.Rewind(from)
	}
}

// awaitsRoom parks a command that back pressure would refuse with err, and reports whether it did.
func (p *standalonePort) awaitsRoom(c *call, err error) bool {
	if !c.s.Standalone || err != shard.ErrOverloaded && err != errForwardFull {
		return false
	}
	p.tasks.waitUntil(c, p.ticks.clock.uptime+overloadPoll)
	return true
}
