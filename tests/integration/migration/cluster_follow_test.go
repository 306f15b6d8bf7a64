package migration

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// followBy has a server follow a source with `streamd import --follow`, and ends the display.
func followBy(t *testing.T, source, node *kit.Process, more ...string) {
	t.Helper()
	cmd := suite.Start(t, kit.Command(t, kit.Binary, append([]string{"import", source.Addr, "--to", node.Addr, "--follow"}, more...)...))
	warning := regexp.MustCompile(`^streamd: ps shows the passwords.*\n`) // without /proc
	kit.Until(t, "progress is shown", func() bool { return warning.ReplaceAllString(cmd.Log.String(), "") != "" })
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(cmd.Log.String(), "keeps following") {
		t.Fatalf("%v\n%s", err, cmd.Log)
	}
}

// keepWriting writes to a source until stop is called, or the source refuses. Each command shows if
// it is lost or carried out twice.
func keepWriting(source *kit.Process) (rounds *atomic.Int64, stop func()) {
	var stopped atomic.Bool
	rounds = new(atomic.Int64)
	c, ended := source.Client(), make(chan struct{})
	go func() {
		defer close(ended)
		for n := 0; !stopped.Load(); n++ {
			key := fmt.Sprint(n % 7)
			for _, words := range [][]string{
				{"INCR", "count" + key}, {"RPUSH", "list" + key, fmt.Sprint(n)}, {"XADD", "stream" + key, "*", "n", key},
				{"MSET", "a" + key, fmt.Sprint(n), "b" + key, fmt.Sprint(n)}, {"DEL", "a3", "b4", "a5"},
			} {
				if c.Do(words...).Err() != nil {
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
			source := kit.StartSource(t, kit.Tool(t, "redis-server"))
			from := source.Client()
			fillRedis(from)
			from.Want("+OK", "CONFIG", "SET", "appendfsync", "no")
			c := kit.StartNodes(t, kit.Binary, "--cluster-shards", fmt.Sprint(shards))
			var only []string
			if shards == 1 {
				c.Whole()
			} else {
				c.Spread(shards)
				only = []string{"--db", "0"}
			}
			followBy(t, source, c.Nodes[1])
			rounds, stop := keepWriting(source)
			defer stop()
			goesOn := func() {
				since := rounds.Load()
				kit.Until(t, "all shards have stored more", func() bool {
					from.Do("SET", "caught up", "?")
					n, _ := from.Do("WAIT", fmt.Sprint(shards), "100").Int()
					return n >= int64(shards) && rounds.Load() > since+50
				})
			}
			goesOn()
			leader := c.Leader()
			if got := leader.Client().Do("FLUSHALL").String(); !strings.HasPrefix(got, "-READONLY") {
				t.Error("FLUSHALL:", got)
			}
			if _, out := kit.RunStreamd(t, "status", "--addr", leader.Addr); !strings.Contains(out, "following "+source.Addr) {
				t.Error("the status has no source:\n", out)
			}
			loadLibrary(from, "gone", 0)
			leader.Restart()
			from.Want("+OK", "FUNCTION", "DELETE", "gone")
			loadLibrary(from, "later", 1)
			goesOn()
			if n := from.Number("stats", "sync_full"); n != shards {
				t.Errorf("%d snapshots for %d shards", n, shards)
			}
			if shards > 1 {
				c.Spread(shards)
				kit.Until(t, "the key of database 3 is counted as left out", func() bool {
					left := 0
					for _, p := range c.Nodes {
						left += strings.Count(string(p.Client().Do("INFO", "replication").Text), "import_skipped:1\r")
					}
					return left == 1
				})
			}
			from.Want("+OK", "ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
			switching := []string{"import", "--switch", source.Addr, "--to", c.Nodes[2].Addr}
			if shards > 1 {
				switching = append(switching, "--accept-skipped")
			}
			kit.Until(t, "the switch is made", func() bool {
				code, out := kit.RunStreamd(t, switching...)
				if code != 0 && !strings.Contains(out, "has no connection") {
					t.Fatal(out)
				}
				return code == 0
			})
			stop()
			for _, p := range c.Nodes {
				kit.Until(t, "each node has the user", func() bool {
					return slices.Contains(textsIn(p.Client().Do("ACL", "USERS")), "ann")
				})
				p.Client().Want("+OK", "AUTH", "ann", "secret")
			}
			importing(t, 0, source, c.Nodes[0], append(only, "--verify")...)
			loadLibrary(c.Leader().Client(), "own", 2)
			c.Leader().Client().Want(":1", "FCALL", "later", "0")
			c.Leader().Client().Want("+OK", "FLUSHALL")
			scansTwice(t, c.Nodes[0], c.Nodes[1])
		})
	}
}
