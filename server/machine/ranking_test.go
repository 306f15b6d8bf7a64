package machine

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// In these tests, few keys are enough for summaries.
func init() { rangeKeys = 4 }

// adder is a Ranker that only adds up.
type adder struct{}

func (adder) Wants(*Rank) bool { return false }

func (adder) Rate(o *Object, into *Summary) {
	into.Totals.Add(&StreamTotals{Streams: 1, Entries: o.Stream.Len(), Delayed: o.Stream.NumDelayed()})
	o.Groups.Ascend(func(g *groups.Group) bool {
		into.Totals.Add(&StreamTotals{Groups: 1, Pending: g.NumPending(), Lag: g.NumUnread(o.Stream)})
		return true
	})
}

func (adder) RateSketch(_ string, s *Sketch, into *Summary) bool {
	into.Totals.Add(&StreamTotals{Streams: 1, Entries: s.Entries, Groups: s.Groups, Pending: s.Pending, Lag: s.Lag})
	return true
}

// addUp walks a database in the smallest steps, and calls between after each.
func addUp(m *Machine, db int, nowMS int64, between func()) StreamTotals {
	var r Ranking
	for cursor := uint64(0); ; between() {
		m.AsOf(nowMS)
		cursor = r.Step(m, db, Question{Pattern: "*"}, adder{}, cursor, 1)
		if cursor == 0 {
			return r.Totals
		}
	}
}

// queueRow is a row of XQUEUES, with the figures that order it.
type queueRow struct {
	text, key, group       string
	trouble, left, delayed int64
}

func askQueues(t *testing.T, m *Machine, db int, nowMS int64, pattern string, count int64, flags Flags) (rows []queueRow) {
	var w resp.Writer
	op := on(XQueues, "", pattern).with(flags, 0, count).in(db)
	m.Query(&op, &w, nowMS)
	reply, err := resp.NewClient(bytes.NewBuffer(w.Buf)).Read()
	if err != nil {
		t.Fatal(err)
	}
	troubles := []string{"", "paused", "late", "no-consumers", "dead-letters", "dead-letters-waiting", "on-hold"}
	for _, v := range reply.Elems {
		text := func(i int) string { return string(v.Elems[2*i+1].Text) }
		number := func(i int) int64 { n, _ := v.Elems[2*i+1].Int(); return n }
		row := queueRow{text: v.String(), key: text(0), group: text(1), trouble: int64(slices.Index(troubles, text(9))), delayed: number(5)}
		if string(v.Elems[24].Text) == "warning" { // a warning ranks like the least trouble
			row.trouble = max(row.trouble, 1)
		}
		if !v.Elems[3].IsNull() {
			row.left = number(2) + number(3) + number(4) + number(6)
		}
		rows = append(rows, row)
	}
	return rows
}

// checkRanking compares totals with a count, and the lists with COUNT with the list of all queues.
func checkRanking(t *testing.T, m *Machine, db int, nowMS int64, pattern string, count int) {
	t.Helper()
	var counted Summary
	totals, queues := addUp(m, db, nowMS, func() {}), 0
	m.dbs[db].keys.each(func(o *Object) {
		o.home = m.dbs[db]
		if o.kind == TypeStream && m.live(o) {
			adder{}.Rate(o, &counted)
			if resp.Match([]byte(pattern), []byte(o.key)) {
				queues += max(o.Groups.Len(), 1)
			}
		}
	})
	orders, lists := []Flags{QueuesTrouble, 0, QueuesDelayed}, [][]queueRow(nil)
	for _, flags := range orders { // first, because the whole list makes all streams catch up
		lists = append(lists, askQueues(t, m, db, nowMS, pattern, int64(count), flags))
	}
	all := askQueues(t, m, db, nowMS, pattern, 0, 0)
	if totals != counted.Totals || len(all) != queues {
		t.Fatalf("got %+v and %d queues, counted %+v and %d", totals, len(all), counted.Totals, queues)
	}
	for i, flags := range orders {
		first := func(r queueRow) int64 { return []int64{r.trouble, 0, r.delayed}[i] }
		all = slices.DeleteFunc(all, func(r queueRow) bool { return flags == QueuesDelayed && r.delayed == 0 })
		slices.SortFunc(all, func(a, b queueRow) int {
			return cmp.Or(cmp.Compare(first(b), first(a)), cmp.Compare(b.left, a.left), cmp.Compare(b.delayed, a.delayed),
				cmp.Compare(a.key, b.key), cmp.Compare(a.group, b.group))
		})
		if want := all[:min(count, len(all))]; !slices.Equal(lists[i], want) {
			t.Fatalf("order %d:\n got %v\nwant %v", i, lists[i], want)
		}
	}
}

// TestRankingAfterAnyOp: summaries follow ops on keys and databases, during a walk and in a
// savepoint too.
func TestRankingAfterAnyOp(t *testing.T) {
	for seed := range uint64(suite.Pick(2, 10)) {
		x, gen := newWorld(t), newRandomOps(seed)
		change := func() { x.do(gen.next()) }
		check := func() {
			for db := range x.m.dbs {
				checkRanking(t, x.m, db, x.nowMS, "*", 2)
			}
		}
		for round := range 100 {
			for i := x.m.Len(0); i < 30; i++ {
				x.addEntry(fmt.Sprint("idle", round, i), 1)
			}
			x.m.Savepoint()
			addUp(x.m, 0, x.nowMS, change)
			check()
			x.m.Rollback()
			addUp(x.m, 0, x.nowMS, change)
			check()
		}
	}
}

