package clusters

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestPublishReachesEveryNode: a message that is published at any node is heard at all of them, in the order of its node, once.
func TestPublishReachesEveryNode(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	linked(c)
	var subscribers []*kit.Client
	for _, p := range c.Nodes {
		sub := p.Client()
		if v := sub.Do("SUBSCRIBE", "ch"); v.String() != `*3["subscribe", "ch", :1]` {
			t.Fatal(v)
		}
		sub.Do("PSUBSCRIBE", "c?")
		subscribers = append(subscribers, sub)
	}
	const each = 300
	for i, p := range c.Nodes {
		at := p.Client()
		var commands [][]string
		for n := range each {
			commands = append(commands, []string{"PUBLISH", "ch", fmt.Sprintf("%d %d", i, n)})
		}
		at.Pipeline(commands...)
		for range each {
			if v := at.Read(); v.String() != ":2" {
				t.Fatalf("PUBLISH: %s, want the clients of this node", v)
			}
		}
	}
	for at, sub := range subscribers {
		next, nextPattern := [3]int{}, [3]int{}
		for range 2 * 3 * each {
			v := sub.Read()
			count, text := &next, v.Elems[len(v.Elems)-1].Text
			if string(v.Elems[0].Text) == "pmessage" {
				count = &nextPattern
			}
			from, number, _ := strings.Cut(string(text), " ")
			node, _ := strconv.Atoi(from)
			n, _ := strconv.Atoi(number)
			if n != count[node] {
				t.Fatalf("node %d hears %s of node %d, want %d", at, number, node, count[node])
			}
			count[node]++
		}
	}
	if dropped := c.Nodes[0].Client().Number("cluster", "cluster_pubsub_dropped"); dropped != 0 {
		t.Errorf("%d messages were dropped", dropped)
	}

	// A node that is away misses what is published, and nobody waits for it.
	away := c.Follower()
	at := c.Leader().Client()
	away.Kill()
	for n := range 10 {
		at.Do("PUBLISH", "other", strconv.Itoa(n))
	}
	kit.Until(t, "the messages for it are dropped", func() bool { return at.Number("cluster", "cluster_pubsub_dropped") > 0 })
	away.Restart()
	c.Whole()
	sub := away.Client()
	sub.Do("SUBSCRIBE", "ch")
	kit.Until(t, "it hears again", func() bool {
		at.Do("PUBLISH", "ch", "back")
		_ = sub.Conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		v, err := sub.Reader.Read()
		return err == nil && strings.Contains(v.String(), "back")
	})
}
