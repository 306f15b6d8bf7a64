package cluster_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/tests/suite"
)

// lead makes a node the leader of the shard.
func (k *nodeKit) lead(n *kitNode) {
	k.t.Helper()
	k.wait("the leadership of "+n.name, func() bool {
		_ = n.node.Transfer(within(2*time.Second), 1, n.id()) // it may not know yet who leads
		return n.node.Figures(1).Leads
	})
}

// follower returns what a leader tells of another replica.
func (n *kitNode) follower(t *testing.T, id string) group.Follower {
	t.Helper()
	list := n.node.Figures(1).Followers
	at := slices.IndexFunc(list, func(f group.Follower) bool { return f.Node == id })
	if at < 0 {
		t.Fatalf("no follower %s among %+v", id, list)
	}
	return list[at]
}

// TestCopiesOfTheShard: a follower that is cut off is not counted for what it cannot have, and is again once it has it; who asked is told.
func TestCopiesOfTheShard(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		a, b := k.get("a"), k.get("b")
		k.lead(a)
		g := a.node.Shard()
		first := a.toy.Put(t, "first")
		k.wait("two copies", func() bool { return g.Copies(first) == 2 && g.Copies(0) == 2 })
		if got := k.get("c").node.Shard().Copies(0); got != 0 {
			t.Errorf("a follower counts %d copies", got)
		}

		k.net.Partition([]string{"b"}, []string{"a", "c"})
		second := a.toy.Put(t, "second")
		a.toy.Put(t, "third")
		for range 300 {
			if one, two := g.Copies(first), g.Copies(second); one != 2 || two != 1 {
				t.Fatalf("%d copies of what all have, %d of what one does not", one, two)
			}
			<-time.After(10 * time.Millisecond)
		}
		if f := a.follower(t, b.id()); f.Behind < 2 || f.Late < 2500*time.Millisecond || f.Late > 4*time.Second || !f.Votes || time.Since(f.Heard) < time.Second {
			t.Errorf("of a follower that is cut off for 3 s its leader tells %+v", f)
		}

		told := a.toy.Next()
		if got := g.Copies(second); got != 1 {
			t.Errorf("%d copies before the follower is back", got)
		}
		k.net.HealAll()
		select {
		case <-told:
		case <-time.After(time.Minute):
			t.Error("nobody was told of the copy")
		}
		k.wait("the copies of the follower that is back", func() bool { return g.Copies(second) == 2 })
		k.wait("a follower that is not behind", func() bool {
			f := a.follower(t, b.id())
			return f.Behind == 0 && f.Late == 0 && f.Synced == a.node.Figures(1).Last
		})
	})
}

// TestCopiesOfAnotherTerm: a leader counts what it was told since it leads.
func TestCopiesOfAnotherTerm(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		a, c := k.get("a"), k.get("c")
		k.lead(a)
		index := a.toy.Put(t, "word")
		k.wait("two copies", func() bool { return a.node.Shard().Copies(index) == 2 })
		k.lead(c)
		k.wait("the end of the leadership", func() bool { return !a.node.Figures(1).Leads })
		if got := a.node.Shard().Copies(index); got != 0 {
			t.Errorf("who leads no more counts %d copies", got)
		}
		k.lead(a)
		k.wait("two copies of what was written in the term before", func() bool { return a.node.Shard().Copies(index) == 2 })
		f := a.node.Figures(1)
		if f.Elections < 2 || f.Lost < 1 || f.Entries == 0 || f.Bytes == 0 || f.QueuedBytes != 0 {
			t.Errorf("figures %+v", f)
		}
	})
}

// TestCopiesNeverTooMany: whatever happens to nodes and connections, there are as many other nodes that have an entry on disk as the leader
// counts. A node whose process has died may have it.
func TestCopiesNeverTooMany(t *testing.T) {
	suite.Long(t, "it simulates many elections")
	in(t, func(k *nodeKit) {
		names := []string{"a", "b", "c"}
		k.start(names...)
		random := rand.New(rand.NewPCG(1, 2))
		l := k.load(4)
		claims := 0
		for range 30 {
			switch n := k.get(names[random.IntN(3)]); random.IntN(4) {
			case 0:
				k.net.Partition([]string{n.name}, slices.DeleteFunc(slices.Clone(names), func(s string) bool { return s == n.name }))
			case 1:
				k.net.Reset(n.name, names[random.IntN(3)])
			case 2:
				_ = k.get("a").node.Transfer(within(2*time.Second), 1, n.id())
			case 3:
				n.crash()
				k.must(n.open(context.Background(), nil))
			}
			for range random.IntN(1500) {
				claims += k.claims(t)
				<-time.After(time.Millisecond)
			}
			k.net.HealAll()
		}
		l.end(100)
		if claims < 1000 {
			t.Errorf("only %d counts were looked at", claims)
		}
	})
}

// claims compares what the leaders count with what the others have, and returns how many counts it looked at.
func (k *nodeKit) claims(t *testing.T) (looked int) {
	live := k.live()
	for _, leader := range live {
		g := leader.node.Shard()
		if g == nil {
			continue
		}
		seq := g.Synced()
		n, index := g.Copies(seq), g.IndexOf(seq)
		if n == 0 || index == 0 {
			continue
		}
		looked++
		have := int64(3 - len(live))
		for _, other := range live {
			if f := other.node.Figures(1); other != leader && (f == nil || f.Last >= index) {
				have++
			}
		}
		if n > have {
			t.Errorf("%s counts %d copies of entry %d, %d have it\n%s", leader.name, n, index, have, k.picture())
		}
	}
	return looked
}

// TestFigures: reads, syncs, connections and times of contact are measured.
func TestFigures(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.net.Delay("a", "b", time.Millisecond, 0)
		k.start("a", "b", "c")
		l := k.leader()
		l.toy.Put(t, "word")
		if _, err := l.toy.Read(1); err != nil {
			t.Fatal(err)
		}
		if f := l.node.Figures(1); f.Barriers.Count == 0 || f.Leads && !f.LeaderHeard.IsZero() || len(f.Followers) != 2 {
			t.Errorf("the leader's figures %+v", f)
		}
		for _, n := range k.live() {
			if n.node.Syncs().Count == 0 || n.node.LogBytes() == 0 {
				t.Errorf("%s: no syncs were measured, or the log has no size", n.name)
			}
			if f := n.node.Figures(1); n != l && (len(f.Followers) > 0 || time.Since(f.LeaderHeard) > 5*time.Second) {
				t.Errorf("a follower's figures %+v", f)
			}
		}
		a := k.get("a")
		k.wait("a picture of the connections", func() bool {
			v := a.node.View()
			b := v.Find(k.get("b").id())
			return b.RTT >= time.Millisecond && len(b.Links) >= 4 && b.Links[0].To && !b.Links[len(b.Links)-1].To && !b.Links[0].Since.IsZero() &&
				v.MessagesSent > 0 && v.MessagesReceived > 0
		})
		types := map[string]peer.MessageCount{}
		for _, m := range a.node.View().Messages {
			types[m.Type] = m
		}
		for _, name := range []string{"ping", "pong", "append-req", "append-ack", "call-req", "call-ack"} {
			if m := types[name]; m.Sent+m.Received == 0 {
				t.Errorf("no %s was counted: %+v", name, types)
			}
		}
		before := a.node.View().Find(k.get("b").id()).Reconnects
		k.net.Reset("a", "b")
		k.wait("a new connection", func() bool { return a.node.View().Find(k.get("b").id()).Reconnects > before })
	})
}
