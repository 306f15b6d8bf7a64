package machine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// realTimeMS is a time whose ids count as times: the start of 2028 in UTC.
const realTimeMS = 1_830_297_600_000

func newRealDialogue(t testing.TB) *dialogue {
	d := newDialogue(t)
	d.nowMS = realTimeMS
	return d
}

// TestStreamTTL: the TTL of a stream also holds for the entries that it already has, and for ids
// that are no times. An entry's own TTL wins.
func TestStreamTTL(t *testing.T) {
	newRealDialogue(t).run([][2]string{
		{`XADD s 5-0 before option`},
		{`XADD s * f old`},
		{`XADD s TTL 0 * f never`},
		{`XADD s TTL 1m * f longer`},
		{`SLEEP 900`},
		{`XCFGSET s TTL 1s`},
		{`XADD s 99999999999999-0 f ahead`},
		{`XTRACE s 99999999999999-0`, `…*5[:1830297601900, "expires", "", "", :0]]`},
		{`SLEEP 99`},
		{`XLEN s`, `:5`},
		{`SLEEP 1`},
		{`XLEN s`, `:4`},
		{`SLEEP 900`},
		{`XLEN s`, `:3`},
		{`SLEEP 60000`},
		{`XRANGE s - +`, `*2[*2["5-0", …"never"]]]`},
	})
}

// TestExpiredBeforeItsOp: a reader gets no expired entry even if StreamDue has not come yet.
func TestExpiredBeforeItsOp(t *testing.T) {
	for _, line := range []string{
		`XREADGROUP GROUP g c CLAIM 0 STREAMS s >`,
		`XREADGROUP GROUP g c STREAMS s 0`,
		`XCLAIM s g d 0 1-0`,
		`XAUTOCLAIM s g d 0 0`,
	} {
		d := newRealDialogue(t)
		d.run([][2]string{
			{`XADD s TTL 1s 1-0 f secret`},
			{`XGROUP CREATE s g 0`},
			{`XREADGROUP GROUP g c STREAMS s >`},
			{`XADD s TTL 1s 2-0 f secret`},
		})
		d.nowMS += 1000
		if got := d.do(line); strings.Contains(got, "secret") {
			t.Errorf("%s answers %s", line, got)
		}
	}
}

// TestExpiryEvents: all that leaves by a rule raises an event.
func TestExpiryEvents(t *testing.T) {
	d := newRealDialogue(t)
	d.run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM EXPIRED DLQ`},
		{`XADD s UNIQUE a * f v`},
		{`XSCHEDULE SET s tick EVERY 1s OVERLAP no * f v`},
	})
	for _, c := range [][2]string{{`XADD s UNIQUE a * f v`, "xdeduplicated"}, {`XADD s TTL 5ms UNIQUE a REPLACE * f v`, "xreplaced"}} {
		d.do(c[0])
		if !slices.Contains(d.heard, "t:"+c[1]+" s") {
			t.Errorf("%s: heard %q", c[0], d.heard)
		}
	}
	d.sleep(2000)
	for _, event := range []string{"xexpired", "xdeadletter", "xschedule-missed"} {
		if !slices.Contains(d.heard, "t:"+event+" s") {
			t.Errorf("no %s in %q", event, d.heard)
		}
	}
}

// TestExpiryInPieces: one StreamDue expires a bounded number of entries, fewer with many groups.
func TestExpiryInPieces(t *testing.T) {
	for numGroups, want := range map[int]string{0: ":900", 18: ":990"} {
		d := newRealDialogue(t)
		for i := range numGroups {
			d.do(fmt.Sprintf("XGROUP CREATE s g%d 0 MKSTREAM", i))
		}
		for range 1000 {
			d.do(`XADD s TTL 1s * f v`)
		}
		d.apply(&Op{Logged: Logged{Kind: StreamDue, Key: []byte("s"), AtMS: d.nowMS + 1000, N: [4]int64{100}}})
		d.run([][2]string{{`XLEN s`, want}})
	}
}

// TestReadersWaitForExpiry: a blocked reader is not served before many entries have expired in
// pieces, and is woken then.
func TestReadersWaitForExpiry(t *testing.T) {
	d := newRealDialogue(t)
	for range 15 {
		d.do(`XADD s TTL 1s * f v`)
	}
	d.run([][2]string{{`XADD s * f stays`}, {`XGROUP CREATE s g 0`}})
	d.nowMS += 1000
	for _, want := range []bool{false, true} {
		d.apply(&Op{Logged: Logged{Kind: StreamDue, Key: []byte("s"), AtMS: d.nowMS, N: [4]int64{10}}})
		if d.m.Servable(parseLine(t, `XREADGROUP GROUP g c STREAMS s >`), d.nowMS) != want || slices.Contains(d.heard, "ready s") != want {
			t.Errorf("served or woken, want %v: heard %q", want, d.heard)
		}
	}
}

// TestTermsAllocations: entries with a TTL and a name go through a queue without allocations.
func TestTermsAllocations(t *testing.T) {
	d := &dialogue{t: t, m: New(1), nowMS: realTimeMS}
	d.do(`XGROUP CREATE s g 0 MKSTREAM`)
	ops := []*Op{
		parseLine(t, `XADD s TTL 1h UNIQUE a * f v`),
		parseLine(t, `XADD s TTL 1h UNIQUE a REPLACE * f v`),
		parseLine(t, `XREADGROUP GROUP g c NOACK STREAMS s >`),
	}
	if n := testing.AllocsPerRun(2000, func() {
		for _, op := range ops {
			op.AtMS = d.nowMS
			d.m.Apply(op, nil)
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func randomTermsLine(r *rand.Rand, ids []string) string {
	if r.IntN(2) == 0 {
		return randomFlowLine(r, ids)
	}
	add := "XADD s " + oneOf(r, "", "TTL 3ms", "TTL 40ms", "TTL 0") + oneOf(r, "", "", " DELAY 5ms") +
		oneOf(r, "", " UNIQUE a", " UNIQUE b REPLACE") + " * k " + oneOf(r, "1", "2")
	return oneOf(r, add, add, add, add, add, add,
		"XCFGSET s "+oneOf(r, "TTL 10ms", "TTL 50ms", "TTL default", "UNIQUEFIELD k", "UNIQUEFIELD default", "UNIQUEMODE REPLACE"),
		"XGROUP CFGSET s "+oneOf(r, "g", "h")+" EXPIRED "+oneOf(r, "DLQ", "default"),
		oneOf(r, "SET {s}:dead text", "DEL {s}:dead", "DEL {s}:dead", "XGROUP DESTROY s h", "XGROUP CREATE s h 0", "XGROUP CREATE s h 0"),
		"XDELAY s "+ids[max(len(ids)-2, 0)]+oneOf(r, " 0", " 20ms"),
		"XSCHEDULE "+oneOf(r, "SET s a EVERY 10ms * k 1", "SET s a EVERY 20ms OVERLAP no * k 2", "DEL s a", "RUN s a", "LIST s"),
	)
}

// TestDelayKeepsTTL: the TTL of a delayed entry counts from its new due time.
func TestDelayKeepsTTL(t *testing.T) {
	d := newRealDialogue(t)
	id := strings.Trim(d.do(`XADD s TTL 50ms DELAY 10ms * a b`), `"`)
	d.run([][2]string{
		{`XDELAY s ` + id + ` 100ms`}, {`SLEEP 99`}, {`XLEN s`, `:0`},
		{`SLEEP 50`}, {`XLEN s`, `:1`}, {`SLEEP 2`}, {`XLEN s`, `:0`},
	})
}

