package protocol

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var (
	diffCommands = flag.Int("commands", 0, "commands that the differential test sends; 0: as many as there is time for")
	diffSession  = flag.Int("session", -1, "the one session of the seed to play, -1 all")
	diffFailures = flag.Int("failures", 1, "how many sessions may differ before the differential test ends")
	diffServer   = flag.String("redis", "", "the only Redis that the differential tests compare with")
)

// TestDifferential plays generated sessions on streamd and on a real Redis and compares every reply. What may differ, because
// the releases do, is listed in differential_rules_test.go; anything else is a bug. A session depends on nothing but the seed,
// its number and the release of that Redis:
//
//	SEED=17 go test ./tests/integration/protocol -run Differential -session 204
//	go test ./tests/integration/protocol -run Differential -commands 2000000 -timeout 1h
func TestDifferential(t *testing.T) {
	t.Parallel()
	eachRedis(t, compareSessions)
}

func compareSessions(t *testing.T, path string) {
	seed := suite.Seed(t)
	theirs := kit.StartRedisAt(t, path)
	ours := kit.StartStreamd(t, kit.PlainBinary) // the transcripts run these commands with the race detector
	d := &duel{ours: newSide(t, ours), theirs: newSide(t, theirs)}
	d.release = d.theirs.release()
	t.Logf("against Redis %s", d.release)
	if *diffCommands == 0 {
		*diffCommands = suite.Scale(15_000, 40_000, 120_000)
	}
	commands, sessions, first, last := 0, 0, 0, 1<<30
	if *diffSession >= 0 {
		first, last = *diffSession, *diffSession+1
	}
	started, shapes := time.Now(), map[string]int{}
	failures := 0
	for n := first; n < last && commands < *diffCommands && failures < *diffFailures; n++ {
		s := newSession(seed, n, d.release)
		sessions++
		commands += s.size()
		shapes[s.shape] += s.size()
		if diff := d.play(s, s.units); diff != nil {
			t.Errorf("seed %d, session %d (%s): %s", seed, n, s.shape, d.report(s, diff))
			failures++
		}
	}
	t.Logf("%d commands in %d sessions %v, %.1f s; explained: %v", commands, sessions, shapes, time.Since(started).Seconds(), d.explained)
}

// A session is what is played from two empty servers on. Its units can be left out one by one.
type session struct {
	shape    string
	resp3    [numConns]bool
	settings []string // of CONFIG SET
	pipeline int      // commands sent at once
	units    []unit
}

// unit is a few calls that mean something only together.
type unit []call

type call struct {
	conn     int
	kind     callKind
	words    []string
	scripted bool // a script sends it, and returns what it is answered
}

// sent are the words that go to a server.
func (c call) sent() []string {
	if !c.scripted {
		return c.words
	}
	return append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, c.words...)
}

type callKind int

const (
	plain callKind = iota
	// scan repeats the command with the cursor it returns, and compares the set of keys.
	scan
	// park sends and waits until the client is blocked, or answered.
	park
	// carry restores on both servers what one of them dumps.
	carry
	// drain collects what was pushed to a subscriber.
	drain
)

// numConns is the number of connections of a session: 0 and 1 send, 2 to 4 block, 4 subscribes.
const numConns = 5

const subscriber = 4

func (s *session) size() int {
	n := 0
	for _, u := range s.units {
		n += len(u)
	}
	return n
}

func newSession(seed uint64, n int, release string) *session {
	g := &gen{Rand: rand.New(rand.NewPCG(seed, uint64(n))), release: release, next: map[string]uint64{}, ids: map[string][]string{}}
	return g.session()
}

// duel is two servers that are asked the same.
type duel struct {
	ours, theirs *side
	release      string // of theirs
	explained    map[string]int
}

// difference is the first reply of a run that differs.
type difference struct {
	units        []unit // up to the one that differs
	call         call
	ours, theirs string
}

// play runs some units of a session. Both servers get the same calls, as many at once as the session says.
func (d *duel) play(s *session, units []unit) *difference {
	if d.explained == nil {
		d.explained = map[string]int{}
	}
	d.ours.reset(s)
	d.theirs.reset(s)
	deletes := slices.ContainsFunc(units, unit.movesCounters)
	judge := &judge{release: d.release, counters: !deletes, explained: d.explained}
	var batch []call
	for i, u := range units {
		for j, c := range u {
			batch = append(batch, c)
			next := call{conn: -1}
			if j+1 < len(u) {
				next = u[j+1]
			} else if i+1 < len(units) && len(units[i+1]) > 0 {
				next = units[i+1][0]
			}
			if c.kind == plain && next.kind == plain && next.conn == c.conn && len(batch) < s.pipeline {
				continue
			}
			at, a, b := d.exchange(judge, batch)
			batch = batch[:0]
			switch {
			case judge.stop:
				d.settle()
				return nil
			case at != nil:
				d.settle()
				return &difference{units: units[:i+1], call: *at, ours: a, theirs: b}
			}
		}
	}
	return d.unblock(units)
}

