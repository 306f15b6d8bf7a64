package cluster_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/nettest"
)

// TestNothingMovesBeforeStart: between the opening of a node and its Start, its host gets only the
// state of a snapshot, and other nodes get no answer, however long that takes.
func TestNothingMovesBeforeStart(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newNodeKit(t)
		defer k.close()
		k.start("a")
		a := k.get("a")
		k.must(k.leader().toy.Write("one"))
		k.must(a.node.Shard().Snapshot())
		k.must(a.toy.Write("two"))
		a.stop()

		saved := make(chan error, 1)
		a.opened = func(n *cluster.Node) {
			<-time.After(time.Minute) // in fake time: the node is elected, because it is alone
			for _, g := range n.Groups() {
				go func() { saved <- g.Snapshot() }() // Snapshot waits for Start
				if g.LogBytes() == 0 || g.Copies(0) != 0 || g.Ready() == nil || g.Err() != nil || !g.Clean() {
					t.Errorf("%d bytes, %d copies, ready: %v, failed: %v, clean: %v",
						g.LogBytes(), g.Copies(0), g.Ready(), g.Err(), g.Clean())
				}
			}
			if f := n.Figures(1); f == nil || f.Leads || n.View() == nil {
				t.Errorf("%+v", f)
			}
			if got := a.toy.Words(); !slices.Equal(got, []string{"one"}) || a.toy.Leads() {
				t.Errorf("the host has %q and leads: %v", got, a.toy.Leads())
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if err := k.get("b").open(ctx, joining(a.address())); err == nil {
				t.Error("a node was taken by one that has not started")
			}
		}
		k.must(a.open(context.Background(), nil))
		if err := <-saved; err != nil {
			t.Errorf("snapshot: %v", err)
		}
		k.leader()
		if got := k.same(); !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("the state is %q", got)
		}
	})
}
