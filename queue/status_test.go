package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// describe returns the state and the attempts, and then what else is known.
func describe(s queue.Status, err error) string {
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprint(s.State, " ", s.Attempts)
	if !s.Due.IsZero() {
		text += " due"
	}
	return strings.TrimSpace(text + " " + s.Error)
}

func TestStatus(t *testing.T) {
	const add = "XADD s 1-0 a b;"
	const read = add + "XREADGROUP GROUP g c STREAMS s >;"
	const fail = read + "XNACK s g FAIL IDS 1 1-0 ERROR no;"
	const bury = read + "XNACK s g FATAL IDS 1 1-0 ERROR no;"
	r := newRig(t, redis.Options{})
	for _, c := range []struct{ commands, plain, traced string }{
		{"", "unknown 0", "unknown 0"},
		{"DEL s", "unknown 0", "unknown 0"},
		{add, "waiting 0", "waiting 0"},
		{add + "XGROUP DESTROY s g", "waiting 0", "waiting 0"},
		{add + "XGROUP DESTROY s g; XGROUP CREATE s g $", "skipped 0", "skipped 0"},
		{add + "XGROUP CFGSET s g FILTER .a==1; XADD s 2-0 a 1; XREADGROUP GROUP g c STREAMS s >", "skipped 0", "skipped 0"},
		{add + "XGROUP CREATE s h 0; XREADGROUP GROUP h c STREAMS s >; XACK s h 1-0", "waiting 0", "waiting 0"},
		{add + "XDEL s 1-0", "deleted 0", "deleted 0"},
		{add + "XTRIM s MAXLEN 0", "unknown 0", "deleted 0"},
		{read, "running 1", "running 1"},
		{read + "XDEL s 1-0", "running 1", "running 1"},
		{read + "XACK s g 1-0", "done 0", "done 1"},
		{read + "XACK s g 1-0; XDEL s 1-0", "deleted 0", "done 1"},
		{read + "XNACK s g SILENT IDS 1 1-0", "retrying 0 due", "retrying 1 due"},
		{fail, "retrying 1 due no", "retrying 1 due no"},
		{fail + "XDEL s 1-0", "deleted 0 no", "deleted 1 no"},
		{fail + "XCLAIM s g c 0 1-0", "running 2 no", "running 2 no"},
		{fail + "XCLAIM s g c 0 1-0; XACK s g 1-0", "done 0", "done 2"},
		{bury, "dead 1 no", "dead 1 no"},
		{bury + "XDEL s 1-0", "dead 1 no", "dead 1 no"},
		{bury + "XREDRIVE {s}:dead", "retrying 0 due", "retrying 1 due"},
		{bury + "XREDRIVE {s}:dead; XREADGROUP GROUP g c STREAMS s >", "running 1", "running 1"},
	} {
		for trace, want := range map[string]string{"0": c.plain, "1h": c.traced} {
			r.run("FLUSHALL; XGROUP CREATE s g 0 MKSTREAM RETRY yes BACKOFF 1h; XCFGSET s TRACE " + trace + ";" + c.commands)
			r.want(c.commands+" with TRACE "+trace, describe(r.q.Status(r.ctx, "1-0", "g")), want)
		}
	}
	if status, err := r.q.Status(r.ctx, "no id", "g"); err != nil || status.State != queue.StateUnknown {
		t.Errorf("a malformed id has the status %v, %v", status, err)
	}
}

func TestStatusInTime(t *testing.T) {
	for trace, expired := range map[string]string{"0": "deleted 0", "1h": "expired 0"} {
		t.Run(trace, func(t *testing.T) {
			r := newRig(t, redis.Options{})
			r.run("XGROUP CREATE s g 0 MKSTREAM; XCFGSET s TRACE " + trace)
			status := func(id string) string { return describe(r.q.Status(r.ctx, id, "g")) }
			id := r.addNamed("a", queue.Debounce("d", time.Hour))
			r.want("delayed", status(id), "delayed 0 due")
			r.addNamed("a", queue.Debounce("d", time.Hour))
			r.want("replaced", status(id), "deleted 0")
			id = r.addNamed("a", queue.TTL(time.Millisecond))
			r.until("the expiry", func() bool { return r.do("XLEN", "s") == int64(0) })
			r.want("expired", status(id), expired)
			id = r.addNamed("a", queue.Delay(time.Millisecond))
			r.until("it is due", func() bool { return r.do("XLEN", "s") == int64(1) })
			r.want("due", status(id), "waiting 0")
		})
	}
}

func TestIDsOfDjangoTasks(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.add("a")
	for id, want := range map[string]string{"1-0@s": "waiting", "1-0@other": "unknown"} {
		status, err := r.q.Status(r.ctx, id, "g")
		r.want(id, []any{status.State, err}, "["+want+" <nil>]")
	}
	cancelled, _ := r.q.Cancel(r.ctx, "1-0@other")
	r.want("cancelled by the id of another queue", cancelled, "false")
	cancelled, _ = r.q.Cancel(r.ctx, "1-0@s")
	r.want("cancelled", cancelled, "true")
}
