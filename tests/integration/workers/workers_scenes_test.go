package workers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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

var (
	workerKinds  = []string{"go", "work", "python", "asyncio", "node"}
	libraryKinds = []string{"go", "python", "asyncio", "node"}
)

// workerScenes has lanes that run side by side. Each plays its scenes in turn.
var workerScenes = [][]struct {
	name  string
	play  func(*workerScene)
	kinds []string
}{
	{
		{"long jobs", (*workerScene).longJobs, workerKinds},
		{"cut off", (*workerScene).cutOff, workerKinds},
	},
	{
		{"poison", (*workerScene).poison, workerKinds},
		{"SIGTERM", (*workerScene).sigterm, workerKinds},
		{"kill -9", (*workerScene).killed, workerKinds},
		{"SIGSTOP", (*workerScene).paused, workerKinds},
		{"wrong password", (*workerScene).wrongPassword, workerKinds},
		{"options", (*workerScene).options, workerKinds},
		{"priorities", (*workerScene).priorities, workerKinds},
		{"full server", (*workerScene).fullServer, workerKinds},
	},
	{
		{"stuck", (*workerScene).stuck, libraryKinds},
		{"result waits", (*workerScene).resultWaits, libraryKinds},
		{"result goes back", (*workerScene).resultGoesBack, libraryKinds},
	},
	{
		{"late success", (*workerScene).lateSuccess, libraryKinds},
		{"late success at a stop", (*workerScene).lateSuccessAtStop, libraryKinds},
		{"many cuts", (*workerScene).manyCuts, workerKinds},
	},
	{
		{"spell of cuts", (*workerScene).spellOfCuts, libraryKinds},
		{"arrives at last", (*workerScene).arrivesAtLast, libraryKinds},
	},
	{
		{"stuck at a stop", (*workerScene).stuckAtStop, libraryKinds},
		{"stuck too long", (*workerScene).stuckTooLong, libraryKinds},
	},
	{
		{"silent drop", (*workerScene).silentDrop, workerKinds},
		{"slow link", (*workerScene).slowLink, libraryKinds}, // a shell reads its input byte by byte
	},
	{
		{"shared KEEP", (*workerScene).sharedKeep, workerKinds},
		{"blocked", (*workerScene).blocked, []string{"python", "asyncio", "node"}},
		{"blocked too long", (*workerScene).blockedTooLong, []string{"python", "node"}},
		{"busy", (*workerScene).busy, []string{"node"}},
	},
}

// sceneVisibility leaves a heartbeat three seconds to be late. Scenes that need no heartbeats have
// a VISIBILITY of an hour, and shorten it only while no worker runs.
const sceneVisibility = 4 * time.Second

// TestWorkerScenes drives package queue, `streamd work` and the libraries in clients/ through the
// same scenes, as the worker of docs/security.md.
func TestWorkerScenes(t *testing.T) {
	suite.Long(t, "jobs outlast VISIBILITY")
	t.Parallel()
	kit.NeedPythonLibrary(t)
	kit.NeedNodeLibrary(t)
	page := kit.Must[[]byte](t)(os.ReadFile("../../../docs/security.md"))
	conf := filepath.Join(t.TempDir(), "users.conf")
	if err := os.WriteFile(conf, regexp.MustCompile(`user worker on .*\n`).Find(page), 0o600); err != nil {
		t.Fatal(err)
	}
	p := kit.StartTCP(t, kit.PlainBinary, "--include", conf, "--appendonly", "no")
	var lanes sync.WaitGroup // they mostly wait, so they need no turn of t.Parallel
	for _, kind := range workerKinds {
		for _, lane := range workerScenes {
			lanes.Go(func() {
				for _, scene := range lane {
					if slices.Contains(scene.kinds, kind) {
						t.Run(kind+"/"+scene.name, func(t *testing.T) {
							scene.play(newWorkerScene(t, kind, func() *kit.Process { return p }, p.Addr))
						})
					}
				}
			})
		}
	}
	lanes.Go(func() { t.Run("payloads", func(t *testing.T) { payloadsCrossLanguages(t, p) }) })
	t.Run("failover", func(t *testing.T) {
		c := kit.StartTrio(t, kit.PlainBinary, "--include", conf)
		workersFailOver(t, c, c.Nodes[0].Addr+","+c.Nodes[1].Addr+","+c.Nodes[2].Addr)
	})
	for _, shards := range []string{"1", "3"} {
		t.Run("one address "+shards, func(t *testing.T) {
			// The scene's own client needs cluster-forward, because it talks to a node.
			c := kit.StartEach(t, kit.PlainBinary, func() []string {
				return []string{
					"--include", conf, "--standalone-port", kit.FreePort(t), "--http-port", kit.FreePort(t),
					"--cluster-shards", shards, "--cluster-forward", "yes",
				}
			})
			c.Replicated(kit.Must[int](t)(strconv.Atoi(shards)))
			workersFailOver(t, c, c.Balance())
		})
	}
	t.Run("no leader", func(t *testing.T) {
		workersWithoutLeader(t, kit.StartSentinelTrio(t, kit.PlainBinary, "--include", conf))
	})
	lanes.Wait()
}