// exchange plays a batch and returns the first call whose replies differ.
func (d *duel) exchange(j *judge, batch []call) (*call, string, string) {
	if c := batch[0]; c.kind == carry {
		ours, theirs := d.ours.one(d.ours.conns[c.conn], c.words...), d.theirs.one(d.theirs.conns[c.conn], c.words...)
		if theirs.Kind != '$' || theirs.Null || !j.same(c, ours, theirs) {
			return d.compare(j, []exchange{{c, ours}}, []exchange{{c, theirs}})
		}
		payload := theirs.Text
		if c.conn == 0 && !older(d.release, "7.2") { // which is the first that reads ours
			payload = ours.Text
		}
		batch = []call{{conn: c.conn, words: []string{"RESTORE", c.words[1], "0", string(payload), "REPLACE"}}}
	}
	return d.compare(j, d.ours.exchange(batch), d.theirs.exchange(batch))
}

func (d *duel) compare(j *judge, ours, theirs []exchange) (*call, string, string) {
	for i := range ours {
		c := ours[i].call
		a, b := ours[i].value, theirs[i].value
		if !j.same(c, a, b) {
			return &c, a.String(), b.String()
		}
		if j.stop {
			return nil, "", ""
		}
	}
	return nil, "", ""
}

// unblock ends the waiting that is left at the end of a session, and compares who was waiting.
func (d *duel) unblock(units []unit) *difference {
	a, b := d.ours.unblock(), d.theirs.unblock()
	if a != b {
		return &difference{units: units, call: call{words: []string{"(the clients still blocked at the end)"}}, ours: a, theirs: b}
	}
	return nil
}

// settle leaves no connection in a state that the next session would inherit.
func (d *duel) settle() {
	d.ours.reconnect()
	d.theirs.reconnect()
}

// report shrinks the session while the same command differs, and shows what is left.
func (d *duel) report(s *session, first *difference) string {
	diff := first
	deadline := time.Now().Add(kit.Patience)
	for size := len(diff.units) / 2; size > 0; {
		shrunk := false
		for from := 0; from < len(diff.units) && time.Now().Before(deadline); {
			fewer := slices.Concat(diff.units[:from], diff.units[min(from+size, len(diff.units)):])
			if again := d.play(s, fewer); again != nil && strings.EqualFold(again.call.words[0], diff.call.words[0]) {
				diff, shrunk = again, true
				continue
			}
			from += size
		}
		if !shrunk || size > 1 {
			size /= 2
		}
	}
	var out strings.Builder
	fmt.Fprintf(&out, "settings %v, RESP3 on %v, shrunk from %d to %d units\n", s.settings, s.resp3, len(first.units), len(diff.units))
	var lines []string
	for _, u := range diff.units {
		for _, c := range u {
			lines = append(lines, fmt.Sprintf("  %d> %s", c.conn, showWords(c.words)))
		}
	}
	fmt.Fprintln(&out, strings.Join(lines[max(0, len(lines)-40):], "\n"))
	fmt.Fprintf(&out, "differs: %d> %s\n streamd: %s\n redis:   %s", diff.call.conn, showWords(diff.call.words), cut(diff.ours), cut(diff.theirs))
	return out.String()
}

func showWords(words []string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = w
		if w == "" || strings.ContainsFunc(w, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' }) {
			quoted[i] = resp.Quote([]byte(w))
		}
	}
	return cut(strings.Join(quoted, " "))
}

func cut(s string) string {
	if len(s) > 3000 {
		return fmt.Sprintf("%s… (%d bytes)", s[:3000], len(s))
	}
	return s
}

// eachRedis runs test with the Redis of the flag -redis, or else with each one that the kit knows.
func eachRedis(t *testing.T, test func(t *testing.T, path string)) {
	if *diffServer != "" {
		test(t, kit.Tool(t, *diffServer))
		return
	}
	kit.EachRedis(t, test)
}