// TestTermsAnyCommand: whatever commands come, a replica has the same state, no reader gets an
// expired entry, and an expired entry stays only while it is pending.
func TestTermsAnyCommand(t *testing.T) {
	for seed := range uint64(suite.Scale(2, 12, 40)) {
		r, ids := rand.New(rand.NewPCG(seed, 30)), []string{"1-0"}
		d, twin := newRealDialogue(t), newRealDialogue(t)
		d.run([][2]string{{`XGROUP CREATE s g 0 MKSTREAM BACKOFF 5ms`}, {`XGROUP CREATE s h 0`}})
		for step := range 400 {
			line := randomTermsLine(r, ids)
			indexGroups(t, seed%2 == 0)
			d.sleep(oneOf[int64](r, 0, 0, 0, 1, 15))
			d.catchUp()
			got := idsIn(d.do(line))
			when := fmt.Sprintf("seed %d, step %d: %s", seed, step, line)
			d.catchUp()
			checkExpired(t, d, when, got, strings.HasSuffix(line, ">") || strings.Contains(line, "CLAIM"))
			ids = append(append(ids[max(len(ids)-20, 0):], got...), idsIn(d.do(`XDELAYED s COUNT 1`)+d.do(`XREVRANGE s + - COUNT 1`))...)
			indexGroups(t, seed%4 < 2)
			twin.follow(d, when)
			twin.tryOut(randomTermsLine(r, ids))
			if step%5 == 0 {
				twin.restore()
			}
			if n := twin.m.NumSchedules(); n != d.m.StreamAt(0, []byte("s")).Stream.NumSchedules() {
				t.Fatalf("%s: %d schedules are counted", when, n)
			}
		}
	}
}

func checkExpired(t *testing.T, d *dialogue, when string, answered []string, delivered bool) {
	t.Helper()
	o := d.m.StreamAt(0, []byte("s"))
	unread := map[*groups.Group]int64{}
	for c := o.Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
		id, expired := c.ID(), o.Stream.IsExpired(c.ID())
		ms, own := o.Stream.Deadline(id)
		if own && ms <= d.nowMS || expired && (!o.Groups.Pending(id) || delivered && slices.Contains(answered, id.String())) {
			t.Fatalf("%s: %v has expired", when, id)
		}
		o.Groups.Ascend(func(g *groups.Group) bool {
			if !expired && g.Unread(id) {
				unread[g]++
			}
			return true
		})
	}
	o.Groups.Ascend(func(g *groups.Group) bool {
		if lag, _ := g.Lag(o.Stream); o.Stream.Thinned() && lag != unread[g] {
			t.Fatalf("%s: the lag of %s is %d, and %d entries are unread", when, g.Name(), lag, unread[g])
		}
		return true
	})
	if err := o.Groups.Check(); err != nil {
		t.Fatalf("%s: %v", when, err)
	}
}
