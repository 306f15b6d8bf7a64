package simulation

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/suite"
)

// isBundle reports whether an operation is about bundles, their folder or their list.
func isBundle(op crashfs.Op) bool {
	return len(op.Name) >= 64 || strings.Contains(op.Name, "bundle") || strings.HasPrefix(op.Name, "incoming")
}

// failBundles makes the operations of a kind on the node's bundles fail.
func (n *node) failBundles(kind crashfs.Kind, err error) {
	n.fs.SetHook(func(op crashfs.Op) error {
		if op.Kind == kind && isBundle(op) {
			return err
		}
		return nil
	})
}

func (b *backlog) untilLacks(n *node) {
	b.t.Helper()
	b.until(n.name+" stops applying", func() bool { return n.life().group.Lack() != nil })
	finishInstant() // it frees its state next
}

func TestBundlesAreHealed(t *testing.T) {
	withBacklog(t, 6, func(b *backlog, leader, one, other *node) {
		flipped, missing := b.fileOf(2), b.fileOf(4)
		for _, n := range []*node{leader, one} {
			n.flip(flipped)
			if err := n.fs.Remove(missing); err != nil {
				b.t.Fatal(err)
			}
		}
		if v := b.must("XREADGROUP GROUP g c STREAMS s >"); len(v.Elems[0].Elems[1].Elems) != 6 {
			b.t.Fatal(v)
		}
		b.agree()
		other.down(nil)
		for _, n := range []*node{leader, one} {
			b.reads(n, 1)
			if stats := n.life().bundles.Stats(); stats.Healed != 2 || stats.Damaged+stats.Stalls > 0 {
				b.t.Errorf("%s: %+v", n.name, stats)
			}
		}
		if err := other.fs.Remove(missing); err != nil {
			b.t.Fatal(err)
		}
		b.up(other)
		b.until("the file is back without a read", func() bool { return slices.Contains(other.bundleFiles(), missing) })
	})
}

// A follower that cannot read its disk still makes a majority, and does not lead.
func TestFollowerThatLacksABlock(t *testing.T) {
	withBacklog(t, 6, func(b *backlog, leader, one, other *node) {
		other.down(nil)
		term := leader.life().group.Status().Term
		one.failBundles(crashfs.Read, syscall.EIO)
		b.must("XREADGROUP GROUP g c STREAMS s >")
		for range 300 {
			b.must("INCR n")
		}
		b.untilLacks(one)
		b.add(3)
		if now := leader.life().group.Status().Term; now != term {
			b.t.Errorf("the term went from %d to %d", term, now)
		}
		if v, _, _ := b.Reader(slices.Index(b.nodes, one)).Do(context.Background(), "XLEN", "s"); v.Err() == nil {
			b.t.Errorf("the follower answers %v", v)
		}
		leader.down(nil)
		b.up(other) // its log is too short to win
		if n := b.Leader(); n != other {
			b.t.Fatalf("%s leads", n.name)
		}
		b.add(1)
		one.fs.SetHook(nil)
		b.agree(one)
		<-time.After(time.Minute)
		b.reads(one, 1)
	})
}

// The others have deleted the bundle that an entry in a returning node's log needs.
func TestFollowerGetsPastADeletedBundle(t *testing.T) {
	withBacklog(t, 6, func(b *backlog, leader, one, other *node) {
		one.down(nil)
		one.flip(b.fileOf(2))
		b.must("XREADGROUP GROUP g c STREAMS s >")
		b.must("XTRIM s MAXLEN 2")
		b.until("the files are gone", func() bool { return len(leader.bundleFiles())+len(other.bundleFiles()) == 4 })
		b.add(2)
		b.up(one)
		b.untilLacks(one)
		b.agree()
		b.add(1)
		b.agree()
		one.down(nil)
		b.up(one)
		b.agree()
		b.reads(one, 5)
		b.until("the damage is forgotten", func() bool { return one.life().bundles.Stats().Damaged == 0 })
	})
}