func randomQueueLine(r *rand.Rand, id string) string {
	return strings.NewReplacer("$k", fmt.Sprint("q", r.IntN(70)), "$g", oneOf(r, "g", "g", "h"), "$id", id).Replace(oneOf(r,
		"XADD $k * k 1", "XADD $k * k 2", "XGROUP CREATE $k $g 0 MKSTREAM", "XREADGROUP GROUP $g c COUNT 1 STREAMS $k >",
		"XREADGROUP GROUP $g c NOACK STREAMS $k >", "XLEN $k",
		oneOf(r, "XADD $k DELAY 1h * k 1", "XADD $k TTL 20s * k 1", "XTRIM $k MAXLEN 1", "XTRIM {$k}:dead MAXLEN 0",
			"XGROUP DELCONSUMER $k $g c", "XGROUP DESTROY $k $g", "XSETID $k $id ENTRIESADDED 1000",
			"XGROUP CFGSET $k $g "+oneOf(r, "PAUSED yes", "VISIBILITY 5s MAXDELIVER 1", "KEYFIELD k KEYORDER yes"),
			"XPOLICY SET p MATCH q*1 "+oneOf(r, "PAUSED yes", "VISIBILITY 5s MAXDELIVER 1"), "XPOLICY DEL p")))
}

// TestRankingAsTimePasses: queues at rest become late, expire, get policies, are put on hold, and
// come back from snapshots.
func TestRankingAsTimePasses(t *testing.T) {
	for seed := range uint64(suite.Pick(1, 5)) {
		r, d := rand.New(rand.NewPCG(seed, 7)), newDialogue(t)
		d.nowMS = 1_700_000_000_000
		for step := range 120 {
			for range r.IntN(20) {
				d.do(randomQueueLine(r, fmt.Sprint(d.nowMS, "-99")))
			}
			key := fmt.Sprint("q", r.IntN(70))
			switch step % 10 {
			case 0:
				op := on(ExpireAt, key).with(0, d.nowMS+30_000)
				op.AtMS = d.nowMS
				d.apply(&op)
			case 5:
				d.m.SetHolds([]Hold{{Key: key}})
			}
			pattern, count := oneOf(r, "*", "*", "q*1"), oneOf(r, 1, 3, 10, 30)
			checkRanking(t, d.m, 0, d.nowMS, pattern, count)
			d.m.SetHolds(nil)
			checkRanking(t, d.m, 0, d.nowMS+oneOf[int64](r, 10_000, 300_000), pattern, count)
			d.sleep(oneOf[int64](r, 0, 1, 900, 4000, 20_000))
			d.m.RollOut(r.IntN(200))
			if step%10 == 9 {
				d.do("XPOLICY DEL p") // without policies, a snapshot's streams stay packed
				m := New(1)
				if err := m.Restore(bytes.NewReader(snapshot(t, d.m))); err != nil {
					t.Fatal(err)
				}
				checkRanking(t, m, 0, d.nowMS, "*", count)
			}
		}
	}
}

func TestSketchTakesNoMemory(t *testing.T) {
	if size := unsafe.Sizeof(packedKey{}); size > 24 {
		t.Errorf("a packed key takes %d bytes", size)
	}
}

// TestRepeatedPieceListsQueuesOnce cuts off a piece, as the read of an entry on disk may do.
func TestRepeatedPieceListsQueuesOnce(t *testing.T) {
	x := newWorld(t)
	for i := range 40 {
		x.addEntry(fmt.Sprint("s", i), 1)
	}
	op, asked := on(XQueues, "", "*").with(0, 0, 100), 0
	x.m.MayRead = func([]byte) bool {
		asked++
		if asked == 30 {
			panic("cut off")
		}
		return true
	}
	p := x.m.InPieces(&op)
	for piece := p.Next(x.m, x.nowMS); piece != nil; piece = p.Next(x.m, x.nowMS) {
		func() {
			defer func() { _ = recover() }()
			var w resp.Writer
			p.Took(x.m, &w, x.m.Query(piece, &w, x.nowMS))
		}()
	}
	var w resp.Writer
	p.Answer(&w)
	if n, _ := w.HeadAt(0); n != 40 {
		t.Errorf("%d queues", n)
	}
}

func TestStartPacksStreamsUnderPolicy(t *testing.T) {
	const streams = 500
	d, m := newDialogue(t), New(1)
	d.do("XPOLICY SET p MATCH s* MAXLEN 10")
	for i := range streams {
		d.do(fmt.Sprintf("XADD s%d * f v", i))
	}
	var b Batch
	if rest, err := b.Decode(d.log, 1); err != nil || len(rest) > 0 {
		t.Fatal(len(rest), err)
	}
	if _, err := m.ReplayBatch(&b); err != nil {
		t.Fatal(err)
	}
	if each := m.SizeBytes() / streams; each > 200 {
		t.Errorf("%d bytes for each stream", each)
	}
}