func (s *workerScene) longJobs() {
	s.set(sceneVisibility.String())
	w := s.start()
	s.add("a", "b", "c")
	s.await("start a", "start b")
	<-time.After(3 * sceneVisibility) // the length of the jobs
	s.open("a", "b", "c")
	s.finish(w, "a 1, b 1, c 1")
}

func (s *workerScene) poison() {
	s.open("a", "b", "c")
	s.add("a", "poison", "b", "hopeless", "later", "c")
	w := s.start()
	s.awaitPending(1)
	kit.Until(s.t, "the postponed message", func() bool { return len(s.do("XGROUP", "DUE", s.stream, "g").Elems) == 1 })
	s.c.Want(":1", "XACK", s.stream, "g", "0-5")
	s.finish(w, "a 1, b 1, c 1, hopeless 1, later 1, poison 1, poison 2, poison 3", "hopeless", "poison")
}

// sigterm stops one worker that has no time to finish, and one that has. The second gets Ctrl-C,
// which a terminal sends to the whole process group.
func (s *workerScene) sigterm() {
	s.add("a")
	w := s.start("STOP=0")
	s.await("start a")
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	s.await("cancelled a")

	w = s.start("STOP=3600")
	kit.Until(s.t, "the message that was given back", func() bool { return s.starts() == "a 1, a 1" })
	_ = syscall.Kill(-w.Process.Pid, syscall.SIGINT)
	<-time.After(time.Second) // the rest of the job
	s.open("a")
	s.exits(w, 0)
	s.awaitPending(0)
	s.check("a 1, a 1")
}

func (s *workerScene) killed() {
	s.add("a", "b", "c")
	w := s.start()
	s.await("start a", "start b")
	_ = w.Process.Kill()
	s.exits(w, -1)
	s.timeOut(2)
	s.open("a", "b", "c")
	s.finish(s.start(), "a 1, a 2, b 1, b 2, c 1")
}

// paused wakes a worker whose messages another one has. Its handlers fail for good, to no effect.
func (s *workerScene) paused() {
	s.add("a", "b")
	w := s.start()
	s.await("start a", "start b")
	_ = w.Process.Signal(syscall.SIGSTOP)
	s.timeOut(2)
	next := s.start()
	s.await("start a 2", "start b 2")
	_ = w.Process.Signal(syscall.SIGCONT)
	s.await("cancelled a", "cancelled b", "delivery lost")
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	s.awaitPending(2)
	s.open("a", "b")
	s.finish(next, "a 1, a 2, b 1, b 2")
}

func (s *workerScene) wrongPassword() {
	s.password = "wrong"
	s.exits(s.start(), 1)
	s.await("invalid username-password")
}

// workersFailOver kills the leader for good while each worker has a job and a blocked read.
func workersFailOver(t *testing.T, c *kit.Trio, addrs string) {
	workers := map[*workerScene]*suite.Process{}
	for _, kind := range workerKinds {
		s := newWorkerScene(t, kind, c.Leader, addrs)
		s.set(sceneVisibility.String())
		s.add("a")
		workers[s] = s.start()
	}
	for s := range workers {
		s.await("start a")
	}
	killLeader(c)
	finishAfterFailover(workers)
}