// A deposed leader builds its state again from a log that needs a damaged bundle.
func TestRebuildHealsItsBundles(t *testing.T) {
	withBacklog(t, 6, func(b *backlog, leader, _, _ *node) {
		b.must("XREADGROUP GROUP g c STREAMS s >")
		b.add(2)
		leader.flip(b.fileOf(2))
		b.NewNemesis(1).isolate(leader)
		if v, _, err := b.client.Do(context.Background(), "XADD", "s", "*", "never", "committed"); err == nil && v.Err() == nil {
			b.t.Fatal("a leader without a majority has answered")
		}
		b.add(2)
		b.net.HealAll()
		b.agree()
		if leader.life().group.Status().Rebuilds == 0 {
			b.t.Error("the state was not built again")
		}
		<-time.After(30 * time.Second)
		b.reads(leader, 1)
	})
}

// The majority for XDAMAGED DROP needs a node that cannot get the bundle from anywhere.
func TestBundleLostOnAllNodes(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, leader, one, other *node) {
		one.down(nil)
		b.add(5)
		b.dropLog()
		path := b.fileOf(1)
		leader.flip(path)
		other.flip(path)
		b.refused("XREADGROUP GROUP g c STREAMS s >", "DAMAGED")
		other.down(nil)
		b.up(one)
		b.agree(one)
		if v := b.must("XDAMAGED DROP s"); string(v.Text) != "1" {
			b.t.Fatal(v)
		}
		b.must("XREADGROUP GROUP g c STREAMS s >")
		b.up(other)
		b.agree()
		for _, n := range b.nodes {
			b.reads(n, 2)
			b.until("the damage is forgotten", func() bool { return n.life().bundles.Stats().Damaged == 0 })
		}
	})
}

// The log has an op that read a bundle, which is then lost on all nodes.
func TestRestartOfAllWithALostBundle(t *testing.T) {
	for _, found := range []bool{true, false} {
		withBacklog(t, 3, func(b *backlog, leader, one, _ *node) {
			b.must("XREADGROUP GROUP g c STREAMS s >")
			b.agree()
			path := b.fileOf(2)
			for _, n := range b.nodes {
				n.flip(path)
			}
			if found {
				b.refused("XRANGE s - +", "DAMAGED")
				<-time.After(time.Second)
			}
			restart, _ := b.NewNemesis(1).powerAll()
			restart()
			if found {
				b.add(1)
				b.agree()
			} else {
				for _, n := range b.nodes {
					b.untilLacks(n)
				}
			}
			one.stop()
			one.flip(path) // as from a backup
			b.up(one)
			b.add(1)
			b.agree()
			<-time.After(2 * time.Second)
			b.reads(leader, 1)
		})
	}
}

func TestAdditionsNeedAMajorityWithRoom(t *testing.T) {
	withBacklog(t, 6, func(b *backlog, leader, one, other *node) {
		fill := func(n *node, full bool) {
			n.full.Store(full)
			<-time.After(3 * time.Second)
		}
		fill(one, true)
		b.add(1)
		fill(other, true)
		b.refused("XADD s * f v", "stream-disk-reserve")
		b.must("XREADGROUP GROUP g c STREAMS s >")
		b.must("XACK s g 1-0")
		b.must("XTRIM s MAXLEN 3")
		b.until("a full node deletes files", func() bool { return len(one.bundleFiles()) == 3 })
		fill(other, false)
		b.add(1)
		fill(one, false)
		fill(leader, true)
		b.add(1)
		b.staysFollower(leader, "its disk has reached stream-disk-reserve")
		fill(leader, false)
		if err := b.transferTo(leader); err != nil {
			b.t.Error(err)
		}
	})
}

func TestNodeThatCannotWriteBundles(t *testing.T) {
	suite.Long(t, "it needs more unwritten bundles than a follower may have")
	withBacklog(t, 1, func(b *backlog, _, one, _ *node) {
		one.failBundles(crashfs.Write, syscall.ENOSPC)
		b.add(1)
		b.agree()
		if one.life().group.Snapshot() == nil {
			b.t.Error("a snapshot is durable before its bundles")
		}
		for range 40 {
			b.must("XADD large * f " + strings.Repeat("x", 1<<20))
		}
		b.untilLacks(one)
		if pending := one.life().bundles.PendingBytes(); pending > 35<<20 {
			b.t.Errorf("%d bytes wait in memory", pending)
		}
		one.fs.SetHook(nil)
		b.agree()
		b.reads(one, 1)
	})
}
