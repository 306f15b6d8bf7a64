package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

var workerKinds = []string{"go", "work", "python", "node"}

// sceneVisibility leaves a heartbeat three seconds to be late. Scenes that need no heartbeats have
// a VISIBILITY of an hour, and shorten it only while no worker runs.
const sceneVisibility = 4 * time.Second

// TestWorkerScenes drives package queue, `streamd work` and the modules of the examples through the
// same scenes, as the worker of docs/security.md.
func TestWorkerScenes(t *testing.T) {
	suite.Long(t, "jobs outlast VISIBILITY")
	t.Parallel()
	needPythonRedis(t)
	needNodeClients(t)
	page := must[[]byte](t)(os.ReadFile("../../docs/security.md"))
	conf := filepath.Join(t.TempDir(), "users.conf")
	if err := os.WriteFile(conf, regexp.MustCompile(`user worker on .*\n`).Find(page), 0o600); err != nil {
		t.Fatal(err)
	}
	p := startTCP(t, plainBinary, "--include", conf, "--appendonly", "no")
	var lanes sync.WaitGroup // they mostly wait, so they need no turn of t.Parallel
	for _, kind := range workerKinds {
		play := func(name string, f func(*workerScene)) {
			t.Run(kind+"/"+name, func(t *testing.T) { f(newWorkerScene(t, kind, func() *process { return p }, p.addr)) })
		}
		lanes.Go(func() { play("long jobs", (*workerScene).longJobs) })
		lanes.Go(func() {
			play("poison", (*workerScene).poison)
			play("SIGTERM", (*workerScene).sigterm)
			play("kill -9", (*workerScene).killed)
			play("SIGSTOP", (*workerScene).paused)
			play("wrong password", (*workerScene).wrongPassword)
		})
	}
	t.Run("failover", func(t *testing.T) { workersFailOver(t, startTrio(t, plainBinary, "--include", conf)) })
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
	until(s.t, "the postponed message", func() bool { return len(s.do("XGROUP", "DUE", s.stream, "g").Elems) == 1 })
	s.c.want(":1", "XACK", s.stream, "g", "0-5")
	s.finish(w, "a 1, b 1, c 1, hopeless 1, later 1, poison 1, poison 2, poison 3", "hopeless", "poison")
}

