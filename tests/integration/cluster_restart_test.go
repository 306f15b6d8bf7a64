package integration

import (
	"flag"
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
	"github.com/streamd/streamd/tests/suite"
)

// restartMB is the size of the logs when nodes are restarted. By default a low limit makes the
// nodes write a snapshot at once. From 65 on, the test uses the server's default limit.
var restartMB = flag.Int("restart-mb", 6, "how many MB TestClusterStartsAgain writes before each restart")

const valueBytes = 8 << 10

// pester sends a node all kinds of requests again and again, on connections of its own, from the
// moment it listens. The node may refuse them, but each reply must be valid.
func pester(t *testing.T, p *process, stop <-chan struct{}, all *sync.WaitGroup) *atomic.Int64 {
	asked := &atomic.Int64{}
	for _, questions := range []string{
		"PING|INFO everything|CLUSTER INFO|CLUSTER SLOTS|CLUSTER STATUS|ROLE|GET k|PUBLISH c m|DBSIZE",
		"BGSAVE|BGREWRITEAOF|LASTSAVE|CLUSTER SNAPSHOT|CLUSTER BACKUP BEGIN none|WAIT 1 1|WAITAOF 0 1 1|CLUSTER REBALANCE|CLUSTER FAILOVER FORCE",
	} {
		all.Go(func() {
			for {
				conn, err := net.Dial("unix", p.sock)
				for err == nil {
					for _, q := range strings.Split(questions, "|") {
						if _, err = conn.Write(resp.AppendRequest(nil, strings.Fields(q)...)); err != nil {
							break
						}
						_ = conn.SetReadDeadline(time.Now().Add(replyTimeout))
						if _, err = resp.NewReader(conn).Read(); err != nil {
							if ne, ok := err.(net.Error); ok && ne.Timeout() {
								t.Errorf("%s was not answered within %s", q, replyTimeout)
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
func (c *trio) fill(megabytes, keys int) int {
	c.t.Helper()
	value, r := make([]byte, valueBytes), rand.New(rand.NewPCG(1, uint64(keys)))
	for i := range value {
		value[i] = 'a' + byte(r.IntN(26))
	}
	for end := keys + megabytes<<20/valueBytes; keys < end; {
		client := newClient(c.t, c.leader().dial())
		for ok := true; ok && keys < end; {
			const many = 64
			for i := range many {
				client.send("SET", "k"+strconv.Itoa(keys+i), string(value))
			}
			for range many {
				if client.read().String() != "+OK" {
					ok = false
				}
			}
			if ok {
				keys += many
			}
		}
		_ = client.conn.Close()
	}
	return keys
}

// TestClusterStartsAgain restarts all nodes together, a single one, and one after the other. Their
// logs are so large that they begin a snapshot as soon as possible. Meanwhile clients send all
// kinds of requests as soon as the nodes listen.
func TestClusterStartsAgain(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := startTrio(t, heavyBinary, "--auto-aof-rewrite-percentage", "0")
	limit := "1mb"
	if *restartMB > 64 {
		limit = "64mb"
	}
	again := []string{"--auto-aof-rewrite-percentage", "1000", "--auto-aof-rewrite-min-size", limit}
	keys := 0
	for _, round := range []struct {
		name  string
		nodes [][]*process // nodes of a group are down at the same time
	}{
		{"all", [][]*process{c.nodes}},
		{"one after the other", [][]*process{c.nodes[:1], c.nodes[1:2], c.nodes[2:]}},
	} {
		keys = c.fill(*restartMB, keys)
		for _, nodes := range round.nodes {
			var all sync.WaitGroup
			stop := make(chan struct{})
			var asked []*atomic.Int64
			for _, p := range nodes {
				if p.stop() != 0 {
					t.Errorf("%s: exit code %d\n%s", round.name, p.cmd.ProcessState.ExitCode(), p.log)
				}
				asked = append(asked, pester(t, p, stop, &all))
			}
			for _, p := range nodes {
				p.restart(again...)
			}
			c.whole()
			close(stop)
			all.Wait()
			for i, p := range nodes {
				select {
				case <-p.cmd.Done:
					t.Fatalf("%s: a node has ended\n%s", round.name, p.log)
				default:
				}
				if asked[i].Load() == 0 {
					t.Errorf("%s: no client was answered", round.name)
				}
			}
		}
		c.same()
		if got := c.leader().client().do("DBSIZE").String(); got != fmt.Sprintf(":%d", keys) {
			t.Errorf("%s: %s keys, want %d", round.name, got, keys)
		}
	}
}
