package workers

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// losing breaks the connection in place of the n-th reply with this message, if loses(n). It
// returns the number of such replies.
func (s *workerScene) losing(name string, loses func(n int64) bool) *atomic.Int64 {
	var replies atomic.Int64
	link := s.behindLink(0)
	link.breaks.Store(new(func(data []byte) bool {
		return bytes.Contains(data, []byte("\r\n"+name+"\r\n$4\r\ndata")) && loses(replies.Add(1))
	}))
	s.set("1h")
	return &replies
}

// spellOfCuts cuts many replies in a row. That costs no attempt.
func (s *workerScene) spellOfCuts() {
	const cuts = 35
	replies := s.losing("a", func(n int64) bool { return n <= cuts })
	s.open("a")
	s.add("a")
	w := s.start("SLOTS=1")
	for i := range int64(cuts) { // together they can outlast one deadline
		kit.Until(s.t, "the next reply", func() bool { return replies.Load() > i })
	}
	s.finish(w, "a 1")
}

// arrivesAtLast loses twelve replies before each attempt of a message.
func (s *workerScene) arrivesAtLast() {
	s.losing("poison", func(n int64) bool { return n%13 != 0 })
	s.add("poison")
	s.finish(s.start("SLOTS=1"), "poison 1, poison 2, poison 3", "poison")
}

// manyCuts loses four replies for each job. A job that was not given back would stay pending.
func (s *workerScene) manyCuts() {
	s.losing("a", func(n int64) bool { return n%5 != 0 })
	s.open("a")
	w := s.start("SLOTS=1")
	jobs := suite.Scale(10, 10, 250)
	for range jobs {
		s.add("a")
		s.awaitPending(0)
	}
	s.finish(w, strings.Join(slices.Repeat([]string{"a 1"}, jobs), ", "))
}
