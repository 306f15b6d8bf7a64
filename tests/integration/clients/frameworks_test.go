package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// framework is a client or queue library that does not know streamd. Its program uses it as its
// documentation says.
type framework struct {
	name    string
	program func(t *testing.T, name string) []string
	claims  bool // the library takes over entries that other consumers have held for long
	long    bool // tests the same as another framework, and may take a minute to build
}

var frameworks = []framework{
	{"watermill", goWorker, true, false},
	{"dapr", goWorker, true, true},
	{"redisqueue", goWorker, true, true},
	{"ioredis", nodeWorker, false, false},
	{"node-redis", nodeWorker, false, false},
	{"channels", nodeWorker, true, false},
	{"redis-py", pythonWorker, false, false},
}

// goWorker builds a program of tests/integration/go. That directory has its own module, so that
// streamd's module does not depend on the frameworks.
func goWorker(t *testing.T, name string) []string { return goProgram(t, name) }

// goProgram is goWorker for benchmarks too.
func goProgram(t testing.TB, name string) []string {
	t.Helper()
	program := filepath.Join(t.TempDir(), name)
	if out, err := exec.Command("go", "build", "-C", "../go", "-o", program, "./"+name).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return []string{program}
}

func nodeWorker(t *testing.T, name string) []string {
	t.Helper()
	return []string{kit.NeedNodeClients(t), "../node/worker.js", name}
}

func pythonWorker(t *testing.T, _ string) []string {
	t.Helper()
	kit.NeedPythonRedis(t)
	return []string{kit.DebianPython, "../python/worker.py"}
}

// withFrameworks calls do with a queue of each framework. The only setting of their server is a
// policy with these options.
func withFrameworks(t *testing.T, options string, which func(f framework) bool, do func(q *jobs)) {
	t.Helper()
	suite.Long(t, "it builds workers")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	p.Client().Want("+OK", append([]string{"XPOLICY", "SET", "jobs", "MATCH", "jobs:*"}, strings.Fields(options)...)...)
	for _, f := range frameworks {
		if !which(f) {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			if f.long {
				suite.VeryLong(t, "its dependencies take minutes to fetch and build")
			}
			do(&jobs{t: t, program: f.program(t, f.name), addr: p.Addr, stream: "jobs:" + f.name, c: goredis.Client(p, 3)})
		})
	}
}

// TestFrameworksRetry: unchanged workers of all frameworks get retries, dead letters and a queue
// that deletes finished jobs.
func TestFrameworksRetry(t *testing.T) {
	all := func(framework) bool { return true }
	withFrameworks(t, "VISIBILITY 1s BACKOFF 50ms MAXDELIVER 3 DELETEACKED yes", all, func(q *jobs) {
		q.crash("first", "second")
		picky := q.start("refuse")
		picky.finishes("first", "second")
		q.holds(0, 0)

		q.publish("bad")
		q.holds(0, 1)
		letter := kit.Must[[]redis.XMessage](q.t)(q.c.XRange(q.t.Context(), q.dead(), "-", "+").Result())[0].Values
		kit.Equal(q.t, "the dead letter",
			kit.Joined(letter["dlq-stream"], letter["dlq-deliveries"], letter["dlq-reason"]), q.stream+" 3 maxdeliver")
		picky.Kill()

		kit.Equal(q.t, "XREDRIVE", kit.Must[int64](q.t)(q.c.Do(q.t.Context(), "XREDRIVE", q.dead()).Int64()), 1)
		q.start("work").finishes("bad")
		q.holds(0, 0)
	})
}

// TestFrameworksClaim: the frameworks' own handling of crashed workers still works with a
// VISIBILITY that is longer.
func TestFrameworksClaim(t *testing.T) {
	claims := func(f framework) bool { return f.claims }
	withFrameworks(t, "VISIBILITY 1h MAXDELIVER 10 DELETEACKED yes", claims, func(q *jobs) {
		q.crash("first", "second")
		q.start("work", "500").finishes("first", "second")
		q.holds(0, 0)
	})
}

