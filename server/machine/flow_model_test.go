package machine

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// flowModel is a group with options for order, turns, limits and rates, in the most naive way. Its
// entries have the ids 1-0, 2-0, and so on.
type flowModel struct {
	field                  string
	order, turns, paused   bool
	keyPending, maxPending int
	rate, keyRate          int // deliveries in modelRateMS
	singleMS, visibilityMS int64

	nowMS     int64
	entries   []*flowEntry
	delivered []flowDelivery
	turnOf    map[string]flowTurn
	ticks     int
	served    int
	active    string
	seenMS    int64 // when the active consumer last asked
}

const (
	modelRateMS     = 50
	modelBackoffMS  = 20
	modelMaxDeliver = 3
	modelNoKey      = "(none)"
)

type flowEntry struct {
	n                   int
	fields              map[string]string
	read, pending, gone bool
	looked              bool
	owner               string
	retry, nacked       bool
	atMS                int64 // time of the delivery, or when the retry is due
	count               int
}

type flowDelivery struct {
	key  string
	atMS int64
}

type flowTurn struct {
	served bool
	tick   int
}

func (e *flowEntry) unread() bool { return !e.read && !e.gone }
func (e *flowEntry) held() bool   { return e.pending && !e.gone && !e.retry && !e.nacked }
func (e *flowEntry) back() bool   { return e.pending && !e.gone && !e.held() }

func (x *flowModel) key(e *flowEntry) string {
	if x.field == "" && x.order {
		return "(all)"
	}
	return cmp.Or(e.fields[x.field], modelNoKey)
}

func (x *flowModel) where(is func(*flowEntry) bool, key string) (found []*flowEntry) {
	for _, e := range x.entries {
		if is(e) && (key == "" || x.key(e) == key) {
			found = append(found, e)
		}
	}
	return found
}

func (x *flowModel) recent(key string) (n int) {
	for _, d := range x.delivered {
		if d.atMS+modelRateMS > x.nowMS && (key == "" || d.key == key) {
			n++
		}
	}
	return n
}

func reached(n, limit int) bool { return limit > 0 && n >= limit }

// nextOf returns the entry of a key that may go now, nil if there is none.
func (x *flowModel) nextOf(key string) *flowEntry {
	held, back := len(x.where((*flowEntry).held, key)), x.where((*flowEntry).back, key)
	if key != modelNoKey {
		if reached(held, x.keyPending) || reached(x.recent(key), x.keyRate) || x.order && held > 0 {
			return nil
		}
		if x.order && len(back) > 0 {
			if back[0].retry && back[0].atMS <= x.nowMS {
				return back[0]
			}
			return nil
		}
	}
	back = slices.DeleteFunc(back, func(e *flowEntry) bool { return !e.retry || e.atMS > x.nowMS })
	if len(back) > 0 {
		return slices.MinFunc(back, byDue)
	}
	if unread := x.where((*flowEntry).unread, key); len(unread) > 0 {
		return unread[0]
	}
	return nil
}

func byDue(a, b *flowEntry) int { return cmp.Or(cmp.Compare(a.atMS, b.atMS), a.n-b.n) }

func falseFirst(a, b bool) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }

// next returns the entry that goes next, nil if there is none.
func (x *flowModel) next() *flowEntry {
	if x.paused || reached(len(x.where((*flowEntry).held, "")), x.maxPending) || reached(x.recent(""), x.rate) {
		return nil
	}
	var may []*flowEntry
	for _, key := range []string{"a", "b", "c", "d", "(all)", modelNoKey} {
		if e := x.nextOf(key); e != nil {
			may = append(may, e)
		}
	}
	if len(may) == 0 {
		return nil
	}
	return slices.MinFunc(may, func(a, b *flowEntry) int {
		ta, tb := x.turnOf[x.key(a)], x.turnOf[x.key(b)]
		switch {
		case x.turns && x.served%10 == 9:
			return ta.tick - tb.tick
		case x.turns:
			return cmp.Or(falseFirst(ta.served, tb.served), ta.tick-tb.tick)
		case a.pending && b.pending:
			return byDue(a, b)
		}
		return cmp.Or(falseFirst(b.pending, a.pending), a.n-b.n)
	})
}

