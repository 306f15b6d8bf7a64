package migration

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// move is a team that follows docs/migration.md while its services (node/move.js) run.
type move struct {
	t         *testing.T
	old, next *kit.Process
	events    suite.Log // the output of all services, in order
	services  *suite.Process
	starts    int
}

func newMove(t *testing.T, old, next *kit.Process) *move {
	m := &move{t: t, old: old, next: next}
	t.Cleanup(m.stop)
	return m
}

// command returns the services for a server, with a number of jobs to add first.
func (m *move) command(kind string, at *kit.Process, backlog int) *exec.Cmd {
	m.starts++
	cmd := kit.Command(m.t, kit.NeedNodeClients(m.t), "../node/move.js", kind, at.Addr, strconv.Itoa(m.starts), strconv.Itoa(backlog))
	cmd.Stdout, cmd.Stderr = &m.events, &suite.Log{}
	return cmd
}

// serve starts the services anew, with the address of a server.
func (m *move) serve(kind string, at *kit.Process) {
	m.stop()
	m.services = suite.Start(m.t, m.command(kind, at, 1000))
	m.work()
}

// work waits until the workers of both queues have finished more jobs.
func (m *move) work() {
	from := len(m.events.String())
	kit.Until(m.t, "jobs are finished", func() bool {
		since := m.events.String()[from:]
		return strings.Count(since, "finished stream") >= 50 && strings.Count(since, "finished bullmq") >= 50
	})
}

// stop kills the services in the middle of their jobs.
func (m *move) stop() {
	if m.services != nil {
		m.services.Kill()
		m.services = nil
	}
}

// step runs a command of the manual, which has to succeed.
func (m *move) step(line string) {
	m.t.Helper()
	if manual, err := os.ReadFile("../../../docs/migration.md"); err != nil || !strings.Contains(string(manual), line) {
		m.t.Errorf("the manual lacks %q (%v)", line, err)
	}
	words := strings.Fields(strings.NewReplacer("OLD", m.old.Addr, "NEW", m.next.Addr).Replace(line))
	cmd := suite.Start(m.t, kit.Command(m.t, kit.Binary, words[1:]...))
	defer func() { m.t.Logf("%s\n%s", line, cmd.Log) }()
	if strings.HasSuffix(line, "--follow") {
		kit.Until(m.t, "the snapshot has arrived", m.linked)
		m.work()
		_ = cmd.Process.Signal(os.Interrupt) // fails if the command has ended, which Wait reports
	}
	if err := cmd.Wait(); err != nil {
		m.t.Fatal(err)
	}
}

func (m *move) linked() bool {
	c := m.next.Client()
	defer func() { _ = c.Conn.Close() }()
	return strings.Contains(string(c.Do("INFO", "replication").Text), "master_link_status:up")
}

// bySwitch moves while the services run.
func (m *move) bySwitch(kind string) {
	m.serve(kind, m.old)
	m.step("streamd import --check OLD")
	m.step("streamd import OLD --to NEW --follow")
	m.step("streamd import OLD --to NEW --verify")
	m.step("streamd import --switch OLD --to NEW")
}

// byScan moves with a short stop of the services.
func (m *move) byScan(kind string) {
	m.serve(kind, m.old)
	m.step("streamd import --check OLD")
	m.step("streamd import OLD --to NEW --scan")
	m.step("streamd import OLD --to NEW --users")
	m.work()
	m.stop()
	m.step("streamd import OLD --to NEW --scan")
	m.step("streamd import OLD --to NEW --verify")
}

// finish has the remaining jobs done at a server, and checks the fate of every job.
func (m *move) finish(kind string, at *kit.Process) {
	m.stop()
	from := len(m.events.String())
	if cmd := m.command(kind, at, 0); cmd.Run() != nil {
		m.t.Fatalf("the jobs were not finished:\n%s", cmd.Stderr)
	}
	events := m.events.String()
	if !strings.Contains(events[from:], "ran stream") || !strings.Contains(events[from:], "ran bullmq") {
		m.t.Error("no backlog has arrived")
	}
	jobs := map[string]map[string]bool{"added": {}, "ran": {}, "finished": {}}
	for line := range strings.Lines(events) {
		event, job, _ := strings.Cut(strings.TrimSpace(line), " ")
		if event == "ran" && jobs["finished"][job] {
			m.t.Errorf("%s was finished, and ran again", job)
		}
		jobs[event][job] = true
	}
	// A kill may swallow the confirmation for each of the four workers, but no more.
	unconfirmed := 0
	for job := range jobs["added"] {
		if !jobs["ran"][job] {
			m.t.Errorf("%s is lost", job)
		} else if !jobs["finished"][job] {
			unconfirmed++
		}
	}
	if unconfirmed > 4*m.starts {
		m.t.Errorf("%d jobs were begun and never finished", unconfirmed)
	}
	m.t.Logf("%d jobs, %d unconfirmed", len(jobs["added"]), unconfirmed)
}

