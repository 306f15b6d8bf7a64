package queue_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/suite"
)

func (r *rig) streamOption(name string) any { return r.do("XCFGGET", "s").(map[any]any)[name] }

func TestWrongWorkOptions(t *testing.T) {
	r := newRig(t, redis.Options{})
	for text, option := range map[string]queue.WorkOption{
		"Keep": queue.Keep(-1), "Attempts": queue.Attempts(0), "Backoff": queue.Backoff(), "waits": queue.Backoff(-1),
		"MaxStuck": queue.MaxStuck(-1), "ResultTimeout": queue.ResultTimeout(0), "two priorities": queue.LowerPriority("s"),
	} {
		r.wantError(r.q.Work(r.ctx, "g", succeed, option), text)
	}
	r.want("keys", r.do("DBSIZE"), "0")
}

func TestPriorities(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.run("XADD low 1 a b; XADD low 2 a b; XADD mid 1 a b; XADD s 1 a b; XADD s 2 a b")
	var order []string
	r.workOff(func(_ context.Context, m *queue.Message) error {
		order = append(order, m.Stream)
		if m.Stream == "low" {
			m.SetResult("s", m.Fields)
		}
		return nil
	}, queue.LowerPriority("mid", "low"))
	r.want("order", order, "[s s mid low s low s]")
}

func TestAttemptsAndBackoff(t *testing.T) {
	r := newRig(t, redis.Options{Username: "w", Password: "w"}, "user w on >w ~* +@all -xgroup|cfgset")
	inForce := func() string { return fmt.Sprint(r.option("MAXDELIVER"), " ", r.option("BACKOFF")) }
	for range 2 {
		r.workOff(succeed, queue.Attempts(3), queue.Backoff(0, time.Microsecond, 90*time.Second, 14*24*time.Hour))
	}
	r.want("a new group", inForce(), "3 0,1ms,90s,14d")
	r.wantError(r.q.Work(r.ctx, "g", succeed, queue.Attempts(4)), "change MAXDELIVER from 3 to 4: NOPERM")
	r.run("ACL SETUSER w +@all")
	r.workOff(succeed, queue.Attempts(4), queue.Backoff(time.Hour))
	r.want("a change", []any{inForce(), r.logged("changed an option")}, "[4 1h 2]")
}

func TestLogAtTheStart(t *testing.T) {
	const quick = "XGROUP CREATE s g 0 MKSTREAM VISIBILITY 30s MAXDELIVER 10"
	for _, c := range []struct{ before, text, want string }{
		{"", "server=127.0.0.1:", "1"},
		{"", "switched RETRY on", "0"},
		{"XGROUP CREATE s g 0 MKSTREAM", "switched RETRY on", "1"},
		{"", "XCFGSET s KEEP 1d", "1"},
		{"XPOLICY SET p MATCH s MAXAGE 1d", "WARN", "0"},
		{"XPOLICY SET p MATCH s DELETEACKED yes", "WARN", "0"},
		{"ACL SETUSER w -xcfgget", "WARN", "0"},
		{quick, "within seconds", "1"},
		{quick + "; ACL SETUSER w -xpolicy", "within seconds", "1"},
		{quick + " BACKOFF 1s", "within seconds", "0"},
		{quick + " RETRY yes", "within seconds", "0"},
	} {
		t.Run(c.before, func(t *testing.T) {
			r := newRig(t, redis.Options{Username: "w", Password: "w"}, "user w on >w ~* +@all")
			r.run(c.before)
			r.workOff(succeed)
			r.want(c.text+" in "+r.log.String(), r.logged(c.text), c.want)
		})
	}
}

func TestPasswordInAddress(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0,password=hush", "redis://ann:hush@127.0.0.1:0"} {
		for _, client := range []redis.UniversalClient{
			redis.NewClient(&redis.Options{Addr: addr}),
			redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}}),
		} {
			ctx, cancel := context.WithTimeout(t.Context(), suite.Timeout)
			q := queue.New(client, "s")
			_, one := q.Add(ctx, queue.Fields{"a": "b"})
			_, many := q.AddMany(ctx, []queue.Fields{{"a": "b"}})
			_, cancelled := q.Cancel(ctx, "1-1")
			for _, err := range []error{one, many, cancelled, q.Work(ctx, "g", succeed)} {
				if text := fmt.Sprint(err); strings.Contains(text, "hush") || !strings.Contains(text, "has a password") {
					t.Errorf("%s, %T: %v", addr, client, err)
				}
			}
			cancel()
			_ = client.Close() // it never connected
		}
	}
}
