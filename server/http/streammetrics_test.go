package http

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// onMachine calls do under the executor's lock.
func (r *rig) onMachine(do func(m *machine.Machine)) {
	r.ex.Look(func(n *session.Node) { do(n.Machines[0]) })
}

// steps returns the steps of work that do takes.
func (r *rig) steps(do func()) (n int64) {
	r.onMachine(func(m *machine.Machine) { n = -m.Spent() })
	do()
	r.onMachine(func(m *machine.Machine) { n += m.Spent() })
	return n
}

// TestStreamsAtRestCostLittle: the first look at all streams unpacks next to none of them, and the
// next one passes over most of them.
func TestStreamsAtRestCostLittle(t *testing.T) {
	const streams = 60_000
	r := newRig(t, "metrics-streams", "2")
	commands := []string{"ACL SETUSER some on >secret +@all ~*7"}
	for i := range streams {
		key := fmt.Sprint("s", i)
		all := []string{
			"XADD " + key + " 1-1 f v",
			"XGROUP CREATE " + key + " g 0",
			"XREADGROUP GROUP g c STREAMS " + key + " >",
			"XACK " + key + " g 1-1",
		}
		commands = append(commands, all[:1+i%4]...)
	}
	r.do(commands...)
	r.onMachine(func(m *machine.Machine) {
		for range streams / 1000 {
			m.Rest(m.LastMS() + 60_000)
		}
	})
	// In a transaction, XQUEUES needs no ticks.
	queues := func(words string) func() { return func() { r.do("MULTI", "XQUEUES "+words, "EXEC") } }
	for name, look := range map[string]func(){
		"metrics": func() {
			r.has(r.figures(), "streamd_streams 60000", "streamd_streams_groups 45000", "streamd_streams_pending_entries 15000",
				`streamd_stream_entries{db="0",stream="s1"} 1`, `streamd_stream_entries{db="0",stream="s10001"} 1`)
		},
		"metrics of a user with limits": func() {
			w := r.ask(request{path: "/metrics", user: "some", password: "secret"})
			if w.Code != http.StatusOK || !bytes.Contains(w.Body.Bytes(), []byte("\nstreamd_streams 6000\n")) {
				t.Errorf("%d: %s", w.Code, w.Body)
			}
		},
		"most work":    queues("COUNT 2"),
		"trouble":      queues("COUNT 2 TROUBLE"),
		"delayed":      queues("COUNT 2 DELAYED"),
		"dead letters": queues("MATCH *{*}*:dead COUNT 51 TROUBLE"),
	} {
		first := r.steps(look)
		r.do("XADD s0 * f v")
		if next := r.steps(look); first > 2*streams || next > first/5 {
			t.Errorf("%s: %d steps at first, then %d", name, first, next)
		}
	}
}

func TestHistogramsOfGroups(t *testing.T) {
	r := newRig(t, "metrics-streams", "1")
	r.do("XADD s 1600000000000-0 f v")
	for i := range histogramsPerStream + 1 {
		g := fmt.Sprint("g", i)
		r.do("XGROUP CREATE s "+g+" 0 VISIBILITY 1h", "XREADGROUP GROUP "+g+" c STREAMS s >", "XACK s "+g+" 1600000000000-0")
	}
	r.has(r.figures(), `streamd_group_waiting_seconds_bucket{db="0",group="g0",stream="s",le="3600"} 0`,
		`streamd_group_waiting_seconds_count{db="0",group="g0",stream="s"} 1`,
		`streamd_group_working_seconds_bucket{db="0",group="g0",stream="s",le="3600"} 1`)
	if n := bytes.Count(r.ask(request{path: "/metrics"}).Body.Bytes(), []byte("working_seconds_count")); n != histogramsPerStream {
		t.Errorf("%d groups have histograms", n)
	}
}

