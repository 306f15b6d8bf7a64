package machine

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// What a group of the model has done with an entry.
const (
	termUnread = iota
	termHeld
	termRetry
	termDone
)

// termEntry is an entry of the naive model of TTLs and names.
type termEntry struct {
	id, name                  string
	dueMS, deadlineMS         int64 // deadlineMS 0: none
	sinceMS                   int64
	delayed, present, expired bool
	in                        [2]int // by group
}

// termGroups are the groups of the model. The first has retries and EXPIRED DLQ, the second
// neither.
var termGroups = [2]string{"g", "h"}

// termsRun compares a machine with a model that looks at all entries for everything.
type termsRun struct {
	*dialogue
	r       *rand.Rand
	when    string
	ttlMS   int64        // TTL of the stream
	entries []*termEntry // those in the stream are in its order
	expired [2]int
}

func (x *termsRun) where(keep func(*termEntry) bool) (found []*termEntry) {
	return slices.DeleteFunc(slices.Clone(x.entries), func(e *termEntry) bool { return !keep(e) })
}

func (x *termsRun) want(line string, entries []*termEntry) {
	var want []string
	for _, e := range entries {
		want = append(want, e.id)
	}
	got := idsIn(x.do(line))
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		x.t.Fatalf("%s: %s answers %v, want %v", x.when, line, got, want)
	}
}

// settle does to the model what is due.
func (x *termsRun) settle() {
	due := x.where(func(e *termEntry) bool { return e.delayed && e.dueMS <= x.nowMS })
	for _, e := range due {
		e.delayed, e.present = false, true
		x.entries = append(slices.DeleteFunc(x.entries, func(other *termEntry) bool { return other == e }), e)
	}
	for _, e := range x.where(func(e *termEntry) bool { return e.present && e.deadlineMS != 0 && e.deadlineMS <= x.nowMS }) {
		for g, state := range e.in {
			if state == termUnread || state == termRetry {
				e.in[g] = termDone
				x.expired[g]++
			}
		}
		e.expired, e.name, e.present = true, "", slices.Contains(e.in[:], termHeld)
	}
}

func (x *termsRun) add() {
	e := &termEntry{name: oneOf(x.r, "", "a", "b", "c"), dueMS: x.nowMS + oneOf[int64](x.r, 0, 0, 3, 9), sinceMS: x.nowMS}
	ttl, replace := oneOf[int64](x.r, -1, -1, 0, 2, 10, 30), x.r.IntN(3) > 0
	line := fmt.Sprintf("XADD s DELAY %dms", e.dueMS-x.nowMS)
	if ttl >= 0 {
		line += fmt.Sprintf(" TTL %dms", ttl)
	} else {
		ttl = x.ttlMS
	}
	if ttl > 0 {
		e.deadlineMS = e.dueMS + ttl
	}
	if e.name != "" {
		line += " UNIQUE " + e.name + map[bool]string{true: " REPLACE WITHIN 6ms"}[replace]
	}
	e.id = strings.Trim(x.do(line+" * f v"), `"`)
	for _, old := range x.where(func(old *termEntry) bool { return e.name != "" && old.name == e.name && (old.present || old.delayed) }) {
		if !replace && e.id == old.id {
			if e.deadlineMS == 0 || old.deadlineMS != 0 && old.deadlineMS < e.deadlineMS {
				old.deadlineMS = e.deadlineMS
			}
			return
		}
		if !replace {
			x.t.Fatalf("%s: %s answers %s, want %s", x.when, line, e.id, old.id)
		}
		old.name = ""
		if x.nowMS < old.sinceMS+6 {
			old.present, old.delayed, e.sinceMS = false, false, old.sinceMS
		}
	}
	e.delayed = true
	x.entries = append(x.entries, e)
}

