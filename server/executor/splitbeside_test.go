package executor_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/session"
)

func TestFollowerStaysReadyThroughASplit(t *testing.T) {
	for _, stateFirst := range []bool{false, true} {
		r := newSplitRig(t, second)
		nowMS := r.now.UnixMilli()
		r.node.SetFresh(0, nowMS-300)
		r.addChild()
		if stateFirst {
			r.divide()
			r.node.SetFresh(0, nowMS) // says nothing of the child
		}
		r.topology(cluster(t, second, second))
		if got := r.node.StaleMS(1, nowMS); got != 300 {
			t.Errorf("state first %v: the child is %d ms behind", stateFirst, got)
		}
	}
}

func TestSlotRulesForwardAsSeveralShards(t *testing.T) {
	leader, g := newOneShard(t, self)
	leader.slotRules("ON", "+OK")
	for _, command := range []string{
		"FLUSHALL", "WAIT 1 1", "WAITAOF 1 1 1", `EVAL "return redis.call('incr','b')" 0`,
		`EVAL_RO "return redis.call('get','b')" 0`, `EVAL_RO "return 1" 0`,
	} {
		reply := func(r *rig) string {
			r.talk("c: CONFIG SET cluster-forward yes\nc< +OK")
			r.say("c", command)
			return r.client("c").heard()
		}
		several, _ := newShards(t, second, second, second)
		one := newSplitRig(t, second)
		for _, frame := range g.frames {
			one.must(one.parent.Commit(frame))
		}
		if got, want := reply(one.rig), reply(several); got != want || got == "" {
			t.Errorf("%s: %q, with several shards %q", command, got, want)
		}
	}
}

// A split ends with a snapshot, and a held rollout allows none.
func TestHeldRolloutRefusesASplit(t *testing.T) {
	b := newBuggy(t)
	b.do(newPolicy)
	b.crash("tick 0")
	if err := b.ex.Replica(0).(journal.Splitter).MaySplit(true); !strings.Contains(fmt.Sprint(err), "XHOLD LIST") {
		t.Errorf("MaySplit: %v", err)
	}
}

// splittingGroup refuses its first snapshot.
type splittingGroup struct {
	*group
	asked atomic.Bool
}

func (g *splittingGroup) Snapshot() error {
	if !g.asked.Swap(true) {
		return errors.New("the shard is being split")
	}
	return nil
}

func TestRewriteIsRepeatedAfterASplit(t *testing.T) {
	r, _ := newReplicaOf(t, func(g *group) journal.Group { return &splittingGroup{group: g} })
	r.lead(self)
	outcome := func() error {
		st := session.LogStatus{RewriteBusy: true}
		for ; st.RewriteBusy; runtime.Gosched() {
			r.locked(func() { st = r.node.Host.LogStatus() })
		}
		return st.LastSaveErr
	}
	r.say("c", "BGREWRITEAOF")
	if outcome() == nil {
		t.Fatal("the first snapshot was written")
	}
	r.tick(6000)
	if err := outcome(); err != nil {
		t.Errorf("the status is still: %v", err)
	}
}

func TestPoliciesAreCountedWithoutTheFirstShard(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk("c: XPOLICY SET p MATCH x* MAXLEN 5")
	r.pause()
	r.end(self)
	r.lead(second, self)
	r.must(r.parent.Restore(nil))
	r.say("a", "INFO queues")
	if got := r.client("a").heard(); !strings.Contains(got, "policies:1") {
		t.Error(got)
	}
}