// killLeader kills the leader of the first shard for good.
func killLeader(c *kit.Trio) {
	at := -1
	kit.Until(c.T, "a leader", func() bool {
		at = slices.IndexFunc(c.Nodes, func(p *kit.Process) bool {
			s := p.ClusterStatus(c.T)
			return s.Shards[0].Leader == s.Self
		})
		return at >= 0
	})
	leader := c.Nodes[at]
	leader.Kill()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(p *kit.Process) bool { return p == leader })
}

func finishAfterFailover(workers map[*workerScene]*suite.Process) {
	for s := range workers {
		s.open("a", "b")
	}
	for s := range workers {
		_ = s.c.Conn.Close()
		s.c = s.leader().Client()
		s.add("b")
	}
	for s, w := range workers {
		s.await("start b")
		s.finish(w, "") // a failover may repeat a message
	}
}

// workerScene is a stream with the workers of one kind.
type workerScene struct {
	t                          *testing.T
	c                          *kit.Client
	kind, addrs, stream, gates string
	user, password             string
	lower                      []string // streams of lower priority
	flags                      []string // of `streamd work`
	leader                     func() *kit.Process
	added                      int
	out                        suite.Log // of all workers
}

func newWorkerScene(t *testing.T, kind string, leader func() *kit.Process, addrs string) *workerScene {
	s := &workerScene{
		t:        t,
		c:        kit.NewClient(t, leader().Dial()),
		leader:   leader,
		kind:     kind,
		addrs:    addrs,
		stream:   "orders:" + kind + ":" + filepath.Base(t.Name()),
		gates:    t.TempDir(),
		user:     "worker",
		password: "workers-password",
	}
	s.set("1h")
	t.Cleanup(func() {
		_ = s.c.Conn.Close()
		if t.Failed() {
			t.Logf("the workers of %s:\n%s", s.stream, &s.out)
		}
	})
	return s
}

// do sends a command to the leader, which may change unasked on a loaded machine.
func (s *workerScene) do(words ...string) (v resp.Value) {
	kit.Until(s.t, "a reply to "+words[0], func() bool {
		if v = s.c.Do(words...); v.Err() == nil || resp.Error(v.Text).Code() == "ERR" {
			return true
		}
		_ = s.c.Conn.Close()
		s.c = kit.NewClient(s.t, s.leader().Dial())
		return false
	})
	return v
}

func (s *workerScene) set(visibility string) {
	v := s.do("XPOLICY", "SET", s.stream, "MATCH", s.stream, "VISIBILITY", visibility, "MAXDELIVER", "3", "BACKOFF", "10ms")
	kit.Equal(s.t, "XPOLICY", v.String(), "+OK")
}

// timeOut lets VISIBILITY end for the n messages of a worker that does not run.
func (s *workerScene) timeOut(n int64) {
	s.set("100ms")
	s.awaitTimeouts(n)
	s.set("1h")
}

func (s *workerScene) awaitTimeouts(n int64) {
	s.t.Helper()
	kit.Until(s.t, "the timeouts", func() bool { return kit.InfoNumber(s.do("XGROUP", "CFGGET", s.stream, "g"), "timeouts") == n })
}

// allowAll makes the workers log in as a user with all permissions.
func (s *workerScene) allowAll() {
	s.user = "owner"
	s.c.Want("+OK", "ACL", "SETUSER", s.user, "on", ">"+s.password, "~*", "+@all")
}

// start starts a worker. An option such as "SLOTS=1" becomes the variable SCENE_SLOTS, or a flag.
func (s *workerScene) start(options ...string) *suite.Process {
	options = append([]string{"SLOTS=2", "STOP=60"}, options...)
	switch s.kind {
	case "go":
		return s.launch(options, os.Args[0], "scene-worker")
	case "python":
		return s.launch(options, kit.DebianPython, "../python/scenes.py", s.kind)
	case "asyncio":
		return s.launch(options, newPython, "../python/scenes.py", s.kind)
	case "node":
		return s.launch(options, "node", "../node/scenes.js", s.kind)
	}
	first, _, _ := strings.Cut(s.addrs, ",")
	args := []string{"work", s.stream, "g", "--addr", "redis://" + s.user + ":" + s.password + "@" + first, "--later", "1h"}
	args = append(args, s.flags...)
	for _, stream := range s.lower {
		args = append(args, "--lower-priority", stream)
	}
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		seconds := strings.ReplaceAll(value, ",", "s,") + "s"
		args = append(args, map[string]string{
			"SLOTS":    "--concurrency=" + value,
			"ATTEMPTS": "--attempts=" + value,
			"STOP":     "--stop-timeout=" + seconds,
			"KEEP":     "--keep=" + seconds,
			"BACKOFF":  "--backoff=" + seconds,
			"LEASE":    "--cancel-when-cut-off",
		}[name])
	}
	return s.launch(nil, kit.Binary, append(args, "--", "sh", "-c", sceneScript)...)
}

