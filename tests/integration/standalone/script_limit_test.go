package standalone

import (
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestLongScriptAfterPause: after a pause the loop waits in Go's poller, and Go's watcher thread
// sleeps. On a single processor the script's time limit then depends on the loop's own timer.
func TestLongScriptAfterPause(t *testing.T) {
	const script = "redis.call('SET', 'k', 1) for i = 1, 1e9 do end" // computes for some seconds
	t.Setenv("GOMAXPROCS", "1")
	c := kit.StartStreamd(t, kit.PlainBinary, "--busy-reply-threshold", "50", "--appendonly", "no").Client()
	for range 3 {
		time.Sleep(30 * time.Millisecond)
		c.Want("+PONG", "PING")
		time.Sleep(30 * time.Millisecond)
		reply := c.Do("EVAL", script, "0").String()
		if !strings.HasPrefix(reply, "-ERR Script killed") {
			t.Fatalf("got %s", reply)
		}
		c.Want(":0", "EXISTS", "k")
	}
}
