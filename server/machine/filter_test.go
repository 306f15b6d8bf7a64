package machine

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// filteredEntry is an entry of the naive model of filters, XACKADD and TRACE.
type filteredEntry struct {
	id     string
	n      int
	in     [2]int    // what each group has done with the entry: termUnread, termHeld or termDone
	holder [2]string // by group
	events []string
	gone   bool
}

// filterRun compares a stream with DELETEACKED and two groups with that model.
type filterRun struct {
	*dialogue
	r       *rand.Rand
	when    string
	entries []*filteredEntry
	least   [2]int // a group wants the entries from this n on
	results int
}

// settle does to the model what filters and DELETEACKED do.
func (x *filterRun) settle() {
	for _, e := range x.entries {
		for g, name := range termGroups {
			if e.in[g] == termUnread && e.n < x.least[g] {
				e.in[g], e.events = termDone, append(e.events, "filtered "+name+" ")
			}
		}
		if !e.gone && e.in == [2]int{termDone, termDone} {
			e.gone, e.events = true, append(e.events, "deleted  ")
		}
	}
}

func (x *filterRun) ids(keep func(*filteredEntry) bool) (ids []string) {
	for _, e := range x.entries {
		if !e.gone && keep(e) {
			ids = append(ids, e.id)
		}
	}
	return ids
}

func (x *filterRun) want(line string, got, want any) {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		x.t.Fatalf("%s: %s: got %v, want %v", x.when, line, got, want)
	}
}

func (x *filterRun) step() {
	g, consumer := x.r.IntN(2), oneOf(x.r, "a", "b")
	switch n := x.r.IntN(12); {
	case n < 4 || len(x.entries) == 0:
		e := &filteredEntry{n: x.r.IntN(10), events: []string{"added  "}}
		e.id = strings.Trim(x.do(fmt.Sprint("XADD s * n ", e.n)), `"`)
		x.entries = append(x.entries, e)
	case n == 4:
		x.least[g] = oneOf(x.r, 0, 3, 7)
		x.do(fmt.Sprintf("XGROUP CFGSET s %s FILTER %s",
			termGroups[g], map[bool]string{true: "default", false: fmt.Sprint(".n>=", x.least[g])}[x.least[g] == 0]))
	case n < 7:
		var want []string
		for _, e := range x.entries {
			if e.in[g] == termUnread && len(want) < 2 {
				want, e.in[g], e.holder[g] = append(want, e.id), termHeld, consumer
				e.events = append(e.events, "delivered "+termGroups[g]+" "+consumer)
			}
		}
		x.want("XREADGROUP", idsIn(x.do("XREADGROUP GROUP "+termGroups[g]+" "+consumer+" COUNT 2 STREAMS s >")), want)
	default:
		held := slices.DeleteFunc(slices.Clone(x.entries), func(e *filteredEntry) bool { return e.in[g] != termHeld })
		e := oneOf(x.r, append(held, oneOf(x.r, x.entries...))...)
		holds := e.in[g] == termHeld && e.holder[g] == consumer
		x.want("XACKADD", x.do(fmt.Sprintf("XACKADD s %s %s %s out * of %[3]s", termGroups[g], consumer, e.id)) != "$-1", holds)
		if holds {
			e.in[g], e.events, x.results = termDone, append(e.events, "acked "+termGroups[g]+" "+consumer), x.results+1
		}
	}
}

var (
	lags      = regexp.MustCompile(`"lag", :(\d+)`)
	traceRows = regexp.MustCompile(`\*5\[:[1-9]\d*, "([a-z-]+)", "(\w*)", "(\w*)"`)
)

func (x *filterRun) compare() {
	x.want("XRANGE", idsIn(x.do("XRANGE s - +")), x.ids(func(*filteredEntry) bool { return true }))
	x.want("XRANGE FILTER", idsIn(x.do("XRANGE s - + FILTER .n%2==1")), x.ids(func(e *filteredEntry) bool { return e.n%2 == 1 }))
	x.want("XLEN out", x.do("XLEN out"), fmt.Sprint(":", x.results))
	for g, m := range lags.FindAllStringSubmatch(x.do("XINFO GROUPS s"), -1) {
		if x.least[g] > 0 {
			x.want("lag", m[1], len(x.ids(func(e *filteredEntry) bool { return e.in[g] == termUnread })))
		}
	}
	e := oneOf(x.r, x.entries...)
	var events []string
	for _, m := range traceRows.FindAllStringSubmatch(x.do("XTRACE s "+e.id), -1) {
		events = append(events, strings.Join(m[1:], " "))
	}
	x.want("XTRACE "+e.id, events, e.events)
}

// TestFilterModel: groups with filters, XACKADD and the history behave as in a naive model.
func TestFilterModel(t *testing.T) {
	for seed := range uint64(suite.Scale(4, 20, 60)) {
		x := filterRun{dialogue: newRealDialogue(t), r: rand.New(rand.NewPCG(seed, 4))}
		indexGroups(t, seed%4 < 2)
		options := oneOf(x.r, "", " VISIBILITY 1h", " KEYFIELD n KEYPENDING 1000")
		x.run([][2]string{
			{`XGROUP CREATE s g 0 MKSTREAM` + options},
			{`XGROUP CREATE s h 0` + options},
			{`XCFGSET s DELETEACKED yes TRACE 1d`},
		})
		for step := range 300 {
			x.when = fmt.Sprintf("seed %d, step %d", seed, step)
			x.step()
			x.catchUp()
			x.settle()
			x.compare()
			if step%25 == 0 {
				x.sleep(1)
				x.restore()
			}
		}
	}
}

