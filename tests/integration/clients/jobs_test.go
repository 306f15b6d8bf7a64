package clients

import (
	"bytes"
	"cmp"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// jobLibrary is a library that keeps jobs in lists, hashes, sets, sorted sets or streams by rules
// of its own. Its program uses it as its documentation says: it adds jobs, or does them and prints
// the result of each.
type jobLibrary struct {
	name    string
	program func(t *testing.T, name string) []string
	jobs    int  // number of jobs; libraries that start a process for each job get fewer
	cluster bool // the library has a client for clusters, which takes the addresses of all nodes
	forks   bool // each job has its own process: a crash ends only that, and the worker continues
	popped  bool // takes jobs by BRPOP or similar: if the leader dies, a job may be lost, as with Redis, or be many minutes late

	scheduler bool // a program with the role "schedule" enqueues the jobs that are due
	popsDue   bool // like popped, but only for delayed jobs and retries
}

var jobLibraries = []jobLibrary{
	{name: "bullmq", program: nodeJobs, jobs: 1000, cluster: true},
	{name: "bull", program: nodeJobs, jobs: 1000},
	{name: "bee-queue", program: nodeJobs, jobs: 1000},
	{name: "celery", program: pythonJobs("celery"), jobs: 1000, popped: true},
	{name: "rq", program: pythonJobs("rq"), jobs: 40, forks: true, popped: true, scheduler: true},
	{name: "sidekiq", program: rubyJobs, jobs: 1000, popped: true},
	{name: "messenger", program: phpJobs, jobs: 1000, popsDue: true},
	{name: "asynq", program: goWorker, jobs: 1000, cluster: true},
}

func nodeJobs(t *testing.T, name string) []string {
	t.Helper()
	return []string{kit.NeedNodeClients(t), "../node/jobs.js", name}
}

func pythonJobs(module string) func(t *testing.T, name string) []string {
	return func(t *testing.T, name string) []string {
		t.Helper()
		needPython(t, module)
		return []string{kit.DebianPython, "-B", "../python/jobs.py", name}
	}
}

func needPython(t testing.TB, module string) {
	t.Helper()
	if err := exec.Command(kit.DebianPython, "-c", "import "+module).Run(); err != nil {
		kit.Missing(t, "python3-"+module+" is not installed")
	}
}

func rubyJobs(t *testing.T, _ string) []string {
	t.Helper()
	kit.Tool(t, "sidekiq")
	return []string{kit.Tool(t, "ruby"), "../ruby/jobs.rb"}
}

const phpNeeds = `foreach (["Messenger", "EventDispatcher"] as $part) {
	stream_resolve_include_path("Symfony/Component/$part/autoload.php") && extension_loaded("redis") || exit(1);
}`

func phpJobs(t *testing.T, _ string) []string {
	t.Helper()
	php := kit.Tool(t, "php")
	if err := exec.Command(php, "-r", phpNeeds).Run(); err != nil {
		kit.Missing(t, "php-redis, php-symfony-messenger or php-symfony-event-dispatcher is not installed")
	}
	return []string{php, "../php/jobs.php"}
}

// crew has the running programs of one library: one that adds jobs, and one worker after the other.
type crew struct {
	*testing.T
	library jobLibrary
	program []string // command line of the program, with the address and the queue
	jobs    int
	sure    bool         // no reply is lost: a worker that begins a job has acknowledged the one before
	percent atomic.Int64 // percentage of the jobs that are done; 100 if the crew has given up

	proxies map[string]*kit.FaultProxy // by the role of the programs that connect to them; nil: none

	mu    sync.Mutex // guards the fields below
	done  map[int]bool
	acked map[int]bool
}

// withJobLibraries calls do with a crew of each library. All crews run at the same time, regardless
// of -parallel, because they mostly wait. It returns when all programs are built. The test has to
// call wait, which returns when all crews are done. Only clients for clusters get more than the
// first address.
func withJobLibraries(t *testing.T, addrs []string, do func(c *crew)) (crews []*crew, wait func()) {
	t.Helper()
	var all, building sync.WaitGroup
	for _, l := range jobLibraries {
		addr := addrs[0]
		if l.cluster {
			addr = strings.Join(addrs, ",")
		}
		c := &crew{library: l, jobs: l.jobs, done: map[int]bool{}, acked: map[int]bool{}}
		crews = append(crews, c)
		building.Add(1)
		built := sync.OnceFunc(building.Done)
		all.Go(func() {
			defer built() // the subtest may be skipped
			defer c.percent.Store(100)
			t.Run(l.name, func(t *testing.T) {
				c.T, c.program = t, append(l.program(t, l.name), addr, "jobs-"+l.name)
				built()
				do(c)
			})
		})
	}
	building.Wait()
	return crews, all.Wait
}

// report parses the output of one program.
type report struct {
	c    *crew
	line []byte    // beginning of an incomplete line
	last int       // the last finished job, -1: none
	rest suite.Log // output that is not about jobs
}

func (r *report) Write(p []byte) (int, error) {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.line = append(r.line, p...)
	for {
		line, rest, whole := bytes.Cut(r.line, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		r.says(string(line))
		r.line = append([]byte(nil), rest...)
	}
}

// says checks a line: an acknowledged job must not begin again.
func (r *report) says(line string) {
	c := r.c
	what, number, _ := strings.Cut(line, " ")
	job, err := strconv.Atoi(number)
	switch {
	case err != nil:
		_, _ = fmt.Fprintln(&r.rest, line)
	case what == "began":
		if c.sure && r.last >= 0 {
			c.acked[r.last] = true
		}
		if c.acked[job] {
			c.Errorf("job %d was done and acknowledged, and began again", job)
		}
		r.last = -1
	case what == "done":
		r.last, c.done[job] = job, true
		c.percent.Store(int64(100 * len(c.done) / c.jobs))
	case what == "acked":
		c.acked[job] = true
	}
}

// start starts a program of the library. The program and its child processes end with the test at
// the latest.
func (c *crew) start(role string, numbers ...int) *suite.Process {
	c.Helper()
	args := slices.Clone(c.program[1:])
	if proxy := c.proxies[role]; proxy != nil {
		args[len(args)-2] = proxy.Addr
	}
	args = append(args, role)
	for _, n := range numbers {
		args = append(args, strconv.Itoa(n))
	}
	out, cmd := &report{c: c, last: -1}, exec.Command(c.program[0], args...)
	cmd.Stdout, cmd.Stderr = out, &out.rest
	cmd.SysProcAttr = kit.EndsWithTest(syscall.SysProcAttr{Setpgid: true})
	cmd.WaitDelay = time.Second // child processes that live on may keep the output open
	s := suite.Start(c, cmd)
	c.Cleanup(func() {
		_ = syscall.Kill(-s.Process.Pid, syscall.SIGKILL)
		err := s.Wait()
		text := out.rest.String()
		if c.Failed() {
			c.Logf("%s %v: %v\n%s", role, numbers, err, text[max(0, len(text)-4000):])
		}
	})
	return s
}

// finished reports whether all jobs are done, except for as many as may be lost.
func (c *crew) finished(lost int) bool {
	left := c.left()
	if c.library.popsDue && slices.ContainsFunc(left, doneAtOnce) {
		return false
	}
	return len(left) <= lost
}

// doneAtOnce reports whether all programs do a job without a retry and without a delay.
func doneAtOnce(job int) bool { return job%10 != 3 && job%20 != 7 }

// left returns the jobs that are not done.
func (c *crew) left() (jobs []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for job := range c.jobs {
		if !c.done[job] {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// finish runs workers until all jobs are done, except for as many as may be lost. A worker that
// ends is replaced, as supervisors do. crash says when the first one crashes, 0: never.
func (c *crew) finish(crash, lost int) (workers int) {
	c.Helper()
	if c.library.scheduler {
		c.start("schedule")
	}
	_, workers = c.supervise(c.start("work", crash), func() bool { return c.finished(lost) })
	return workers
}

// supervise replaces the worker w whenever it ends, until finished reports true. It returns the
// last worker, and how many there were.
func (c *crew) supervise(w *suite.Process, finished func() bool) (last *suite.Process, workers int) {
	c.Helper()
	workers = 1
	for deadline := time.Now().Add(2 * kit.Patience); !finished(); {
		select {
		case <-w.Done:
			w, workers = c.start("work"), workers+1
		case <-time.After(5 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			c.Fatalf("not done within %v: %v", 2*kit.Patience, c.left())
		}
	}
	return w, workers
}

// addAll adds all jobs without a pause.
func (c *crew) addAll() {
	c.Helper()
	add := c.start("add", c.jobs, 0)
	select {
	case <-add.Done:
	case <-time.After(2 * kit.Patience):
		c.Fatalf("the jobs were not added within %v", 2*kit.Patience)
	}
	if err := add.Wait(); err != nil {
		c.Fatal(err)
	}
}

// TestJobLibraries: with libraries that do not know streamd every job gets done. This includes jobs
// that fail at first, are due later, or belonged to a worker that crashed. No acknowledged job is
// done again.
func TestJobLibraries(t *testing.T) {
	suite.Long(t, "the libraries wait up to a minute for a crashed worker")
	t.Parallel()
	_, wait := withJobLibraries(t, []string{kit.StartTCP(t, kit.Binary).Addr}, (*crew).surviveCrash)
	wait()
}

// TestBalancedJobLibraries is TestJobLibraries through a balancer. Only the suites wait for a
// crashed worker.
func TestBalancedJobLibraries(t *testing.T) {
	suite.Long(t, "it starts programs in other languages")
	t.Parallel()
	_, wait := withJobLibraries(t, []string{startBalanced(t)}, func(c *crew) {
		if suite.Suites() {
			c.surviveCrash()
			return
		}
		c.sure = true
		c.jobs = 20
		c.addAll()
		c.finish(0, 0)
	})
	wait()
}

// surviveCrash adds and does all jobs. The first worker crashes after a quarter of them.
func (c *crew) surviveCrash() {
	c.sure = true
	c.addAll()
	if workers := c.finish(c.jobs/4, 0); workers == 1 && !c.library.forks {
		c.Error("the first worker did not crash")
	}
}

// TestBullMQ tests priorities, flows, schedulers and limits. Most of them use scripts that decode
// jobs with cmsgpack and cjson.
func TestBullMQ(t *testing.T) {
	suite.Long(t, "it starts programs in other languages")
	t.Parallel()
	kit.RunTool(t, "", kit.NeedNodeClients(t), "../node/bullmq.js", kit.StartTCP(t, kit.Binary).Addr)
}

// TestJobLibrariesKills kills the leader again and again while jobs are added and done. Libraries
// without a client for clusters use the address of one node, which forwards commands and is not
// killed.
func TestJobLibrariesKills(t *testing.T) {
	suite.VeryLong(t, "chance decides which command a kill meets")
	t.Parallel()
	trio := kit.StartTrio(t, kit.PlainBinary, "--cluster-forward", "yes")
	nodes := trio.Nodes
	killLeadersUnderJobs(t, trio, nodes[0], nodes[0].Addr, nodes[1].Addr, nodes[2].Addr)
}

// TestBalancedJobLibrariesKills: behind a balancer all libraries use their plain client, and any
// node may die.
func TestBalancedJobLibrariesKills(t *testing.T) {
	suite.VeryLong(t, "chance decides which command a kill meets")
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.PlainBinary)
	killLeadersUnderJobs(t, trio, nil, trio.Balance())
}

// killLeadersUnderJobs runs the libraries at addrs. It never kills spared, which may be nil.
func killLeadersUnderJobs(t *testing.T, trio *kit.Trio, spared *kit.Process, addrs ...string) {
	const jobs = 30 // number of jobs for each library between two kills
	kills, every := cmp.Or(*kit.ClusterKills, 2), cmp.Or(*kit.KillEvery, 10*time.Second)
	crews, wait := withJobLibraries(t, addrs, func(c *crew) {
		lost := 0
		if c.library.popped || c.library.popsDue {
			lost = kills
		}
		c.jobs = jobs * kills
		c.start("add", c.jobs, int((every / jobs).Milliseconds()))
		c.finish(0, lost)
	})
	defer wait()
	for i := range kills {
		kit.Until(t, "jobs are done", func() bool {
			return !slices.ContainsFunc(crews, func(c *crew) bool { return c.percent.Load() < int64(100*i+50)/int64(kills) })
		})
		if spared != nil {
			trio.LeadElsewhere(spared)
		}
		p := trio.Leader()
		p.Kill()
		p.Restart()
		trio.Whole()
	}
}
