package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/internal/policy"
)

// policyOf returns a policy that limits streams whose keys match to a number of entries.
func policyOf(name, match string, entries int) policy.Policy {
	return policy.Policy{Name: name, Match: match, Values: policy.Values{}.With(policy.MaxLen, fmt.Sprint(entries))}
}

// policyKit is a cluster of three shards that take over the cluster's policies from their node. One
// shard can be made slow.
type policyKit struct {
	*shardKit
	slow atomic.Int32 // number of the slow shard, -1 for none
}

func newPolicyKit(base *nodeKit) *policyKit {
	k := &policyKit{shardKit: newShardKit(base, 3)}
	k.slow.Store(-1)
	return k
}

func (k *policyKit) open(name string, how func(*cluster.NodeOptions)) {
	k.t.Helper()
	n := k.get(name)
	k.shardKit.open(name, func(o *cluster.NodeOptions) {
		if how != nil {
			how(o)
		}
		o.Policies = func(shard int) policy.List {
			n.mu.Lock()
			defer n.mu.Unlock()
			if n.node == nil || shard == int(k.slow.Load()) {
				return policy.List{}
			}
			return n.node.View().Policies
		}
	})
}

func (k *policyKit) start() {
	k.t.Helper()
	k.open("a", bootstrap)
	for _, name := range []string{"b", "c"} {
		k.open(name, joining(k.get("a").address()))
	}
	k.voting(3)
	k.wait("the feature level of policies", func() bool { return k.get("b").node.View().Level >= 2 })
}

// want checks that each node returns exactly the policies with the given names.
func (k *policyKit) want(names ...string) {
	k.t.Helper()
	for _, n := range k.live() {
		all, err := n.node.Policies(within(time.Minute))
		k.must(err)
		var got []string
		for _, p := range all.All() {
			got = append(got, p.Name+" "+p.Match)
		}
		if !slices.Equal(got, names) {
			k.t.Errorf("%s has the policies %q, want %q", n.name, got, names)
		}
	}
}

// TestPolicies: a policy that is set through one node reaches all nodes, even those that were down
// or have crashed since.
func TestPolicies(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newPolicyKit(base)
		k.start()
		a, b, c := k.get("a"), k.get("b"), k.get("c")
		k.must(b.node.SetPolicy(within(time.Minute), policyOf("jobs", "jobs:*", 5)))
		k.want("jobs jobs:*")
		revision := a.node.View().Policies.Revision
		k.must(c.node.SetPolicy(within(time.Minute), policyOf("jobs", "jobs:*", 5)))
		if now := a.node.View().Policies.Revision; now != revision {
			t.Errorf("what changes nothing makes revision %d of %d", now, revision)
		}

		k.slow.Store(1)
		err := b.node.SetPolicy(within(time.Minute), policyOf("all", "\xff*", 7))
		if err == nil || !strings.Contains(err.Error(),
			`policy "all" is set, but the shards with these slots follow later, when they have a leader: 5461-10921.`) {
			t.Errorf("with a slow shard: %v", err)
		}
		k.slow.Store(-1)
		k.must(b.node.SetPolicy(within(time.Minute), policyOf("all", "\xff*", 7)))

		c.stop()
		for _, want := range []bool{true, false} {
			if found, err := b.node.DeletePolicy(within(time.Minute), "jobs"); found != want || err != nil {
				t.Errorf("deleted: %t, %v, want %t", found, err, want)
			}
		}
		k.open("c", nil)
		k.voting(3)
		k.want("all \xff*")

		for _, n := range []*kitNode{a, b, c} {
			n.crash()
		}
		for _, n := range []*kitNode{a, b, c} {
			k.open(n.name, nil)
		}
		k.voting(3)
		k.want("all \xff*")
	})
}

// TestPoliciesAreRefused: a policy that cannot be kept is refused at once, without retries.
func TestPoliciesAreRefused(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newPolicyKit(base)
		k.start()
		began := time.Now()
		for _, c := range []struct {
			match, want string
		}{
			{"", "matches nothing"},
			{strings.Repeat("x", 600<<10), "more than 524288 bytes"},
		} {
			err := k.get("b").node.SetPolicy(within(time.Minute), policyOf("p", c.match, 1))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%.9q: %v, want %s", c.match, err, c.want)
			}
		}
		if d := time.Since(began); d > 2*time.Second {
			t.Errorf("it took %v", d)
		}
		k.want()
	})
}

// TestPoliciesOfABackup: a cluster made from a backup begins with the newest policies of any shard,
// and further changes continue their revision.
func TestPoliciesOfABackup(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newShardKit(base, 2)
		var shards []policy.List
		for i, name := range []string{"old", "new"} {
			all := policy.List{}.With(policyOf(name, "*", 1))
			all.Revision = uint64(7 + i)
			shards = append(shards, all)
		}
		k.open("a", func(o *cluster.NodeOptions) {
			o.Bootstrap = true
			o.Policies = func(shard int) policy.List { return shards[shard] }
		})
		k.voting(1)
		v := k.get("a").node.View()
		if _, found := v.Policies.Get("new"); !found || v.Policies.Revision != 8 || v.Level < 2 {
			t.Errorf("the cluster begins with %+v of revision %d at level %d", v.Policies.All(), v.Policies.Revision, v.Level)
		}
	})
}

// TestReplacePolicy: a user whose permissions were checked against one policy cannot change another
// one that has got its name meanwhile.
func TestReplacePolicy(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newPolicyKit(base)
		k.start()
		mine, theirs := policyOf("p", "a:*", 5), policyOf("p", "b:*", 5)
		for i, step := range []struct {
			old, next *policy.Policy
			done      bool
		}{
			{nil, &theirs, true}, {nil, &mine, false}, {&mine, &mine, false}, {&mine, nil, false},
			{&theirs, &mine, true}, {&theirs, &mine, true}, {&mine, nil, true},
		} {
			if _, err := k.get("b").node.ReplacePolicy(within(time.Minute), step.old, step.next); (err == nil) != step.done {
				t.Errorf("step %d: %v", i, err)
			}
		}
		k.want()
	})
}