// redisFromFile starts the first of the sources with a configuration file.
func redisFromFile(t *testing.T, config string, args ...string) *kit.Process {
	t.Helper()
	port := kit.FreePorts(t)
	p := kit.NewProcess(t, sources(t)[0])
	p.Addr = kit.LocalAddr(port)
	file := filepath.Join(p.Dir, "redis.conf")
	err := os.WriteFile(file,
		fmt.Appendf(nil, "bind 127.0.0.1\nport %d\nunixsocket %s\ndir %s\n%s\n", port, p.Sock, p.Dir, config), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	p.Args = append([]string{file}, args...)
	return p.Launch()
}

const syncAtOnce = "repl-diskless-sync-delay 0"

// oldServers are the kinds of Redis that a team comes from. start returns the server whose address
// the services have, and clients is their kind in node/move.js.
var oldServers = []struct {
	name, clients string
	start         func(*testing.T) *kit.Process
	move          func(*move, string)
}{
	{"plain", "plain", func(t *testing.T) *kit.Process { return redisFromFile(t, syncAtOnce) }, (*move).bySwitch},
	{"sentinel", "sentinel", oldSentinels, (*move).bySwitch},
	{"cluster", "cluster", oldCluster, (*move).byScan},
	{"managed", "plain", func(t *testing.T) *kit.Process {
		return redisFromFile(t, "user default on nopass ~* &* +@all -psync -sync -replconf -config")
	}, (*move).byScan},
}

// oldSentinels starts a master, a replica and three Sentinels, and returns one of the Sentinels.
func oldSentinels(t *testing.T) (sentinel *kit.Process) {
	master := strings.Replace(redisFromFile(t, syncAtOnce).Addr, ":", " ", 1)
	untilLinked(redisFromFile(t, "replicaof "+master).Client())
	for range 3 {
		sentinel = redisFromFile(t, "sentinel monitor mymaster "+master+" 2", "--sentinel")
	}
	c := sentinel.Client()
	kit.Until(t, "the Sentinels know all", func() bool { return strings.Contains(string(c.Do("INFO").Text), "slaves=1,sentinels=3") })
	return sentinel
}

// oldCluster starts a Redis Cluster of three primaries, and returns one of them.
func oldCluster(t *testing.T) *kit.Process {
	var nodes []*kit.Process
	for i := range 3 {
		nodes = append(nodes, redisFromFile(t, "cluster-enabled yes"))
		host, port, _ := net.SplitHostPort(nodes[0].Addr)
		runScript(nodes[i].Client(), fmt.Sprint("CLUSTER ADDSLOTSRANGE ", i*16384/3, (i+1)*16384/3-1), "CLUSTER MEET "+host+" "+port)
	}
	for _, p := range nodes {
		c := p.Client()
		kit.Until(t, "the cluster is whole", func() bool {
			return strings.Contains(string(c.Do("CLUSTER", "INFO").Text), "cluster_state:ok")
		})
	}
	return nodes[0]
}

// TestSceneMove: a move loses no job, and no finished job runs again.
func TestSceneMove(t *testing.T) {
	suite.VeryLong(t, "whole moves with running workers")
	for _, old := range oldServers {
		t.Run(old.name, func(t *testing.T) {
			sentinel := &kit.Process{Addr: kit.FreeAddr(t)}
			_, port, _ := net.SplitHostPort(sentinel.Addr)
			m := newMove(t, old.start(t), kit.StartTCP(t, kit.Binary, "--sentinel-port", port, "--sentinel-master-name", "mymaster"))
			old.move(m, old.clients)
			if old.clients == "sentinel" {
				m.finish("sentinel", sentinel)
			} else {
				m.finish("plain", m.next)
			}
		})
	}
}

// TestSceneMoveBack: the same holds for a team that works with streamd for a while and goes back.
func TestSceneMoveBack(t *testing.T) {
	suite.VeryLong(t, "whole moves with running workers")
	for _, old := range oldServers {
		t.Run(old.name, func(t *testing.T) {
			var m *move
			clients := "plain"
			if old.clients == "cluster" {
				c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
				c.Spread(3)
				m, clients = newMove(t, old.start(t), c.Nodes[0]), "cluster"
			} else {
				m = newMove(t, old.start(t), kit.StartTCP(t, kit.Binary))
			}
			old.move(m, old.clients)
			m.serve(clients, m.next)
			m.step("streamd import NEW --to OLD --back")
			m.finish(old.clients, m.old)
		})
	}
}
