package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/tests/suite"
)

// adding returns a change for ChangeUsers that adds a user.
func adding(line string) func(facts.Users) ([]string, error) {
	return func(u facts.Users) ([]string, error) { return append(slices.Clone(u.Lines), line), nil }
}

// haveUsers returns a condition: each running node is up to date and has these users, in any order.
func (k *nodeKit) haveUsers(want ...string) func() bool {
	slices.Sort(want)
	return func() bool {
		for _, n := range k.live() {
			v := n.node.View()
			if !v.Current || !slices.Equal(slices.Sorted(slices.Values(v.Users.Lines)), want) {
				return false
			}
		}
		return true
	}
}

// TestUsers: a change of the users through one node reaches all nodes within a second, even those
// that were down or have crashed since.
func TestUsers(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		a, b, c := k.get("a"), k.get("b"), k.get("c")
		k.wait("the feature level of users", func() bool { return b.node.View().Level >= 2 })
		k.must(b.node.ChangeUsers(within(time.Minute), adding("ann on")))
		if u := b.node.View().Users; u.Revision != 1 || !slices.Equal(u.Lines, []string{"ann on"}) {
			t.Errorf("who has changed the users has %+v", u)
		}
		began := time.Now()
		k.wait("the users everywhere", k.haveUsers("ann on"))
		if d := time.Since(began); d > time.Second {
			t.Errorf("the others have the users after %v", d)
		}

		var all sync.WaitGroup
		want := []string{"ann on"}
		for i, n := range []*kitNode{a, b, c, a, b, c} {
			want = append(want, fmt.Sprint("u", i))
			all.Go(func() {
				if err := n.node.ChangeUsers(within(time.Minute), adding(fmt.Sprint("u", i))); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		k.wait("all changes of the same moment", k.haveUsers(want...))

		refusal := errors.New("no such user")
		if err := a.node.ChangeUsers(within(time.Minute), func(facts.Users) ([]string, error) { return nil, refusal }); err != refusal {
			t.Errorf("a change that is given up ends with %v", err)
		}
		if err := a.node.ChangeUsers(within(time.Minute), adding(strings.Repeat("x", 2<<20))); err == nil ||
			!strings.Contains(err.Error(), "1048576") {
			t.Errorf("too large a user: %v", err)
		}

		for _, n := range []*kitNode{a, b, c} {
			n.crash()
		}
		for _, n := range []*kitNode{a, b, c} {
			k.must(n.open(context.Background(), nil))
		}
		k.wait("the users after a power cut", k.haveUsers(want...))
	})
}

// TestUsersOfANodeThatWasAway: a node that was down has the users that it knew, and says that they
// may be old until it has heard from the others.
func TestUsersOfANodeThatWasAway(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		a, c := k.get("a"), k.get("c")
		k.wait("the feature level of users", func() bool { return a.node.View().Level >= 2 })
		k.must(c.node.ChangeUsers(within(time.Minute), adding("ann on")))
		c.stop()
		k.must(a.node.ChangeUsers(within(time.Minute), func(facts.Users) ([]string, error) { return []string{"ann off"}, nil }))

		var told facts.Users
		k.net.Partition([]string{"a", "b"}, []string{"c"})
		k.must(c.open(context.Background(), func(o *cluster.NodeOptions) { o.Users = func(u facts.Users) { told = u } }))
		if told.Revision != 1 || !slices.Equal(told.Lines, []string{"ann on"}) {
			t.Errorf("before its data is read the node knows %+v", told)
		}
		<-time.After(time.Minute)
		if v := c.node.View(); v.Current || !slices.Equal(v.Users.Lines, []string{"ann on"}) {
			t.Errorf("a node that has heard nothing has the users %+v, up to date: %t", v.Users, v.Current)
		}
		k.net.HealAll()
		k.wait("what was changed meanwhile", k.haveUsers("ann off"))

		a.stop()
		k.get("b").stop()
		<-time.After(time.Minute)
		if v := c.node.View(); !v.Current || !slices.Equal(v.Users.Lines, []string{"ann off"}) {
			t.Errorf("a node that is left alone has the users %+v, up to date: %t", v.Users, v.Current)
		}
	})
}