// forgetKeys drops the turns of the keys that have nothing waiting or held.
func (x *flowModel) forgetKeys() {
	for key := range x.turnOf {
		if len(x.where(func(e *flowEntry) bool { return e.looked && e.unread() || e.held() || e.back() }, key)) == 0 {
			delete(x.turnOf, key)
		}
	}
}

func (x *flowModel) serves(consumer string) bool {
	return x.singleMS == 0 || x.active == "" || x.active == consumer || x.seenMS+x.singleMS <= x.nowMS
}

func (x *flowModel) see(consumer string) {
	if consumer == x.active {
		x.seenMS = x.nowMS
	}
}

// handOver makes the entries of the active consumer the first retries.
func (x *flowModel) handOver(counted int) {
	dueMS := x.nowMS
	for _, e := range x.where(func(e *flowEntry) bool { return e.pending && e.retry }, "") {
		dueMS = min(dueMS, e.atMS-1)
	}
	for _, e := range x.where(func(e *flowEntry) bool { return e.pending && e.owner == x.active }, "") {
		e.owner, e.retry, e.atMS, e.count = "", true, dueMS, max(e.count+counted, 0)
	}
}

func (x *flowModel) spent(e *flowEntry) bool { return x.visibilityMS > 0 && e.count >= modelMaxDeliver }

func (x *flowModel) read(consumer string, count int, noAck bool) (ids []string) {
	x.see(consumer)
	if x.paused || !x.serves(consumer) {
		return nil
	}
	if x.singleMS > 0 && x.active != consumer {
		if x.active != "" {
			x.handOver(0)
		}
		x.active, x.seenMS = consumer, x.nowMS
	}
	x.forgetKeys()
	for _, e := range x.where((*flowEntry).unread, "") {
		if _, known := x.turnOf[x.key(e)]; !known {
			x.ticks++
			x.turnOf[x.key(e)] = flowTurn{false, x.ticks}
		}
		e.looked = true
	}
	for e := x.next(); e != nil && len(ids) < count; e = x.next() {
		if e.pending && x.spent(e) {
			e.pending = false
			continue
		}
		x.deliver(e, consumer)
		x.ticks, x.served, e.pending = x.ticks+1, x.served+1, !noAck
		x.turnOf[x.key(e)] = flowTurn{true, x.ticks}
		ids = append(ids, fmt.Sprint(e.n, "-0"))
	}
	return ids
}

func (x *flowModel) deliver(e *flowEntry, consumer string) {
	e.read, e.owner, e.retry, e.nacked, e.atMS, e.count = true, consumer, false, false, x.nowMS, e.count+1
	x.delivered = append(x.delivered, flowDelivery{x.key(e), x.nowMS})
}

func (x *flowModel) fail(e *flowEntry, atMS int64) {
	switch {
	case x.visibilityMS == 0:
		e.nacked, e.retry, e.owner = true, false, ""
	case e.gone || x.spent(e):
		e.pending = false
	default:
		e.retry, e.atMS = true, atMS+modelBackoffMS
	}
}

func (x *flowModel) sleep(ms int64) {
	x.nowMS += ms
	for _, e := range x.entries {
		if e.pending && !e.retry && !e.nacked && x.visibilityMS > 0 && e.atMS+x.visibilityMS <= x.nowMS {
			x.fail(e, e.atMS+x.visibilityMS)
		}
	}
}

// flowRun plays random commands on a machine and on a flowModel.
type flowRun struct {
	*dialogue
	x       *flowModel
	r       *rand.Rand
	changes bool // options change during the run
	lines   []string
}

func (f *flowRun) send(format string, args ...any) string {
	f.lines = append(f.lines, fmt.Sprintf(format, args...))
	reply := f.do(f.lines[len(f.lines)-1])
	if reply[0] == '-' {
		f.fail("%s", reply)
	}
	f.catchUp()
	return reply
}

