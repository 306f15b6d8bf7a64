package executor_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
)

// Keys of the three shards that these tests have: b is in slot 3300, c in 7365, foo in 12182.
const thirds = 3

// newShards is a rig in a cluster of three shards, whose groups' fates tests decide. This node leads those of leaders that are self.
func newShards(t *testing.T, leaders ...int) (*rig, []*group) {
	t.Helper()
	st := executortest.Settings(t, "enable-debug-command", "yes", "cluster-hold-timeout", "0")
	r := &rig{t: t, now: time.UnixMilli(1_700_000_000_000), clients: map[string]*fake{}}
	m := machine.New(st.Databases())
	m.IndexSlots()
	r.node = session.NewNode(m, st)
	r.ex = executortest.New(executor.Options{
		Node: r.node, Replicated: true, Logger: slog.New(slog.NewTextHandler(&r.logged, nil)), Clock: r.time,
		Exit: func() { r.exited = true },
	})
	r.ex.Split(thirds)
	var groups []*group
	var joined []journal.Group
	for range thirds {
		g := &group{}
		groups, joined = append(groups, g), append(joined, g)
	}
	r.ex.Join(joined...)
	r.lead(leaders...)
	t.Cleanup(r.ex.Close)
	return r, groups
}

// lead has nodes lead the shards, in their order.
func (r *rig) lead(leaders ...int) {
	for at, leader := range leaders {
		r.ex.Replica(at).Lead(leader == self)
	}
	r.topology(cluster(r.t, leaders...))
	r.round()
}

// shares tells what shards the runs were of in what a client heard last: their letters, "-" for none, each with the number of its replies.
func (f *fake) shares() string {
	var list []string
	for _, run := range f.runs {
		text := ""
		for at := range thirds {
			if run.Shards>>at&1 == 1 {
				text += string(rune('A' + at))
			}
		}
		if text == "" {
			text = "-"
		}
		if run.Changes && len(text) > 1 {
			text += "!"
		}
		list = append(list, fmt.Sprint(text, run.Answers))
	}
	return strings.Join(list, " ")
}

func TestEachKeyIsOfItsShard(t *testing.T) {
	r, groups := newShards(t, self, self, self)
	r.talk(`
		c: SET b 1
		c: SET c 2
		c: SET foo 3
		c: PING
		c: XADD {b}x 1-1 f v
		c: MGET b foo
		c: MULTI
		c: INCR c
		c: GET {c}
		c: EXEC
		c< +OK +OK +OK +PONG "1-1" -CROSSSLOT Keys in request don't hash to the same slot +OK +QUEUED +QUEUED *2[:3, $-1]`)
	if got, want := r.client("c").shares(), "A1 B1 C1 -1 A1 -4 B1"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
	r.round()
	for at, want := range []int64{2, 1, 1} {
		if got := r.node.Machines[at].Len(0); got != want || len(groups[at].frames) != 1 {
			t.Errorf("shard %d has %d keys and %d frames, want %d and 1", at, got, len(groups[at].frames), want)
		}
		if got := r.waits(1 << at); got != fmt.Sprint(groups[at].written) {
			t.Errorf("shard %d: replies wait for %s, written %d", at, got, groups[at].written)
		}
	}
	r.talk("c: GET b")
	r.round()
	for at, want := range []int{1, 0, 0} {
		if groups[at].confirms != want {
			t.Errorf("shard %d was asked to confirm %d times, want %d", at, groups[at].confirms, want)
		}
	}
	if got := r.waits(1 << 1); got != "0" {
		t.Errorf("nobody saw shard 1, and its replies wait for %s", got)
	}
	if got, want := r.waits(7), fmt.Sprint(groups[0].written, " [0 0]"); got != want {
		t.Errorf("replies of all shards wait for %s, want %s", got, want)
	}
}

// waits tells what a reply of the last round would wait for that tells of some shards.
func (r *rig) waits(shards uint64) string {
	s := &session.Session{ReplySpans: []session.ReplySpan{{Shards: shards}}}
	r.locked(func() { r.ex.Seal(s, 0) })
	if run := s.ReplySpans[0]; len(run.More) > 0 {
		return fmt.Sprint(run.Index, " ", run.More)
	}
	return fmt.Sprint(s.ReplySpans[0].Index)
}

