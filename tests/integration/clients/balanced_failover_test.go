package clients

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// appTasks are the steps that an application repeats side by side. After a step it prints the task
// and a number. After an error reply it prints "refused", and after another error "failed".
var appTasks = []string{
	"add",     // XADD with IDMP of 0, 1, 2 …, each until it is answered
	"push",    // RPUSH of a new number, which only the client library may repeat
	"count",   // XLEN; prints how many of the entries that were answered before it are missing
	"read",    // XREAD BLOCK 0 of the next entry
	"publish", // PUBLISH
	"receive", // a message of a subscription that the application makes only once
}

// app collects the output of an application whose client library has its default settings.
type app struct {
	t    *testing.T
	name string // also the key of its stream, and its channel

	mu       sync.Mutex           // guards the fields below
	partial  string               // beginning of an incomplete line
	numbers  map[string][]int     // by task
	last     map[string]time.Time // of each task's latest step
	longest  time.Duration        // between two steps of a task, during this fault
	problems map[string]int       // how often each other line came during this fault
}

func newApp(t *testing.T, name string) *app {
	return &app{t: t, name: name, numbers: map[string][]int{}, last: map[string]time.Time{}, problems: map[string]int{}}
}

func (a *app) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	lines := strings.Split(a.partial+string(p), "\n")
	a.partial = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		task, rest, _ := strings.Cut(line, " ")
		if task == "refused" {
			a.t.Errorf("%s has got an error reply: %s", a.name, rest)
		}
		n, err := strconv.Atoi(rest)
		if err != nil {
			a.problems[line]++
			continue
		}
		a.numbers[task] = append(a.numbers[task], n)
		a.longest = max(a.longest, time.Since(cmp.Or(a.last[task], time.Now())))
		a.last[task] = time.Now()
	}
	return len(p), nil
}

// results returns the numbers that each task has printed so far.
func (a *app) results() map[string][]int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.numbers)
}

// logFault logs what the application has seen since the last call.
func (a *app) logFault(fault string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.t.Logf("%s: %s paused for %v", fault, a.name, a.longest.Round(time.Millisecond))
	for _, line := range slices.Sorted(maps.Keys(a.problems)) {
		a.t.Logf("    %d times: %s", a.problems[line], line)
	}
	a.longest = 0
	clear(a.problems)
}

// check compares the answers that the application has got with the data.
func (a *app) check(c *kit.Client) {
	t := a.t
	results := a.results()
	entries := c.Do("XRANGE", a.name, "-", "+").Elems
	if len(entries) < len(results["add"]) {
		t.Errorf("%s: %d entries after %d answers", a.name, len(entries), len(results["add"]))
	}
	for i, entry := range entries {
		if n := string(entry.Elems[1].Elems[1].Text); n != strconv.Itoa(i) {
			t.Fatalf("%s: entry %d has the number %s", a.name, i, n)
		}
	}
	for i, n := range results["read"] {
		if n != i {
			t.Fatalf("%s: read %d has returned the number %d", a.name, i, n)
		}
	}
	if missed := slices.Max(results["count"]); missed > 0 {
		t.Errorf("%s: a stale read has missed %d entries", a.name, missed)
	}
	list := c.Do("LRANGE", a.name+":list", "0", "-1").Elems
	stored := map[string]bool{}
	for _, element := range list {
		stored[string(element.Text)] = true
	}
	for _, n := range results["push"] {
		if !stored[strconv.Itoa(n)] {
			t.Errorf("%s: the answered RPUSH of %d is lost", a.name, n)
		}
	}
	t.Logf("%s has repeated %d of %d writes without IDMP", a.name, len(list)-len(stored), len(stored))
}

// startApps starts go-redis, and an old and a new version of redis-py and of ioredis.
func startApps(t *testing.T, addr string) []*app {
	t.Helper()
	kit.NeedPythonRedis(t)
	node := kit.NeedNodeClients(t)
	apps := []*app{newApp(t, "go-redis")}
	startGoApp(t, addr, apps[0].name, apps[0])
	start := func(name, program, script string, more ...string) {
		a := newApp(t, name)
		cmd := kit.Command(t, program, append([]string{script, addr, name}, more...)...)
		cmd.Stdout = a
		cmd.Stderr = a
		t.Cleanup(suite.Start(t, cmd).Kill)
		apps = append(apps, a)
	}
	ioredis := func(modules string) string {
		if _, err := os.Stat(modules); err != nil {
			kit.Missing(t, "ioredis is not installed: run npm ci in "+filepath.Dir(modules))
		}
		return kit.Must[string](t)(filepath.Abs(modules + "/ioredis"))
	}
	start("old-redis-py", kit.DebianPython, "../python/failover.py")
	start("new-redis-py", cmp.Or(os.Getenv("NEW_PYTHON"), kit.DebianPython), "../python/failover.py")
	start("old-ioredis", node, "../node/failover.js", ioredis(kit.OldNodeModules))
	start("new-ioredis", node, "../node/failover.js", ioredis(kit.NewNodeModules))
	return apps
}

