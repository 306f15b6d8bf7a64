package tools

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// gateway is a proxy that answers the login of the tools itself. The nodes do not know that user,
// so a tool that dials a node is refused there, and leaves an entry in its ACL LOG.
type gateway struct {
	t   *testing.T
	url string
	// atRestore is called once, before the next RESTORE passes.
	atRestore atomic.Pointer[func()]
}

func startGateway(t *testing.T, addr string) *gateway {
	l := kit.Must[net.Listener](t)(net.Listen("tcp", kit.FreeAddr(t)))
	g := &gateway{t: t, url: "redis://outsider:secret@" + l.Addr().String()}
	var all sync.WaitGroup
	all.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			server, err := net.Dial("tcp", addr)
			if err != nil {
				_ = client.Close()
				continue
			}
			all.Go(func() {
				_, _ = io.Copy(client, server)
				_ = client.Close()
			})
			all.Go(func() {
				_, _ = resp.NewReader(client).Read() // a tool sends nothing more until AUTH is answered
				_, _ = io.WriteString(client, "+OK\r\n")
				_, _ = io.Copy(io.MultiWriter(g, server), client)
				_ = server.Close()
			})
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		all.Wait()
	})
	return g
}

// Write watches the requests.
func (g *gateway) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("\nRESTORE\r")) {
		if event := g.atRestore.Swap(nil); event != nil {
			(*event)()
		}
	}
	return len(p), nil
}

// run runs a command line in which @ stands for the gateway.
func (g *gateway) run(code int, pattern, line string, more ...string) {
	g.t.Helper()
	kit.WantRun(g.t, code, pattern, append(strings.Fields(strings.ReplaceAll(line, "@", g.url)), more...)...)
}

func wantNoDirectLogin(nodes ...*kit.Process) {
	for _, p := range nodes {
		kit.Equal(p.T, "logins at a node's own address", len(p.Client().Do("ACL", "LOG").Elems), 0)
	}
}

func nodeID(p *kit.Process) string { return p.ClusterStatus(p.T).Self }

const needsNodes = "`streamd cluster nodes` lists"

func TestToolsAtOneAddress(t *testing.T) {
	suite.Long(t, "it runs clusters")
	t.Parallel()
	for _, shards := range []int{1, 3} {
		t.Run(strconv.Itoa(shards), func(t *testing.T) {
			t.Parallel()
			c := kit.StartStandaloneTrio(t, kit.PlainBinary)
			g := startGateway(t, c.Balance())
			g.run(0, "one-address.md#several-shards.*was not asked", "cluster split --check -u @")
			c.Nodes[0].Operate("split --check", 0, "one-address.md#several-shards")
			if shards > 1 {
				g.run(0, "are on", "cluster slot-rules on -u @")
				g.run(0, "several-shards.*shard 3 serves", "cluster split --shards 3 --yes --force -u @")
				c.Replicated(shards)
				g.run(0, "spread evenly", "cluster rebalance -u @")
				c.Spread(shards)
				g.run(0, "no obstacles", "cluster split --check -u @")
			} else {
				g.run(0, "is the leader", "cluster transfer -u @", nodeID(c.Follower()))
			}
			var master *kit.Process
			for _, p := range c.Nodes {
				if s := p.ClusterStatus(t); s.Self == s.Shards[0].Leader {
					master = p
				}
			}
			others := kit.Without(c.Nodes, master)
			c.AwaitReady()
			g.run(0, "PONG", "ping -u @")
			g.run(0, "3, all online", "status -u @")
			g.run(1, needsNodes, "cluster remove -u @", nodeID(others[0]))
			g.run(1, needsNodes, "cluster snapshot -u @", nodeID(others[0]))
			g.run(1, needsNodes, "cluster add -u @", kit.FreeAddr(t))
			g.queues()
			g.backups(shards)
			wantNoDirectLogin(master)
			g.failover(master)
			wantNoDirectLogin(others...)
		})
	}
}

// spreadKeys has a key in each quarter of the slots.
var spreadKeys = []string{"a", "b", "c", "d"}

func (g *gateway) queues() {
	text := "policies:\n  once: {match: '?', maxdeliver: 1}\nstreams:\n"
	for _, key := range spreadKeys {
		text += "  " + key + ": {groups: {g: {retry: yes}}}\n"
	}
	file := shellFile(g.t, text)
	g.run(0, "", "apply --yes -u @", shellFile(g.t, strings.ReplaceAll(text, "{g:", "{old: {}, g:")))
	g.run(0, "old", "apply --yes --prune -u @", file)
	g.run(0, "", "apply --dry-run --prune -u @", file)
	for _, key := range spreadKeys {
		g.run(0, "", "add -u @", key, shellFile(g.t, countingExport(1)))
		g.run(0, "", "work -u @ --until-empty", key, "g", "--", "false")
		g.run(0, "sent back 1 dead", "redrive -u @", key)
	}
	g.run(0, "once:.* a:.* b:.* c:.* d:", "definitions -u @")
	g.run(0, `(\n[abcd] +g .*){4}`, "queues -u @")
	g.run(0, "reset: 0", "reschedule -u @")
}

