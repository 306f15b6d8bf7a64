package executor_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
)

const beingSplit = "-TRYAGAIN the shard is being split; nothing was changed"

// upperHalf leaves the keys b and c to the parent, and gives foo to the child.
var upperHalf = journal.Split{Child: 1, Keep: slots.Set{{Last: 8191}}, Give: slots.Set{{First: 8192, Last: 16383}}}

// splitRig plays the cluster's part in a split.
type splitRig struct {
	*rig
	parent journal.Splitter
	resume func()
}

func newSplitRig(t *testing.T, leader int) *splitRig {
	r, _ := newOneShard(t, leader)
	r.talk("admin: CONFIG SET cluster-hold-timeout 3000\nadmin< +OK")
	if leader == self {
		r.slotRules("ON", "+OK")
	}
	return &splitRig{rig: r, parent: r.ex.Replica(0).(journal.Splitter)}
}

func (r *splitRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *splitRig) addChild() {
	r.round()
	r.ex.Split(2)
	r.must(r.ex.Replica(1).Restore(nil))
	r.ex.JoinShard(1, promptGroup{&group{}})
}

func (r *splitRig) pause() {
	r.addChild()
	resume, err := r.parent.Pause(context.Background(), upperHalf)
	r.must(err)
	r.resume = resume
}

func (r *splitRig) divide() {
	r.parent.Lead(false)
	part, err := r.parent.Split(upperHalf)
	r.must(err)
	r.must(r.ex.Replica(1).Restore(func(into journal.State) error {
		into.(journal.SplitState).Adopt(part)
		return nil
	}))
	part.Release()
}

// end divides the shard, and lets a node lead the child.
func (r *splitRig) end(leader int) {
	r.divide()
	r.lead(self, leader)
	r.resume()
	r.tick(0)
}

func TestCommandsWaitForASplit(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk("a: SET b 1\na: SET foo 1\na< +OK +OK\ntx: MULTI\ntx: INCR {foo}2\ntx< +OK +QUEUED")
	r.pause()
	r.talk("a: INCR b\na: INCR foo\na: INCR b\ntx: EXEC\nall: DBSIZE\np: PING\np< +PONG\na<")
	r.divide()
	r.parent.Lead(true)
	r.ex.Replica(1).Lead(true)
	r.talk("tick 1\na< :2\ntx<\nall<") // the topology still has one shard
	r.topology(cluster(t, self, self))
	r.talk("a< :2 :3\ntx< *1[:1]\nall< :3")
	if got := r.client("a").shares(); got != "B1 A1" {
		t.Errorf("the replies wait for %s", got)
	}
	r.resume()
	r.slotRules("OFF", "-ERR slot rules cannot be turned off with several shards")
}

func TestLongPauseAnswersTryAgain(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk("w: BLPOP foo 0\nbrief: BLPOP foo 1")
	r.pause()
	r.parent.Lead(false)
	r.talk("a: INCR b\nall: FLUSHALL\ntick 2000")
	r.topology(cluster(t, self))
	r.talk("a<\ntick 1000\nw<\nbrief< *-1\na< " + beingSplit + "\nall< " + beingSplit)
	r.end(self)
	r.talk("a: INCR b\na: RPUSH foo x\na< :1 :1\n" + `w< *2["foo", "x"]`)
}

func TestClientsStayThroughASplit(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk(`
		c: XGROUP CREATE foo g $ MKSTREAM
		c: SET b 1
		first: XREADGROUP GROUP g one COUNT 1 BLOCK 0 STREAMS foo >
		second: XREADGROUP GROUP g two COUNT 1 BLOCK 0 STREAMS foo >
		low: BLPOP c 0
		sub: SSUBSCRIBE foo
		sub< *3["ssubscribe", "foo", :1]
		moved: WATCH {foo}2
		kept: WATCH b
		cache: HELLO 3
		cache: CLIENT TRACKING ON
		cache: GET {foo}2`)
	r.client("cache").heard()
	r.pause()
	r.divide()
	r.talk("tick 900")
	r.parent.Lead(true)
	r.topology(cluster(t, self, nobody))
	r.ex.Replica(1).Lead(true)
	r.resume()
	r.talk("tick 900")
	r.topology(cluster(t, self, self))
	r.talk(`
		c: XADD foo 1-1 f v
		c: RPUSH c x
		c: SPUBLISH foo hi
		first< *1[*2["foo", *1[*2["1-1", *2["f", "v"]]]]]
		second<
		low< *2["c", "x"]
		sub< *3["smessage", "foo", "hi"]
		cache< >2["invalidate", _]
		moved: MULTI
		moved: GET b
		moved: EXEC
		moved< +OK +OK +QUEUED *-1
		kept: MULTI
		kept: GET b
		kept: EXEC
		kept< +OK +OK +QUEUED *1["1"]`)
}

func TestAnotherNodeLeadsTheChild(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk("high: BLPOP foo 0\nlow: BLPOP b 0\nsub: SSUBSCRIBE foo")
	r.pause()
	r.talk("a: SET foo 1")
	r.end(second)
	r.talk(`
		high< -MOVED 12182 10.0.0.2:7002
		a< -MOVED 12182 10.0.0.2:7002
		low<
		sub< *3["ssubscribe", "foo", :1] *3["sunsubscribe", "foo", :0]`)
}

