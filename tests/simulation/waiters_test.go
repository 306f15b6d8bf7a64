package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

// inLine is longer than a node holds a command that came while there was no leader.
const inLine = 2 * time.Second

// TestWaiters: clients that wait for an element of a list or sorted set are served in turn. An
// element is lost only together with a lost reply. All faults occur except clocks that jump.
func TestWaiters(t *testing.T) {
	suite.Long(t, "TestSimulation has the same faults")
	eachSeed(t, func(t *testing.T, seed uint64) { simulate(t, seed, waiting(seed)) })
}

func waiting(seed uint64) load {
	l := load{shards: 1, steady: true, plan: history.Plan{Seed: seed, Waiters: 40}, limits: history.DefaultLimits()}
	l.limits.Require, l.limits.InLine = history.WaitCheckers, inLine
	l.limits.MaxWait = 6 * time.Second // an outcome in doubt is reported after five seconds
	l.limits.IdleSlack = time.Millisecond
	l.headStart = inLine + 100*time.Millisecond // those clients add nothing, so some wait long enough for Q5
	return l
}

// TestWaitersOfADeposedLeader: a client waits for an element at a node that stops leading. Within
// two seconds it learns where to go, or that there is no leader. It takes none of the elements that
// others add meanwhile.
func TestWaitersOfADeposedLeader(t *testing.T) {
	waits := []string{
		"BLPOP l 0", "BRPOP l 0", "BLMPOP 0 1 l LEFT", "BLMOVE l m LEFT RIGHT 0",
		"BZPOPMIN z 0", "BZPOPMAX z 0", "BZMPOP 0 1 z MIN",
	}
	for name, c := range map[string]struct {
		leave  func(*Cluster, *node)
		answer string
	}{
		"it hands over": {func(_ *Cluster, n *node) { _ = n.life().group.Transfer("", "") }, "MOVED"},
		"it is cut off": {func(c *Cluster, n *node) { c.cut(n, cuttings()[1]) }, "UNBLOCKED"},
	} {
		t.Run(name, func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) {
				cluster := New(t, 18, 3, 1)
				defer cluster.Close()
				a := &audit{c: cluster}
				old := cluster.Leader()
				var list []*sent
				for _, words := range waits {
					l := a.line(old)
					list = append(list, a.round(l, call{l: l, words: strings.Fields(words)})...)
				}
				began := time.Now()
				c.leave(cluster, old)
				next := cluster.another(old)
				a.ask(next, "", "RPUSH", "l", "a", "b")
				a.ask(next, "", "ZADD", "z", "1", "a", "2", "b")
				a.wait(list)
				for _, s := range list {
					if took := s.at.Sub(began); s.word() != c.answer || took > 2*time.Second {
						t.Errorf("%s was answered %s after %v, want %s", s.words, s.reply, took, c.answer)
					}
				}
				cluster.net.HealAll()
				for _, left := range []string{"LLEN l", "ZCARD z"} {
					if s := a.ask(cluster.Leader(), "", strings.Fields(left)...); s.reply.String() != ":2" {
						t.Errorf("%s: %s, want 2", left, s.reply)
					}
				}
			})
		})
	}
}
