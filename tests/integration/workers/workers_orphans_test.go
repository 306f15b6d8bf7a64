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
// returns the link, and the number of such replies.
func (s *workerScene) losing(name string, loses func(n int64) bool) (*badLink, *atomic.Int64) {
	var replies atomic.Int64
	link := s.behindLink(0)
	link.breaks.Store(new(func(data []byte) bool {
		return bytes.Contains(data, []byte("\r\n"+name+"\r\n$4\r\ndata")) && loses(replies.Add(1))
	}))
	s.set("1h")
	return link, &replies
}

// neverArrives has a message that the network cannot carry, in one reply with two others.
func (s *workerScene) neverArrives() {
	link, replies := s.losing("large", func(int64) bool { return true })
	link.hushes.Store(true)
	s.open("a")
	s.add("large", "a", "a")
	w := s.start("SLOTS=4")
	kit.Until(s.t, "the other jobs", func() bool {
		return s.starts() == "a 1, a 1" && strings.Contains(s.out.String(), "message never arrives") || replies.Load() > 4
	})
	kit.Equal(s.t, "deliveries", replies.Load(), 4)
	s.awaitPending(1)
	s.c.Want(":1", "XACK", s.stream, "g", "0-1")
	s.finish(w, "a 1, a 1")
	kit.Equal(s.t, "warnings", strings.Count(s.out.String(), "message never arrives"), 1)
}

// neighboursSurvive lets two workers lose a reply in turns. Only the large message may fail.
func (s *workerScene) neighboursSurvive() {
	link, replies := s.losing("large", func(int64) bool { return true })
	link.hushes.Store(true)
	s.open("a")
	s.add("large", "a", "a")
	first := s.start("SLOTS=4")
	second := s.start("SLOTS=4")
	kit.Until(s.t, "four silences", func() bool { return replies.Load() >= 4 })
	kit.Until(s.t, "the other jobs", func() bool { return s.starts() == "a 1, a 1" })
	s.c.Want(":1", "XACK", s.stream, "g", "0-1")
	s.finish(first, "a 1, a 1")
	s.finish(second, "a 1, a 1")
}

// cutAfterSilences cuts the reply of the attempt that follows one which was left to VISIBILITY.
func (s *workerScene) cutAfterSilences() {
	link, _ := s.losing("a", func(n int64) bool { return n <= 5 })
	link.hushes.Store(true)
	s.open("a")
	s.add("a")
	w := s.start("SLOTS=1")
	s.await("message never arrives")
	link.hushes.Store(false)
	s.c.Want(":1", "XNACK", s.stream, "g", "FAIL", "IDS", "1", "0-1")
	s.finish(w, "a 2")
}

// batchesAgain loses a reply thirty times, and two more while the reads grow. The last loss has
// other messages than the one before it, so it does not shrink the reads.
func (s *workerScene) batchesAgain() {
	_, replies := s.losing("a", func(n int64) bool { return n <= 30 || n == 32 || n == 35 })
	const jobs = 15
	s.add(slices.Repeat([]string{"a"}, jobs)...)
	w := s.start("SLOTS=32")
	all := strings.Join(slices.Repeat([]string{"a 1"}, jobs), ", ")
	kit.Until(s.t, "all jobs", func() bool { return s.starts() == all })
	kit.Equal(s.t, "replies", replies.Load(), 37) // 1, 1, 2, 4 and 5 messages arrive
	s.open("a")
	s.finish(w, all)
}

// largeInTheMiddle has a message that the network cannot carry among others of its reply.
func (s *workerScene) largeInTheMiddle() {
	link, _ := s.losing("large", func(int64) bool { return true })
	s.open("a", "large")
	s.add("a", "a", "a", "a", "large", "a")
	w := s.start("SLOTS=8")
	s.await("message never arrives")
	kit.Until(s.t, "the other jobs", func() bool { return s.starts() == "a 1, a 1, a 1, a 1, a 1" })
	link.breaks.Store(nil)
	s.finish(w, "a 1, a 1, a 1, a 1, a 1, large 1")
}

// cutsEachConnection has a message at which a proxy ends the connection, until a later job has run.
// That costs it no attempt.
func (s *workerScene) cutsEachConnection() {
	s.losing("large", func(n int64) bool { return n <= 32 || !strings.HasPrefix(s.starts(), "a 1, a 1, a 1") })
	s.open("a", "large")
	s.add("large", "a", "a")
	w := s.start("SLOTS=4")
	s.await("message never arrives")
	s.add("a")
	s.finish(w, "a 1, a 1, a 1, large 1")
	kit.Equal(s.t, "warnings", strings.Count(s.out.String(), "message never arrives"), 1)
}

// arrivesAtLast loses twelve replies before each attempt of a message.
func (s *workerScene) arrivesAtLast() {
	s.losing("poison", func(n int64) bool { return n%13 != 0 })
	s.add("poison")
	s.finish(s.start("SLOTS=1"), "poison 1, poison 2, poison 3", "poison")
}

// manyCuts loses four replies for each job. A job that was left to VISIBILITY would stay pending.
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
