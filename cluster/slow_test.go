package cluster_test

import (
	"context"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
)

// startTimed starts three nodes with the given Raft timing.
func (k *nodeKit) startTimed(timing group.Timing) (names []string) {
	names = []string{"a", "b", "c"}
	for i, n := range names {
		k.must(k.get(n).open(context.Background(), func(o *cluster.NodeOptions) {
			o.Timing = timing
			if i == 0 {
				o.Bootstrap = true
			} else {
				o.Join = []string{"a:7000"}
			}
		}))
	}
	k.voters(names...)
	return names
}

// TestLateLeader: a leader whose heartbeats are late again and again stays the leader with the slow
// timing, and is replaced with the default one.
func TestLateLeader(t *testing.T) {
	for name, timing := range map[string]group.Timing{"default": group.DefaultTiming(), "slow": group.SlowTiming()} {
		t.Run(name, func(t *testing.T) {
			in(t, func(k *nodeKit) {
				names := k.startTimed(timing)
				lead, term := k.leader(), k.term()
				for range 10 {
					for _, n := range names {
						if n != lead.name {
							k.net.Cut(lead.name, n)
							k.net.Cut(n, lead.name)
						}
					}
					<-time.After(1200 * time.Millisecond)
					k.net.HealAll()
					<-time.After(2 * time.Second)
				}
				k.voters(names...)
				if now := k.term(); (now == term) != (name == "slow") {
					t.Errorf("term %d became %d", term, now)
				}
			})
		})
	}
}

// TestSlowTimingServesThroughSilence: while Raft keeps its leader, no node reports the shard as down.
// That would end the waits of blocked readers.
func TestSlowTimingServesThroughSilence(t *testing.T) {
	in(t, func(k *nodeKit) {
		names := k.startTimed(group.SlowTiming())
		<-time.After(2 * time.Second)
		k.net.Partition(names[:1], names[1:2], names[2:])
		began := time.Now()
		for _, step := range []struct {
			at      time.Duration
			healthy bool
		}{{1400 * time.Millisecond, true}, {2500 * time.Millisecond, false}} {
			<-time.After(time.Until(began.Add(step.at)))
			for _, name := range names {
				if got := k.get(name).node.View().Healthy; got != step.healthy {
					t.Errorf("after %v of silence, %s reports healthy: %v", step.at, name, got)
				}
			}
		}
		k.net.HealAll()
	})
}

// TestSlowTimingAndADeadLeader: a leader whose process has died is replaced at once, whatever the
// timing.
func TestSlowTimingAndADeadLeader(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.startTimed(group.SlowTiming())
		lead := k.leader()
		<-time.After(10 * time.Second)
		began := time.Now()
		lead.die()
		k.leader()
		if d := time.Since(began); d > 400*time.Millisecond { // in fake time
			t.Errorf("nobody led for %v", d)
		}
	})
}