func (x *termsRun) step() {
	g := x.r.IntN(2)
	held := x.where(func(e *termEntry) bool { return e.present && e.in[g] == termHeld })
	switch n := x.r.IntN(14); {
	case n < 5:
		x.add()
	case n < 8:
		x.sleep(1)
	case n == 8:
		next := x.where(func(e *termEntry) bool { return e.present && (e.in[g] == termUnread || e.in[g] == termRetry) })
		x.want("XREADGROUP GROUP "+termGroups[g]+" c STREAMS s >", next)
		for _, e := range next {
			e.in[g], e.name = termHeld, ""
		}
	case n == 9:
		if some := x.where(func(e *termEntry) bool { return e.delayed || e.present && e.in[0]+e.in[1] == 2*termUnread }); len(some) > 0 {
			e := oneOf(x.r, some...)
			x.do("XDEL s " + e.id)
			e.present, e.delayed = false, false
		}
	case len(held) == 0:
	case n == 10:
		x.want("XAUTOCLAIM s "+termGroups[g]+" c 0 0 COUNT 1000", slices.DeleteFunc(x.where(func(e *termEntry) bool {
			return e.present && (e.in[g] == termHeld || e.in[g] == termRetry)
		}), func(e *termEntry) bool {
			e.in[g] = map[bool]int{true: termRetry, false: termHeld}[e.expired]
			return e.expired
		}))
	case n == 11 && g == 0:
		e := oneOf(x.r, held...)
		x.do("XNACK s g SILENT IDS 1 " + e.id)
		e.in[g] = termRetry
	default:
		e := oneOf(x.r, held...)
		x.do("XACK s " + termGroups[g] + " " + e.id)
		e.in[g] = termDone
	}
}

var lagsAndCounts = regexp.MustCompile(`"(?:lag|expired)", :(\d+)`)

func (x *termsRun) compare() {
	x.want("XRANGE s - +", x.where(func(e *termEntry) bool { return e.present }))
	x.want("XDELAYED s", x.where(func(e *termEntry) bool { return e.delayed }))
	var got, want []string
	for _, m := range lagsAndCounts.FindAllStringSubmatch(x.do("XGROUP CFGGET s g")+x.do("XGROUP CFGGET s h")+x.do("XINFO GROUPS s"), -1) {
		got = append(got, m[1])
	}
	want = append(want, fmt.Sprint(x.expired[0]), fmt.Sprint(x.expired[1]))
	if x.m.StreamAt(0, []byte("s")).Stream.Thinned() {
		for g := range termGroups {
			want = append(want, fmt.Sprint(len(x.where(func(e *termEntry) bool { return e.present && e.in[g] == termUnread }))))
		}
	}
	if dead := x.do("XLEN {s}:dead"); !slices.Equal(got[:len(want)], want) || dead != ":"+want[0] {
		x.t.Fatalf("%s: expired and lag are %v with %s dead letters, want %v", x.when, got, dead, want)
	}
}

// TestTermsModel: entries expire, and names keep and replace entries, as in a naive model.
func TestTermsModel(t *testing.T) {
	for seed := range uint64(suite.Scale(6, 20, 60)) {
		x := termsRun{dialogue: newDialogue(t), r: rand.New(rand.NewPCG(seed, 2)), ttlMS: int64(seed % 3 * 7)}
		x.nowMS = realTimeMS
		indexGroups(t, seed%4 < 2)
		flow := oneOf(x.r, "", " MAXPENDING 1000", " KEYFIELD f KEYTURNS yes")
		x.run([][2]string{
			{`XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h EXPIRED DLQ` + flow},
			{`XGROUP CREATE s h 0` + flow},
			{fmt.Sprintf("XCFGSET s TTL %dms", x.ttlMS)},
		})
		for step := range 300 {
			x.when = fmt.Sprintf("seed %d, step %d", seed, step)
			x.step()
			x.catchUp()
			x.settle()
			x.compare()
			if step%25 == 0 {
				x.restore()
			}
		}
	}
}
