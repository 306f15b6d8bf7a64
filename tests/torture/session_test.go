//go:build linux

package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/race"
)

// session is one run: a cluster, its clients, and the history of what they saw.
type session struct {
	*cluster
	seed    uint64
	models  bool // the history is kept small enough to be explained by models
	rec     *history.Recorder
	work    *history.Workload
	queue   *history.Queue // beside it; nil where clocks jump
	lanes   *history.Lanes // likewise
	timed   *history.Timed
	line    history.Pipeline
	keys    []string
	began   time.Time
	kills   []int64 // when leaders were killed, in the history's time
	counts  map[string]int
	clients int
	think   time.Duration // of each client between two commands
	skewed  bool          // clocks jump
	dial    [3]*history.Dialer

	lastSplit chan error // gets the outcome of the split under way; nil: none

	stop   context.CancelFunc
	ending context.Context
	group  sync.WaitGroup
}

const (
	clients    = 16
	jobClients = 4               // on other types than streams
	idleSlack  = 2 * time.Second // by which a loaded machine delays commands of which the history knows only when they were sent
)

// newSession starts a cluster and its clients.
func newSession(t testing.TB, program string, seed uint64, p plan) *session {
	t.Helper()
	s := &session{cluster: newCluster(t, program, p), seed: seed, began: time.Now(), counts: map[string]int{}, clients: clients,
		think: 4 * time.Millisecond}
	s.rec = history.NewRecorder(func() int64 { return time.Since(s.began).Nanoseconds() })
	s.dial = s.dialers()
	s.ending, s.stop = context.WithCancel(context.Background())
	t.Cleanup(s.end)
	for _, n := range s.up() {
		s.group.Go(func() { s.observe(n) })
	}
	s.group.Go(s.watchDisk)
	return s
}

// end stops the clients and the watchers.
func (s *session) end() {
	s.stop()
	s.group.Wait()
}

// begin lets the clients work until end.
func (s *session) begin() error {
	keys := 8
	if s.models {
		s.think, keys = 10*time.Millisecond, 32
	}
	p := history.DefaultPlan(s.seed, s.clients)
	for i := range keys {
		s.keys = append(s.keys, fmt.Sprint("s", i))
	}
	p.Keys = s.keys
	p.BlockMS, p.MaxLen, p.Jobs = 100, 500, jobClients
	s.work = history.NewWorkload(p, s.rec)
	admin := s.client(2, s.up())
	defer admin.Close()
	var err error
	for range 50 {
		if err = s.work.Setup(s.ending, admin); err == nil {
			break
		}
		wait(100 * time.Millisecond)
	}
	if err == nil {
		err = s.beginTimed(admin)
	}
	if err == nil && !s.skewed {
		err = s.beginQueue(admin)
	}
	if err != nil {
		return err
	}
	for i := range p.Clients + p.Jobs {
		at := i % len(s.nodes)
		main, reader := s.client(i%2, append(slices.Clone(s.nodes[at:]), s.nodes[:at]...)), s.client(i%2, s.nodes[at:at+1], "READONLY")
		k := s.work.Worker(i, main, reader)
		s.group.Go(func() {
			defer main.Close()
			defer reader.Close()
			for s.ending.Err() == nil {
				k.Step(context.Background())
				wait(max(s.think, main.rest(), reader.rest()))
			}
		})
	}
	return nil
}

// beginTimed starts a schedule, and a client for entries that expire and for a pipeline.
func (s *session) beginTimed(admin *client) (err error) {
	s.timed = history.NewTimed()
	for range 100 {
		if err = errors.Join(s.timed.Setup(s.ending, admin), s.line.Setup(s.ending, admin)); err == nil {
			break
		}
		wait(100 * time.Millisecond) // the cluster has to know first that all nodes can do this
	}
	c, r := s.client(0, s.nodes), rand.New(rand.NewPCG(s.seed, 29))
	s.group.Go(func() {
		defer c.Close()
		for s.ending.Err() == nil {
			s.timed.Step(context.Background(), c, "w", r)
			s.line.Step(context.Background(), c, "w", r)
			wait(max(20*time.Millisecond, c.rest()))
		}
	})
	return err
}

// queueClients add jobs, and as many work on them.
const queueClients = 2

// beginQueue starts the clients of a job queue.
func (s *session) beginQueue(admin *client) (err error) {
	s.queue = &history.Queue{Key: "jobs", Visibility: time.Second, Backoff: 200 * time.Millisecond, MaxDeliver: 3}
	s.lanes = history.NewLanes(s.queue.Visibility, s.seed%2 == 0)
	for range 100 {
		if err = errors.Join(s.queue.Setup(s.ending, admin), s.lanes.Setup(s.ending, admin)); err == nil {
			break
		}
		wait(100 * time.Millisecond) // the cluster has to know first that all nodes can do this
	}
	for i := range 2 * queueClients {
		c, r := s.client(1, s.nodes), rand.New(rand.NewPCG(s.seed, uint64(i)))
		s.group.Go(func() {
			defer c.Close()
			for s.ending.Err() == nil {
				s.queueStep(c, i, r)
				wait(max(20*time.Millisecond, c.rest()))
			}
		})
	}
	return err
}

