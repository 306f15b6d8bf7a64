package machine_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/tests/suite"
)

// observed is a machine that takes commands, and whose figures a test reads.
type observed struct {
	t     *testing.T
	m     *machine.Machine
	table *command.Table
	nowMS int64
}

func newObserved(t *testing.T) *observed {
	return &observed{t, machine.New(1), command.NewTable(), 1_700_000_000_000}
}

// do runs commands that are separated by semicolons, and returns the last reply.
func (x *observed) do(format string, values ...any) (reply resp.Value) {
	x.t.Helper()
	for line := range bytes.SplitSeq(fmt.Appendf(nil, format, values...), []byte(";")) {
		var op machine.Op
		var w resp.Writer
		spec, err := x.table.Find(bytes.Fields(line))
		if err == nil {
			_, err = spec.Parse(bytes.Fields(line), &op)
		}
		if err != nil {
			x.t.Fatalf("%s: %v", line, err)
		}
		op.AtMS = x.nowMS
		op.Known = machine.NewestLevel
		if spec.Flags&command.Write != 0 {
			x.m.Apply(&op, &w)
		} else {
			x.m.Query(&op, &w, x.nowMS)
		}
		if len(w.Buf) == 0 {
			continue // a read has found nothing
		}
		reply, err = resp.NewReader(bytes.NewReader(w.Buf)).Read()
		if err != nil || reply.Err() != nil {
			x.t.Fatalf("%s: %s, %v", line, reply, err)
		}
	}
	return reply
}

func (x *observed) totals() machine.StreamTotals {
	var v streams.Overview
	cursor := v.Step(x.m, 0, 0, 100, x.nowMS)
	for cursor != 0 {
		cursor = v.Step(x.m, 0, cursor, 100, x.nowMS)
	}
	return v.Totals()
}

// TestTotalsAgreeWithGroups: sketches and remembered summaries give the same totals as a look at
// each group, while only time passes.
func TestTotalsAgreeWithGroups(t *testing.T) {
	suite.Long(t, "it compares hundreds of queues many times")
	const keys = 300
	x := newObserved(t)
	r := rand.New(rand.NewPCG(1, 2))
	x.do("XPOLICY SET p MATCH *77 PAUSED yes")
	for x.m.RollingOut() {
		x.m.RollOut(keys)
	}
	for key := range keys {
		id := x.nowMS + []int64{0, 0, -400_000, 600_000}[r.IntN(4)]
		x.do("XADD %d %d-0 f v; XADD %[1]d %[3]d-0 f v", key, id, id+20_000)
		for g := range r.IntN(6) {
			x.do("XGROUP CREATE %d %d 0 VISIBILITY 1d", key, g)
			if n := r.IntN(3); n > 0 {
				x.do("XREADGROUP GROUP %d c COUNT %d %s STREAMS %d >", g, n, []string{"", "NOACK"}[r.IntN(2)], key)
			}
			if r.IntN(4) == 0 {
				x.do("XNACK %d %d FAIL IDS 1 %d-0 DELAY 1m", key, g, id)
			}
		}
	}
	for range 95 {
		var want machine.StreamTotals
		for key := range keys {
			f, _ := streams.Measure(x.m, 0, fmt.Sprint(key), 10, x.nowMS)
			want.Add(&machine.StreamTotals{Streams: 1, Entries: f.Entries})
			for _, g := range f.Groups {
				want.Add(totalsOfGroup(&g))
			}
		}
		if got := x.totals(); got != want {
			t.Fatalf("at %d:\n got %+v\nwant %+v", x.nowMS, got, want)
		}
		x.nowMS += 10_000
	}
}

func totalsOfGroup(g *streams.GroupFigures) *machine.StreamTotals {
	t := &machine.StreamTotals{Groups: 1, Pending: g.Pending, Lag: g.Unread, Ready: g.Ready}
	if g.ReadyAgeMS >= 300_000 || g.Consumers == 0 && g.ReadyAgeMS >= 10_000 {
		t.Stalled = 1
	}
	for i, trouble := range streams.Troubles {
		if g.Has[i] && (trouble == "late" || trouble == "no-consumers") {
			t.Late = 1
		}
	}
	if g.Paused {
		t.Paused = 1
	}
	return t
}

