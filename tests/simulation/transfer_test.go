package simulation

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/suite"
)

func TestNewNodeGetsBundles(t *testing.T) {
	withBacklog(t, 30, func(b *backlog, leader, one, other *node) {
		b.dropLog()
		id := one.life().member.ID()
		one.down(nil)
		one.fs = crashfs.New()
		leader.flip(b.fileOf(7)) // the third node has to supply it
		b.until("the node is removed", func() bool { return b.NewNemesis(1).remove(id) == nil })
		b.net.Cut(other.name, one.name) // the new node hears of the third one late
		b.up(one)
		<-time.After(time.Second)
		b.net.HealAll()
		b.waitVoters(3)
		b.agree()
		b.fetchedAbout(one, other.bundleBytes())
		b.reads(one, 1)
		if stats := one.life().bundles.Stats(); stats.Damaged+stats.Healed > 0 {
			b.t.Errorf("a bundle came after its snapshot: %+v", stats)
		}
	})
}

func TestReturningNodeFetchesWhatItLacks(t *testing.T) {
	withBacklog(t, 40, func(b *backlog, leader, one, _ *node) {
		one.down(nil)
		b.add(200)
		b.dropLog()
		lacks := leader.bundleBytes() - one.bundleBytes()
		b.net.Delay(leader.name, one.name, 50*time.Millisecond, 0)
		b.up(one)
		b.until("a third is fetched", func() bool { return one.fetched.Load() > lacks/3 })
		b.net.Reset(leader.name, one.name)
		b.until("two thirds are fetched", func() bool { return one.fetched.Load() > lacks*2/3 })

		// The files must outlast a power cut, and the sweeps of a node that reaches nobody.
		one.down(rand.New(rand.NewPCG(1, 1)))
		b.NewNemesis(1).isolate(one)
		b.up(one)
		<-time.After(30 * time.Second)
		b.net.HealAll()
		b.agree()
		b.reads(one, 1)
		b.fetchedAbout(one, lacks)
	})
}

// Each pass takes longer than the leader's log reaches.
func TestTransferOutlastsTheLog(t *testing.T) {
	suite.Long(t, "it fills the log many times")
	withBacklog(t, 1, func(b *backlog, leader, one, _ *node) {
		one.down(nil)
		b.add(100)
		b.dropLog()
		term := leader.life().group.Status().Term
		b.net.Cut(leader.name, one.name)
		b.up(one)
		g := one.life().group
		restores := g.Status().Restores
		slow, store := make(chan struct{}), one.life().bundles
		one.fs.SetHook(func(op crashfs.Op) error {
			// A bundle that the node makes from its log must pass: the executor waits for a tiny one
			// under its lock, and a wait for that lock stops the simulated clock.
			if op.Kind == crashfs.Create && len(op.Name) >= 64 && g.Status().Restores == restores &&
				store.PendingBytes() == 0 {
				<-slow
			}
			return nil
		})
		speedUp := sync.OnceFunc(func() { close(slow) })
		defer speedUp()
		b.net.HealAll()
		for round := 0; g.Status().Restores == restores; round++ {
			if round == 12 {
				b.t.Fatal("the passes do not end")
			}
			<-time.After(12 * time.Second) // a sweep, too
			b.add(5)
			b.must("XTRIM s MAXLEN 90")
			b.dropLog()
			for range []int{50, 50, 10, 5}[min(round, 3)] {
				select {
				case slow <- struct{}{}:
				case <-time.After(time.Second):
				}
			}
			<-time.After(time.Second)
		}
		speedUp()
		b.agree()
		b.reads(one, b.added-89)
		if now := one.life().group.Status(); now.Restores != restores+1 || now.Term != term {
			b.t.Errorf("%d snapshots, %d elections", now.Restores-restores, now.Term-term)
		}
		if stats := one.life().bundles.Stats(); stats.Damaged+stats.Healed > 0 {
			b.t.Errorf("%+v", stats)
		}
	})
}

