package machine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/tests/suite"
)

const routedGroups = 9

// routedLine returns a random command for a stream whose groups have filters.
func routedLine(r *rand.Rand, ids []string) string {
	g, id, tag := fmt.Sprint("g", r.IntN(routedGroups)), oneOf(r, ids[max(len(ids)-12, 0):]...), r.IntN(6)
	filter := fmt.Sprintf(oneOf(r, ".t==%d", ".t=='%d'", ".t>%d", ".t==%d&&.k==1", ".t==%d||.k==2"), tag)
	switch n := r.IntN(20); {
	case n < 10:
		return fmt.Sprintf("XADD s %s* t %d k %d",
			oneOf(r, "", "", "", "", "MAXLEN 9 ", "TTL 30ms ", "DELAY 9ms ", "UNIQUE u REPLACE "), tag, r.IntN(3))
	case n < 13:
		return "XREADGROUP GROUP " + g + oneOf(r, " a", " b") + oneOf(r, "", " COUNT 1", " NOACK") + " STREAMS s >"
	case n < 15:
		return oneOf(r, "XACK s "+g+" "+id, "XACKADD s "+g+" a "+id+" s * t 1")
	case n < 17:
		return "XGROUP CREATE s " + g + oneOf(r, " 0", " $") + " MKSTREAM FILTER " + filter
	case n < 18:
		return "XGROUP CFGSET s " + g + " " + oneOf(r, "FILTER "+filter, "FILTER default", "VISIBILITY 20ms MAXDELIVER 2 DLQ dead",
			"RATE 1/40ms", "KEYFIELD k KEYORDER yes", "KEYFIELD k KEYRATE 1/30ms", "SINGLE 1s", "MAXPENDING 1")
	}
	return oneOf(r, "XDEL s "+id, "XGROUP DESTROY s "+g, "XGROUP SETID s "+g+" "+id, "XREDRIVE dead", "XTRIM s MAXLEN 3 ACKED",
		"XNACK s "+g+" FAIL IDS 1 "+id, "XINFO GROUPS s", "XGROUP DELCONSUMER s "+g+" a",
		"XCFGSET s "+oneOf(r, "DELETEACKED yes", "DELETEACKED no", "TRACE 1s", "MAXLEN 6 TRIMMODE ACKED", "GROUPIDLE 1s"))
}

// TestRouterChangesNoResult: a machine with the index of groups does what one without it does.
func TestRouterChangesNoResult(t *testing.T) {
	for seed := range uint64(suite.Scale(10, 40, 150)) {
		r, ids := rand.New(rand.NewPCG(seed, 45)), []string{"1-0"}
		both := [2]*dialogue{newRealDialogue(t), newRealDialogue(t)}
		for step := range 400 {
			line, ms := routedLine(r, ids), oneOf[int64](r, 0, 0, 0, 0, 1, 3, 10, 70)
			var got [2]string
			for i, d := range both {
				indexGroups(t, i == 1)
				d.nowMS += ms
				if step%3 > 0 {
					d.apply(&Op{Logged: Logged{Kind: StreamDue, Key: []byte("s"), AtMS: d.nowMS, N: [4]int64{100}}})
				}
				if step%7 == 0 {
					tryAdd(d, step%49 == 0)
				}
				got[i] = d.do(line)
				got[i] += fmt.Sprint(slices.DeleteFunc(d.heard, func(s string) bool { return s == "ready s" }))
				if step%20 == 19 {
					got[i] += fmt.Sprint(d.m.Digest())
				}
			}
			if got[0] != got[1] {
				t.Fatalf("seed %d, step %d: %s\nwithout the index %s\nwith it           %s", seed, step, line, got[0], got[1])
			}
			if strings.HasPrefix(got[0], `"`) {
				ids = append(ids, strings.Split(got[0], `"`)[1])
			}
			checkDry(both, fmt.Sprint("g", step%routedGroups))
		}
	}
}

// tryAdd adds an entry under a savepoint.
func tryAdd(d *dialogue, undo bool) {
	log := d.log
	d.m.Savepoint()
	d.do("XADD s * t 0")
	if undo {
		d.m.Rollback()
		d.log = log
	} else {
		d.m.Release()
	}
}

// checkDry reads from a group if the second machine calls it dry.
func checkDry(both [2]*dialogue, group string) {
	o := both[1].m.StreamAt(0, []byte("s"))
	if o == nil || !o.Groups.Dry(group, o.Stream.LastEntryID(), new(int)) {
		return
	}
	for i, d := range both {
		indexGroups(d.t, i == 1)
		d.run([][2]string{{"XREADGROUP GROUP " + group + " a STREAMS s >", "*-1"}})
	}
}

// TestArithmeticBoundsAnOp: calculations with many digits count as steps of a group's search, but
// only if all replicas count them.
func TestArithmeticBoundsAnOp(t *testing.T) {
	for level, wantLag := range map[int]string{3: ":0", NewestLevel: ":226"} {
		d := newRealDialogue(t)
		d.known = level
		d.addKeyed(300, func(int) string { return "7" })
		d.do(`XGROUP CREATE s g 0 FILTER .k/9**600>1`)
		before := d.m.Spent()
		d.run([][2]string{{`XREADGROUP GROUP g c STREAMS s >`, `*-1`}, {`XINFO GROUPS s`, `…"lag", ` + wantLag + `]]`}})
		if spent := d.m.Spent() - before; spent < budget.TurnSteps/2 {
			t.Errorf("level %d: the search has counted %d steps", level, spent)
		}
	}
}
