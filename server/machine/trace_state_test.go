package machine

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var traceRow = regexp.MustCompile(`\*5\[:\d+, "([^"]*)", "([^"]*)"`)

// These tables turn the rows of XTRACE into the state of a job, as the workers' libraries do.
var (
	entryStates = map[string]string{
		"added": "waiting", "delayed": "delayed", "expired": "expired",
		"deleted": "deleted", "trimmed": "deleted", "replaced": "deleted",
	}
	groupStates = map[string]string{
		"unread": "waiting", "redriven": "waiting", "delivered": "running", "claimed": "running",
		"retry": "retrying", "nack": "retrying", "timeout": "retrying", "acked": "done",
		"dead-letter": "dead", "dead-letter-waiting": "dead", "skipped": "skipped", "filtered": "skipped",
		"expired": "expired", "unknown": "unknown",
	}
)

// stateIn returns the state in the group g that a reply of XTRACE gives.
func stateIn(reply string) string {
	state := "unknown"
	for _, row := range traceRow.FindAllStringSubmatch(reply, -1) {
		final := slices.Contains([]string{"done", "dead", "skipped", "expired"}, state)
		if next, ok := entryStates[row[1]]; ok && row[2] == "" && !final {
			state = next
		} else if next, ok := groupStates[row[1]]; ok && row[2] == "g" {
			state = next
		}
	}
	return state
}