// sigterm stops one worker that has no time to finish, and one that has. The second gets Ctrl-C,
// which a terminal sends to the whole process group.
func (s *workerScene) sigterm() {
	s.add("a")
	s.stopSeconds = "0"
	w := s.start()
	s.await("start a")
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	s.await("cancelled a")

	s.stopSeconds = "3600"
	w = s.start()
	until(s.t, "the message that was given back", func() bool { return s.starts() == "a 1, a 1" })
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
	s.await("cancelled a", "cancelled b")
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
func workersFailOver(t *testing.T, c *trio) {
	workers := map[*workerScene]*suite.Process{}
	for _, kind := range workerKinds {
		s := newWorkerScene(t, kind, c.leader, c.nodes[0].addr+","+c.nodes[1].addr+","+c.nodes[2].addr)
		s.set(sceneVisibility.String())
		s.add("a")
		workers[s] = s.start()
	}
	for s := range workers {
		s.await("start a")
	}
	leader := c.leader()
	leader.kill()
	c.nodes = slices.DeleteFunc(c.nodes, func(p *process) bool { return p == leader })
	for s := range workers {
		s.open("a", "b")
	}
	for s := range workers {
		_ = s.c.conn.Close()
		s.c = c.leader().client()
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
	c                          *client
	kind, addrs, stream, gates string
	password, stopSeconds      string
	leader                     func() *process
	added                      int
	out                        suite.Log // of all workers
}

func newWorkerScene(t *testing.T, kind string, leader func() *process, addrs string) *workerScene {
	s := &workerScene{t: t, c: newClient(t, leader().dial()), leader: leader, kind: kind, addrs: addrs, stream: "orders:" + kind + ":" + filepath.Base(t.Name()),
		gates: t.TempDir(), password: "workers-password", stopSeconds: "60"}
	s.set("1h")
	t.Cleanup(func() {
		if _ = s.c.conn.Close(); t.Failed() {
			t.Logf("the workers of %s:\n%s", s.stream, &s.out)
		}
	})
	return s
}

// do sends a command to the leader, which may change unasked on a loaded machine.
func (s *workerScene) do(words ...string) (v resp.Value) {
	until(s.t, "a reply to "+words[0], func() bool {
		if v = s.c.do(words...); v.Err() == nil || resp.Error(v.Text).Code() == "ERR" {
			return true
		}
		_ = s.c.conn.Close()
		s.c = newClient(s.t, s.leader().dial())
		return false
	})
	return v
}

func (s *workerScene) set(visibility string) {
	v := s.do("XPOLICY", "SET", s.stream, "MATCH", s.stream, "VISIBILITY", visibility, "MAXDELIVER", "3", "BACKOFF", "10ms")
	equal(s.t, "XPOLICY", v.String(), "+OK")
}

// timeOut lets VISIBILITY end for the n messages of a worker that does not run.
func (s *workerScene) timeOut(n int64) {
	s.set("100ms")
	until(s.t, "the timeouts", func() bool { return infoNumber(s.do("XGROUP", "CFGGET", s.stream, "g"), "timeouts") == n })
	s.set("1h")
}

func (s *workerScene) start() *suite.Process {
	first, _, _ := strings.Cut(s.addrs, ",")
	words := map[string][]string{
		"go":     {os.Args[0], "scene-worker"},
		"python": {debianPython, "-B", "python/scenes.py"},
		"node":   {"node", "node/scenes.js"},
		"work": {binary, "work", s.stream, "g", "--addr", "redis://worker:" + s.password + "@" + first, "--concurrency", "2",
			"--stop-timeout", s.stopSeconds + "s", "--later", "1h", "--", "sh", "-c", sceneScript},
	}[s.kind]
	cmd := command(s.t, words[0], words[1:]...)
	cmd.Env = append(cmd.Env, "EXAMPLE_ADDR="+s.addrs, "EXAMPLE_USER=worker", "EXAMPLE_PASSWORD="+s.password, "GORACE=atexit_sleep_ms=0",
		"SCENE_STREAM="+s.stream, "SCENE_GATES="+s.gates, "SCENE_STOP="+s.stopSeconds, "NODE_PATH=node/node_modules")
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Setpgid = &s.out, &s.out, true
	return suite.Start(s.t, cmd)
}

// exits waits for a worker and for all its descendants, which share its output.
func (s *workerScene) exits(w *suite.Process, code int) {
	s.t.Helper()
	select {
	case <-w.Done:
	case <-time.After(patience):
		s.t.Fatalf("not within %v: the end of the worker and its children", patience)
	}
	if err := w.Wait(); w.ProcessState.ExitCode() != code {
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
		until(s.t, s.kind+": "+text, func() bool { return strings.Contains(s.out.String(), text) })
	}
}

// awaitPending waits until all messages are read, and n are pending.
func (s *workerScene) awaitPending(n int64) {
	s.t.Helper()
	until(s.t, fmt.Sprint(s.kind, ": ", n, " pending messages"), func() bool {
		groups := s.do("XINFO", "GROUPS", s.stream).Elems
		return len(groups) == 1 && infoNumber(groups[0], "pending") == n && infoNumber(groups[0], "lag") == 0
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
		equal(s.t, "runs", s.starts(), starts)
	}
	var letters []string
	for _, e := range s.do("XRANGE", "{"+s.stream+"}:dead", "-", "+").Elems {
		name := string(infoValue(e.Elems[1], "name").Text)
		if why, _, _ := strings.Cut(string(infoValue(e.Elems[1], "dlq-error").Text), "\n"); !strings.Contains(why, name) {
			s.t.Errorf("the error of %s is %q", name, why)
		}
		letters = append(letters, name)
	}
	slices.Sort(letters)
	equal(s.t, "dead letters", fmt.Sprint(letters), fmt.Sprint(dead))
}