func (s *workerScene) launch(options []string, program string, args ...string) *suite.Process {
	cmd := kit.Command(s.t, program, args...)
	cmd.Env = append(cmd.Env, kit.LibraryEnv(kit.OldNodeModules)...)
	cmd.Env = append(cmd.Env, "EXAMPLE_ADDR="+s.addrs, "EXAMPLE_USER="+s.user, "EXAMPLE_PASSWORD="+s.password,
		"SCENE_STREAM="+strings.Join(append([]string{s.stream}, s.lower...), ","), "SCENE_GATES="+s.gates,
		"GORACE=atexit_sleep_ms=0")
	for _, option := range options {
		cmd.Env = append(cmd.Env, "SCENE_"+option)
	}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Setpgid = &s.out, &s.out, true
	return suite.Start(s.t, cmd)
}

// exits waits for a worker and for all its descendants, which share its output.
func (s *workerScene) exits(w *suite.Process, code int) {
	s.t.Helper()
	select {
	case <-w.Done:
	case <-time.After(kit.Patience):
		s.t.Fatalf("not within %v: the end of the worker and its children", kit.Patience)
	}
	err := w.Wait()
	if w.ProcessState.ExitCode() != code {
		s.t.Fatalf("the worker ended with %v, want exit code %d", err, code)
	}
}

func (s *workerScene) add(names ...string) {
	for _, name := range names {
		s.added++
		s.do("XADD", s.stream, fmt.Sprint("0-", s.added), "name", name, "data", sceneBytes)
	}
}

func (s *workerScene) open(gates ...string) {
	for _, name := range gates {
		if err := os.WriteFile(filepath.Join(s.gates, name), nil, 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *workerScene) await(texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		kit.Until(s.t, s.kind+": "+text, func() bool { return strings.Contains(s.out.String(), text) })
	}
}

// awaitPending waits until all messages are read, and n are pending.
func (s *workerScene) awaitPending(n int64) {
	s.t.Helper()
	kit.Until(s.t, fmt.Sprint(s.kind, ": ", n, " pending messages"), func() bool {
		groups := s.do("XINFO", "GROUPS", s.stream).Elems
		return len(groups) == 1 && kit.InfoNumber(groups[0], "pending") == n && kit.InfoNumber(groups[0], "lag") == 0
	})
}

var sceneStart = regexp.MustCompile(`start (\w+ \d+)\n`)

// starts lists the name and attempt of each run of a handler.
func (s *workerScene) starts() string {
	var runs []string
	for _, m := range sceneStart.FindAllStringSubmatch(s.out.String(), -1) {
		runs = append(runs, m[1])
	}
	slices.Sort(runs)
	return strings.Join(runs, ", ")
}

// finish lets w work the queue off, stops it, and checks the outcome.
func (s *workerScene) finish(w *suite.Process, starts string, dead ...string) {
	s.t.Helper()
	s.awaitPending(0)
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	s.check(starts, dead...)
}

// check compares the runs, unless starts is empty, and the names of the dead letters.
func (s *workerScene) check(starts string, dead ...string) {
	s.t.Helper()
	if starts != "" {
		kit.Equal(s.t, "runs", s.starts(), starts)
	}
	var letters []string
	for _, e := range s.do("XRANGE", "{"+s.stream+"}:dead", "-", "+").Elems {
		name := string(kit.InfoValue(e.Elems[1], "name").Text)
		if why, _, _ := strings.Cut(string(kit.InfoValue(e.Elems[1], "dlq-error").Text), "\n"); !strings.Contains(why, name) {
			s.t.Errorf("the error of %s is %q", name, why)
		}
		letters = append(letters, name)
	}
	slices.Sort(letters)
	kit.Equal(s.t, "dead letters", fmt.Sprint(letters), fmt.Sprint(dead))
}
