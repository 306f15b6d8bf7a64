package loop

import (
	"log/slog"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/settings"
)

// TestHTTPIsLoggedOnceForAllLoops: a server with more cores does not log more HTTP requests.
func TestHTTPIsLoggedOnceForAllLoops(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	var loops []*Loop
	for range 3 {
		l, err := New(nil, nil, settings.New(), logger, false)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(l.poller.free)
		loops = append(loops, l)
	}
	if _, err := Listen(loops, nil, "", 0, logger); err != nil {
		t.Fatal(err)
	}
	for i, l := range loops {
		if reason := l.tellHTTP(resp.ErrHTTP); (reason != "") != (i == 0) {
			t.Errorf("loop %d logs %q", i, reason)
		}
	}
}