// TestFrameworksOrder: unchanged workers get the jobs of one customer one after the other. The
// customer is inside the JSON that the framework sends.
func TestFrameworksOrder(t *testing.T) {
	fieldOf := map[string]string{"watermill": "payload", "dapr": "data", "redis-py": "text"}
	which := func(f framework) bool { return fieldOf[f.name] != "" }
	withFrameworks(t, "VISIBILITY 1h", which, func(q *jobs) {
		const customers, each = 4, 10
		path := fieldOf[strings.TrimPrefix(q.stream, "jobs:")] + ".customer"
		kit.Must[any](q.t)(q.c.Do(q.t.Context(), "XPOLICY", "SET", q.stream,
			"MATCH", q.stream, "KEYFIELD", path, "KEYORDER", "yes").Result())
		out := q.team(3, "slow")
		kit.Until(q.t, "a group", func() bool { return len(q.c.XInfoGroups(q.t.Context(), q.stream).Val()) == 1 })
		var texts []string
		for i := range customers * each {
			texts = append(texts, fmt.Sprintf(`{"customer":%d,"n":%d}`, i/each, i%each))
		}
		kit.Must[any](q.t)(q.c.Do(q.t.Context(), "XGROUP", "CFGSET", q.stream, "workers", "PAUSED", "yes").Result())
		q.publish(texts...)
		keys := kit.Must[[]any](q.t)(q.c.Do(q.t.Context(), "XGROUP", "KEYS", q.stream, "workers").Slice())
		kit.Equal(q.t, "keys", len(keys), customers)
		kit.Must[any](q.t)(q.c.Do(q.t.Context(), "XGROUP", "CFGSET", q.stream, "workers", "PAUSED", "no").Result())
		kit.Until(q.t, "all jobs done", func() bool { return strings.Count(out(), "done {") == len(texts) })
		lines := strings.Split(out(), "\n")
		for i := 1; i < len(texts); i++ {
			if i%each > 0 && slices.Index(lines, "begun "+texts[i]) < slices.Index(lines, "done "+texts[i-1]) {
				q.t.Fatalf("%s was begun before %s was done:\n%s", texts[i], texts[i-1], out())
			}
		}
	})
}

// team starts workers that write to one file, so that their lines are in the order of time. It
// returns a function that reads the file.
func (q *jobs) team(workers int, role string) (output func() string) {
	q.t.Helper()
	path := filepath.Join(q.t.TempDir(), "output")
	file := kit.Must[*os.File](q.t)(os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))
	defer func() { _ = file.Close() }() // the workers have their own descriptors
	for range workers {
		cmd := kit.Command(q.t, q.program[0], slices.Concat(q.program[1:], []string{q.addr, q.stream, role})...)
		cmd.Stdout, cmd.Stderr = file, file
		q.t.Cleanup(suite.Start(q.t, cmd).Kill)
	}
	return func() string { return string(kit.Must[[]byte](q.t)(os.ReadFile(path))) }
}

// jobs is the queue of one framework, as seen from outside.
type jobs struct {
	t       *testing.T
	program []string
	addr    string
	stream  string
	c       *redis.Client
}

func (q *jobs) dead() string { return "{" + q.stream + "}:dead" }

func (q *jobs) publish(texts ...string) {
	q.t.Helper()
	kit.RunTool(q.t, "", q.program[0], slices.Concat(q.program[1:], []string{q.addr, q.stream, "publish"}, texts)...)
}

// crash adds jobs for a worker that crashes during the first one. The worker starts before the jobs
// are added, because it makes the group, which in some frameworks begins at the end of the stream.
func (q *jobs) crash(texts ...string) {
	q.t.Helper()
	w := q.start("crash")
	kit.Until(q.t, "a group", func() bool { return len(q.c.XInfoGroups(q.t.Context(), q.stream).Val()) == 1 })
	q.publish(texts...)
	if err := w.Wait(); err == nil {
		q.t.Fatalf("the worker did not crash:\n%s", w.Log)
	}
	if kit.Must[[]redis.XInfoGroup](q.t)(q.c.XInfoGroups(q.t.Context(), q.stream).Result())[0].Pending == 0 {
		q.t.Fatalf("the crashed worker had nothing in hand:\n%s", w.Log)
	}
}

// holds waits until there are that many jobs and dead letters.
func (q *jobs) holds(jobs, dead int64) {
	q.t.Helper()
	kit.Until(q.t, fmt.Sprintf("%d jobs, %d dead letters", jobs, dead), func() bool {
		ctx := q.t.Context()
		return kit.Must[int64](q.t)(q.c.XLen(ctx, q.stream).Result()) == jobs &&
			kit.Must[int64](q.t)(q.c.XLen(ctx, q.dead()).Result()) == dead
	})
}

// worker is a program that works until the test ends.
type worker struct {
	*suite.Process
	t *testing.T
}

func (q *jobs) start(role string, args ...string) *worker {
	q.t.Helper()
	cmd := kit.Command(q.t, q.program[0], slices.Concat(q.program[1:], []string{q.addr, q.stream, role}, args)...)
	w := &worker{suite.Start(q.t, cmd), q.t}
	q.t.Cleanup(func() {
		w.Kill()
		if q.t.Failed() {
			q.t.Logf("%s:\n%s", role, w.Log)
		}
	})
	return w
}

// finishes waits until the worker has reported the jobs with these texts as done.
func (w *worker) finishes(texts ...string) {
	w.t.Helper()
	for _, text := range texts {
		kit.Until(w.t, text+" done", func() bool { return strings.Contains(w.Log.String(), "done "+text+"\n") })
	}
}