// queueStep lets client i add a job to each queue, or work on some.
func (s *session) queueStep(c *client, i int, r *rand.Rand) {
	ctx, consumer := context.Background(), fmt.Sprint("w", i)
	if i < queueClients {
		s.queue.Produce(ctx, c, r)
		s.lanes.Produce(ctx, c, r)
		return
	}
	s.lanes.Work(ctx, c, consumer, r)
	if err := s.queue.Work(ctx, c, consumer, r); err != nil {
		s.t.Errorf("seed %d: %v", s.seed, err)
	}
}

// finishQueue has all jobs done, and judges what became of them.
func (s *session) finishQueue(admin *client) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := errors.Join(s.timed.Finish(ctx, admin), s.line.Finish(ctx, admin))
	if s.queue == nil {
		return err
	}
	return errors.Join(err, s.queue.Finish(ctx, admin), s.lanes.Finish(ctx, admin))
}

// dialers connect clients that are less and more patient, and those of the test. The second hears what the server has to say of a
// command in doubt.
func (c *cluster) dialers() (list [3]*history.Dialer) {
	for i, timeout := range []time.Duration{2500 * time.Millisecond, 8 * time.Second, 30 * time.Second} {
		list[i] = &history.Dialer{Dial: c.fabric.client.dial, Timeout: timeout}
	}
	return list
}

// client is one of a worker's two connections.
type client struct {
	*history.Wire
	s      *session
	kind   int
	failed bool // the last command
}

func (s *session) client(kind int, nodes []*node, hello ...string) *client {
	return &client{Wire: s.dial[kind].Wire(addrs(nodes), hello...), s: s, kind: kind}
}

// Where numbers the connections of all dialers.
func (c *client) Where() (string, int64) {
	node, conn := c.Wire.Where()
	if conn == 0 {
		return node, 0 // it never had one
	}
	return node, conn*int64(len(c.s.dial)) + int64(c.kind)
}

func (c *client) Do(ctx context.Context, args ...string) (resp.Value, history.Class, error) {
	v, class, err := c.Wire.Do(ctx, args...)
	if c.s.splits.Load() > 0 && strings.HasPrefix(string(v.Text), "MOVED") { // the next key may have yet another leader
		v, class, err = c.Wire.Do(ctx, args...)
	}
	c.failed = class != history.Done && !strings.HasPrefix(string(v.Text), "MOVED")
	return v, class, err
}

// rest is how long a client waits before it tries again.
func (c *client) rest() time.Duration {
	if !c.failed {
		return 0
	}
	c.failed = false
	return 25 * time.Millisecond
}

// observe asks one node again and again whether it leads.
func (s *session) observe(n *node) {
	w := (&history.Dialer{Dial: s.fabric.client.dial, Timeout: 400 * time.Millisecond}).Wire([]string{n.addr()})
	defer w.Close()
	for s.ending.Err() == nil {
		st, err := standingOf(w)
		if err == nil && st.leads {
			s.leads(n, st.term)
		}
		wait(60 * time.Millisecond)
	}
}

// leads notes that a node leads in a term.
func (s *session) leads(n *node, term uint64) {
	for {
		known := s.term.Load()
		switch {
		case term < known:
			return
		case term == known:
			s.leader.Store(n)
			return
		}
		if s.term.CompareAndSwap(known, term) {
			s.leader.Store(n)
			s.rec.Event(history.Event{Kind: history.Term, Node: n.name, Shard: "1", Term: term})
			return
		}
	}
}

func (s *session) event(kind history.EventKind, text string) {
	s.rec.Event(history.Event{Kind: kind, Text: text})
}

// finish ends the load, collects what all nodes hold, and judges.
func (s *session) finish(members int) (*history.Verdict, *history.Run, error) {
	if err := s.healthy(members, time.Minute); err != nil {
		s.end()
		return nil, s.rec.Run(), err
	}
	s.event(history.Heal, "all")
	s.writesGoOn()
	s.end()
	admin := s.client(2, s.up())
	defer admin.Close()
	var err error
	for range 20 {
		if err = s.work.Drain(context.Background(), admin); err == nil {
			break
		}
		wait(100 * time.Millisecond)
	}
	if err == nil {
		err = s.finishQueue(admin)
	}
	run := s.rec.Run()
	if err != nil {
		return nil, run, err
	}
	if run.Final, err = s.finalStates(20 * time.Second); err != nil {
		return nil, run, err
	}
	if len(run.Final) != members {
		return nil, run, fmt.Errorf("%d nodes told their state, %d are members", len(run.Final), members)
	}
	v := history.Judge(run, s.limits())
	if s.models {
		history.JudgeModels(v, run, s.limits())
		for _, model := range []string{"M1", "M2", "M3"} {
			if v.Judged[model] == 0 {
				v.Invalid = append(v.Invalid, model+" had nothing to judge")
			}
		}
	}
	return v, run, errors.Join(v.Err(), s.complaints())
}

