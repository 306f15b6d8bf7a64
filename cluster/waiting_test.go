package cluster_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
)

// waitsFor starts a node that cannot join, and returns the last thing that it has waited for.
func (n *kitNode) waitsFor(patience time.Duration, how func(*cluster.NodeOptions)) (last string) {
	err := n.open(within(patience), func(o *cluster.NodeOptions) {
		how(o)
		o.Waiting = func(_, what string) { last = what }
	})
	if err == nil {
		n.kit.t.Errorf("node %s has joined", n.name)
	}
	return last
}

// TestWaitingNamesItsObject: each text completes "the node waits for", and gives a reason only
// after that.
func TestWaitingNamesItsObject(t *testing.T) {
	const patience = 5250 * time.Millisecond // ends between two rounds of questions
	in(t, func(k *nodeKit) {
		check := func(got, want string) {
			k.t.Helper()
			if !strings.HasPrefix(got, want) {
				k.t.Errorf("the node waits for %q, want %q", got, want)
			}
		}
		b := k.get("b")
		check(b.waitsFor(patience, joining("c:7000")), "the other nodes: ")

		var idle sync.WaitGroup
		idle.Go(func() { check(k.get("c").waitsFor(2*patience, func(*cluster.NodeOptions) {}), "an invitation: ") })
		check(b.waitsFor(patience, joining("c:7000")), "the other nodes: none of c:7000 belongs to a cluster yet")
		idle.Wait()

		k.must(k.get("a").open(within(time.Minute), bootstrap))
		<-time.After(time.Second) // the level rises
		tooOld := ofLevel(1, joining("a:7000"))
		check(b.waitsFor(patience, tooOld), "the cluster to admit it: ")
	})
}