func TestSplitProlongsVisibilityByThePause(t *testing.T) {
	for _, tt := range []struct {
		key   string
		fails bool
	}{{"b", false}, {"foo", false}, {"foo", true}} {
		r := newSplitRig(t, self)
		r.talk(strings.ReplaceAll(`
			c: XGROUP CREATE @ g $ MKSTREAM VISIBILITY 1s BACKOFF 0
			c: XADD @ 1-1 f v
			c: XREADGROUP GROUP g one STREAMS @ >
			w: XREADGROUP GROUP g two BLOCK 0 STREAMS @ >
			tick 600`, "@", tt.key))
		r.pause()
		r.tick(2000)
		if tt.fails {
			r.resume()
		} else {
			r.end(self)
		}
		r.talk("tick 390\nw<\ntick 20\ntick 1")
		if got := r.client("w").heard(); !strings.Contains(got, "1-1") {
			t.Errorf("%+v: the next reader got %q", tt, got)
		}
	}
}

func TestLongCommandsEndBeforeThePause(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk(`c: EVAL "for i=1,20000 do redis.call('xadd','foo','*','f',i) end" 1 foo
		c: XGROUP CREATE foo g 0
		long: XREADGROUP GROUP g one STREAMS foo >
		long<`)
	r.addChild()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := r.parent.Pause(ended, upperHalf); err == nil {
		t.Fatal("paused during a long command")
	}
	r.talk("a: INCR b\na< :1")
	for r.client("long").parked {
		r.tick(1)
		r.round()
	}
	r.pause()
	r.end(self)
	r.say("a", "XPENDING foo g")
	if got := r.client("a").heard(); !strings.HasPrefix(got, "*4[:20000") {
		t.Error(got)
	}
}

func TestRedriveLeavesLettersOfOtherShards(t *testing.T) {
	r := newSplitRig(t, self)
	r.slotRules("OFF", "+OK")
	for _, key := range []string{"b", "foo"} {
		r.talk(strings.ReplaceAll(`
			c: XGROUP CREATE @ g $ MKSTREAM DLQ c
			c: XADD @ 1-1 f v
			c: XREADGROUP GROUP g one STREAMS @ >
			c: XNACK @ g FATAL IDS 1 1-1
			c: XGROUP CFGSET @ g DLQ {*}:dead`, "@", key))
	}
	r.slotRules("ON", "+OK")
	r.pause()
	r.end(self)
	r.talk("a: XLEN c\na: XREDRIVE c\na: XLEN c\na: CLUSTER STRAYS\na< :2 :1 :1 *0[]")
}

func TestFirstShardServesWhileTheChildWaits(t *testing.T) {
	r := newSplitRig(t, self)
	r.talk(`c: FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() return 7 end)"
		c: XPOLICY SET p MATCH x* MAXLEN 5
		a: XPOLICY LIST`)
	policies := r.client("a").heard()
	r.talk("a: PING\na: PING")
	r.addChild()
	r.talk("a: SET foo 1\na: FCALL f 0\na: DBSIZE\na: XPOLICY LIST\na< +PONG +PONG +OK :7 :1 " + policies)
	answers := 0
	for _, span := range r.client("a").runs {
		answers += span.Answers
	}
	if answers != 6 {
		t.Errorf("the spans count %d replies", answers)
	}
}

// A follower never shows a key as missing, whether its topology or its state is ahead.
func TestFollowerReadsThroughASplit(t *testing.T) {
	leader, g := newOneShard(t, self)
	leader.talk(`c: EVAL "for i=1,20000 do redis.call('set',i,i) end" 0` + "\nc: SET foo 1")
	leader.round()
	for _, topologyFirst := range []bool{false, true} {
		r := newSplitRig(t, second)
		for _, frame := range g.frames {
			r.must(r.parent.Commit(frame))
		}
		r.talk("a: READONLY\na< +OK")
		r.addChild()
		if topologyFirst {
			r.topology(cluster(t, second, second))
		}
		done, asked := make(chan struct{}), 0
		go func() { defer close(done); r.divide() }()
		for ; asked < 500; asked++ {
			r.talk("a: GET foo\na: DBSIZE\ntick 0")
			runtime.Gosched()
		}
		<-done
		r.topology(cluster(t, second, second))
		r.talk("a<" + strings.Repeat(` "1" :20001`, asked))
	}
}

func TestRebuildReplaysASplit(t *testing.T) {
	leader, g := newOneShard(t, self)
	leader.talk("c: MSET b 1 c 2 foo 3")
	leader.round()
	r := newSplitRig(t, second)
	for at, want := range []int64{2, 1} {
		r.must(r.ex.Replica(at).Restore(func(into journal.State) error {
			r.must(into.Commit(g.frames[0]))
			return into.(journal.SplitState).Split(upperHalf, at == 1)
		}))
		if got := r.node.Machines[at].Len(0); got != want {
			t.Errorf("shard %d has %d keys", at, got)
		}
	}
}

func TestMaySplit(t *testing.T) {
	r := newSplitRig(t, self)
	check := func(force bool, want string) {
		t.Helper()
		if got := fmt.Sprint(r.parent.MaySplit(force)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	r.slotRules("OFF", "+OK")
	check(true, "slot rules are off")
	r.talk(`c: EVAL "redis.call('get','foo')" 1 b`)
	r.slotRules("ON", "+OK")
	check(false, "scripts have used keys of several slots in the last 24 hours")
	check(true, "<nil>")
	r.tick(24 * 3600 * 1000)
	check(false, "<nil>")
	const near = "a split is under way, or was asked for in the last 10 seconds"
	r.slotRules("OFF", "-ERR slot rules cannot be turned off: "+near)
	r.tick(10_000)
	r.slotRules("OFF", "+OK")
}