func TestManyDueRetriesCostLittle(t *testing.T) {
	const entries = 5000
	x := newObserved(t)
	x.do("XGROUP CREATE s g 0 MKSTREAM RETRY yes")
	for id := 1; id <= entries; id++ {
		x.do("XADD s %d f v; XREADGROUP GROUP g c STREAMS s >; XNACK s g FAIL IDS 1 %[1]d DELAY %[1]ds", id)
	}
	beganMS := x.nowMS
	for _, due := range []int64{0, 1, 1000, entries} {
		x.nowMS = beganMS + due*1000
		before := x.m.Spent()
		got := x.totals().Ready
		if steps := x.m.Spent() - before; got != due || steps > 1100 {
			t.Errorf("%d of %d are ready, in %d steps", got, due, steps)
		}
	}
}

// TestFinishedAgreesWithDeleteAcked plays each case on ten entries, with and without the option.
func TestFinishedAgreesWithDeleteAcked(t *testing.T) {
	const read = "XGROUP CREATE s g 0 RETRY yes; XREADGROUP GROUP g c COUNT 6 STREAMS s >; XACK s g 2 3 5"
	for commands, want := range map[string]int64{
		"XGROUP CREATE s g 4 RETRY yes; XREADGROUP GROUP g c NOACK STREAMS s >": 6,
		"XLEN s":              0,
		"XGROUP CREATE s g 0": 0,
		read:                  3,
		read + "; XDEL s 2 9": 2,
		read + "; XNACK s g FATAL IDS 1 1; XNACK s g FAIL IDS 1 4":             4,
		"XGROUP CREATE s h 0;" + read:                                          0,
		read + "; XGROUP CREATE s h 0; XREADGROUP GROUP h c NOACK STREAMS s >": 3,
		"XGROUP CREATE s g 0 FILTER .n>7; XREADGROUP GROUP g c STREAMS s >":    7,
	} {
		kept, deleted := newObserved(t), newObserved(t)
		deleted.do("XPOLICY SET p MATCH s DELETEACKED yes")
		for _, x := range []*observed{kept, deleted} {
			for id := 1; id <= 10; id++ {
				x.do("XADD s %d n %[1]d", id)
			}
			x.do("%s", commands)
		}
		row := kept.do("XQUEUES MATCH s").String()
		gone := kept.totals().Entries - deleted.totals().Entries
		if gone != want || !strings.Contains(row, fmt.Sprintf(`"finished", :%d,`, want)) {
			t.Errorf("%s: want %d; DELETEACKED deletes %d: %s", commands, want, gone, row)
		}
	}
}

func TestSampleOfFinishedEntries(t *testing.T) {
	type some struct{ streams, valueBytes int }
	for name, shape := range map[string][]some{
		"one large stream among small ones": {{1, 4 << 20}, {5000, 10}},
		"large streams":                     {{1000, 3000}, {10, 100_000}},
		"packed streams":                    {{5000, 400}},
	} {
		x := newObserved(t)
		var want int64
		for i, s := range shape {
			for k := range s.streams {
				key := fmt.Sprint(i, ":", k)
				x.do("XADD %s 1 f %s; XADD %[1]s 2 f %[2]s", key, strings.Repeat("v", s.valueBytes))
				x.do("XGROUP CREATE %s g 0; XREADGROUP GROUP g c COUNT 1 NOACK STREAMS %[1]s >", key)
				want += int64(s.valueBytes)
			}
		}
		var f streams.FinishedMemory
		before := x.m.Spent()
		f.Sample(x.m, 128, x.nowMS)
		steps := x.m.Spent() - before
		if f.Bytes < want*9/10 || f.Bytes > want*11/10 || f.UnlimitedBytes != f.Bytes || steps > 2000 {
			t.Errorf("%s: %+v in %d steps, want about %d bytes", name, f, steps, want)
		}
	}
}