func TestLeadersOfSomeShards(t *testing.T) {
	r, _ := newShards(t, self, second, nobody)
	r.talk(`
		c: SET b 1
		c: SET c 1
		c: READONLY
		c: GET c
		c: SET c 1
		c< +OK -MOVED 7365 10.0.0.2:7002 +OK $-1 -MOVED 7365 10.0.0.2:7002`)
	r.node.Settings.Set([]settings.Pair{{Name: "cluster-require-full-coverage", Value: "no"}})
	r.talk(`
		c: SET b 1
		c: READWRITE
		c: GET c
		c: READONLY
		c: GET c
		c: SET c 1
		c: SET foo 1
		c: DBSIZE
		d: DBSIZE
		d: FLUSHALL
		d: DBSIZE
		c< +OK +OK -MOVED 7365 10.0.0.2:7002 +OK $-1 -MOVED 7365 10.0.0.2:7002 -CLUSTERDOWN The cluster is down :1
		d< :1 +OK :0`)
	r.node.Settings.Set([]settings.Pair{{Name: "cluster-require-full-coverage", Value: "yes"}})
	brief := *cluster(t, self, second, nobody)
	brief.Brief = true
	top, err := session.NewTopology(brief)
	if err != nil {
		t.Fatal(err)
	}
	r.topology(top)
	r.talk(`
		c: SET b 1
		c: SET foo 1
		c< +OK -CLUSTERDOWN The cluster is down`)
	r.topology(cluster(t, self, second, nobody))
	r.talk("c: SET b 1\nc: SET foo 1\nc< +OK -CLUSTERDOWN The cluster is down")
	r.lead(second, second, nobody)
	r.talk(`
		d: FLUSHALL
		d: DBSIZE
		d< -READONLY You can't write against a read only replica. :1`)
}

// TestAcrossShards: commands without keys see all shards that are led here, and their replies wait for these.
func TestAcrossShards(t *testing.T) {
	r, _ := newShards(t, self, self, third)
	r.talk(`
		c: MSET b 1 {b}2 2 {b}3 3
		c: SETEX c 1 1
		c: SET {c}2 2
		c: DBSIZE
		c: KEYS {c}*
		c< +OK +OK +OK :5 *1["{c}2"]`)
	if got, want := r.client("c").shares(), "A1 B2 AB2"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
	r.tick(1000)
	r.talk(`
		c: DBSIZE
		c: INFO keyspace
		c: CLUSTER COUNTKEYSINSLOT 7365
		c: MULTI
		c: FLUSHALL
		c: EXEC
		c: MULTI
		c: DBSIZE
		c: INCR b
		c: EXEC
		c< :4 "# Keyspace\r\ndb0:keys=4,expires=0,avg_ttl=0,subexpiry=0\r\n" :1 +OK -ERR FLUSHALL, FLUSHDB and XPOLICY are not allowed in a transaction of a cluster with several shards -EXECABORT Transaction discarded because of previous errors. +OK +QUEUED +QUEUED *2[:4, :2]`)
	if got := r.client("c").shares(); !strings.HasSuffix(got, " AB!1") {
		t.Errorf("runs %s", got)
	}
	seen := map[string]int{}
	for range 200 {
		r.talk("c: RANDOMKEY")
		seen[r.client("c").heard()]++
	}
	if len(seen) != 4 || seen[`"{c}2"`] == 0 {
		t.Errorf("random keys %v", seen)
	}
	r.talk(`
		c: FLUSHALL
		c: DBSIZE
		c: RANDOMKEY
		c: SCAN 0
		c: SCAN 1
		c< +OK :0 $-1 *2["1", *0[]] *2["0", *0[]]`)
	if got, want := r.client("c").shares(), "AB!1 AB4"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
}

// TestQueuesOfShards: XQUEUES lists what all shards have that are led here, and sorts them as one.
func TestQueuesOfShards(t *testing.T) {
	r, _ := newShards(t, self, self, third)
	row := func(key string, unread int) string {
		return fmt.Sprintf(`*28["key", "%s", "group", "g", "unread", :%d, "held", :0, "retry", :0, "delayed", :0, "dead-letters", :0, "consumers", :0, "oldest-ms", :0, "trouble", "", "paused", "no", "dlq", $-1, "finished", :0, "finished-bytes", :0]`, key, unread)
	}
	r.talk(`
		c: XGROUP CREATE b g 0 MKSTREAM
		c: XGROUP CREATE c g 0 MKSTREAM
		c: XADD c 1-0 f v
		c: XQUEUES COUNT 2
		tick 0
		c< +OK +OK "1-0" *2[` + row("c", 1) + `, ` + row("b", 0) + `]
		c: MULTI
		c: XQUEUES
		c: EXEC
		c< +OK +QUEUED *1[*2[` + row("b", 0) + `, ` + row("c", 1) + `]]`)
	if got := r.client("c").shares(); !strings.HasSuffix(got, "AB1") {
		t.Errorf("runs %s", got)
	}
}