// divided carries out a command in pieces, and calls between after each. It returns the reply and
// the number of pieces.
func (d *dialogue) divided(line string, between func()) (reply string, pieces int) {
	p := d.m.InPieces(parseLine(d.t, line))
	if p == nil {
		d.t.Fatalf("%s is not divided", line)
	}
	for op := p.Next(d.m, d.nowMS); op != nil; op = p.Next(d.m, d.nowMS) {
		d.w = (resp.Writer{})
		op.AtMS = d.nowMS
		if op.Kind.Writes() {
			d.apply(op)
		} else {
			d.res = d.m.Query(op, &d.w, d.nowMS)
		}
		p.Took(d.m, &d.w, d.res)
		if !p.Over() {
			between()
		}
		pieces++
	}
	var w resp.Writer
	if p.Answer(&w)&Empty != 0 {
		return "*-1", pieces
	}
	reply, _ = render(w.Buf)
	return reply, pieces
}

// TestLongSearches: a search goes on in pieces, and shows the stream as it was at its start. A read
// that has found nothing also examines what was added meanwhile. A group does not answer null
// while its filter has entries to examine.
func TestLongSearches(t *testing.T) {
	for _, c := range []struct{ line, between, want string }{
		{`XRANGE s - + FILTER .k%9000==1`, `XTRIM s MAXLEN 0`, `*2[…"1"]], …"9001"]]]`},
		{`XREVRANGE s + - COUNT 1 FILTER .k<2`, `DEL s`, `*1[…"1"]]]`},
		{`XREAD FILTER .k==9999 STREAMS none s 0 0`, `XADD s * k 9999`, `*1[*2["s", *1[…"9999"]]]]]`},
		{`XREAD FILTER .k<5 STREAMS s +`, `XLEN s`, `*1[*2["s", *1[…"4"]]]]]`},
		{`XREAD COUNT 1 FILTER .k=='new' STREAMS s 0`, `XADD s * k new`, `*1[*2["s", *1[…"new"]]]]]`},
		{`XREAD FILTER .k=='none' STREAMS s 0`, `XADD s * k new`, `*-1`},
		{`XREADGROUP GROUP g c COUNT 1 STREAMS s >`, `XLEN s`, `*1[*2["s", *1[…"9998"]]]]]`},
	} {
		d := newRealDialogue(t)
		d.addKeyed(10_000, func(i int) string { return fmt.Sprint(i) })
		d.do(`XGROUP CREATE s g 0 FILTER .k==9998`)
		if got, pieces := d.divided(c.line, func() { d.do(c.between) }); !matches(got, c.want) || pieces < 3 {
			t.Errorf("%s in %d pieces:\n got %.300s\nwant %s", c.line, pieces, got, c.want)
		}
	}
}

// TestFilterWorksThroughBacklog: the lag falls without any reader.
func TestFilterWorksThroughBacklog(t *testing.T) {
	d := newRealDialogue(t)
	d.addKeyed(5000, func(i int) string { return fmt.Sprint(i) })
	d.run([][2]string{
		{`XCFGSET s DELETEACKED yes`},
		{`XGROUP CREATE s g 0 FILTER .k%1000==7`},
		{`SLEEP 100`},
		{`XINFO GROUPS s`, `…"lag", :5]]`},
		{`XLEN s`, `:5`},
		{`XCFGGET s`, `…"filtered", :4995,…`},
	})
}

// TestLeaseEndsBeforeItsOp: XACKADD refuses after VISIBILITY, even if StreamDue has not come yet.
func TestLeaseEndsBeforeItsOp(t *testing.T) {
	d := newRealDialogue(t)
	d.run([][2]string{{`XADD s 1-0 f v`}, {`XADD s 2-0 f v`}, {`XGROUP CREATE s g 0 VISIBILITY 1s`}, {`XREADGROUP GROUP g c STREAMS s >`}})
	d.nowMS += 999
	d.run([][2]string{{`XACKADD s g c 1-0 out 1-0 f v`, `"1-0"`}})
	d.nowMS++
	d.run([][2]string{{`XACKADD s g c 2-0 out 2-0 f v`, `$-1`}, {`XLEN out`, `:1`}})
}

// TestHistoryEnds: events leave after TRACE, and their memory with them.
func TestHistoryEnds(t *testing.T) {
	newRealDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1s MAXDELIVER 1`},
		{`XCFGSET s TRACE 1m`},
		{`XADD s TTL 2s 1-0 f v`},
		{`XREADGROUP GROUP g c STREAMS s >`},
		{`SLEEP 59999`},
		{
			`XTRACE s 1-0`,
			`*7[*5[:1830297600000, "added", …"delivered", …*5[:1830297601000, "timeout", "g", "c", ` +
				`:1], …"dead-letter", …*5[:1830297602000, "expired", …"deleted", …"moved-to", …`,
		},
		{`SLEEP 2001`},
		{`XTRACE s 1-0`, `*2[*5[:1830297601000, "dead-letter", …"moved-to", …`},
		{`XCFGGET s`, `…"trace-since", :1830297602001, "trace-bytes", :0, "bytes-memory", …]`},
	})
}
