package executor_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/admin"
)

const crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot"

// promptGroup is a group that commits everything at once.
type promptGroup struct{ *group }

func (promptGroup) Settled(uint64) (bool, error) { return true, nil }

// newOneShard returns a node in a cluster of one shard.
func newOneShard(t *testing.T, leader int) (*rig, *group) {
	r, g := newReplicaOf(t, func(g *group) journal.Group { return promptGroup{g} })
	r.lead(leader)
	return r, g.(promptGroup).group
}

// replyLater waits for the reply to a command that runs on a goroutine.
func (r *rig) replyLater(client string) (text string) {
	for f := r.client(client); text == ""; runtime.Gosched() {
		r.locked(func() { r.settle(); text = f.heard() })
	}
	return text
}

func (r *rig) slotRules(word, want string) {
	r.t.Helper()
	r.say("admin", "CLUSTER SLOTRULES "+word)
	if got := r.replyLater("admin"); got != want {
		r.t.Fatalf("SLOTRULES %s: %s, want %s", word, got, want)
	}
}

func (r *rig) splitCheck(args string) (check admin.SplitCheck) {
	r.t.Helper()
	r.say("admin", "CLUSTER SPLITCHECK "+args)
	reply := r.replyLater("admin")
	if text, err := strconv.Unquote(reply); err != nil || json.Unmarshal([]byte(text), &check) != nil {
		r.t.Fatalf("SPLITCHECK %s: %s", args, reply)
	}
	return check
}

func TestSlotRulesRefuseAsSeveralShards(t *testing.T) {
	for _, commands := range []string{
		"MGET b foo", "XREAD STREAMS b foo 0 0", "SSUBSCRIBE b foo", "SELECT 1", "MOVE b 1", "SWAPDB 0 1",
		"COPY b {b}2 DB 1", "SORT b BY w*", "XGROUP CREATE b g $ MKSTREAM DLQ foo",
		"XTOTAL SET b t WINDOW 1s TO foo", "MULTI;GET b;GET foo;EXEC", "WATCH b;MULTI;GET foo;EXEC",
		"MULTI;FLUSHALL;EXEC", "MULTI;FUNCTION FLUSH;EXEC", "MULTI;XPOLICY DEL p;EXEC",
		`EVAL "return 1" 2 b foo`, `EVAL "return redis.call('get','foo')" 1 b`,
		`EVAL "return redis.call('mget','b','foo')" 0`, `EVAL "return redis.call('flushall')" 0`,
	} {
		replies := func(r *rig) string {
			r.say("c", strings.ReplaceAll(commands, ";", "\r\n"))
			return r.client("c").heard()
		}
		several, _ := newShards(t, self, self, self)
		one, _ := newOneShard(t, self)
		one.slotRules("ON", "+OK")
		want := replies(several)
		if got := replies(one); got != want {
			t.Errorf("%s: %s, with several shards %s", commands, got, want)
		}
		one.slotRules("OFF", "+OK")
		if replies(one) == want {
			t.Errorf("%s: still %s without the rules", commands, want)
		}
	}
}

func TestObstaclesToSlotRules(t *testing.T) {
	for _, tt := range []struct{ cause, reason, remedy string }{
		{"MOVE s7 3", "database 3 has keys", "SELECT 3\r\nFLUSHDB"},
		{"XGROUP CREATE s7 g $ DLQ dead", "the DLQ of group 'g' of 's7' is in another slot", "XGROUP CFGSET s7 g DLQ {*}:dead"},
		{"XPOLICY SET p MATCH s* DLQ dead", "the DLQ of policy 'p' may be in another slot", "XPOLICY SET p MATCH s* DLQ {*}:dead"},
		{"XTOTAL SET s7 t WINDOW 1s TO sums", "the total 't' of 's7' goes to another slot", "XTOTAL SET s7 t WINDOW 1s TO {s7}:sums"},
	} {
		r, _ := newOneShard(t, self)
		for i := range 2000 {
			r.say("c", fmt.Sprintf("XADD s%d * f v", i))
		}
		r.say("c", tt.cause)
		r.slotRules("ON", "-ERR slot rules cannot be turned on: "+tt.reason)
		if got := r.splitCheck("0 1"); got.SlotRules || got.NumObstacles != 1 || got.Obstacles[0].Reason != tt.reason {
			t.Errorf("%s: %+v", tt.cause, got)
		}
		r.say("c", tt.remedy)
		r.slotRules("ON", "+OK")
		low, high := r.splitCheck("0 8191"), r.splitCheck("8192 16383")
		if low.NumObstacles != 0 || low.Keys == 0 || high.Bytes == 0 || low.Keys+high.Keys != low.ShardKeys {
			t.Errorf("%s: %+v and %+v", tt.remedy, low, high)
		}
	}
}