// failoverScene is a cluster whose applications know only the address of its balancer.
type failoverScene struct {
	*kit.Trio
	addr string
	apps []*app
}

// awaitProgress waits until each task of each application has made some more steps.
func (s *failoverScene) awaitProgress() {
	s.T.Helper()
	before := map[*app]map[string][]int{}
	for _, a := range s.apps {
		before[a] = a.results()
	}
	for _, a := range s.apps {
		for _, task := range appTasks {
			kit.Until(s.T, a.name+" continues to "+task, func() bool {
				return len(a.results()[task]) > len(before[a][task])+20
			})
		}
	}
}

// play causes a fault, and waits until the cluster and the applications have recovered.
func (s *failoverScene) play(name string, fault func()) {
	defer func() {
		for _, a := range s.apps {
			a.logFault(name)
		}
	}()
	fault()
	s.Whole()
	s.awaitProgress()
}

// kill keeps a node down until the applications work without it.
func (s *failoverScene) kill(p *kit.Process) {
	p.Kill()
	s.awaitProgress()
	p.Restart()
}

// freezeLeader stops the leader's process until the applications work without it.
func (s *failoverScene) freezeLeader() {
	process := s.Leader().Cmd.Process
	kit.Equal(s.T, "error", process.Signal(syscall.SIGSTOP), nil)
	s.awaitProgress()
	kit.Equal(s.T, "error", process.Signal(syscall.SIGCONT), nil)
}

// stallLeader stops the leader's process only until it has a successor. The balancer usually has
// not noticed by then, so the old leader wakes up with clients. Some of them ask for a key that the
// successor has changed, and must get the new value or lose their connection.
func (s *failoverScene) stallLeader() {
	var readers []*kit.Client
	for range s.Nodes {
		c := kit.ClientAt(s.T, s.addr)
		_, _ = resp.NewClient(c.Conn).Do("SET", "leader", "old") // an election may close it early
		readers = append(readers, c)
	}
	p := s.Leader()
	others := kit.Trio{T: s.T, Nodes: kit.Without(s.Nodes, p)}
	kit.Equal(s.T, "error", p.Cmd.Process.Signal(syscall.SIGSTOP), nil)
	kit.Until(s.T, "the successor takes a write", func() bool {
		return string(others.Leader().Client().Do("SET", "leader", "new").Text) == "OK"
	})
	for _, c := range readers {
		_, _ = c.Conn.Write(resp.AppendRequest(nil, "GET", "leader"))
	}
	kit.Equal(s.T, "error", p.Cmd.Process.Signal(syscall.SIGCONT), nil)
	for _, c := range readers {
		_ = c.Conn.SetDeadline(time.Now().Add(kit.Patience))
		reply, err := c.Reader.Read()
		if errors.Is(err, os.ErrDeadlineExceeded) || err == nil && string(reply.Text) != "new" {
			s.T.Errorf("GET at the old leader: %v, %v", reply, err)
		}
	}
}

func (s *failoverScene) restartInTurn() {
	for _, p := range s.Nodes {
		p.StopCleanly()
		p.StartWith(p.Path)
		s.Whole()
		s.awaitProgress()
	}
}

// TestBalancedFailovers: plain clients come back after each fault, and get no error reply. No
// answered write is lost, none with IDMP happens twice, and no read is stale. With -v it shows the
// pauses and errors that the applications see.
func TestBalancedFailovers(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	s := &failoverScene{Trio: kit.StartStandaloneTrio(t, kit.Binary)}
	s.addr = s.Balance()
	s.play("start", func() { s.apps = startApps(t, s.addr) })
	for range suite.Scale(1, 1, 5) {
		s.play("kill of a relay", func() { s.kill(s.Follower()) })
		s.play("stall of the leader", s.stallLeader)
		s.play("kill of the leader", func() { s.kill(s.Leader()) })
		s.play("freeze of the leader", s.freezeLeader)
		s.play("rolling restart", s.restartInTurn)
	}
	for _, a := range s.apps {
		a.check(kit.ClientAt(t, s.addr))
	}
}