func TestFollowersGetTheirSpaceBack(t *testing.T) {
	withBacklog(t, 50, func(b *backlog, _, _, _ *node) {
		b.must("XTRIM s MAXLEN 5")
		<-time.After(time.Minute)
		for _, n := range b.nodes {
			if files := n.bundleFiles(); len(files) != 5 {
				b.t.Errorf("%s has %d files", n.name, len(files))
			}
			b.reads(n, 46)
		}
	})
}

func TestMovedShardFreesItsBundlesAndReturns(t *testing.T) {
	for _, logReaches := range []bool{true, false} {
		withBacklog(t, 10, func(b *backlog, leader, one, _ *node) {
			drain := func(n *node) {
				b.until(n.name+" is drained", func() bool {
					return leader.life().member.Drain(context.Background(), n.life().member.ID()) == nil
				})
			}
			spare := b.join()
			<-time.After(time.Second)
			drain(one)
			b.until("the files are gone", func() bool { return len(one.bundleFiles()) == 0 })
			one.down(rand.New(rand.NewPCG(1, 1)))
			b.up(one)
			b.add(2)
			if !logReaches {
				b.dropLog()
			}
			<-time.After(3 * time.Second)
			if n := one.life().bundles.Stats().Damaged; n > 0 || one.fetched.Load() > 0 {
				b.t.Errorf("the old node misses %d bundles, and has fetched %d bytes", n, one.fetched.Load())
			}
			drain(spare)
			b.agree(one)
			if !slices.Equal(one.bundleFiles(), leader.bundleFiles()) {
				b.t.Errorf("the node has %d of %d files", len(one.bundleFiles()), len(leader.bundleFiles()))
			}
			b.reads(one, 1)
		})
	}
}

// A returning node meets a power cut, or an error, at each operation of its disk.
func TestTransferSurvivesDiskFaults(t *testing.T) {
	withBacklog(t, 2, func(b *backlog, _, one, _ *node) {
		one.stop()
		b.add(3)
		b.must("XTRIM s MAXLEN 4")
		b.dropLog()
		b.add(1)
		b.must("XREADGROUP GROUP g c STREAMS s >")
		<-time.After(time.Minute)
		b.add(1)
		before := one.fs
		for at, reached := 1, true; reached; at += suite.Scale(9, 11, 1) {
			for _, fault := range []error{nil, syscall.EIO, syscall.ENOSPC} {
				one.fs = before.Fork()
				reached = b.returnWithFault(one, at, fault)
				b.agree(one)
				b.reads(one, 2)
				if stats := one.life().bundles.Stats(); stats.Damaged+stats.Healed > 0 {
					b.t.Fatalf("%v at operation %d: %+v", fault, at, stats)
				}
				one.down(nil)
				<-time.After(time.Second)
			}
		}
	})
}

// returnWithFault starts a node, and again after a power cut. Without a fault, the power is cut at
// the operation with the number at. Otherwise the operation on bundles with that number fails. The
// result reports whether the node made so many operations.
func (b *backlog) returnWithFault(n *node, at int, fault error) (reached bool) {
	var all, ofBundles atomic.Int64
	var left atomic.Pointer[crashfs.FS]
	fs, rnd := n.fs, rand.New(rand.NewPCG(uint64(at), 0))
	fs.SetHook(func(op crashfs.Op) error {
		switch {
		case op.Kind == crashfs.Read:
		case all.Add(1) == int64(at) && fault == nil:
			left.Store(fs.Branch(rnd))
		case isBundle(op) && n.life() != nil && ofBundles.Add(1) == int64(at):
			return fault
		}
		return nil
	})
	b.up(n)
	b.agree(n)
	n.down(rand.New(rand.NewPCG(uint64(at), 1)))
	if fs := left.Load(); fs != nil {
		n.fs = fs
	}
	b.up(n)
	return all.Load() >= int64(at)
}
