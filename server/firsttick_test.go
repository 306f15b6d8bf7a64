package server

import (
	"testing"
	"time"

	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

// TestTimedWorkNeedsNoClient: a server does its timed work although no client has ever connected.
func TestTimedWorkNeedsNoClient(t *testing.T) {
	dir := suite.ShortDir(t)
	s, ask := openToAsk(t, dir, func() time.Time { return time.UnixMilli(1000) })
	ask("SET k v PX 10")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s, _ = openToAsk(t, dir, nil)
	ended := make(chan error)
	go func() { ended <- s.Serve() }()
	left := true
	for end := time.Now().Add(suite.Timeout); left && time.Now().Before(end); <-time.After(time.Millisecond) {
		s.executor.Look(func(n *session.Node) { left = n.Machine.Len(0) > 0 })
	}
	s.Stop()
	if err := <-ended; err != nil || left {
		t.Errorf("the expired key is left: %v; %v", left, err)
	}
}
