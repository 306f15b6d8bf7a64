package clients

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// watched is a master and two replicas with three Sentinels, of streamd or of Redis.
type watched struct {
	t         *testing.T
	servers   []*kit.Process
	sentinels []string
	control   bool // the servers are Redis's, and only serve as a comparison
}

func watchStreamd(t *testing.T) *watched {
	t.Helper()
	c := kit.StartSentinelTrio(t, kit.PlainBinary)
	w := &watched{t: t, servers: c.Nodes}
	for _, p := range c.Nodes {
		w.sentinels = append(w.sentinels, c.Ports[p])
	}
	return w
}

func watchRedis(t *testing.T) *watched {
	t.Helper()
	start := func(config string, args ...string) *kit.Process {
		return kit.StartFromFile(t, kit.Tool(t, "redis-server"), config, args...)
	}
	const server = "appendonly yes\nrepl-diskless-sync-delay 0\n"
	first := start(server)
	master := "127.0.0.1 " + kit.PortIn(first.Addr)
	w := &watched{
		t:       t,
		control: true,
		servers: []*kit.Process{first, start(server + "replicaof " + master), start(server + "replicaof " + master)},
	}
	for range 3 {
		w.sentinels = append(w.sentinels, start("sentinel monitor mymaster "+master+" 2\n"+
			"sentinel down-after-milliseconds mymaster 1000\nsentinel failover-timeout mymaster 3000", "--sentinel").Addr)
	}
	return w
}

// master waits until all Sentinels know each other, two replicas and the same master.
func (w *watched) master() *kit.Process {
	w.t.Helper()
	var asked []*kit.Client
	for _, addr := range w.sentinels {
		asked = append(asked, kit.ClientAt(w.t, addr))
	}
	var addr string
	kit.Until(w.t, "the Sentinels agree", func() bool {
		addr = asked[0].NamedMaster()
		return addr != "" && !slices.ContainsFunc(asked, func(s *kit.Client) bool {
			return s.NamedMaster() != addr || len(s.InstancesUp("REPLICAS")) < 2 || len(s.InstancesUp("SENTINELS")) < 2
		})
	})
	return w.servers[slices.IndexFunc(w.servers, func(p *kit.Process) bool { return p.Addr == addr })]
}

// kill keeps the master down until resumed returns.
func (w *watched) kill(resumed func()) {
	w.t.Helper()
	p := w.master()
	p.Kill()
	resumed()
	p.Restart()
}

func (w *watched) handOver(resumed func()) {
	w.t.Helper()
	w.master()
	kit.ClientAt(w.t, w.sentinels[0]).WantText("OK", "SENTINEL FAILOVER mymaster")
	resumed()
}

// stall stops the master's process until another node leads.
func (w *watched) stall(resumed func()) {
	w.t.Helper()
	p := w.master()
	other := kit.ClientAt(w.t, w.sentinels[(slices.Index(w.servers, p)+1)%len(w.servers)])
	_ = p.Cmd.Process.Signal(syscall.SIGSTOP)
	kit.Until(w.t, "another master", func() bool { return !slices.Contains([]string{"", p.Addr}, other.NamedMaster()) })
	_ = p.Cmd.Process.Signal(syscall.SIGCONT)
	resumed()
}

// pulse counts the answered writes of a client, which adds 0, 1, 2 … to a set and prints one byte
// for each answer.
type pulse struct {
	errors suite.Log

	mu       sync.Mutex // guards the fields below
	answered int
	last     time.Time
	longest  time.Duration // between two answers
}

func (p *pulse) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answered, p.longest, p.last = p.answered+len(b), max(p.longest, time.Since(p.last)), time.Now()
	return len(b), nil
}

func (p *pulse) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answered
}

// pause waits for some more answers, and returns the longest pause since its last call. resumed is
// false if the answers did not come.
func (p *pulse) pause() (longest time.Duration, resumed bool) {
	before := p.count()
	for deadline := time.Now().Add(kit.Patience); p.count() <= before+20; <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			return kit.Patience, false
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	longest, p.longest = p.longest, 0
	return longest.Round(time.Millisecond), true
}

// startWriters starts a client of each library, with default options. Its name is also its key.
func (w *watched) startWriters() map[string]*pulse {
	t := w.t
	t.Helper()
	needPython(t, "redis")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	own := &pulse{}
	running.Go(func() { writeWithGoRedis(t.Context(), w.sentinels, own) })
	other := &pulse{}
	running.Go(func() { writeWithRueidis(t, w.sentinels, other) })
	writers := map[string]*pulse{"go-redis": own, "rueidis": other}
	for name, program := range map[string][]string{
		"redis-py":         {kit.DebianPython, "../python/sentinel_writer.py"},
		"ioredis":          {kit.NeedNodeClients(t), "../node/sentinel_writer.js", "ioredis"},
		"ioredis-detector": {kit.NeedNodeClients(t), "../node/sentinel_writer.js", "ioredis-detector"},
	} {
		p, cmd := &pulse{}, exec.CommandContext(t.Context(), program[0], append(program[1:], w.sentinels...)...)
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = p, &p.errors, kit.EndsWithTest(syscall.SysProcAttr{})
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		running.Go(func() { _ = cmd.Wait() })
		writers[name] = p
	}
	awaitWriters(t, writers)
	return writers
}

func awaitWriters(t *testing.T, writers map[string]*pulse) {
	t.Helper()
	for name, p := range writers {
		if _, writes := p.pause(); !writes {
			t.Fatalf("%s does not write:\n%s", name, &p.errors)
		}
	}
}