// TestScanOfShards: a scan meets every key of all shards once, whatever the step, and goes on when a shard leaves meanwhile.
func TestScanOfShards(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	for i := range 500 {
		r.talk(fmt.Sprintf("c: SET key:%d v\nc< +OK", i))
	}
	scan := func(step int, between func()) map[string]int {
		seen, cursor := map[string]int{}, "0"
		for range 2000 {
			r.say("c", fmt.Sprintf("SCAN %s COUNT %d", cursor, step))
			v, err := resp.NewReader(strings.NewReader(string(r.client("c").s.W.Buf))).Read()
			r.client("c").s.W.Buf, r.client("c").s.ReplySpans = nil, nil
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range v.Elems[1].Elems {
				seen[string(key.Text)]++
			}
			if cursor = string(v.Elems[0].Text); cursor == "0" {
				return seen
			}
			between()
		}
		t.Fatal("no end")
		return nil
	}
	for _, step := range []int{1, 7, 100, 10000} {
		seen := scan(step, func() {})
		if len(seen) != 500 {
			t.Errorf("COUNT %d: %d keys", step, len(seen))
		}
		for key, n := range seen {
			if n != 1 {
				t.Errorf("COUNT %d: %s %d times", step, key, n)
			}
		}
	}
	calls := 0
	seen := scan(20, func() {
		if calls++; calls == 3 {
			r.lead(second, self, self)
		}
	})
	here := int(r.node.Machines[1].Len(0) + r.node.Machines[2].Len(0))
	if len(seen) < here || len(seen) >= 500 {
		t.Errorf("%d keys, at least the %d of the parts that stayed were due", len(seen), here)
	}
}

// TestWaitersOfShards: who waits is served by its own shard, also when another shard's group calls.
func TestWaitersOfShards(t *testing.T) {
	r, groups := newShards(t, self, second, self)
	r.talk(`
		a: XREAD BLOCK 0 STREAMS b $
		b: READONLY
		b: XREAD BLOCK 0 STREAMS c $
		c: XGROUP CREATE foo g $ MKSTREAM
		d: XREADGROUP GROUP g me BLOCK 1000 STREAMS foo >
		e: XADD b 1-1 f v
		a< *1[*2["b", *1[*2["1-1", *2["f", "v"]]]]]
		b< +OK
		c< +OK
		d<
		e< "1-1"`)
	if got, want := r.client("a").shares(), "A1"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
	other, theirs := newShards(t, second, self, second)
	other.talk("x: XADD c 5-1 f v\nx< \"5-1\"")
	other.round()
	if err := r.ex.Replica(1).Commit(theirs[1].frames[0]); err != nil {
		t.Fatal(err)
	}
	r.talk(`
		b< *1[*2["c", *1[*2["5-1", *2["f", "v"]]]]]
		e: XADD foo 2-1 f v
		d< *1[*2["foo", *1[*2["2-1", *2["f", "v"]]]]]
		e< "2-1"
		d: XREADGROUP GROUP g me BLOCK 0 STREAMS foo >
		a: XREAD BLOCK 0 STREAMS b $`)
	r.lead(self, second, third)
	r.talk(`
		a<
		d< -MOVED 12182 10.0.0.3:7003`)
	if len(groups[0].frames) == 0 || len(groups[1].frames) != 0 {
		t.Errorf("%d and %d frames", len(groups[0].frames), len(groups[1].frames))
	}
}

// TestWatchingAnotherShard: a transaction cannot depend on what happens in another shard.
func TestWatchingAnotherShard(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	r.talk(`
		c: WATCH b
		c: MULTI
		c: SET foo 1
		c: EXEC
		c: WATCH b
		c: MULTI
		c: SET {b}1 1
		c: EXEC
		c: WATCH b
		d: SET b 2
		c: MULTI
		c: SET b 1
		c: EXEC
		c< +OK +OK +QUEUED -CROSSSLOT Keys in request don't hash to the same slot +OK +OK +QUEUED *1[+OK] +OK +OK +QUEUED *-1`)
}

// TestReadingTransactionOfTheDeposed: what may never have been is not shown by a transaction either, even if it was queued in time.
func TestReadingTransactionOfTheDeposed(t *testing.T) {
	r, groups := newShards(t, self, self, self)
	r.talk(`
		c: SET b 1
		c: MULTI
		c: GET b
		c< +OK +OK +QUEUED`)
	groups[0].unclean = true
	r.ex.Replica(0).Lead(false)
	r.talk("c: EXEC\nc< -TRYAGAIN this node does not know yet what of its state is committed")
}

