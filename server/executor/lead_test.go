package executor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/server/settings"
)

// TestNextLeaderKeepsTheTime: a leader whose clock is behind that of the last one stamps nothing earlier than what it has seen.
func TestNextLeaderKeepsTheTime(t *testing.T) {
	last, g := newReplica(t)
	last.now = last.now.Add(time.Hour)
	seen := last.now.UnixMilli()
	last.ex.Replica(0).Lead(true)
	last.leader(0)
	last.talk("a: XADD s * f v")
	last.round()
	r, _ := newReplica(t)
	r.follow(g)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	r.talk("a: XADD another * f v")
	if got := r.client("a").heard(); !strings.HasPrefix(got, fmt.Sprintf(`"%d-`, seen)) {
		t.Errorf("the id is %s, the last leader's time was %d", got, seen)
	}
}

// TestHandoverDuringATransaction: keys expire for all of a transaction, though the group has begun to hand over meanwhile.
func TestHandoverDuringATransaction(t *testing.T) {
	r, g := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	r.talk("a: SET k 5 PX 10\na: MULTI\na: INCR k\na< +OK +OK +QUEUED")
	r.now = r.now.Add(time.Second)
	g.leaves = true
	r.talk("a: EXEC\na< *1[:1]")
}

// TestHeldWhileTheStateIsBuilt: a read of a replica that does not know what of its state is committed is held for no longer than others,
// however often is published who leads.
func TestHeldWhileTheStateIsBuilt(t *testing.T) {
	r, g := newReplica(t)
	r.node.Settings.Set([]settings.Pair{{Name: "cluster-hold-timeout", Value: "1500"}})
	g.unclean = true
	r.leader(1)
	r.talk("a: READONLY\na: GET k\na< +OK")
	for range 2 {
		r.tick(700)
		r.leader(1)
	}
	r.talk("a<\ntick 100\na< -TRYAGAIN this node does not know yet what of its state is committed")
	g.unclean = false
	r.leader(1)
	r.talk("a: GET k\na< $-1")
	g.unclean = true
	r.talk("a: GET k\na<")
}

// TestRestEndsWithAnOffice: who waits for data is told in time that this node leads no more, though ticks were rare before.
func TestRestEndsWithAnOffice(t *testing.T) {
	r, _ := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	r.talk("a: XREAD BLOCK 0 STREAMS s $")
	r.rest()
	told, ended := r.sooner, r.now
	r.ex.Replica(0).Lead(false)
	if r.sooner != told+1 {
		t.Errorf("the loop was told %d times that the rest is over", r.sooner-told)
	}
	for r.client("a").s.Blocks() && r.now.Sub(ended) < time.Minute {
		r.sleep()
	}
	if late := r.now.Sub(ended); late > 800*time.Millisecond {
		t.Errorf("told after %v", late)
	}
}
