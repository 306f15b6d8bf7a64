package workers

import (
	"bytes"
	"strings"
	"sync/atomic"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// losing breaks the connection in place of the n-th reply with this message, if loses(n). It
// returns the number of such replies.
func (s *workerScene) losing(name string, loses func(n int64) bool) *atomic.Int64 {
	var replies atomic.Int64
	s.behindLink(0).breaks.Store(new(func(data []byte) bool {
		return bytes.Contains(data, []byte("\r\n"+name+"\r\n$4\r\ndata")) && loses(replies.Add(1))
	}))
	s.set("1h")
	return &replies
}

// neverArrives has a message that the network cannot carry, in one reply with two others.
func (s *workerScene) neverArrives() {
	replies := s.losing("large", func(int64) bool { return true })
	s.open("a")
	s.add("large", "a", "a")
	w := s.start("SLOTS=4")
	kit.Until(s.t, "the other jobs", func() bool {
		return s.starts() == "a 1, a 1" && strings.Contains(s.out.String(), "message never arrives") || replies.Load() > 4
	})
	if n := replies.Load(); n != 4 {
		s.t.Fatalf("the message was delivered %d times, want 4", n)
	}
	s.awaitPending(1)
	s.c.Want(":1", "XACK", s.stream, "g", "0-1")
	s.finish(w, "a 1, a 1")
	kit.Equal(s.t, "warnings", strings.Count(s.out.String(), "message never arrives"), 1)
}

// arrivesAtLast loses three replies before each attempt of a message.
func (s *workerScene) arrivesAtLast() {
	s.losing("poison", func(n int64) bool { return n%4 != 0 })
	s.add("poison")
	s.finish(s.start("SLOTS=1"), "poison 1, poison 2, poison 3", "poison")
}
