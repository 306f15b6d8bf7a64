package executor_test

import (
	"context"
	"errors"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/session"
)

// withPolicies returns a topology with policies of a revision. Each revision has a different
// policy.
func withPolicies(t *session.Topology, revision uint64) *session.Topology {
	next := *t
	next.Policies = policy.List{}.With(policy.Policy{
		Name:   "p",
		Match:  "*",
		Values: policy.Values{}.With(policy.MaxLen, string(rune('0'+revision))),
	})
	next.Policies.Revision = revision
	return &next
}

// revisions returns the revision of the policies in the state of each shard.
func (r *rig) revisions() (list [thirds]uint64) {
	for at := range list {
		list[at] = r.node.Machines[at].Policies().Revision
	}
	return list
}

// TestShardsTakePolicies: a shard that this node leads takes over the cluster's policies, but never
// older ones than it has.
func TestShardsTakePolicies(t *testing.T) {
	r, groups := newShards(t, self, second, self)
	t3 := withPolicies(cluster(t, self, second, self), 3)
	for _, step := range []struct {
		name string
		do   func()
		want [thirds]uint64
	}{
		{"news", func() { r.topology(t3) }, [thirds]uint64{3, 0, 3}},
		{"the same again", func() { r.topology(t3) }, [thirds]uint64{3, 0, 3}},
		{"what another leader was late to hear", func() { r.topology(withPolicies(t3, 2)) }, [thirds]uint64{3, 0, 3}},
		{"a shard that this node begins to lead", func() { r.topology(t3); r.ex.Replica(1).Lead(true) }, [thirds]uint64{3, 3, 3}},
	} {
		step.do()
		if r.revisions() != step.want {
			t.Errorf("%s: revisions %v, want %v", step.name, r.revisions(), step.want)
		}
	}
	if len(groups[0].frames) != 1 {
		t.Errorf("%d frames for one change", len(groups[0].frames))
	}
	if got := r.ex.Policies(0).Revision; got != 0 {
		t.Errorf("revision %d is said to be in force before it is committed", got)
	}
	groups[0].settled = groups[0].written
	if got := r.ex.Policies(0).Revision; got != 3 {
		t.Errorf("revision %d is in force, want 3", got)
	}
	if err := r.ex.Replica(2).Restore(nil); err != nil || r.ex.Policies(2).Revision != 0 {
		t.Errorf("a shard whose state is gone has revision %d, %v", r.ex.Policies(2).Revision, err)
	}

	follower, _ := newShards(t, second, second, second)
	if err := follower.ex.Replica(0).Commit(groups[0].frames[0]); err != nil || follower.ex.Policies(0).Revision != 3 {
		t.Errorf("a follower has revision %d, %v", follower.ex.Policies(0).Revision, err)
	}
	r.talk(`
		c: XPOLICY EXPLAIN b g
		c< ` + follower.explained())
}

// explained returns a follower's answer to XPOLICY EXPLAIN.
func (r *rig) explained() string {
	r.talk("c: READONLY\nc< +OK\nc: XPOLICY EXPLAIN b g")
	return r.client("c").heard()
}

func (o *office) SetPolicy(ctx context.Context, p policy.Policy) error {
	visibility, _ := p.Values.Get(policy.Visibility)
	return o.do(ctx, "set", p.Name, p.Match, p.Group, visibility)
}

func (o *office) DeletePolicy(ctx context.Context, name string) (bool, error) {
	return true, o.do(ctx, "delete", name)
}

func (o *office) Policies(ctx context.Context) (policy.List, error) {
	return policy.List{}.With(policy.Policy{Name: "p", Match: "*"}), o.do(ctx, "list")
}

// TestPoliciesOfTheCluster: with several shards, any node passes XPOLICY on to the cluster,
// whatever it leads.
func TestPoliciesOfTheCluster(t *testing.T) {
	for _, leaders := range [][]int{{self, second, nobody}, {second, second, second}} {
		r, _ := newShards(t, leaders...)
		o := newOffice()
		r.node.Actions = o
		for _, c := range []struct {
			command, asked string
			answer         error
			reply          string
		}{
			{"XPOLICY SET jobs MATCH j* GROUP w* VISIBILITY 60s", "set jobs j* w* 1m", nil, "+OK"},
			{"XPOLICY SET jobs MATCH j* VISIBILITY 60s", "set jobs j*  1m", errors.New("it is late"), "-ERR it is late"},
			{"XPOLICY DEL jobs", "delete jobs", nil, ":1"},
			{"XPOLICY LIST", "list", nil, `*1[*4["name", "p", "match", "*"]]`},
		} {
			r.say("c", c.command)
			if got := <-o.asked; got != c.asked {
				t.Errorf("%s: asked %q, want %q", c.command, got, c.asked)
			}
			o.answer <- c.answer
			if got := r.said("c"); got != c.reply {
				t.Errorf("%s: %s, want %s", c.command, got, c.reply)
			}
		}
		r.talk(`
			c: XPOLICY SET jobs MATCH j* VISIBILITY soon
			c< -ERR VISIBILITY cannot be 'soon': it takes a duration such as 500ms, 30s, 10m, 12h or 7d, at most 36500d, or 0
			c: MULTI
			c: XPOLICY DEL jobs
			c: DISCARD
			c< +OK -ERR FLUSHALL, FLUSHDB and XPOLICY are not allowed in a transaction of a cluster with several shards +OK`)
	}
}

func (o *office) ChangeUsers(context.Context, func(facts.Users) ([]string, error)) error {
	return nil
}
