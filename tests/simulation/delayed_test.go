package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/nettest"
)

// delay adds entries with the payloads 1 to count, which fall due in the opposite order within
// seconds from after a time. It returns their ids in that order.
func (b *backlog) delay(key string, count int, after time.Duration) (ids []string) {
	b.t.Helper()
	b.until("the level has risen", func() bool { return b.Leader().life().member.View().Level == cluster.FeatureLevel })
	fromMS := time.Now().Add(after).UnixMilli()
	for n := 1; n <= count; n++ {
		v := b.must(fmt.Sprintf("XADD %s AT %d * f %s", key, fromMS+int64(count-n)*100, payload(n)))
		ids = append(ids, string(v.Text))
	}
	b.must("XLEN " + key) // bundles the last entry
	slices.Reverse(ids)
	return ids
}

// arrived waits until a stream has the entries with these ids.
func (b *backlog) arrived(key string, ids []string) {
	b.t.Helper()
	b.until("the entries arrive", func() bool {
		n, _ := b.must("XLEN " + key).Int()
		return int(n) >= len(ids)
	})
	var got []string
	for _, e := range b.must("XRANGE " + key + " - +").Elems {
		got = append(got, string(e.Elems[0].Text))
	}
	if !slices.Equal(got, ids) {
		b.t.Fatalf("%s has %v, want %v", key, got, ids)
	}
}

// tell sends a command to one node.
func (b *backlog) tell(n *node, command string) {
	b.t.Helper()
	v, _, err := b.Reader(slices.Index(b.nodes, n)).Do(context.Background(), strings.Fields(command)...)
	if err != nil || v.Err() != nil {
		b.t.Fatalf("%s: %v, %v", command, err, v.Err())
	}
}

func TestDelayedBundlesAreHealed(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, leader, one, _ *node) {
		ids := b.delay("s", 6, 20*time.Second)
		b.agree()
		b.snapshot()
		flipped, missing := b.fileOf(2), b.fileOf(4)
		for _, n := range []*node{leader, one} {
			n.flip(flipped)
			if err := n.fs.Remove(missing); err != nil {
				b.t.Fatal(err)
			}
		}
		b.arrived("s", ids)
		b.agree()
		for _, n := range []*node{leader, one} {
			if stats := n.life().bundles.Stats(); stats.Healed != 2 || stats.Damaged+stats.Stalls > 0 {
				b.t.Errorf("%s: %+v", n.name, stats)
			}
		}
	})
}

func TestDelayedBundleLostOnAllNodes(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, _, _, _ *node) {
		ids := b.delay("s", 4, 10*time.Second)
		others := b.delay("other", 1, 11*time.Second)
		b.agree()
		b.snapshot()
		path := b.fileOf(3)
		for _, n := range b.nodes {
			n.flip(path)
		}
		b.arrived("other", others)
		b.refused("XDELAYED s", "DAMAGED")
		if v := b.must("XDAMAGED DROP s"); string(v.Text) != "1" {
			b.t.Fatal(v)
		}
		b.arrived("s", slices.Delete(ids, 1, 2))
		b.agree()
	})
}

// The replica misses the entries and a split. It gets their files with a snapshot, and is needed
// for the majority when they fall due.
func TestDelayedSurviveSplitAndFailover(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		b := newSplittable(t, 1, 3, true)
		defer b.Close()
		at := slices.Index(b.nodes, b.Leader())
		leader, one, other := b.nodes[at], b.nodes[(at+1)%3], b.nodes[(at+2)%3]
		other.down(nil)
		lower, upper := b.delay("b", 5, 30*time.Second), b.delay("a", 5, 30*time.Second)
		b.split(one, upperHalf, true, 2)
		b.dropLog()
		b.must("XDEL a " + upper[2])
		b.up(other)
		leader.down(nil)
		b.arrived("b", lower)
		b.arrived("a", slices.Delete(upper, 2, 3))
		b.up(leader)
		b.agree()
	})
}

// The leader is full, so its timed work leaves due entries on disk. Followers with room do the same.
func TestFollowersWithholdLikeTheLeader(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, leader, _, _ *node) {
		ids := b.delay("s", 12, 5*time.Second)
		b.must("XGROUP CFGSET s g VISIBILITY 1s")
		b.tell(leader, "DEBUG BUNDLES NORMAL")
		b.tell(leader, "CONFIG SET maxmemory 1")
		<-time.After(8 * time.Second)
		for range 2 { // the second is a retry
			if v := b.must("XREADGROUP GROUP g c COUNT 1 STREAMS s >"); string(v.Elems[0].Elems[1].Elems[0].Elems[0].Text) != ids[0] {
				b.t.Fatal(v)
			}
			<-time.After(3 * time.Second)
		}
		if len(b.must("XDELAYED s").Elems) == 0 {
			b.t.Fatal("no entry is withheld")
		}
		b.agree()
		b.tell(leader, "CONFIG SET maxmemory 0")
		b.arrived("s", append(ids, string(b.must("XADD s * f v").Text)))
		b.agree()
	})
}
