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

// awaitReplies is patient with each of n replies.
func (s *workerScene) awaitReplies(replies *atomic.Int64, n int64) {
	for i := range n {
		kit.Until(s.t, "the next reply", func() bool { return replies.Load() > i })
	}
}

// neverArrives has a message that the network cannot carry, in one reply with two others.
func (s *workerScene) neverArrives() {
	link, replies := s.losing("large", func(int64) bool { return true })
	link.hushes.Store(true)
	s.open("a")
	s.add("large", "a", "a")
	w := s.start("SLOTS=4")
	s.awaitReplies(replies, 6)
	kit.Until(s.t, "the other jobs", func() bool {
		return s.starts() == "a 1, a 1" && strings.Contains(s.out.String(), "message never arrives") || replies.Load() > 6
	})
	kit.Equal(s.t, "four deliveries and two tests", replies.Load(), 6)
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
	s.awaitReplies(replies, 6)
	kit.Until(s.t, "the other jobs", func() bool { return s.starts() == "a 1, a 1" })
	s.c.Want(":1", "XACK", s.stream, "g", "0-1")
	s.finish(first, "a 1, a 1")
	s.finish(second, "a 1, a 1")
}

// cutAfterSilences cuts the reply of the attempt that follows one which was left to VISIBILITY.
func (s *workerScene) cutAfterSilences() {
	link, replies := s.losing("a", func(n int64) bool { return n <= 7 })
	link.hushes.Store(true)
	s.open("a")
	s.add("a")
	w := s.start("SLOTS=1")
	s.awaitReplies(replies, 6)
	s.await("message never arrives")
	link.hushes.Store(false)
	s.c.Want(":1", "XNACK", s.stream, "g", "FAIL", "IDS", "1", "0-1")
	s.finish(w, "a 2")
}

// silencesPass loses four deliveries of a message, and its first test. The fifth reply is that of
// its second test, and arrives. So the message keeps its attempt.
func (s *workerScene) silencesPass() {
	link, replies := s.losing("a", func(n int64) bool { return n <= 6 && n != 5 })
	link.hushes.Store(true)
	s.open("a")
	s.add("a")
	w := s.start("SLOTS=1")
	s.awaitReplies(replies, 7)
	s.finish(w, "a 1")
}

// twoLarge has two messages that the network cannot carry, between others. The reply must stay
// whole until both are found, or its parts would hold up several workers.
func (s *workerScene) twoLarge() {
	link, replies := s.losing("large", func(int64) bool { return true })
	link.hushes.Store(true)
	s.open("a")
	s.add("a", "large", "a", "large")
	w := s.start("SLOTS=4")
	s.awaitReplies(replies, 9)
	kit.Equal(s.t, "jobs before both are found", s.starts(), "")
	kit.Until(s.t, "the other jobs", func() bool { return s.starts() == "a 1, a 1" })
	kit.Equal(s.t, "six deliveries and four tests", replies.Load(), 10)
	s.c.Want(":2", "XACK", s.stream, "g", "0-2", "0-4")
	s.finish(w, "a 1, a 1")
	kit.Equal(s.t, "warnings", strings.Count(s.out.String(), "message never arrives"), 2)
}

// otherStreamFirst has a reply with two streams. A test takes a silence, in which the messages of
// the other stream could outlast their VISIBILITY. So they must go back before it.
func (s *workerScene) otherStreamFirst() {
	low := s.stream + ":low"
	s.lower = []string{low}
	link := s.behindLink(0)
	link.hushes.Store(true)
	s.set("1h")
	var held, testedWhileHeld atomic.Bool
	var replies atomic.Int64
	link.breaks.Store(new(func(data []byte) bool {
		has := func(word string) bool { return bytes.Contains(data, []byte("\r\n"+word+"\r\n")) }
		if has("SILENT") && has(low) {
			held.Store(false)
		}
		if !has("large") {
			return false
		}
		if has(low) {
			held.Store(true)
		} else if held.Load() {
			testedWhileHeld.Store(true)
		}
		replies.Add(1)
		return true
	}))
	s.open("a")
	s.add("large")
	s.do("XADD", low, "*", "name", "a", "data", sceneBytes)
	w := s.start("SLOTS=4")
	s.awaitReplies(&replies, 6)
	s.await("start a")
	kit.Equal(s.t, "a test while the other stream's message is held", testedWhileHeld.Load(), false)
	s.c.Want(":1", "XACK", s.stream, "g", "0-1")
	s.finish(w, "a 1")
}

// longPendingList has a network that carries a list of eight pending messages, but not one of nine.
// A message that is left to VISIBILITY must not keep the worker from finding eight others.
func (s *workerScene) longPendingList() {
	link, replies := s.losing("large", func(int64) bool { return true })
	link.hushes.Store(true)
	s.open("a")
	s.add("large")
	w := s.start("SLOTS=8")
	s.awaitReplies(replies, 6)
	s.await("message never arrives")
	link.hushes.Store(false)
	var lost atomic.Bool
	link.breaks.Store(new(func(data []byte) bool {
		return bytes.HasPrefix(data, []byte("*9\r\n*5\r\n")) ||
			bytes.Count(data, []byte("\r\na\r\n$4\r\ndata")) == 8 && !lost.Swap(true)
	}))
	s.do("MULTI")
	s.add(slices.Repeat([]string{"a"}, 8)...)
	s.do("EXEC")
	all := strings.Join(slices.Repeat([]string{"a 1"}, 8), ", ")
	kit.Until(s.t, "the other jobs", func() bool { return s.starts() == all })
	kit.Equal(s.t, "a lost reply", lost.Load(), true)
	s.c.Want(":1", "XACK", s.stream, "g", "0-1")
	s.finish(w, all)
}

// spellOfCuts cuts many replies in a row. That costs no attempt.
func (s *workerScene) spellOfCuts() {
	const cuts = 35
	_, replies := s.losing("a", func(n int64) bool { return n <= cuts })
	s.open("a")
	s.add("a")
	w := s.start("SLOTS=1")
	s.awaitReplies(replies, cuts)
	s.finish(w, "a 1")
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