func (f *flowRun) fail(format string, args ...any) {
	f.t.Helper()
	f.t.Fatalf("%s\n%s", strings.Join(f.lines, "\n"), fmt.Sprintf(format, args...))
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func yesNo(on bool) string { return map[bool]string{true: "yes", false: "no"}[on] }

func (f *flowRun) setOptions() {
	x := f.x
	x.field, x.order, x.paused = oneOf(f.r, "k", "k", "j", ""), f.r.IntN(2) == 0, f.changes && f.r.IntN(6) == 0
	x.keyPending, x.maxPending = oneOf(f.r, 0, 0, 1, 2), oneOf(f.r, 0, 0, 0, 4)
	x.turns = !f.changes && x.field != "" && f.r.IntN(2) == 0
	f.send("XGROUP CFGSET s g KEYFIELD %s KEYORDER %s KEYTURNS %s KEYPENDING %d MAXPENDING %d PAUSED %s",
		cmp.Or(x.field, "default"), yesNo(x.order), yesNo(x.turns), x.keyPending, x.maxPending, yesNo(x.paused))
}

func (f *flowRun) begin() {
	x := f.x
	x.visibilityMS, x.singleMS, x.rate = oneOf[int64](f.r, 0, 100, 100), oneOf[int64](f.r, 0, 0, 0, 60), oneOf(f.r, 0, 0, 5)
	f.send("XGROUP CREATE s g 0 MKSTREAM")
	f.send("XGROUP CFGSET s g SINGLE %dms", x.singleMS)
	if x.visibilityMS > 0 {
		f.send("XGROUP CFGSET s g VISIBILITY %dms BACKOFF %dms MAXDELIVER %d", x.visibilityMS, modelBackoffMS, modelMaxDeliver)
	}
	if x.rate > 0 {
		f.send("XGROUP CFGSET s g RATE %d/%dms", x.rate, modelRateMS)
	}
	if !f.changes && f.r.IntN(3) == 0 {
		x.keyRate = 2
		f.send("XGROUP CFGSET s g KEYRATE %d/%dms", x.keyRate, modelRateMS)
	}
	f.setOptions()
}

var replyIDs = regexp.MustCompile(`\*2\["(\d+-\d+)", \*`)

func idsIn(reply string) (ids []string) {
	for _, m := range replyIDs.FindAllStringSubmatch(reply, -1) {
		ids = append(ids, m[1])
	}
	return ids
}

func (f *flowRun) add() {
	e := &flowEntry{n: len(f.x.entries) + 1, fields: map[string]string{"j": oneOf(f.r, "a", "b")}}
	text := "j " + e.fields["j"]
	if key := oneOf(f.r, "a", "a", "a", "b", "c", "d", ""); key != "" {
		e.fields["k"], text = key, text+" k "+key
	}
	f.x.entries = append(f.x.entries, e)
	f.send("XADD s %d-0 %s", e.n, text)
}

func (f *flowRun) read(consumer string) {
	count, noAck := 1+f.r.IntN(4), oneOf(f.r, "", "", "", "", "", "", "NOACK")
	got := idsIn(f.send("XREADGROUP GROUP g %s COUNT %d %s STREAMS s >", consumer, count, noAck))
	if want := f.x.read(consumer, count, noAck != ""); !slices.Equal(got, want) {
		f.fail("got %v, want %v", got, want)
	}
	if len(got) < count && f.servable(consumer) {
		f.fail("a reader that got all there is would be woken again")
	}
}

func (f *flowRun) servable(consumer string) bool {
	return f.m.Servable(parseLine(f.t, "XREADGROUP GROUP g "+consumer+" STREAMS s >"), f.nowMS)
}

// changePending acknowledges, gives back or claims a pending entry.
func (f *flowRun) changePending(consumer string) {
	x := f.x
	pending := x.where(func(e *flowEntry) bool { return e.pending && !e.gone }, "")
	if len(pending) == 0 {
		return
	}
	e, what := oneOf(f.r, pending...), f.r.IntN(8)
	if what == 0 && !x.spent(e) {
		f.send("XCLAIM s g %s 0 %d-0", consumer, e.n)
		x.see(consumer)
		x.deliver(e, consumer)
		return
	}
	if e.held() {
		x.see(e.owner)
	}
	if what <= 2 {
		f.send("XNACK s g FAIL IDS 1 %d-0", e.n)
		x.fail(e, x.nowMS)
		return
	}
	f.send("XACK s g %d-0", e.n)
	e.pending = false
}

func (f *flowRun) deleteConsumer(consumer string) {
	x := f.x
	f.send("XGROUP DELCONSUMER s g %s", consumer)
	if x.active == consumer {
		x.handOver(-1)
		x.active = ""
	}
	for _, e := range x.where(func(e *flowEntry) bool { return e.pending && e.owner == consumer }, "") {
		e.owner = ""
		e.pending = x.visibilityMS > 0
		if !e.retry {
			e.retry, e.atMS, e.count = true, x.nowMS, e.count-1
		}
	}
}

func (f *flowRun) remove() {
	x := f.x
	n := 1 + f.r.IntN(len(x.entries)+1)
	if f.r.IntN(4) > 0 {
		f.send("XDEL s %d-0", n)
		for _, e := range x.entries {
			e.gone = e.gone || e.n == n
		}
		return
	}
	f.send("XTRIM s MINID %d-0", n)
	for _, e := range x.entries {
		e.gone = e.gone || e.n < n
	}
}

func (f *flowRun) step() {
	consumer := oneOf(f.r, "c1", "c1", "c2", "c3")
	switch n := f.r.IntN(100); {
	case n < 30:
		f.add()
	case n < 55:
		f.read(consumer)
	case n < 80:
		f.changePending(consumer)
	case n < 90:
		ms := oneOf[int64](f.r, 1, 10, 25, 70)
		f.lines = append(f.lines, fmt.Sprint("SLEEP ", ms))
		f.heard = nil
		f.sleep(ms)
		f.catchUp()
		f.x.sleep(ms)
	case n < 93:
		f.remove()
	case n < 94:
		f.deleteConsumer(consumer)
	case n < 97 && f.changes:
		f.setOptions()
	case n >= 97:
		f.restore()
	}
}

// catchUp does the work that is due now, as the executor does before the next command.
func (d *dialogue) catchUp() {
	for rounds := 0; d.m.AnyStreamDue(d.nowMS); rounds++ {
		if rounds > 10_000 {
			d.t.Fatal("something is due again and again")
		}
		d.m.StreamsDue(d.nowMS, 10, func(db int, key []byte) {
			d.apply(&Op{Logged: Logged{Kind: StreamDue, DB: db, Key: bytes.Clone(key), AtMS: d.nowMS, N: [4]int64{1000}}})
		})
	}
}

// restore goes on with a machine that was restored from a snapshot.
func (d *dialogue) restore() {
	m := New(1)
	if err := m.Restore(bytes.NewReader(snapshot(d.t, d.m))); err != nil || m.Digest() != d.m.Digest() {
		d.t.Fatalf("restored from a snapshot: another state (%v)", err)
	}
	d.m, m.Observer = m, d
}

func (f *flowRun) compare() {
	o := f.m.StreamAt(0, []byte("s"))
	if err := o.Groups.Check(); err != nil {
		f.fail("%v", err)
	}
	g, unread := o.Groups.Get([]byte("g")), f.x.where((*flowEntry).unread, "")
	if n := g.NumUnread(o.Stream); n != int64(len(unread)) {
		f.fail("%d unread entries, want %d", n, len(unread))
	}
	if len(unread) > 0 && g.LastID().MS >= uint64(unread[0].n) {
		f.fail("last-delivered-id is %v, and %d-0 is unread", g.LastID(), unread[0].n)
	}
}

// TestFlowModel: a group delivers the same entries as the naive model, and a reader that waits is
// woken when an entry may go.
func TestFlowModel(t *testing.T) {
	for seed := range uint64(suite.Scale(25, 100, 300)) {
		indexGroups(t, seed%4 == 0)
		d := newDialogue(t)
		f := &flowRun{
			dialogue: d,
			x:        &flowModel{nowMS: d.nowMS, turnOf: map[string]flowTurn{}},
			r:        rand.New(rand.NewPCG(seed, 28)),
			changes:  seed%3 == 0,
		}
		f.lines = []string{fmt.Sprint("seed ", seed)}
		f.begin()
		for range 200 {
			waits, sent := !f.servable("c2"), len(f.lines)
			f.step()
			f.x.forgetKeys()
			mayGo := f.x.serves("c2") && f.x.next() != nil
			if mayGo && waits && len(f.lines) == sent+1 && !slices.Contains(f.heard, "ready s") {
				f.fail("an entry may go, and a reader that waits is not woken")
			}
			if mayGo && !f.servable("c2") {
				f.fail("an entry may go, and a reader would wait")
			}
			f.compare()
		}
	}
}
