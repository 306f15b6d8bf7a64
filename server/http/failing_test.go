package http

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// settle delivers n new jobs, and sends the command with the id of each.
func (r *rig) settle(n int, command string) {
	for range n {
		r.settled++
		id := fmt.Sprint(" ", r.settled, "-0")
		r.do("XADD jobs"+id+" a 1", "XREADGROUP GROUP g c STREAMS jobs >", command+id)
	}
}

func TestFailingGroups(t *testing.T) {
	const ack, fail, back, hold = "XACK jobs g", "XNACK jobs g FAIL IDS 1", "XNACK jobs g SILENT IDS 1", "ECHO"
	type step struct {
		jobs    int
		command string
		minutes time.Duration // that pass afterwards
		failing int
	}
	for name, steps := range map[string][]step{
		"at least 20":       {{19, fail, 0, 0}, {1, fail, 0, 1}},
		"over 90 %":         {{18, fail, 0, 0}, {2, ack, 0, 0}, {1, fail, 0, 1}},
		"given back":        {{30, back, 0, 0}, {20, fail, 0, 1}, {30, back, 0, 1}},
		"earlier successes": {{50, ack, 1, 0}, {20, fail, 0, 1}},
		"recovery":          {{20, fail, 1, 1}, {3, "XACKDEL jobs g IDS 1", 0, 0}},
		"one burst":         {{20, fail, 11, 1}, {0, "", 4, 0}},
		"timeouts":          {{20, hold, 0, 0}, {0, "", 61, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.do("XGROUP CREATE jobs g 0 MKSTREAM VISIBILITY 1h BACKOFF 1d")
			for _, s := range steps {
				r.settle(s.jobs, s.command)
				r.ahead.Add(int64(s.minutes * time.Minute))
				r.do("XPENDING jobs g") // does the work that is due
				figures := r.figures()
				r.has(figures, fmt.Sprint("streamd_streams_failing_groups ", s.failing))
				if n := strings.Count(figures, "streamd_group_failing{"); n != s.failing {
					t.Errorf("%v: %d groups are named", s, n)
				}
			}
		})
	}
}

func TestPartialScrape(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE jobs g 0 MKSTREAM RETRY yes")
	r.settle(20, "XNACK jobs g FATAL IDS 1")
	r.has(r.figures(), "streamd_streams_partial 0")
	for rules, want := range map[string]struct{ partial, failing int }{
		"+xinfo %R~*":    {0, 1},
		"(+xinfo ~*)":    {0, 1},
		"+xinfo %R~jobs": {1, 1},
		"+xinfo %W~*":    {1, 0},
		"+xinfo":         {1, 0},
		"%R~*":           {1, 0},
	} {
		r.do("ACL SETUSER monitor reset on >secret +info " + rules)
		r.has(r.ask(request{path: "/metrics", user: "monitor", password: "secret"}).Body.String(),
			fmt.Sprint("streamd_streams_partial ", want.partial), fmt.Sprint("streamd_streams_failing_groups ", want.failing))
	}
}
