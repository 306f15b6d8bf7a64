package simulation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/server/machine"
)

// TestLinkBetweenLeaders: the leaders of two shards cannot reach each other. Both still serve their
// own shards, and redirect clients to each other.
func TestLinkBetweenLeaders(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		c := New(t, 5, 3, 3)
		defer c.Close()
		// leads returns the shard that n leads, or -1 unless n leads exactly one.
		leads := func(n *node) (shard int) {
			shard = -1
			for i, sh := range n.life().member.View().Shards {
				switch {
				case sh.Leader != n.life().member.ID():
				case shard >= 0:
					return -1
				default:
					shard = i
				}
			}
			return shard
		}
		for leads(c.nodes[0]) < 0 || leads(c.nodes[1]) < 0 || leads(c.nodes[2]) < 0 {
			<-time.After(100 * time.Millisecond)
		}
		key := make([]string, 3) // one key for each shard
		for i, sh := range c.nodes[0].life().member.View().Shards {
			for n := 0; key[i] == ""; n++ {
				if slot := machine.Slot(fmt.Append(nil, n)); slot >= sh.Slots[0].From && slot <= sh.Slots[0].To {
					key[i] = fmt.Sprint(n)
				}
			}
		}
		a, b := c.nodes[0], c.nodes[1]
		mine, theirs := leads(a), leads(b)
		c.net.Partition([]string{a.name}, []string{b.name})
		for end := time.Now().Add(15 * time.Second); time.Now().Before(end); <-time.After(500 * time.Millisecond) {
			for _, ask := range []struct {
				at    *node
				shard int
				want  string
			}{{a, mine, "OK"}, {b, theirs, "OK"}, {a, theirs, "MOVED"}, {b, mine, "MOVED"}} {
				conn, err := ask.at.client()
				if err != nil {
					t.Fatal(err)
				}
				v, err := conn.Do(context.Background(), "SET", key[ask.shard], "v")
				conn.Close()
				if err != nil || !strings.HasPrefix(string(v.Text), ask.want) {
					t.Fatalf("%s was asked for shard %d and answered %s, %v", ask.at.name, ask.shard, v, err)
				}
			}
		}
		c.net.HealAll()
	})
}