func (g *gateway) backups(shards int) {
	dir, file := g.t.TempDir(), filepath.Join(g.t.TempDir(), "backup")
	g.run(0, fmt.Sprint("fetched ", shards, " snapshot"), "backup -u @", dir)
	g.run(0, "", "cluster backup -u @", file)
	for _, backup := range []string{dir, file} {
		g.run(0, "4 keys", "restore --match ? --replace --to @", backup)
	}
	single := kit.StartTCP(g.t, kit.PlainBinary)
	g.run(0, "", "import @ --scan --to", single.Addr)
	single.Client().Want(":4", append([]string{"EXISTS"}, spreadKeys...)...)
}

// failover kills the master in the middle of an import, while add and tail run.
func (g *gateway) failover(master *kit.Process) {
	const n = 2000
	t, text := g.t, countingExport(n)
	redis := kit.StartSource(t, suite.Tool(t, "redis-server"))
	source := redis.Client()
	source.Do("EVAL", "for i = 1, 2000 do redis.call('SET', 'key' .. i, i) end", "0")
	for _, line := range []string{"import --follow --to @", "import --to @ --switch", "import @ --back --to"} {
		g.run(1, needsNodes, line, redis.Addr)
	}

	tail, add := startShell(t, g.url, "tail", "log", "-f"), startShell(t, g.url, "add", "log")
	tail.shows("waiting for it")
	_, _ = io.WriteString(add.in, text[:len(text)/2])
	tail.shows(`"n":"1"`)
	g.atRestore.Store(new(master.Kill))
	g.run(0, "copied 2,000 keys", "import --to @", redis.Addr)
	kit.Equal(t, "the master was killed", g.atRestore.Load() == nil, true)
	_, _ = io.WriteString(add.in, text[len(text)/2:])
	_ = add.in.Close()
	add.ends(0, "")
	tail.shows(`"n":"2000"`)
	_ = tail.cmd.Process.Signal(os.Interrupt)
	countsTo(t, tail.ends(0, ""), n)
	countsTo(t, startShell(t, g.url, "export", "log").ends(0, ""), n)

	g.run(0, "", "import --verify --match key* --to @", redis.Addr)
	source.Want(":4", "DEL", "key1", "key2", "key3", "key4")
	g.run(0, "deleted 4 keys", "import --to @", redis.Addr)
}

// No tool may take the shards of one node for the whole cluster.
func TestToolsRefuseAPartOfTheShards(t *testing.T) {
	suite.Long(t, "it runs a cluster")
	t.Parallel()
	c := kit.StartEach(t, kit.PlainBinary, func() []string {
		return []string{"--standalone-port", kit.FreePort(t), "--cluster-shards", "3", "--cluster-replicas", "1"}
	})
	kit.Until(t, "three nodes", func() bool { return len(c.Nodes[0].ClusterStatus(t).Nodes) == 3 })
	c.Nodes[0].Operate("rebalance", 0, "spread evenly")
	g := startGateway(t, c.Nodes[0].StandaloneAddr())
	source := kit.StartTCP(t, kit.PlainBinary)
	source.Client().Do("XADD", "a", "*", "n", "1")
	g.run(1, needsNodes, "definitions -u @")
	g.run(1, needsNodes, "queues -u @")
	g.run(1, needsNodes, "reschedule -u @")
	g.run(1, needsNodes, "apply --prune --yes -u @", shellFile(t, "streams: {a: {maxage: 1d}}"))
	g.run(1, needsNodes, "backup -u @", t.TempDir())
	g.run(1, needsNodes, "cluster backup -u @", filepath.Join(t.TempDir(), "backup"))
	g.run(1, needsNodes, "import --scan --to @", source.Addr)
	g.run(1, "there is no stream", "export a -u @")
	wantNoDirectLogin(c.Nodes...)

	g.run(1, "WRONGPASS", "ping -u", "redis://outsider:secret@"+c.Nodes[0].Addr)
	kit.Equal(t, "a direct login shows", len(c.Nodes[0].Client().Do("ACL", "LOG").Elems), 1)
}
