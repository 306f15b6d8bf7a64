package executor_test

import (
	"testing"

	"github.com/streamd/streamd/internal/journal"
)

// withStandaloneClients returns a leader at whose standalone-port these clients are.
func withStandaloneClients(t *testing.T, names ...string) (*rig, *group) {
	r, g := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	for _, name := range names {
		s := r.client(name).s
		r.node.Clients.Remove(s)
		s.Standalone = true
		r.node.Clients.Add(s)
	}
	return r, g
}

func TestStandaloneClientsWaitUnderBackPressure(t *testing.T) {
	r, g := withStandaloneClients(t, "a")
	g.refuse = journal.ErrOverloaded
	r.say("a", "INCR n")
	r.tick(10_000)
	if got := r.client("a").heard(); got != "" {
		t.Fatalf("got %s", got)
	}
	g.refuse = nil
	r.tick(100)
	r.talk("a< :1")
}

func TestStandaloneClientsGetNoErrorOfAFailover(t *testing.T) {
	for _, lines := range [][]string{{"SET k v"}, {`EVAL "return 1" 1 k`}, {"CLIENT REPLY OFF", "SET k v"}} {
		r, g := withStandaloneClients(t, "a")
		g.refuse = journal.ErrNotLeader
		for _, line := range lines {
			r.say("a", line)
		}
		if a := r.client("a"); a.heard() != "" || !a.s.Dismissed {
			t.Errorf("%v: the client was answered, or stays", lines)
		}
	}
}

func TestStandaloneClientsGetTheErrorsOfScripts(t *testing.T) {
	r, _ := withStandaloneClients(t, "a")
	r.talk(`
		a: EVAL "return redis.error_reply('TRYAGAIN later')" 0
		a< -TRYAGAIN later
	`)
}

func TestFormerLeaderDismissesOnlyStandaloneClients(t *testing.T) {
	r, _ := withStandaloneClients(t, "idle", "blocked")
	r.say("blocked", "BRPOP jobs 0")
	r.client("other")
	r.round()
	r.ex.Replica(0).Lead(false)
	r.leader(-1)
	for name, c := range r.clients {
		if got := c.heard(); got != "" || c.s.Dismissed != c.s.Standalone {
			t.Errorf("%s got %q; dismissed: %v", name, got, c.s.Dismissed)
		}
	}
}