// TestMetricsAgreeWithQueues begins each case with a group and 50 old messages.
func TestMetricsAgreeWithQueues(t *testing.T) {
	const (
		first   = "1500000000000-0"
		readOne = "XREADGROUP GROUP g c COUNT 1 STREAMS s >;"
		holdOne = readOne + "XREADGROUP GROUP g c NOACK STREAMS s >;"
		bury    = "XNACK s g FATAL IDS 1 " + first + ";"
	)
	for name, c := range map[string]struct {
		commands                  string
		lag, ready, held, stalled int
		troubles                  string
	}{
		"a deleted message": {"XDEL s 1500000000000-7;", 49, 49, 0, 1, "late no-consumers"},
		"a dead worker":     {readOne + bury, 49, 49, 0, 1, "dead-letters late"},
		"a blocked key":     {"XGROUP CFGSET s g KEYORDER yes;" + readOne, 49, 49, 1, 1, "late"},
		"a long job":        {holdOne, 0, 0, 1, 0, "late"},
		"a later retry":     {holdOne + "XNACK s g FAIL IDS 1 " + first + " DELAY 1h;", 0, 0, 0, 0, "late"},
		"a redrive":         {holdOne + bury + "XREDRIVE {s}:dead;", 0, 1, 0, 0, "late"},
		"a waiting letter":  {holdOne + "SET {s}:dead x;" + bury, 0, 0, 0, 0, "dead-letters-waiting late"},
		"a pause":           {"XPOLICY SET p MATCH s PAUSED yes;", 50, 0, 0, 0, "paused"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "metrics-without-login", "totals")
			r.do("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h")
			r.do(slices.Repeat([]string{"XADD s 1500000000000-* f v"}, 50)...)
			r.do(strings.Split(strings.TrimSuffix(c.commands, ";"), ";")...)
			const labels = `{db="0",group="g",stream="s"} `
			figures := r.figures()
			r.has(figures, fmt.Sprint("streamd_group_lag_entries", labels, c.lag),
				fmt.Sprint("streamd_group_ready_entries", labels, c.ready), fmt.Sprint("streamd_group_held_entries", labels, c.held))
			var troubles []string
			for _, m := range regexp.MustCompile(`trouble="(.+)"`).FindAllStringSubmatch(figures, -1) {
				troubles = append(troubles, m[1])
			}
			age := series(figures, "streamd_group_oldest_ready_seconds")[0]
			if strings.Join(troubles, " ") != c.troubles || (age > 3600) != (c.stalled > 0) {
				t.Errorf("troubles %v, age %v", troubles, age)
			}

			r.do("ACL SETUSER own on >secret +@all ~s", "CONFIG SET requirepass secret")
			own := r.ask(request{path: "/metrics", user: "own", password: "secret"}).Body.String()
			totals := r.figures()
			if strings.Contains(own, `trouble="dead-letters"`) || strings.Contains(totals, "streamd_group_") {
				t.Error("the metrics show more than the user may see")
			}
			r.has(totals, fmt.Sprint("streamd_streams_lag_max_entries ", c.lag),
				fmt.Sprint("streamd_streams_ready_entries ", c.ready), fmt.Sprint("streamd_streams_stalled_groups ", c.stalled))
		})
	}
}

func TestJobsWithoutAGroup(t *testing.T) {
	r := newRig(t)
	r.do("XPOLICY SET 0 MATCH {j}:log RETRY no", "XPOLICY SET 1 MATCH {j}:* RETRY yes KEEP 1d",
		"XPOLICY SET 2 MATCH named GROUP workers RETRY yes",
		"XADD log 1500000000000-0 f v", "XADD {j}:log 1500000000000-0 f v", "XADD {j}:young 4000000000000-0 f v")
	r.has(r.figures(), "streamd_streams_without_group 0")
	const many = 3000 // so that most of them are packed
	for i := range many {
		r.do(fmt.Sprintf("XADD {j}:%d 1500000000000-0 f v", i))
	}
	r.do("XADD named 1-0 f v")
	r.has(r.figures(), fmt.Sprint("streamd_streams_without_group ", many+1))
	r.do("XGROUP CREATE named workers 0")
	r.has(r.figures(), fmt.Sprint("streamd_streams_without_group ", many))
	r.do("XPOLICY DEL 1")
	r.has(r.figures(), "streamd_streams_without_group 0")
}
