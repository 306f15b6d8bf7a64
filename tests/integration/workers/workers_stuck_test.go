package workers

import (
	"strings"
	"syscall"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// These scenes of TestWorkerScenes have a handler that runs on after its timeout.

// lateSuccess gives the slot to another key. Neither worker gets the job or the next of its key.
func (s *workerScene) lateSuccess() {
	s.do("XGROUP", "CREATE", s.stream, "g", "0", "MKSTREAM", "KEYFIELD", "name", "KEYORDER", "yes")
	s.open("a", "b")
	s.add("hang", "hang", "a")
	first := s.start("SLOTS=1", "TIMEOUT=1")
	s.await("start a")
	second := s.start("TIMEOUT=1")
	kit.Until(s.t, "the second worker", func() bool { return strings.Count(s.out.String(), "worker started") == 2 })
	s.add("b")
	s.await("start b")
	s.check("a 1, b 1, hang 1")
	s.open("hang")
	s.finish(first, "")
	s.finish(second, "a 1, b 1, hang 1, hang 1")
}

// lateSuccessAtStop lets the last attempt succeed while its worker stops.
func (s *workerScene) lateSuccessAtStop() {
	s.add("hang")
	w := s.start("TIMEOUT=1", "ATTEMPTS=1")
	s.await("handler is stuck")
	_ = w.Process.Signal(syscall.SIGTERM)
	s.open("hang")
	s.exits(w, 0)
	s.awaitPending(0)
	s.check("hang 1")
}

// stuckAtStop wants the retry to wait, because a handler can outlive its worker.
func (s *workerScene) stuckAtStop() {
	s.add("hang")
	w := s.start("TIMEOUT=1", "STOP=0")
	s.await("handler is stuck")
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	due := s.do("XGROUP", "DUE", s.stream, "g")
	if len(due.Elems) != 1 {
		s.t.Fatalf("the retries are %s", due)
	}
	if waitMS, _ := due.Elems[0].Elems[3].Int(); waitMS < (30 * time.Minute).Milliseconds() {
		s.t.Errorf("the retry does not wait for the VISIBILITY of an hour: %s", due)
	}
}

// stuckTooLong has heartbeats until the worker itself fails the attempt.
func (s *workerScene) stuckTooLong() {
	s.set(sceneVisibility.String())
	s.add("hang")
	w := s.start("SLOTS=1", "TIMEOUT=1", "ATTEMPTS=1")
	s.awaitPending(0)
	letters := s.do("XRANGE", "{"+s.stream+"}:dead", "-", "+").String()
	kit.Equal(s.t, "letters", strings.Count(letters, "the handler ignores its timeout"), 1)
	s.open("hang", "a")
	s.add("a")
	s.awaitPending(0)
	_ = w.Process.Signal(syscall.SIGTERM)
	s.exits(w, 0)
	kit.Equal(s.t, "runs", s.starts(), "a 1, hang 1")
}
