package queue_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

func TestKeep(t *testing.T) {
	for _, c := range []struct {
		before string
		keep   time.Duration
		want   string // KEEP, the length, and the number of warnings
	}{
		{"", 0, "[0 0 0]"},
		{"", 24 * time.Hour, "[1d 1 0]"},
		{"XPOLICY SET p MATCH s KEEP 0", queue.Forever, "[forever 1 0]"},
		{"XPOLICY SET p MATCH s DELETEACKED yes", time.Hour, "[1h 0 1]"},
		{"XPOLICY SET p MATCH s KEEP 60m; ACL SETUSER w -xcfgset", time.Hour, "[1h 1 0]"},
		{"XPOLICY SET p MATCH s KEEP 1d; ACL SETUSER w -xcfgset", 0, "[1d 1 1]"},
		{"XGROUP CREATE s other 0 MKSTREAM; ACL SETUSER w -xcfgget", queue.Forever, "[forever 1 0]"},
		{"ACL SETUSER w -xcfgget", 0, "[0 0 0]"},
		{"ACL SETUSER w -xcfgget -xcfgset", 0, "[<nil> 1 1]"},
	} {
		t.Run(c.before, func(t *testing.T) {
			r := newRig(t, redis.Options{Username: "w", Password: "w"}, "user w on >w ~* +@all")
			r.run(c.before + "; XADD s * a b")
			r.workOff(succeed, queue.Keep(c.keep))
			r.workOff(succeed)
			r.want(r.log.String(), []any{r.streamOption("KEEP"), r.do("XLEN", "s"), r.logged("WARN")}, c.want)
		})
	}
}

func TestKeepOfAStreamThatIsMadeAgain(t *testing.T) {
	var checks atomic.Int64
	r := newRig(t, intercepting("xcfgget", func() error {
		checks.Add(1)
		return nil
	}))
	r.run("XPOLICY SET p MATCH s VISIBILITY 20ms; XADD s * a b")
	var busy atomic.Bool // a blocked read would notice the deletion, and stop the worker
	stop, ended := r.start(func(context.Context, *queue.Message) error {
		busy.Store(true)
		r.until("the end", func() bool { return !busy.Load() })
		return nil
	}, queue.Keep(time.Hour))
	r.until("the handler", busy.Load)
	r.run("XGROUP CREATE new g 0 MKSTREAM; RENAME new s")
	r.until("KEEP", func() bool { return r.streamOption("KEEP") == "1h" })
	r.run("XCFGSET s KEEP forever")
	before := checks.Load()
	r.until("further checks", func() bool { return checks.Load() > before+1 })
	busy.Store(false)
	stop()
	r.want("Work, and the operator's value", []any{<-ended, r.streamOption("KEEP")}, "[<nil> forever]")
}

// TestKeepOfServicesThatStartAtOnce lets another service act between a worker's read and its write.
func TestKeepOfServicesThatStartAtOnce(t *testing.T) {
	for _, c := range []struct{ before, read, meanwhile string }{
		{"", "xcfgget", "XGROUP CREATE s other 0; XCFGSET s KEEP 30d"},
		{"XPOLICY SET p MATCH s KEEP 30d", "xinfo", "XGROUP CREATE s other 0"},
	} {
		t.Run(c.read, func(t *testing.T) {
			var r *rig
			r = newRig(t, intercepting(c.read, sync.OnceValue(func() error {
				r.run(c.meanwhile)
				return nil
			})))
			r.run(c.before)
			r.workOff(succeed, queue.Keep(0))
			r.want("KEEP, warnings", []any{r.streamOption("KEEP"), r.logged("did not shorten KEEP")}, "[30d 1]")
		})
	}
}

// TestKeepIsNotShortenedLater takes away the reason for which a running worker has left KEEP alone.
func TestKeepIsNotShortenedLater(t *testing.T) {
	for change, want := range map[string]string{"XGROUP DESTROY s other": "[30d 1]", "XCFGSET s KEEP default": "[<nil> 1]"} {
		t.Run(change, func(t *testing.T) {
			var checks atomic.Int64
			r := newRig(t, intercepting("xcfgget", func() error {
				checks.Add(1)
				return nil
			}))
			r.run("XPOLICY SET p MATCH s VISIBILITY 20ms; XGROUP CREATE s other 0 MKSTREAM; XCFGSET s KEEP 30d")
			stop, ended := r.start(succeed, queue.Keep(time.Hour))
			r.awaitLog("worker started")
			r.run(change)
			before := checks.Load()
			r.until("further checks", func() bool { return checks.Load() > before+1 })
			stop()
			r.want("Work", <-ended, "<nil>")
			r.want("KEEP, warnings", []any{r.streamOption("KEEP"), r.logged("did not shorten KEEP")}, want)
		})
	}
}
