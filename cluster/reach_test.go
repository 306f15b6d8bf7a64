package cluster_test

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestBackAfterAWhile: a follower that was away for long counts as soon as it is back: another may be lost then.
func TestBackAfterAWhile(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		l := k.load(1)
		l.some(50)
		lead := k.leader()
		away, other := k.followers(lead)[0], k.followers(lead)[1]
		for range 3 {
			away.crash()
			<-time.After(12 * time.Second)
			k.must(away.open(context.Background(), nil))
			<-time.After(600 * time.Millisecond)
			other.crash()
			began := time.Now()
			l.some(5)
			if d := time.Since(began); d > 2*time.Second {
				t.Errorf("nothing was written for %v", d)
			}
			k.must(other.open(context.Background(), nil))
			k.voters("a", "b", "c")
			lead = k.leader()
			away, other = k.followers(lead)[0], k.followers(lead)[1]
		}
		l.end(200)
	})
}

// TestTransferToTheDead: it fails, as often as it is tried, and the leader goes on.
func TestTransferToTheDead(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		l := k.load(2)
		l.some(20)
		lead := k.leader()
		dead := k.followers(lead)[0]
		id := dead.id()
		dead.crash()
		for range 3 {
			began := time.Now()
			if err := lead.node.Shard().Transfer(raft.ServerID(id), raft.ServerAddress(id)); err == nil {
				t.Error("the dead took over")
			}
			if d := time.Since(began); d > 3*time.Second {
				t.Errorf("it took %v to find out", d)
			}
			l.some(20)
		}
		k.must(dead.open(context.Background(), nil))
		k.voters("a", "b", "c")
		k.must(lead.node.Shard().Transfer(raft.ServerID(id), raft.ServerAddress(id)))
		l.some(20)
		l.end(100)
	})
}
