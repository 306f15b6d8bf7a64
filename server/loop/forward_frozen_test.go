package loop_test

import (
	"testing"

	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/internal/errcode"
)

// TestFrozenLeaderIsLeft: a leader that is disconnected and has a successor gets no time to answer.
// A connected one does, so the write that was sent to it first outlasts the later one.
func TestFrozenLeaderIsLeft(t *testing.T) {
	const connected, frozen, successor = 0, 1, 2
	f := newForwarding(t, 3)
	early, writer, reader := f.client(), f.client(), f.client()
	early.send("SET", "a", "1")
	slow := f.peers[connected].want("SET a 1")
	f.lead(frozen)
	writer.send("SET", "b", "1")
	f.peers[frozen].want("SET b 1")
	reader.send("GET", "c")
	f.peers[frozen].want("GET c")

	f.lead(successor, frozen)
	writer.want("-" + string(executor.ErrForwardDoubt))
	slow.answer(t, "+OK\r\n")
	early.want("+OK")
	f.peers[successor].want("GET c").answer(t, "$1\r\nv\r\n")
	reader.want(`"v"`)
	f.peers[successor].quiet()
}

// TestOnlyUnmarkedErrorsRepeatAScript: an error without the mark is a refusal, or comes from a
// release that marks nothing.
func TestOnlyUnmarkedErrorsRepeatAScript(t *testing.T) {
	f := newForwarding(t, 1)
	c, p := f.client(), f.peers[0]
	c.send("EVAL", "return", "1", "k")
	p.want("EVAL return 1 k").answer(t, "-TRYAGAIN refused\r\n")
	p.want("EVAL return 1 k").answer(t, "-"+errcode.ScriptMark+"TRYAGAIN own\r\n")
	c.want("-TRYAGAIN own")
	c.send("SET", "k", "1")
	p.want("SET k 1").answer(t, "+OK\r\n")
	c.want("+OK")
}
