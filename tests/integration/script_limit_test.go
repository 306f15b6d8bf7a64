package integration

import (
	"strings"
	"testing"
	"time"
)

// TestLongScriptAfterPause: after a pause the loop waits in Go's poller, and Go's watcher thread
// sleeps. On a single processor the script's time limit then depends on the loop's own timer.
func TestLongScriptAfterPause(t *testing.T) {
	const script = "redis.call('SET', 'k', 1) for i = 1, 1e9 do end" // computes for some seconds
	t.Setenv("GOMAXPROCS", "1")
	c := startStreamd(t, plainBinary, "--busy-reply-threshold", "50", "--appendonly", "no").client()
	for range 3 {
		time.Sleep(30 * time.Millisecond)
		c.want("+PONG", "PING")
		time.Sleep(30 * time.Millisecond)
		reply := c.do("EVAL", script, "0").String()
		if !strings.HasPrefix(reply, "-ERR Script killed") {
			t.Fatalf("got %s", reply)
		}
		c.want(":0", "EXISTS", "k")
	}
}
