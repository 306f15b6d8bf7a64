package cluster_test

import (
	"context"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/tests/suite"
)

// term is the highest that any node that runs is in, in the shard's group.
func (k *nodeKit) term() (term uint64) {
	for _, n := range k.live() {
		term = max(term, n.node.Shard().Status().Term)
	}
	return term
}

// steady fails if the shard is led by another node, or in another term, at any time within d.
func (k *nodeKit) steady(lead *kitNode, d time.Duration) {
	k.t.Helper()
	term := k.term()
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		if got := k.term(); got != term {
			k.t.Fatalf("term %d became %d\n%s", term, got, k.picture())
		}
	}
	if got := k.leader(); got != lead {
		k.t.Errorf("%s leads, not %s", got.name, lead.name)
	}
}

// TestDeathOfALeader: when its process dies another leads long before an election timeout has passed, the first that stands, and until
// then nobody is sent to the dead. It is a member like before when it comes back.
func TestDeathOfALeader(t *testing.T) {
	suite.Long(t, "it simulates many elections")
	for name, nodes := range map[string][]string{"three": {"a", "b", "c"}, "five": {"a", "b", "c", "d", "e"}} {
		t.Run(name, func(t *testing.T) {
			in(t, func(k *nodeKit) {
				k.get(nodes[0]) // it begins the cluster
				how := func(o *cluster.NodeOptions) { o.Bootstrap, o.Replicas = true, len(nodes) }
				k.must(k.get(nodes[0]).open(context.Background(), how))
				for _, n := range nodes[1:] {
					k.must(k.get(n).open(context.Background(), joining("a:7000")))
				}
				k.voters(nodes...)
				l := k.load(4)
				for range 3 {
					l.some(50)
					lead, term := k.leader(), k.term()
					id := lead.id()
					began := time.Now()
					lead.die()
					next := k.leader()
					if d := time.Since(began); d > 200*time.Millisecond {
						t.Errorf("nobody led for %v", d)
					}
					if got := k.term(); got != term+1 {
						t.Errorf("term %d became %d", term, got)
					}
					for _, n := range k.live() {
						if sh := n.node.View().Shard(1); sh.Leader == id {
							t.Errorf("%s names the dead leader", n.name)
						}
					}
					k.steady(next, 3*time.Second)
					lead.crash()
					k.must(lead.open(context.Background(), nil))
					k.voters(nodes...)
					k.steady(next, 3*time.Second)
				}
				l.end(200)
			})
		})
	}
}

// TestDeathWhileOneStarts: a node that has not heard of the leader yet has a say all the same.
func TestDeathWhileOneStarts(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		l := k.load(4)
		for range 4 {
			l.some(50)
			lead := k.leader()
			young := k.followers(lead)[0]
			young.crash()
			<-time.After(3 * time.Second)
			k.must(young.open(context.Background(), nil))
			<-time.After(20 * time.Millisecond)
			began := time.Now()
			lead.die()
			k.leader()
			if d := time.Since(began); d > 300*time.Millisecond {
				t.Errorf("nobody led for %v", d)
			}
			lead.crash()
			k.must(lead.open(context.Background(), nil))
			k.voters("a", "b", "c")
		}
		l.end(200)
	})
}

// TestSilenceIsNoDeath: who is cut off without a word is waited for as long as ever.
func TestSilenceIsNoDeath(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		lead := k.leader()
		others := k.followers(lead)
		k.net.Partition([]string{lead.name}, []string{others[0].name, others[1].name})
		<-time.After(100 * time.Millisecond)
		term := k.term()
		<-time.After(300 * time.Millisecond)
		if got := k.term(); got != term {
			t.Errorf("an election after less than a timeout: term %d became %d", term, got)
		}
		k.net.HealAll()
		k.voters("a", "b", "c")
	})
}

// TestAShortStall: a leader whose only follower does not answer for less than an election timeout goes on to lead.
func TestAShortStall(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		lead, term := k.leader(), k.term()
		followers := k.followers(lead)
		followers[0].crash()
		<-time.After(time.Second)
		for range 10 {
			k.net.Partition([]string{lead.name}, []string{followers[1].name})
			<-time.After(330 * time.Millisecond) // the last heartbeat may be 163 ms old
			k.net.HealAll()
			<-time.After(500 * time.Millisecond)
			if k.leader() != lead || k.term() != term {
				t.Fatalf("%s leads in term %d, not %s in %d", k.leader().name, k.term(), lead.name, term)
			}
		}
	})
}

// TestOneNodeIsToldLies: what looks like the death of the leader to one follower, or looked so to all for a moment, disturbs nobody.
func TestOneNodeIsToldLies(t *testing.T) {
	suite.Long(t, "it simulates many elections")
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		l := k.load(4)
		l.some(50)
		lead := k.leader()
		for _, liar := range k.followers(lead) {
			k.net.Refuse(liar.name, lead.name)
			k.net.Refuse(lead.name, liar.name)
			k.net.Reset(lead.name, liar.name)
			k.steady(lead, 5*time.Second)
			k.net.HealAll()
			k.steady(lead, 5*time.Second)
			l.some(50)
		}
		for _, n := range k.followers(lead) {
			k.net.Reset(lead.name, n.name)
		}
		k.steady(lead, 5*time.Second)
		l.end(150)
		l.clean()
	})
}

// TestMostAreToldLies: a leader that a majority cannot reach any more is replaced, dead or not, and nothing is lost.
func TestMostAreToldLies(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		l := k.load(4)
		l.some(50)
		lead := k.leader()
		for _, n := range k.followers(lead) {
			k.net.Refuse(n.name, lead.name)
			k.net.Refuse(lead.name, n.name)
			k.net.Reset(lead.name, n.name)
		}
		k.wait("another leader", func() bool {
			for _, n := range k.followers(lead) {
				if n.node.Shard().Status().Leads {
					return true
				}
			}
			return false
		})
		l.some(50)
		k.net.HealAll()
		k.voters("a", "b", "c")
		l.some(50)
		l.end(150)
	})
}
