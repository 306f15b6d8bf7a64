package executor_test

import (
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// TestProducersWaitForSnapshot: a producer replaces a backlog while its snapshot stands still.
func TestProducersWaitForSnapshot(t *testing.T) {
	suite.Long(t, "it replaces 80 MB")
	r := newRig(t, "appendonly", "no")
	stalled := make(chan struct{})
	goOn := sync.OnceFunc(func() { close(stalled) })
	defer goOn()
	r.background = func(f func()) {
		go func() {
			<-stalled
			f()
		}()
	}
	a, request := r.client("a"), resp.AppendRequest(nil, "XADD", "s", "MAXLEN", "400", "*", "f", strings.Repeat("v", 200_000))
	added := func(n int) bool {
		runtime.GC()
		r.tick(100)
		for range n {
			a.send(request)
			if a.heard() == "" {
				return false
			}
		}
		return true
	}
	if !added(400) || !added(10) {
		t.Fatal("the producer waits without a snapshot")
	}
	r.talk(`
		b: BGSAVE
		b< +Background saving started
	`)
	for rounds := 0; added(50); rounds++ {
		if rounds == 100 {
			t.Fatal("the producer never waits")
		}
	}
	r.talk(`
		b: XLEN s
		b< :400
		b: SET small value
		b< +OK
	`)
	for goOn(); a.heard() == ""; runtime.Gosched() {
		r.tick(1)
	}
}
