package queue_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

func (r *rig) addNamed(name string, options ...queue.AddOption) string {
	r.Helper()
	id, err := r.q.Add(r.ctx, queue.Fields{"name": name}, options...)
	r.want("Add", err, "<nil>")
	return id
}

func TestAddOptions(t *testing.T) {
	r := newRig(t, losingReplies("xadd"))
	r.run("XGROUP CREATE s g 0 MKSTREAM")
	first := r.addNamed("first", queue.Unique("u"))
	r.want("id", r.addNamed("second", queue.Unique("u")), first)
	r.addNamed("expired", queue.TTL(time.Millisecond))
	r.until("the expiry", func() bool { return r.do("XLEN", "s") == int64(1) })
	r.addNamed("early", queue.Debounce("d", time.Hour))
	last := r.addNamed("last", queue.Debounce("d", time.Hour))
	r.do("XDELAY", "s", last, 0)
	r.until("the last of the burst", func() bool { return r.do("XLEN", "s") == int64(2) })
	r.want("messages, delayed", []any{r.rest(), r.do("XDELAYED", "s")}, "[[first1 last1] []]")

	for text, options := range map[string][]queue.AddOption{
		"negative": {queue.TTL(-1)},
		"empty":    {queue.Unique("")},
		"positive": {queue.Debounce("d", 0)},
		"neither":  {queue.Debounce("d", 1), queue.Delay(1)},
	} {
		_, err := r.q.Add(r.ctx, queue.Fields{"a": "b"}, options...)
		r.wantError(err, text)
	}
}

func TestAddMany(t *testing.T) {
	reads := 0
	r := newRig(t, intercepting("xadd", func() error {
		reads++
		if reads == 1 || reads == 3 {
			return io.EOF
		}
		return nil
	}))
	var messages []queue.Fields
	for i := range 250 {
		messages = append(messages, queue.Fields{"n": strconv.Itoa(i)})
	}
	ids, err := r.q.AddMany(r.ctx, messages)
	r.want("error, length", []any{err, r.do("XLEN", "s")}, "[<nil> 250]")
	for i, m := range r.admin.XRange(r.ctx, "s", "-", "+").Val() {
		r.want("message", m.ID+" "+m.Values["n"].(string), fmt.Sprint(ids[i], " ", i))
	}
	_, err = r.q.AddMany(r.ctx, append(messages, nil))
	r.wantError(err, "index 250")
	_, err = r.q.AddMany(r.ctx, messages, queue.Unique("u"))
	r.wantError(err, "cannot share")

	r.run("XCFGSET s MAXLEN 400 OVERFLOW REJECT")
	ids, err = r.q.AddMany(r.ctx, messages)
	r.wantError(err, "is full")
	r.want("confirmed", slices.Index(ids, ""), "150")
}

func TestCancel(t *testing.T) {
	const read = "XREADGROUP GROUP g c STREAMS s >;"
	const fail = read + "XNACK s g FAIL IDS 1 1-0 ERROR no;"
	r := newRig(t, redis.Options{Username: "p", Password: "p"}, "user p on >p ~s +@connection +xadd +eval +xtrace +xdel")
	for _, trace := range []string{"0", "1h"} {
		for commands, want := range map[string]string{
			"":                   "true 0",
			"XGROUP DESTROY s g": "true 0",
			fail:                 "true 0",
			read + "XACK s g 1-0; XGROUP CREATE s h 0": "true 0",
			read:                               "false 1",
			read + "XGROUP CREATE s h 0":       "false 1",
			fail + "XCLAIM s g c 0 1-0":        "false 1",
			read + "XACK s g 1-0":              "false 1",
			read + "XNACK s g FATAL IDS 1 1-0": "false 1",
			"XDEL s 1-0":                       "false 0",
			"DEL s":                            "false 0",
		} {
			r.run("FLUSHALL; XGROUP CREATE s g 0 MKSTREAM RETRY yes BACKOFF 1ms; XCFGSET s TRACE " + trace)
			r.run("XADD s 1-0 a b;" + commands)
			cancelled, err := r.q.Cancel(r.ctx, "1-0")
			r.want(commands+" with TRACE "+trace, fmt.Sprint(cancelled, r.do("XLEN", "s"), err), want+" <nil>")
			if commands == fail {
				r.want("left", (&rig{T: t, ctx: r.ctx, q: queue.New(r.admin, "s")}).rest(), "[]")
			}
		}
	}
	cancelled, err := r.q.Cancel(r.ctx, r.addNamed("a", queue.Delay(time.Hour)))
	r.want("delayed", []any{cancelled, err, r.do("XDELAYED", "s")}, "[true <nil> []]")
	_, err = r.q.Cancel(r.ctx, "no id")
	r.wantError(err, "Invalid stream ID")
}

func TestSchedule(t *testing.T) {
	r := newRig(t, redis.Options{})
	fields := queue.Fields{"name": "run"}
	r.want("no stream", fmt.Sprint(r.q.Unschedule(r.ctx, "n")), "false <nil>")
	next, err := r.q.Schedule(r.ctx, "n", queue.Cron("0 9 1 1 *", "Asia/Tokyo"), fields)
	r.want("next", []any{next.UTC().Format("Jan 2 15:04"), err}, "[Jan 1 00:00 <nil>]")
	_, err = r.q.Schedule(r.ctx, "n", queue.Every(0), fields)
	r.wantError(err, "EVERY")

	r.run("XGROUP CREATE s g 0")
	_, err = r.q.Schedule(r.ctx, "n", queue.Every(10*time.Millisecond), fields, queue.NoOverlap())
	r.want("Schedule", err, "<nil>")
	r.until("a run is left out", func() bool { return r.streamOption("missed") != int64(0) })
	r.want("Unschedule", fmt.Sprint(r.q.Unschedule(r.ctx, "n")), "true <nil>")
	r.want("runs", r.rest(), "[run1]")
}

func TestJSON(t *testing.T) {
	type order struct {
		Text  string `json:"text"`
		Cents int64  `json:"cents"`
	}
	r := newRig(t, redis.Options{})
	_, err := r.q.AddJSON(r.ctx, math.NaN())
	r.wantError(err, "NaN")
	_, err = r.q.AddJSON(r.ctx, order{"<ü>", 1990})
	r.want("AddJSON", err, "<nil>")
	r.run(`XADD s * other 1; XADD s * data {; XADD s * data {"cents":"many"}`)
	var seen []any
	r.workOff(queue.Typed(func(_ context.Context, m *queue.Message, o order) error {
		seen = append(seen, m.Fields, o)
		return nil
	}))
	r.want("seen", seen, `[map[data:{"text":"<ü>","cents":1990}] {<ü> 1990}]`)
	r.want("dead letters", r.do("XLEN", "{s}:dead"), "3")
}