// finalStates reads the state of each node. Entries go on expiring when no client works, so the
// data may change between one node and the next: finalStates reads again until the digests agree.
// When patience ends it returns the states that differ, and the judge reports them.
func (s *session) finalStates(patience time.Duration) ([]history.NodeState, error) {
	for end := time.Now().Add(patience); ; {
		s.settled(time.Until(end))
		var states []history.NodeState
		digests := map[string]bool{}
		for _, n := range s.up() {
			reader := s.dialer.Wire([]string{n.addr()}, "READONLY")
			state, err := s.work.Collect(context.Background(), n.name, reader)
			reader.Close()
			if err != nil {
				return states, err
			}
			states, digests[state.Digest] = append(states, state), true
		}
		if len(digests) == 1 || time.Now().After(end) {
			return states, nil
		}
	}
}

// writesGoOn waits for a write, for as long as the judge gives the cluster for it.
func (s *session) writesGoOn() {
	healed, end := s.rec.Now(), time.Now().Add(s.limits().HealWithin+time.Second)
	for !s.rec.Wrote(healed) && time.Now().Before(end) {
		wait(50 * time.Millisecond)
	}
}

func (s *session) limits() history.Limits {
	lim := history.DefaultLimits()
	lim.Require = append(lim.Require, history.JobCheckers...)
	lim.IdleSlack = idleSlack
	lim.WakeWithin = 4 * time.Second // also through an election
	lim.MaxWait = 12 * time.Second
	lim.ModelTimeout = 20 * time.Second // for each of three
	if s.skewed {
		lim.IdleSlack = -1
	} else {
		lim.MinTerms = 1 // all faults but jumps of a clock cost a leadership now and then
	}
	if race.Enabled {
		lim.HealWithin, lim.ProgressOps = 15*time.Second, 20
	}
	return lim
}

func (s *session) complaints() (err error) {
	for _, n := range s.nodes {
		err = errors.Join(err, n.complaints())
	}
	return err
}

// failovers are the times from the death of a leader to the next write that a client sent after it and that was done.
func failovers(run *history.Run, kills []int64) (times []time.Duration) {
	for _, at := range kills {
		first := int64(0)
		for i := range run.Ops {
			o := &run.Ops[i]
			if write := o.Kind == history.Add || o.Kind == history.ReadGroup && len(o.Entries) > 0; !write || o.Class != history.Done || o.Invoke < at {
				continue
			}
			if first == 0 || o.Return < first {
				first = o.Return
			}
		}
		if first > 0 {
			times = append(times, time.Duration(first-at))
		}
	}
	return times
}

// spread tells median, 95th percentile and maximum.
func spread(times []time.Duration) string {
	if len(times) == 0 {
		return "none"
	}
	s := slices.Sorted(slices.Values(times))
	at := func(share float64) time.Duration {
		return s[min(int(share*float64(len(s))), len(s)-1)].Round(time.Millisecond)
	}
	return fmt.Sprintf("median %v, p95 %v, max %v of %d", at(0.5), at(0.95), at(1), len(s))
}

// drought is the longest time between two writes that were done.
func drought(run *history.Run) (longest time.Duration) {
	var done []int64
	for i := range run.Ops {
		if o := &run.Ops[i]; o.Kind == history.Add && o.Class == history.Done {
			done = append(done, o.Return)
		}
	}
	slices.Sort(done)
	for i := 1; i < len(done); i++ {
		longest = max(longest, time.Duration(done[i]-done[i-1]))
	}
	return longest.Round(time.Millisecond)
}

// unanswered are the additions of which a client cannot know what became of them. What was refused, and what never reached a node, a
// client library sends again.
func unanswered(run *history.Run) (list []*history.Op) {
	for i := range run.Ops {
		if o := &run.Ops[i]; o.Kind == history.Add && (o.Class == history.InDoubt || o.Class == history.Lost) {
			list = append(list, o)
		}
	}
	return list
}

// save keeps the history and the logs of a run that failed.
func (s *session) save(run *history.Run, name string, why error) (string, error) {
	dir := filepath.Join(os.TempDir(), "streamd-torture", fmt.Sprintf("%s-%s", time.Now().Format("20060102-150405"), name))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	f, err := os.Create(filepath.Join(dir, "history.jsonl"))
	if err != nil {
		return "", err
	}
	err = errors.Join(run.Save(f), f.Close(), os.WriteFile(filepath.Join(dir, "why.txt"), []byte(why.Error()), 0o644))
	for _, n := range s.nodes {
		if out, readErr := os.ReadFile(n.log); readErr == nil {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, filepath.Base(n.log)), out, 0o644))
		}
	}
	return dir, err
}