// TestUsersWhileLeadersDie: a change that was confirmed stays, a change that failed never happened,
// and no change is made twice.
func TestUsersWhileLeadersDie(t *testing.T) {
	suite.Long(t, "it simulates many elections")
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		k.wait("the feature level of users", func() bool { return k.get("b").node.View().Level >= 2 })
		var mu sync.Mutex
		fate := map[string]error{}
		var all sync.WaitGroup
		halt := make(chan struct{})
		for at := range 3 {
			all.Go(func() {
				for i := 0; ; i++ {
					select {
					case <-halt:
						return
					case <-time.After(20 * time.Millisecond):
					}
					live := k.live()
					if len(live) == 0 {
						continue
					}
					node := live[i%len(live)].running()
					if node == nil {
						continue
					}
					line := fmt.Sprintf("u%d-%d", at, i)
					err := node.ChangeUsers(within(3*time.Second), adding(line))
					mu.Lock()
					fate[line] = err
					mu.Unlock()
				}
			})
		}
		for range 3 {
			<-time.After(2 * time.Second)
			leader := k.get("a")
			for _, n := range k.live() {
				if n.node.View().Meta.Leader == n.id() {
					leader = n
				}
			}
			leader.crash()
			<-time.After(2 * time.Second)
			k.must(leader.open(context.Background(), nil))
			k.voters("a", "b", "c")
		}
		close(halt)
		all.Wait()
		users, err := k.get("a").node.Users(within(time.Minute))
		k.must(err)
		count := map[string]int{}
		for _, line := range users.Lines {
			count[line]++
		}
		done := 0
		for line, err := range fate {
			doubt := (*cluster.DoubtError)(nil)
			switch n := count[line]; {
			case err == nil && n != 1:
				t.Errorf("%s was done and is there %d times", line, n)
			case err == nil:
				done++
			case n > 1, n == 1 && !errors.As(err, &doubt) && !strings.Contains(err.Error(), "are changed, but this node"):
				t.Errorf("%s is there %d times after %v", line, n, err)
			}
		}
		if done < 30 {
			t.Errorf("only %d of %d changes were done", done, len(fate))
		}
	})
}

// TestUsersNeedALevel: while one program of the cluster is older, nobody can give the cluster
// users.
func TestUsersNeedALevel(t *testing.T) {
	in(t, func(k *nodeKit) {
		a, b := k.get("a"), k.get("b")
		k.must(a.open(context.Background(), ofLevel(1, bootstrap)))
		for _, name := range []string{"b", "c"} {
			k.must(k.get(name).open(context.Background(), ofLevel(1, joining(a.address()))))
		}
		k.voters("a", "b", "c")
		for _, name := range []string{"a", "c"} {
			k.get(name).stop()
			k.must(k.get(name).open(context.Background(), nil))
			k.voters("a", "b", "c")
		}
		k.wait("nodes that are up to date", k.haveUsers())
		err := a.node.ChangeUsers(within(time.Minute), adding("ann on"))
		if err == nil || !strings.Contains(err.Error(), "feature level 1") {
			t.Errorf("with an old program: %v", err)
		}
		if a.node.Secret() != nil {
			t.Error("with an old program there is a secret")
		}
		b.stop()
		k.must(b.open(context.Background(), nil))
		k.wait("a secret", func() bool { return len(a.node.Secret()) == 32 && slices.Equal(a.node.Secret(), b.node.Secret()) })
		k.must(a.node.ChangeUsers(within(time.Minute), adding("ann on")))
		k.wait("the users", k.haveUsers("ann on"))
	})
}
