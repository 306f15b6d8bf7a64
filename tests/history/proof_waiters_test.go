package history

import (
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// waitScene has only the clients of Plan.Waiters.
func waitScene(seed uint64) scene {
	sc := defaultScene(seed)
	sc.length, sc.delay = time.Minute, 200*time.Millisecond // few elements, so that most clients wait
	sc.plan.Clients, sc.plan.Waiters = 0, 30
	return sc
}

func waitLimits() Limits {
	lim := testLimits()
	lim.Require, lim.InLine = WaitCheckers, 250*time.Millisecond
	return lim
}

// TestWaitersCorrect: a correct server passes with every seed.
func TestWaitersCorrect(t *testing.T) {
	for seed := range suite.Pick[uint64](2, 4) {
		v := Judge(play(t, waitScene(seed)), waitLimits())
		t.Log(v, v.Judged)
		if err := v.Err(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// pushed returns a push of an element to a list, at a time in milliseconds.
func pushed(at int64, verb, value string) Op {
	return Op{Kind: Put, Verb: verb, Key: "l", Back: verb == "LPUSH", Value: value, N: 1, Class: Done, Invoke: at * 1e6, Return: at*1e6 + 1}
}

// scored returns a ZADD of an element to a sorted set.
func scored(at int64, value string, score int64) Op {
	return Op{
		Kind:   Put,
		Verb:   "ZADD",
		Key:    "z",
		Back:   true,
		Value:  value,
		Score:  score,
		N:      1,
		Class:  Done,
		Invoke: at * 1e6,
		Return: at*1e6 + 1,
	}
}

// waited returns a command that waited for at most a second, and the elements that it got.
func waited(from, to int64, verb string, got ...Element) Op {
	o := Op{Kind: Take, Verb: verb, Key: "l", BlockMS: 1000, Node: "n0", Elements: got, Class: Done, Invoke: from * 1e6, Return: to * 1e6}
	switch verb {
	case "BLMOVE":
		o.Into = "m"
	case "BRPOP":
		o.Back = true
	case "BZPOPMAX":
		o.Key, o.Back = "z", true
	}
	return o
}

// ended returns o as a wait that ended without an element, with an error.
func ended(o Op, class Class, text string) Op {
	o.Class, o.Text = class, text
	return o
}

// also returns o for a client that waited at a second list, m, as well. other is true if the
// element came from m.
func also(o Op, other bool) Op {
	o.Also, o.Other = "m", other
	return o
}

// left returns the last read of a list.
func left(key string, elements ...Element) Op {
	return Op{Kind: Peek, Verb: "LRANGE", Key: key, Elements: elements, Class: Done, Invoke: 1e12, Return: 1e12 + 1}
}

// TestWaitersToldLies: false answers to waiting clients are reported by the right checker, and
// correct answers are not.
func TestWaitersToldLies(t *testing.T) {
	a, b := Element{Value: "a"}, Element{Value: "b"}
	gone := ended(waited(0, 500, "BLPOP"), Lost, "EOF")
	for name, c := range map[string]struct {
		checker string // checker that must complain; "" means none
		ops     []Op
	}{
		"served in turn": {
			"",
			[]Op{
				waited(0, 500, "BLPOP", a),
				waited(300, 600, "BLMPOP", b),
				pushed(499, "RPUSH", "a"),
				pushed(599, "RPUSH", "b"),
				left("l"),
			},
		},
		"overtaken": {
			"Q5",
			[]Op{
				waited(0, 600, "BLPOP", b),
				waited(300, 500, "BLMPOP", a),
				pushed(499, "RPUSH", "a"),
				pushed(599, "RPUSH", "b"),
				left("l"),
			},
		},
		"overtaken and nothing for it": {
			"Q5",
			[]Op{waited(0, 1000, "BLPOP"), waited(300, 500, "BLPOP", a), pushed(499, "RPUSH", "a"), left("l")},
		},
		"one element for two": {
			"Q2",
			[]Op{waited(0, 500, "BLPOP", a), waited(0, 500, "BLPOP", a), pushed(499, "RPUSH", "a"), left("l")},
		},
		"moved for two": {
			"Q2",
			[]Op{
				waited(0, 500, "BLMOVE", a), waited(0, 500, "BLMOVE", a), pushed(499, "RPUSH", "a"), left("l"), left("m", a),
			},
		},
		"moved to nowhere":     {"Q3", []Op{waited(0, 500, "BLMOVE", a), pushed(499, "RPUSH", "a"), left("l"), left("m")}},
		"never woken":          {"Q3", []Op{waited(0, 1000, "BLPOP"), pushed(499, "RPUSH", "a"), left("l", a)}},
		"came after its time":  {"", []Op{waited(0, 1000, "BLPOP"), pushed(1001, "RPUSH", "a"), left("l", a)}},
		"taken after its time": {"Q3", []Op{waited(0, 1000, "BLPOP"), pushed(1001, "RPUSH", "a"), left("l")}},
		"taken by who had left": {
			"Q3",
			[]Op{ended(waited(0, 500, "BLPOP"), Refused, ErrNotSent.Error()), pushed(501, "RPUSH", "a"), left("l")},
		},
		"taken by who was sent away": {
			"Q3",
			[]Op{ended(waited(0, 500, "BLPOP"), Refused, "UNBLOCKED …"), pushed(499, "RPUSH", "a"), left("l")},
		},
		"gone with a reply":     {"", []Op{gone, pushed(499, "RPUSH", "a"), left("l")}},
		"two gone with a reply": {"Q3", []Op{gone, pushed(498, "RPUSH", "a"), pushed(499, "RPUSH", "b"), left("l")}},
		"from the right end": {
			"",
			[]Op{
				pushed(1, "LPUSH", "a"),
				pushed(2, "LPUSH", "b"),
				waited(3, 4, "BRPOP", a),
				waited(5, 6, "BRPOP", b),
				left("l"),
			},
		},
		"from the wrong end": {
			"Q4",
			[]Op{
				pushed(1, "LPUSH", "a"),
				pushed(2, "LPUSH", "b"),
				waited(3, 4, "BRPOP", b),
				waited(5, 6, "BRPOP", a),
				left("l"),
			},
		},
		"the highest":                 {"", []Op{scored(1, "a", 1), scored(2, "b", 2), waited(3, 4, "BZPOPMAX", Element{"b", 2})}},
		"not the highest":             {"Q4", []Op{scored(1, "a", 1), scored(2, "b", 2), waited(3, 4, "BZPOPMAX", Element{"a", 1})}},
		"from the first of two lists": {"", []Op{pushed(1, "RPUSH", "a"), also(waited(3, 4, "BLPOP", a), false), left("l")}},
		"from the second of two lists": {
			"Q3",
			[]Op{
				pushed(1, "RPUSH", "a"),
				{Kind: Put, Verb: "RPUSH", Key: "m", Value: "b", Class: Done, Invoke: 2e6, Return: 2e6 + 1},
				also(waited(3, 4, "BLPOP", b), true),
				left("l", a),
				left("m"),
			},
		},
		"told too early that nothing came": {"Q6", []Op{waited(0, 999, "BLPOP")}},
		"sent to the leader":               {"", []Op{ended(waited(0, 500, "BLPOP"), Refused, "MOVED 1 n1:1")}},
		"sent away for no reason":          {"Q6", []Op{ended(waited(0, 500, "BLPOP"), Refused, "ERR internal error")}},
	} {
		v := Judge(&Run{Ops: c.ops}, Limits{InLine: 200 * time.Millisecond})
		if len(v.Broken) > 1 || (c.checker != "") != (v.Broken[c.checker] > 0) || c.checker == "" && len(v.Broken) > 0 {
			t.Errorf("%s: %v complain, want %q: %v", name, v.Broken, c.checker, v.Violations)
		}
	}
}
