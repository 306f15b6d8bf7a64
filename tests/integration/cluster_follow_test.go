package integration

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// followBy has a server follow a source with `streamd import --follow`, and ends the display.
func followBy(t *testing.T, source, node *process, more ...string) {
	t.Helper()
	cmd := suite.Start(t, command(t, binary, append([]string{"import", source.addr, "--to", node.addr, "--follow"}, more...)...))
	until(t, "progress is shown", func() bool { return cmd.Log.String() != "" })
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(cmd.Log.String(), "goes on following") {
		t.Fatalf("%v\n%s", err, cmd.Log)
	}
}

// keepWriting writes to a source until stop is called, or the source refuses. Each command shows if
// it is lost or carried out twice.
func keepWriting(source *process) (rounds *atomic.Int64, stop func()) {
	var stopped atomic.Bool
	rounds = new(atomic.Int64)
	c, ended := source.client(), make(chan struct{})
	go func() {
		defer close(ended)
		for n := 0; !stopped.Load(); n++ {
			key := fmt.Sprint(n % 7)
			for _, words := range [][]string{
				{"INCR", "count" + key}, {"RPUSH", "list" + key, fmt.Sprint(n)}, {"XADD", "stream" + key, "*", "n", key},
				{"MSET", "a" + key, fmt.Sprint(n), "b" + key, fmt.Sprint(n)}, {"DEL", "a3", "b4", "a5"},
			} {
				if c.do(words...).Err() != nil {
					return
				}
			}
			rounds.Add(1)
			<-time.After(time.Millisecond)
		}
	}()
	return rounds, func() {
		stopped.Store(true)
		<-ended
	}
}

// TestClusterFollows: a cluster copies a Redis through the death of a leader without a new
// snapshot, and takes over from it.
func TestClusterFollows(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			source := startSource(t, tool(t, "redis-server"))
			from := source.client()
			fillRedis(from)
			from.want("+OK", "CONFIG", "SET", "appendfsync", "no")
			c := startNodes(t, heavyBinary, "--cluster-shards", fmt.Sprint(shards))
			var only []string
			if shards == 1 {
				c.whole()
			} else {
				c.spread(shards)
				only = []string{"--db", "0"}
			}
			followBy(t, source, c.nodes[1])
			rounds, stop := keepWriting(source)
			defer stop()
			goesOn := func() {
				since := rounds.Load()
				until(t, "all shards have stored more", func() bool {
					from.do("SET", "caught up", "?")
					n, _ := from.do("WAIT", fmt.Sprint(shards), "100").Int()
					return n >= int64(shards) && rounds.Load() > since+50
				})
			}
			goesOn()
			leader := c.leader()
			if got := leader.client().do("FLUSHALL").String(); !strings.HasPrefix(got, "-READONLY") {
				t.Error("FLUSHALL:", got)
			}
			if _, out := runStreamd(t, "status", "--addr", leader.addr); !strings.Contains(out, "following "+source.addr) {
				t.Error("the status has no source:\n", out)
			}
			loadLibrary(from, "gone", 0)
			leader.restart()
			from.want("+OK", "FUNCTION", "DELETE", "gone")
			loadLibrary(from, "later", 1)
			goesOn()
			if n := from.number("stats", "sync_full"); n != shards {
				t.Errorf("%d snapshots for %d shards", n, shards)
			}
			if shards > 1 {
				c.spread(shards)
				until(t, "the key of database 3 is counted as left out", func() bool {
					left := 0
					for _, p := range c.nodes {
						left += strings.Count(string(p.client().do("INFO", "replication").Text), "import_skipped:1\r")
					}
					return left == 1
				})
			}
			from.want("+OK", "ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
			switching := []string{"import", "--switch", source.addr, "--to", c.nodes[2].addr}
			if shards > 1 {
				switching = append(switching, "--accept-skipped")
			}
			until(t, "the switch is made", func() bool {
				code, out := runStreamd(t, switching...)
				if code != 0 && !strings.Contains(out, "has no connection") {
					t.Fatal(out)
				}
				return code == 0
			})
			stop()
			for _, p := range c.nodes {
				until(t, "each node has the user", func() bool { return slices.Contains(textsIn(p.client().do("ACL", "USERS")), "ann") })
				p.client().want("+OK", "AUTH", "ann", "secret")
			}
			importing(t, 0, source, c.nodes[0], append(only, "--verify")...)
			loadLibrary(c.leader().client(), "own", 2)
			c.leader().client().want(":1", "FCALL", "later", "0")
			c.leader().client().want("+OK", "FLUSHALL")
			scansTwice(t, c.nodes[0], c.nodes[1])
		})
	}
}