// TestTraceGivesTheState follows jobs through their lives. A step "id state" checks the state of a
// job, and "id plain/traced" a state that only TRACE gets right.
func TestTraceGivesTheState(t *testing.T) {
	const (
		group  = "XGROUP CREATE s g 0 VISIBILITY 1s BACKOFF 1s MAXDELIVER 2; "
		three  = "XADD s 1-0 a b; XADD s 2-0 a b; XADD s 3-0 a b; "
		read   = "XREADGROUP GROUP g c COUNT 1 STREAMS s >; "
		stop   = "XGROUP DELCONSUMER s g c; "
		finish = read + "XACK s g 1-0; "
		kill   = read + "XNACK s g FATAL IDS 1 1-0; "
		later  = "1001000-1099511627776"
	)
	for name, steps := range map[string]string{
		"done": group + three + "1-0 waiting; " + read + "1-0 running; XACK s g 1-0; 1-0 done; " + stop + "1-0 done",
		"retried": group + three + read + "XNACK s g FAIL IDS 1 1-0; 1-0 retrying; SLEEP 1500; " + read +
			"1-0 running; SLEEP 1000; 1-0 dead; " + stop + "1-0 dead",
		"timed out":  group + three + read + "SLEEP 1000; 1-0 retrying; XCLAIM s g d 0 1-0 FORCE; XACK s g 1-0; 1-0 done",
		"given back": group + three + read + stop + "1-0 retrying; SLEEP 1500; " + read + "1-0 running",
		"delayed":    group + "XADD s DELAY 1s * a b; " + later + " delayed; SLEEP 1000; " + later + " waiting",

		"next one cancelled":   group + three + "XDEL s 2-0; " + finish + stop + "1-0 done; 2-0 deleted; 3-0 waiting",
		"last one cancelled":   group + three + "XDEL s 3-0; " + finish + read + "XACK s g 2-0; " + stop + "1-0 done; 2-0 done",
		"cancelled, then trim": group + three + "XDEL s 3-0; " + read + read + "XACK s g 1-0 2-0; XTRIM s MINID 2; " + stop + "2-0 done",
		"delayed one cancelled": group + three + "XADD s DELAY 1s * a b; XDEL s " + later + "; " + finish + stop +
			"1-0 done; " + later + " deleted",
		"next one expired": group + "XADD s 1-0 a b; XADD s TTL 1s 2-0 a b; XADD s 3-0 a b; SLEEP 1000; " + finish + stop +
			"1-0 done; 2-0 deleted/expired",
		"first one trimmed": group + three + "XTRIM s MAXLEN 2; " + read + "XACK s g 2-0; " + stop + "2-0 done",
		"cancelled, then redriven": group + three + kill + "XDEL s 1-0 3-0; XREDRIVE {s}:dead; " + read + read +
			"XACK s g 2-0; " + stop + "2-0 done",
		"began behind one": "XADD s 0-1 a b; XGROUP CREATE s g $; " + three + finish + stop + "0-1 skipped; 1-0 done",
		"began behind a trimmed one": "XADD s 0-1 a b; XTRIM s MAXLEN 0; XGROUP CREATE s g $; " + three + finish + stop +
			"1-0 done",
		"filter removed": "XGROUP CREATE s g 0 FILTER .a=='b'; " + three + read + read + "XACK s g 1-0 2-0; " +
			"XGROUP CFGSET s g FILTER \"\"; " + stop + "1-0 done; 2-0 done",

		"moved on":           group + three + "XGROUP SETID s g $; 1-0 unknown/skipped; XADD s 4-0 a b; 1-0 unknown/skipped",
		"moved on at a stop": group + three + finish + stop + "XGROUP SETID s g $; 1-0 unknown/done; 2-0 unknown/skipped",
		"moved on at work":   group + three + finish + "XGROUP SETID s g $; 1-0 done; 2-0 done/skipped",
		"moved back":         group + three + finish + "XGROUP SETID s g 0; 1-0 waiting; " + read + "1-0 running",
		"moved back to a dead one": group + three + kill + "XGROUP SETID s g 0; 1-0 waiting; " + finish +
			"1-0 dead/done",

		"redriven": group + three + kill + "1-0 dead; XREDRIVE {s}:dead; 1-0 retrying; " + read +
			"1-0 running; XACK s g 1-0; " + stop + "1-0 done",
		"dead twice": group + three + kill + "XREDRIVE {s}:dead; " + kill + "1-0 dead",
		"redriven under a new id": "XCFGSET s DELETEACKED yes; " + group + three + kill + "1-0 dead; XREDRIVE {s}:dead; " +
			"1-0 deleted",
		"redriven beside its original": group + "XADD s TTL 1h 1-0 a b; " + kill + "XREDRIVE {s}:dead; 1-0 done/unknown",
		"letter deleted":               group + three + kill + "DEL {s}:dead; 1-0 done/dead",

		"cancelled before its retry": group + three + read + "XNACK s g FAIL IDS 1 1-0; XDEL s 1-0; 1-0 deleted; SLEEP 1500; " +
			read + "1-0 deleted",
		"cancelled after a nack": "XGROUP CREATE s g 0; " + three + read + "XNACK s g FAIL IDS 1 1-0; XDEL s 1-0; 1-0 deleted",
		"deleted while it runs":  group + three + read + "XDEL s 1-0; 1-0 running; XACK s g 1-0; 1-0 deleted/done",
		"deleted before it fails": group + three + read + "XDEL s 1-0; XNACK s g FAIL IDS 1 1-0; 1-0 deleted; SLEEP 1500; " +
			read + "1-0 deleted",
		"expired before it fails": group + "XADD s TTL 500ms 1-0 a b; " + read + "SLEEP 500; XNACK s g FAIL IDS 1 1-0; " +
			"1-0 deleted",
		"deleted when done":       "XCFGSET s DELETEACKED yes; " + group + three + finish + "1-0 deleted/done",
		"expired while it runs":   group + "XADD s TTL 500ms 1-0 a b; " + read + "SLEEP 500; 1-0 running; XACK s g 1-0; 1-0 deleted/done",
		"lost with its consumer":  "XGROUP CREATE s g 0; " + three + read + stop + "1-0 done/unknown",
		"filtered by the group":   "XGROUP CREATE s g 0 FILTER .a=='x'; XGROUP CREATE s h 0; " + three + read + "1-0 skipped",
		"done in the other group": group + "XGROUP CREATE s h 0; " + three + "XREADGROUP GROUP h c NOACK STREAMS s >; 1-0 waiting",
	} {
		for i, trace := range []string{"0", "1d"} {
			t.Run(name+"/TRACE "+trace, func(t *testing.T) {
				d := newDialogue(t)
				d.run([][2]string{{"XGROUP CREATE s first 0 MKSTREAM"}, {"XGROUP DESTROY s first"}, {"XCFGSET s TRACE " + trace}})
				for step := range strings.SplitSeq(steps, "; ") {
					if step[0] > '9' {
						d.run([][2]string{{step}})
						continue
					}
					id, states, _ := strings.Cut(step, " ")
					want := strings.Split(states, "/")
					reply := d.do("XTRACE s " + id)
					if got := stateIn(reply); got != want[i%len(want)] {
						t.Errorf("%s: the state is %s: %s", step, got, reply)
					}
				}
			})
		}
	}
}
