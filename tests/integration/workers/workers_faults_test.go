package workers

import (
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// These scenes of TestWorkerScenes have a faulty handler, server or network.

// stuck has one slot, and handlers that ignore their timeout. The second one exceeds the bound.
func (s *workerScene) stuck() {
	s.do("XGROUP", "CREATE", s.stream, "g", "0", "MKSTREAM", "MAXDELIVER", "1")
	s.open("a")
	s.add("hang1", "a", "hang2")
	s.exits(s.start("SLOTS=1", "TIMEOUT=1", "MAX_STUCK=1"), 1)
	s.await("handler is stuck", "too many stuck handlers")
	kit.Equal(s.t, "runs", s.starts(), "a 1, hang1 1, hang2 1")
	letters := s.do("XRANGE", "{"+s.stream+"}:dead", "-", "+").String()
	kit.Equal(s.t, "letters", strings.Count(letters, "the handler ignores its timeout"), 2)
}

// fillResults makes the stream of the results refuse more, and returns a function that ends this.
func (s *workerScene) fillResults() (makeRoom func()) {
	s.do("XADD", s.stream+":results", "*", "name", "old")
	s.c.Want("+OK", "XCFGSET", s.stream+":results", "MAXLEN", "1", "OVERFLOW", "REJECT")
	return func() { s.c.Want("+OK", "XCFGSET", s.stream+":results", "MAXLEN", "0") }
}

// resultWaits has as many refused results as slots, while another queue goes on.
func (s *workerScene) resultWaits() {
	s.set(sceneVisibility.String())
	makeRoom := s.fillResults()
	s.add("result1", "result2")
	s.lower = []string{s.stream + ":low"}
	w := s.start("RESULT_TIMEOUT=3600")
	s.await("start result1", "start result2", "result refused")
	s.open("a")
	s.do("XADD", s.lower[0], "*", "name", "a", "data", sceneBytes)
	s.await("start a")
	<-time.After(sceneVisibility) // the length of the shortage
	makeRoom()
	s.finish(w, "a 1, result1 1, result2 1")
	s.c.Want(":3", "XLEN", s.stream+":results")
}

// resultGoesBack spends no attempt, neither at the result's timeout nor at a stop.
func (s *workerScene) resultGoesBack() {
	makeRoom := s.fillResults()
	s.add("result")
	w := s.start("RESULT_TIMEOUT=3600", "STOP=0")
	s.await("result refused")
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	w = s.start("RESULT_TIMEOUT=1")
	s.await("result still refused")
	makeRoom()
	s.finish(w, "")
	kit.Equal(s.t, "later attempts", strings.Count(s.starts(), "result 2"), 0)
	s.c.Want(":2", "XLEN", s.stream+":results")
}

// fullServer starts the first worker, and then another one, at maxmemory.
func (s *workerScene) fullServer() {
	p := kit.StartTCP(s.t, kit.PlainBinary, "--appendonly", "no")
	s = newWorkerScene(s.t, s.kind, func() *kit.Process { return p }, p.Addr)
	s.allowAll()
	s.open("a")
	for _, runs := range []string{"a 1", "a 1, a 1"} {
		s.c.Want("+OK", "CONFIG", "SET", "maxmemory", "0")
		s.add("a")
		s.c.Want("+OK", "CONFIG", "SET", "maxmemory", "1")
		s.c.WantText("OOM", "XADD other * a b")
		s.finish(s.start(), runs)
	}
}

// blocked makes a synchronous call that outlasts the timeouts of the worker's connections.
func (s *workerScene) blocked() {
	if s.kind == "asyncio" { // its heartbeats do not need the loop
		s.set(sceneVisibility.String())
	}
	others := strings.Fields("c d e f g h i")
	s.open(others...)
	s.add("block")
	w := s.start("SLOTS=8")
	s.await("start block")
	s.add(others...)
	<-time.After(6 * time.Second) // the length of the call
	s.open("block")
	s.finish(w, "block 1, c 1, d 1, e 1, f 1, g 1, h 1, i 1")
}

// busy reads synchronous jobs at once that together take longer than VISIBILITY.
func (s *workerScene) busy() {
	s.set(sceneVisibility.String())
	s.add(slices.Repeat([]string{"busy"}, 8)...)
	s.finish(s.start("SLOTS=8"), "busy 1"+strings.Repeat(", busy 1", 7))
}

// blockedTooLong keeps the event loop or the GIL until the delivery has timed out.
func (s *workerScene) blockedTooLong() {
	s.set(sceneVisibility.String())
	s.add("block")
	w := s.start("SLOTS=1")
	s.await("start block")
	s.awaitTimeouts(1)
	s.open("block")
	s.await("delivery lost", "paused or blocked")
	s.finish(w, "block 1, block 2")
}

// behindLink makes the workers connect through a badLink.
func (s *workerScene) behindLink(perByte time.Duration) *badLink {
	link := startBadLink(s.t, s.addrs, perByte)
	s.addrs = link.addr
	s.set(sceneVisibility.String())
	return link
}

func (s *workerScene) cutOff() {
	link := s.behindLink(0)
	s.add("a")
	w := s.start("SLOTS=1", "LEASE=yes")
	s.await("start a")
	link.cut.Store(true)
	s.await("cancelled a", "delivery lost", "the server was unreachable")
	s.awaitTimeouts(1)
	s.set("1h")
	s.open("a")
	link.cut.Store(false)
	s.finish(w, "a 1, a 2")
}

// silentDrop loses the connections of a client whose own timeout is a minute.
func (s *workerScene) silentDrop() {
	link := s.behindLink(0)
	s.set((2 * sceneVisibility).String()) // a heartbeat must fail first
	s.add("a")
	w := s.start("SLOTS=1")
	s.await("start a")
	<-time.After(1500 * time.Millisecond) // the job has had a heartbeat
	link.drops.Add(1)
	<-time.After(2 * sceneVisibility) // the rest of the job
	s.open("a")
	s.awaitPending(0)
	w.Kill()
	s.check("a 1")
}

// slowLink has messages that together take longer than VISIBILITY to arrive.
func (s *workerScene) slowLink() {
	s.behindLink(time.Second / 4e6)
	s.open("a")
	for range 50 {
		s.do("XADD", s.stream, "*", "name", "a", "data", sceneBytes, "load", strings.Repeat("x", 500_000))
	}
	s.finish(s.start("SLOTS=50"), "a 1"+strings.Repeat(", a 1", 49))
	s.do("DEL", s.stream)
}

// workersWithoutLeader leaves clients of Sentinel without a leader, while each has a job.
func workersWithoutLeader(t *testing.T, c *kit.SentinelTrio) {
	c.Whole()
	sentinels := strings.Join(slices.Collect(maps.Values(c.Ports)), ",")
	workers := map[*workerScene]*suite.Process{}
	for _, kind := range libraryKinds {
		s := newWorkerScene(t, kind, c.Leader, sentinels)
		s.set(sceneVisibility.String())
		s.add("a")
		workers[s] = s.start("SENTINEL=yes")
	}
	for s := range workers {
		s.await("start a")
	}
	killLeader(c.Trio)
	c.Nodes[0].Kill()
	<-time.After(8 * time.Second) // the length of the outage
	c.Nodes[0].Restart()
	finishAfterFailover(workers)
	for s := range workers {
		s.await("waiting for the server")
	}
}
