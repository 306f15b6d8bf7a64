package executor_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// TestRates: the server finds a queue by itself, and remembers an hour of it.
func TestRates(t *testing.T) {
	r := newRig(t)
	r.say("a", "XGROUP CREATE s g 0 MKSTREAM VISIBILITY 10h")
	r.tick(60_000)
	for _, line := range []string{
		"XADD s 1-0 a b", "XADD s 2-0 a b", "XADD s 3-0 a b", "XREADGROUP GROUP g c STREAMS s >", "XACK s g 1-0",
	} {
		r.say("a", line)
	}
	r.tick(60_000)
	r.say("a", "XNACK s g FATAL IDS 1 2-0")
	r.tick(5000)
	r.talk(`
		b: XRATES s g
		b< *10["step-ms", :60000, "running-ms", :5000, "added", *2[:3, :0], "done", *2[:1, :1], "dead-letters", *2[:0, :1]]
		b: XRATES s
		b< *10["step-ms", :60000, "running-ms", :0, "added", *1[:0], "done", *1[:0], "dead-letters", *1[:0]]`)
	for range 60 {
		r.tick(60_000)
	}
	r.say("b", "XRATES s g")
	if got := r.client("b").heard(); !strings.Contains(got, `"added", *61[:0, `) || !strings.Contains(got, `"done", *61[:1, :0, `) {
		t.Errorf("after an hour: %s", got)
	}
}

// TestRatesAreBounded: a queue that is asked for takes the place of another one.
func TestRatesAreBounded(t *testing.T) {
	r := newRig(t)
	for i := range 1001 {
		r.say("a", fmt.Sprintf("XADD s%d 1-0 a b", i))
		r.say("a", fmt.Sprintf("XRATES s%d", i))
		r.tick(1)
	}
	r.say("b", "XRATES s1")
	r.say("b", "XRATES s0")
	got := regexp.MustCompile(`"running-ms", :\d+`).FindAllString(r.client("b").heard(), -1)
	if fmt.Sprint(got) != `["running-ms", :1000 "running-ms", :0]` {
		t.Errorf("got %v", got)
	}
}

// TestTroubles: a queue gets into trouble as its oldest entry ages.
func TestTroubles(t *testing.T) {
	r := newRig(t)
	r.say("a", "XGROUP CREATE s g 0 MKSTREAM")
	r.say("a", "XADD s * a b")
	for _, step := range []struct {
		command string
		ms      int64
		want    string
	}{
		{"PING", 9000, ""},
		{"PING", 1000, "no-consumers"},
		{"XREADGROUP GROUP g c STREAMS s >", 0, ""},
		{"PING", 290_000, "late"},
		{"XGROUP CFGSET s g PAUSED yes", 0, "paused"},
	} {
		r.say("a", step.command)
		r.tick(step.ms)
		r.say("b", "XQUEUES")
		r.rest()
		if got := r.client("b").heard(); !strings.Contains(got, `"trouble", "`+step.want+`"`) {
			t.Errorf("%+v: %s", step, got)
		}
	}
}

// manyLetters fills the stream "mine" with dead letters of "open", and puts one of "secret" behind
// them. They are too many for one piece.
func manyLetters(r *rig) {
	r.say("root", "XGROUP CREATE open g 0 MKSTREAM")
	r.say("root", "XGROUP CREATE secret g 0 MKSTREAM")
	r.say("root", `EVAL "for i = 1, 30001 do redis.call('XADD', 'mine', i .. `+
		`'-0', 'n', i, 'dlq-stream', i > 30000 and 'secret' or 'open', 'dlq-group', 'g', `+
		`'dlq-consumer', 'c', 'dlq-id', i .. '-0', 'dlq-deliveries', 1, 'dlq-reason', 'fatal', 'dlq-at', 1) end" 0`)
}

// TestRedriveChoosesInPieces: the rights are checked for the dead letters that match, in pieces as
// in a transaction.
func TestRedriveChoosesInPieces(t *testing.T) {
	r := newRig(t)
	manyLetters(r)
	r.limit("bob", "+@all ~mine ~open")
	for _, step := range [][2]string{
		{`XREDRIVE mine FILTER ".n % 10000 == 0"`, ":3"},
		{"XREDRIVE mine STREAM secret", ":0"},
		{
			`EVAL "return redis.pcall('XREDRIVE', 'mine', 'STREAM', 'secret')" 0`,
			"-ERR ACL failure in script: No permissions to access a key",
		},
		{"XLEN mine", ":29998"},
	} {
		r.say("bob", step[0])
		r.rest()
		if got := r.client("bob").heard(); got != step[1] {
			t.Errorf("%s: got %s, want %s", step[0], got, step[1])
		}
	}
}

// TestSearchGoesOn: each XSEARCH examines a part, and together they examine each entry once.
func TestSearchGoesOn(t *testing.T) {
	r := newRig(t)
	manyLetters(r)
	end := regexp.MustCompile(`"examined", :(\d+), "next", (?:"(.*)"|\$-1)]$`)
	calls, examined, found := 0, 0, 0
	for from := "+"; from != ""; calls++ {
		r.say("a", "XSEARCH mine "+from+` FILTER ".n % 1000 == 1" COUNT 1000 CUT 5`)
		got, n := r.client("a").heard(), 0
		parts := end.FindStringSubmatch(got)
		if _, err := fmt.Sscan(parts[1], &n); err != nil {
			t.Fatal(err)
		}
		from, examined, found = parts[2], examined+n, found+strings.Count(got, `"n"`)
	}
	if calls < 3 || examined != 30001 || found != 31 {
		t.Errorf("%d calls examined %d entries and found %d", calls, examined, found)
	}
}