// A stream that is renamed during the search must not hide behind its cursor.
func TestNoObstacleEscapesTheSearch(t *testing.T) {
	r, _ := newOneShard(t, self)
	for i := range 5000 {
		r.say("c", fmt.Sprintf("XADD s%d * f v", i))
	}
	r.say("c", "XGROUP CREATE bad0 g $ MKSTREAM DLQ dead")
	name, c, asker := 0, r.client("renamer"), r.client("admin")
	for range 10 {
		r.say("admin", "CLUSTER SLOTRULES ON")
		reply := ""
		for ; reply == ""; runtime.Gosched() {
			r.say("renamer", fmt.Sprintf("RENAME bad%d bad%d", name, 1-name))
			r.locked(func() {
				reply = asker.heard()
				if c.heard() == "+OK" {
					name = 1 - name
				}
			})
		}
		if !strings.Contains(reply, "is in another slot") {
			t.Fatal(reply)
		}
	}
}

func TestSlotRulesReachEarlierClients(t *testing.T) {
	const selected = "-ERR database 2 is selected, and the slot rules allow only database 0: send SELECT 0"
	r, g := newOneShard(t, self)
	follower, _ := newOneShard(t, second)
	follower.talk("a: READONLY\na: XREAD BLOCK 0 STREAMS b foo $ $\nc: CLUSTER SLOTRULES ON\nc< -MOVED 0 10.0.0.2:7002")
	r.talk(`
		two: XREAD BLOCK 0 STREAMS b foo $ $
		move: BLMOVE b foo LEFT LEFT 0
		one: BLPOP b {b}2 0
		db: SELECT 2
		db: BLPOP b 0
		db: SET b 1
		db: SELECT 0
		db: GET b
		tx: MULTI
		tx: MSET b 1 foo 2`)
	r.slotRules("ON", "+OK")
	r.talk(`
		two< ` + crossSlot + `
		move< ` + crossSlot + `
		one<
		db< +OK ` + selected + " " + selected + ` +OK $-1
		tx: EXEC
		tx< +OK +QUEUED ` + crossSlot + `
		c: XPOLICY SET p MATCH s* DLQ dead
		c: XGROUP CREATE {a} g $ MKSTREAM DLQ *:x
		c: RENAME {a} a
		c< +OK +OK -ERR with the new name, the DLQ of group 'g' of 'a' is in another slot: redrive its letters, then use {*}:dead`)
	if got := r.splitCheck("0 0"); got.NumObstacles != 0 {
		t.Errorf("new obstacles: %v", got.Obstacles)
	}
	for _, frame := range g.frames {
		if err := follower.ex.Replica(0).Commit(frame); err != nil {
			t.Fatal(err)
		}
	}
	follower.talk("a< +OK " + crossSlot)
}

func TestCrossSlotUseIsCounted(t *testing.T) {
	r, _ := newOneShard(t, self)
	const uses = `
		c: MGET b {b}2
		c: MGET b {b}2 foo
		c: MULTI
		c: GET c
		c: GET foo
		c: EXEC
		c: EVAL "redis.call('get','{b}2')" 1 b
		c: EVAL "for _,k in ipairs{'b','c','foo'} do redis.pcall('get',k) end" 0`
	r.talk(uses)
	r.slotRules("ON", "+OK")
	r.talk(uses)
	got, text := r.splitCheck("").CrossSlot, ""
	for _, e := range got.Examples {
		text += fmt.Sprint(len(e.Command), e.Script, e.Keys)
	}
	if got.Commands != 4 || got.Scripts != 2 || text != "4 false [b foo]4 false [c foo]40 true [b c]" {
		t.Errorf("%+v", got)
	}
}
