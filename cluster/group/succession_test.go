package group

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestSuccession: the duration of a change of the leader is counted from when the old leader was
// last heard until there is a new one.
func TestSuccession(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	var s leaderHistory
	if !s.noteLeader("a", at(0)) || s.before != "" || s.took != 0 {
		t.Errorf("the first leader: %s before it, %v", s.before, s.took)
	}
	s.noteNoLeader(at(100))
	if s.noteLeader("a", at(150)) {
		t.Error("a leader that is elected again is no other one")
	}
	s.noteNoLeader(at(1000))
	s.noteNoLeader(at(1200)) // an election that nobody won
	if !s.noteLeader("b", at(1500)) || s.before != "a" || s.leader != "b" || s.took != 500*time.Millisecond {
		t.Errorf("%s after %s in %v", s.leader, s.before, s.took)
	}
}

// TestRaftIsLoggedForDebugging: Raft's own lines appear at level debug only, because one change of
// the leader makes a dozen of them.
func TestRaftIsLoggedForDebugging(t *testing.T) {
	for level, want := range map[slog.Level]int{slog.LevelInfo: 0, slog.LevelDebug: 3} {
		var b bytes.Buffer
		l := newLogger(slog.New(slog.NewTextHandler(&b, &slog.HandlerOptions{Level: level})))
		l.Info("entering leader state")
		l.Warn("heartbeat timeout reached")
		l.Error("failed to heartbeat to")
		if n := strings.Count(b.String(), "level=DEBUG msg=\"raft: "); n != want || strings.Count(b.String(), "\n") != want {
			t.Errorf("at level %v: %s", level, b.String())
		}
	}
}