func writeWithGoRedis(ctx context.Context, sentinels []string, p *pulse) {
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: sentinels})
	defer func() { _ = c.Close() }()
	for ; ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
		if err := c.SAdd(ctx, "go-redis", p.count()).Err(); err != nil {
			_, _ = fmt.Fprintln(&p.errors, err)
		} else {
			_, _ = p.Write([]byte("."))
		}
	}
}

func writeWithRueidis(t *testing.T, sentinels []string, p *pulse) {
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: sentinels, Sentinel: rueidis.SentinelOption{MasterSet: "mymaster"}})
	if err != nil {
		t.Errorf("rueidis: %v", err)
		return
	}
	defer c.Close()
	for ctx := t.Context(); ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
		if err := c.Do(ctx, c.B().Sadd().Key("rueidis").Member(strconv.Itoa(p.count())).Build()).Error(); err != nil {
			_, _ = fmt.Fprintln(&p.errors, err)
		} else {
			_, _ = p.Write([]byte("."))
		}
	}
}

// medianPauses causes a fault several times, and returns for how long each writer got no answer.
func (w *watched) medianPauses(writers map[string]*pulse, what string, fault func(resumed func())) map[string]time.Duration {
	pauses, medians := map[string][]time.Duration{}, map[string]time.Duration{}
	for range 7 {
		fault(func() {
			for name, p := range writers {
				pause, resumed := p.pause()
				pauses[name] = append(pauses[name], pause)
				if resumed {
					continue
				}
				w.t.Logf("%s, %s: writes do not resume:\n%s", what, name, &p.errors)
				delete(writers, name)
				if !w.control {
					w.t.FailNow()
				}
			}
		})
	}
	for name, list := range pauses {
		slices.Sort(list)
		medians[name] = list[len(list)/2]
		w.t.Logf("%s, %s: median %v of %v", what, name, medians[name], list)
	}
	return medians
}

// checkWriters checks that the master has each answered write, and that no writer has got an error
// that only clients of clusters know.
func (w *watched) checkWriters(writers map[string]*pulse) {
	master := w.master().Client()
	for name, p := range writers {
		for n := range p.count() {
			master.Want(":1", "SISMEMBER", name, strconv.Itoa(n))
		}
		errors := p.errors.String()
		w.t.Logf("%s: %d writes, %d errors", name, p.count(), strings.Count(errors, "\n"))
		for _, code := range []string{"MOVED", "TRYAGAIN", "INDOUBT", "CLUSTERDOWN"} {
			if strings.Contains(errors, code) {
				w.t.Errorf("%s has got %s:\n%s", name, code, errors)
			}
		}
	}
}

func TestSentinelLibrariesSurviveKill(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	w := watchStreamd(t)
	w.master()
	writers := w.startWriters()
	w.kill(func() {
		awaitWriters(t, writers)
	})
	w.checkWriters(writers)
}

// TestSceneSentinelResume: after a kill of the master, writes resume sooner than with Redis.
func TestSceneSentinelResume(t *testing.T) {
	suite.VeryLong(t, "failovers under many client libraries")
	var ours, theirs map[string]time.Duration
	t.Run("streamd", func(t *testing.T) {
		w := watchStreamd(t)
		w.master()
		writers := w.startWriters()
		ours = w.medianPauses(writers, "kill", w.kill)
		w.medianPauses(writers, "handover", w.handOver)
		w.medianPauses(writers, "stall", w.stall)
		w.checkWriters(writers)
	})
	t.Run("redis", func(t *testing.T) {
		w := watchRedis(t)
		w.master()
		theirs = w.medianPauses(w.startWriters(), "kill", w.kill)
	})
	for name, pause := range theirs {
		if ours[name] >= pause {
			t.Errorf("%s resumes after %v, with Redis after %v", name, ours[name], pause)
		}
	}
}

// TestSceneSentinelJobs: one worker of each library does all jobs, through kills and handovers.
func TestSceneSentinelJobs(t *testing.T) {
	suite.VeryLong(t, "failovers under many client libraries")
	const faults, jobs = 6, 40 // jobs between two faults
	for _, l := range jobLibraries {
		if !slices.Contains([]string{"bullmq", "celery", "sidekiq"}, l.name) {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			w := watchStreamd(t)
			w.master()
			c := &crew{T: t, library: l, jobs: jobs * (faults + 2), done: map[int]bool{}, acked: map[int]bool{}}
			c.program = append(l.program(t, l.name), "sentinel://"+strings.Join(w.sentinels, ","), "jobs")
			c.start("work")
			c.start("add", c.jobs, 100)
			progress := func() {
				left := max(len(c.left())-jobs/2, faults)
				kit.Until(t, "jobs are done", func() bool { return c.finished(left) })
			}
			for range faults / 2 {
				progress()
				w.kill(progress)
				progress()
				w.handOver(progress)
			}
			c.awaitLast(faults / 2)
		})
	}
}

// awaitLast waits for all jobs. A library that pops its jobs may lose one with each kill.
func (c *crew) awaitLast(kills int) {
	c.Helper()
	for deadline := time.Now().Add(2 * kit.Patience); !c.finished(0) && time.Now().Before(deadline); {
		<-time.After(20 * time.Millisecond)
	}
	left := c.left()
	c.Logf("%d jobs, not done: %v", c.jobs, left)
	if len(left) > kills || len(left) > 0 && !c.library.popped {
		c.Fail()
	}
}
