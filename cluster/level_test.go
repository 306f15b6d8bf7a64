package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
)

func ofLevel(level int, how func(*cluster.NodeOptions)) func(*cluster.NodeOptions) {
	return func(o *cluster.NodeOptions) {
		if how != nil {
			how(o)
		}
		o.Level = level
	}
}

// TestLevelRises: the cluster's feature level rises to that of its oldest program. From then on
// older programs are refused.
func TestLevelRises(t *testing.T) {
	in(t, func(k *nodeKit) {
		a, b, c := k.get("a"), k.get("b"), k.get("c")
		k.must(a.open(context.Background(), ofLevel(1, bootstrap)))
		k.must(b.open(context.Background(), ofLevel(1, joining(a.address()))))
		k.must(c.open(context.Background(), ofLevel(1, joining(a.address()))))
		k.voters("a", "b", "c")
		level := func(want int) func() bool {
			return func() bool {
				for _, n := range k.live() {
					if n.node.View().Level != want {
						return false
					}
				}
				return true
			}
		}
		again := func(n *kitNode, level int) {
			n.stop()
			k.must(n.open(context.Background(), ofLevel(level, nil)))
			k.voters("a", "b", "c")
		}
		again(a, 3)
		again(b, 3)
		again(b, 1) // an older program may come back until the level rises
		again(b, 3)
		<-time.After(time.Minute)
		k.wait("the level that c knows", level(1))
		c.stop() // a stopped member may come back with any program, so the level must not rise
		<-time.After(time.Minute)
		k.wait("the level that c knew", level(1))
		k.must(c.open(context.Background(), ofLevel(2, nil)))
		k.wait("the level of c's new program", level(2))
		again(c, 3)
		k.wait("the newest level", level(3))

		old := k.get("d")
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		waiting := make(chan string, 100)
		err := old.open(ctx, ofLevel(2, func(o *cluster.NodeOptions) {
			o.Join = []string{a.address()}
			o.Waiting = func(_, what string) { waiting <- what }
		}))
		if err == nil {
			t.Error("an old program has joined")
		}
		for found := false; !found; {
			select {
			case what := <-waiting:
				found = strings.Contains(what, "feature level 3, and the program of node") && strings.Contains(what, "knows 2")
			default:
				t.Fatal("nobody told the old program why it cannot join")
			}
		}

		b.stop()
		err = b.open(context.Background(), ofLevel(1, nil))
		k.wait("an old program to end", func() bool { return err != nil || b.failure() != nil })
		var refused *cluster.LevelError
		err = errors.Join(err, b.failure())
		if !errors.As(err, &refused) || refused.Program != 1 || refused.Cluster < 2 {
			t.Errorf("a member with an old program ends with %v", err)
		}
		if b.node != nil { // b ends when it hears of the level, or before it opens its groups
			b.stop()
		}
		k.must(b.open(context.Background(), ofLevel(3, nil)))
		k.voters("a", "b", "c")
	})
}