// TestPushesWaitForTheirShard: who is told of a change waits for the shard that it was made in.
func TestPushesWaitForTheirShard(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	r.talk(`
		c: HELLO 3
		c: CLIENT TRACKING ON
		c: GET b
		c: GET c`)
	r.client("c").heard()
	r.talk(`
		d: SET c 1
		d: SET b 1
		d: PUBLISH x y`)
	r.client("c").heard()
	if got, want := r.client("c").shares(), "B0 A0"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
	r.talk("e: HELLO 3\ne: CLIENT TRACKING ON BCAST")
	r.client("e").heard()
	r.talk("d: SET foo 1")
	r.client("e").heard()
	if got, want := r.client("e").shares(), "C0"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
}

func TestFatesOfSeveralShards(t *testing.T) {
	fates := map[int]error{1: journal.ErrRefused, 2: journal.ErrInDoubt}
	r, groups := newShards(t, self, self, self)
	for at, fate := range fates {
		groups[at].fate = fate
	}
	groups[0].settled = 1 << 40
	for _, tt := range []struct {
		parts   []int
		changes bool
		want    string
	}{
		{[]int{0}, true, ""}, {[]int{1}, true, "TRYAGAIN"}, {[]int{2}, true, "INDOUBT"},
		{[]int{0, 1}, true, "INDOUBT"}, {[]int{1, 0}, true, "INDOUBT"}, {[]int{0, 1}, false, "TRYAGAIN"}, {[]int{1, 1}, true, "TRYAGAIN"},
		{[]int{1, 0, 2}, true, "INDOUBT"}, {[]int{0, 0}, true, ""},
	} {
		var waits []executor.Wait
		for _, at := range tt.parts {
			waits = append(waits, executor.Wait{Shard: at, Index: 100})
		}
		known, err := executor.Combine(r.ex.Settled, waits, tt.changes)
		if got := fmt.Sprint(err); !known || tt.want == "" && err != nil || !strings.HasPrefix(got, tt.want) && tt.want != "" {
			t.Errorf("%+v: known %v, %v", tt, known, err)
		}
	}
	groups[2].fate = nil
	if known, err := executor.Combine(r.ex.Settled, []executor.Wait{{Shard: 1, Index: 100}, {Shard: 2, Index: 100}}, true); known || err != nil {
		t.Errorf("known %v, %v before all fates are", known, err)
	}
}

// TestSettingsOfShards: a logged parameter is changed in every shard that is led here, and in no other.
func TestSettingsOfShards(t *testing.T) {
	r, groups := newShards(t, self, second, self)
	r.talk("c: CONFIG SET stream-node-max-entries 7\nc< +OK")
	r.round()
	for at, want := range []int64{7, 100, 7} {
		if got := r.node.Machines[at].Params().NodeMaxEntries; got != want || len(groups[at].frames) > 0 != (want == 7) {
			t.Errorf("shard %d: %d, %d frames", at, got, len(groups[at].frames))
		}
	}
	r.lead(second, second, second)
	r.talk("c: CONFIG SET stream-node-max-entries 8\nc< -ERR CONFIG SET failed (possibly related to argument 'stream-node-max-entries') - CLUSTERDOWN The cluster is down")
}

// TestAheadInAnyShard: a loop keeps the lock as long as any shard has what is not appended or confirmed, whichever the last command was about.
func TestAheadInAnyShard(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	want := func(when string, ahead, over bool) {
		t.Helper()
		if r.ex.Ahead() != ahead || r.ex.RoundOver() != over {
			t.Errorf("%s: ahead %v, over %v; want %v, %v", when, r.ex.Ahead(), r.ex.RoundOver(), ahead, over)
		}
	}
	want("at first", false, false)
	for _, say := range []string{"SET b 1", "GET b", "SET b " + strings.Repeat("v", 40<<10)} {
		r.say("c", say)
		want(say[:5], true, len(say) > 40<<10)
		r.say("c", "OBJECT HELP")
		r.say("d", "MGET c b") // refused, for keys of the second shard
		want(say[:5]+" and others", true, len(say) > 40<<10)
		r.round()
		want("after the round of "+say[:5], false, false)
	}
}

// TestOptionsOfShards: what would need another shard is refused by name.
func TestOptionsOfShards(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	r.talk(`
		c: XGROUP CREATE b g $ MKSTREAM DLQ c
		c: XGROUP CREATE b g $ MKSTREAM DLQ {*}:failed
		c: XGROUP CFGSET b g DLQ foo
		c: XGROUP CFGSET b g DLQ default MAXDELIVER 5
		c< -ERR DLQ cannot be 'c': that is in another slot than the stream. '{*}:dead' is in the same +OK -ERR DLQ cannot be 'foo': that is in another slot than the stream. '{*}:dead' is in the same +OK`)
}
