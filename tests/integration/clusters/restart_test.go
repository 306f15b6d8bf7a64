package clusters

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// restartMB is the size of the logs when nodes are restarted. A lower limit then makes the nodes
// write a snapshot at once.
const restartMB = 6

const valueBytes = 8 << 10

// pester sends a node all kinds of requests again and again, on connections of its own, from the
// moment it listens. The node may refuse them, but each reply must be valid.
func pester(t *testing.T, p *kit.Process, stop <-chan struct{}, all *sync.WaitGroup) *atomic.Int64 {
	asked := &atomic.Int64{}
	for _, questions := range []string{
		"PING|INFO everything|CLUSTER INFO|CLUSTER SLOTS|CLUSTER STATUS|ROLE|GET k|PUBLISH c m|DBSIZE",
		"BGSAVE|BGREWRITEAOF|LASTSAVE|CLUSTER SNAPSHOT|CLUSTER BACKUP BEGIN " +
			"none|WAIT 1 1|WAITAOF 0 1 1|CLUSTER REBALANCE|CLUSTER FAILOVER FORCE",
	} {
		all.Go(func() {
			for {
				conn, err := net.Dial("unix", p.Sock)
				for err == nil {
					for _, q := range strings.Split(questions, "|") {
						if _, err = conn.Write(resp.AppendRequest(nil, strings.Fields(q)...)); err != nil {
							break
						}
						_ = conn.SetReadDeadline(time.Now().Add(kit.ReplyTimeout))
						if _, err = resp.NewReader(conn).Read(); err != nil {
							if ne, ok := err.(net.Error); ok && ne.Timeout() {
								t.Errorf("%s was not answered within %s", q, kit.ReplyTimeout)
							}
							break
						}
						asked.Add(1)
					}
					select {
					case <-stop:
						_ = conn.Close()
						return
					case <-time.After(time.Millisecond):
					}
				}
				select {
				case <-stop:
					return
				case <-time.After(time.Millisecond):
				}
			}
		})
	}
	return asked
}

// fill writes that many MB to the leader. If a node is down or has no leader, it tries again. It
// returns the number of keys afterwards.
func fill(c *kit.Trio, megabytes, keys int) int {
	c.T.Helper()
	value, r := make([]byte, valueBytes), rand.New(rand.NewPCG(1, uint64(keys)))
	for i := range value {
		value[i] = 'a' + byte(r.IntN(26))
	}
	for end := keys + megabytes<<20/valueBytes; keys < end; {
		client := kit.NewClient(c.T, c.Leader().Dial())
		for ok := true; ok && keys < end; {
			const many = 64
			for i := range many {
				client.Send("SET", "k"+strconv.Itoa(keys+i), string(value))
			}
			for range many {
				if client.Read().String() != "+OK" {
					ok = false
				}
			}
			if ok {
				keys += many
			}
		}
		_ = client.Conn.Close()
	}
	return keys
}

// TestClusterStartsAgain restarts all nodes together, a single one, and one after the other. Their
// logs are so large that they begin a snapshot as soon as possible. Meanwhile clients send all
// kinds of requests as soon as the nodes listen.
func TestClusterStartsAgain(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, "--auto-aof-rewrite-percentage", "0")
	again := []string{"--auto-aof-rewrite-percentage", "1000", "--auto-aof-rewrite-min-size", "1mb"}
	keys := 0
	for _, round := range []struct {
		name  string
		nodes [][]*kit.Process // nodes of a group are down at the same time
	}{
		{"all", [][]*kit.Process{c.Nodes}},
		{"one after the other", [][]*kit.Process{c.Nodes[:1], c.Nodes[1:2], c.Nodes[2:]}},
	} {
		keys = fill(c, restartMB, keys)
		for _, nodes := range round.nodes {
			var all sync.WaitGroup
			stop := make(chan struct{})
			var asked []*atomic.Int64
			for _, p := range nodes {
				if p.Stop() != 0 {
					t.Errorf("%s: exit code %d\n%s", round.name, p.Cmd.ProcessState.ExitCode(), p.Log)
				}
				asked = append(asked, pester(t, p, stop, &all))
			}
			for _, p := range nodes {
				p.Restart(again...)
			}
			c.Whole()
			close(stop)
			all.Wait()
			for i, p := range nodes {
				select {
				case <-p.Cmd.Done:
					t.Fatalf("%s: a node has ended\n%s", round.name, p.Log)
				default:
				}
				if asked[i].Load() == 0 {
					t.Errorf("%s: no client was answered", round.name)
				}
			}
		}
		c.Same()
		if got := c.Leader().Client().Do("DBSIZE").String(); got != fmt.Sprintf(":%d", keys) {
			t.Errorf("%s: %s keys, want %d", round.name, got, keys)
		}
	}
}
