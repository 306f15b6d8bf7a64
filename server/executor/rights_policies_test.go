package executor_test

import (
	"context"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/session"
)

const keyDenied = "-NOPERM No permissions to access a key"

func TestRightsToSetAPolicy(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct {
		keys, policy string
		may          bool
	}{
		{"~a:*", "b:* TTL 1ms EXPIRED DLQ DLQ a:loot", false},
		{"~a:*", "a:* TTL 1ms EXPIRED DLQ DLQ a:dead", true},
		{"~a:*", "a:* MAXDELIVER 3", true},
		{"~a:*", "* MAXLEN 1", false},
		{"~a:*", "a* MAXLEN 1", false},
		{"~a:*", "[ab]:* MAXLEN 1", false},
		{"~a:*", "b:* GROUP a:* PAUSED yes", false},
		{"~a:* ~b:*", "[ab]:* MAXLEN 1", true},
		{"~a:?", "a:* MAXLEN 1", false},
		{"%R~a:*", "a:* MAXLEN 1", false},
		{"%W~a:*", "a:* MAXLEN 1", false},
		{"~*", "* DLQ dead", true},
		{"~a:*", "a:* DLQ b:jobs", false},
		{"~a:* %R~b:*", "a:* DLQ b:jobs", false},
		{"~a:* %W~b:*", "a:* DLQ b:jobs", true},
		{"~a:*", "a:* DLQ [a]:dead", false},
		{"~a:*", "a:* DLQ *:dead", true},
		{"~a:*", "a:* DLQ b:*", false},
		{"~a:*", "a:* DLQ {*}:x", false},
		{"~a:* ~{a:*}:x", "a:* DLQ {*}:x", true},
		{"~a ~{a}:x", "a DLQ {*}:x", true},
		{"~{a}:*", "{a}:* DLQ {*}:x", true},
		{"~{a:*", "{a:*} DLQ {*}:x", true},
		{"~{a*", "{a* DLQ {*}:x", false},
		{"~a?", "a[b DLQ *x", false},
	} {
		want := keyDenied
		if c.may {
			want = "+OK"
		}
		r.limit("bob", "+@read +@write "+c.keys)
		r.say("bob", "XPOLICY SET q MATCH "+c.policy)
		if got := r.client("bob").heard(); got != want {
			t.Errorf("%s, MATCH %s: %s, want %s", c.keys, c.policy, got, want)
		}
		r.say("root", "XPOLICY DEL q")
	}
}

// keeper keeps the policies of a cluster with several shards.
type keeper struct {
	session.ClusterActions
	all policy.List
}

func (k *keeper) Policies(context.Context) (policy.List, error) { return k.all, nil }

func (k *keeper) SetPolicy(_ context.Context, p policy.Policy) error {
	k.all = k.all.With(p)
	return nil
}

func (k *keeper) ReplacePolicy(ctx context.Context, old, p *policy.Policy) (bool, error) {
	if p != nil {
		return old != nil, k.SetPolicy(ctx, *p)
	}
	k.all = k.all.Without(old.Name)
	return true, nil
}

func TestPoliciesOfOthers(t *testing.T) {
	sharded, _ := newShards(t, self, second, third)
	sharded.node.Actions = &keeper{}
	for _, r := range []*rig{newRig(t), sharded} {
		r.limit("bob", "+@read +@write ~a:*")
		for _, step := range [][3]string{
			{"root", "SET theirs MATCH b:* MAXLEN 5", "+OK"},
			{"root", "SET wide MATCH * MAXLEN 5", "+OK"},
			{"root", "SET audit MATCH a:* DLQ audit", "+OK"},
			{"bob", "SET mine MATCH a:* MAXLEN 5", "+OK"},
			{"bob", "SET mine MATCH a:x MAXLEN 6", "+OK"},
			{"bob", "SET mine MATCH b:* MAXLEN 1", keyDenied},
			{"bob", "SET theirs MATCH a:* MAXLEN 1", keyDenied},
			{"bob", "DEL theirs", keyDenied},
			{"bob", "DEL wide", keyDenied},
			{"bob", "DEL audit", keyDenied},
			{"bob", "EXPLAIN b:x", keyDenied},
			{"bob", "LIST", `*2[*6["name", "audit", "match", "a:*", "DLQ", "audit"], *6["name", "mine", "match", "a:x", "MAXLEN", "6"]]`},
			{"bob", "DEL mine", ":1"},
			{"bob", "DEL mine", ":0"},
		} {
			r.say(step[0], "XPOLICY "+step[1])
			if got := r.said(step[0]); got != step[2] {
				t.Errorf("%q: %s", step, got)
			}
		}
		if log := r.denied(); !strings.Contains(log, "b:*") || !strings.Contains(log, "audit") {
			t.Errorf("ACL LOG has %s", log)
		}
	}
}

func TestPoliciesOfOthersInScriptsAndTransactions(t *testing.T) {
	r := newRig(t)
	r.limit("bob", "+@all ~a:*")
	r.talk(`
		bob: MULTI
		bob: XPOLICY DEL theirs
		bob: XPOLICY LIST
		root: XPOLICY SET theirs MATCH b:* MAXLEN 5
		bob: EXEC
		bob< +OK +QUEUED +QUEUED *2[` + keyDenied + `, *0[]]
		bob: EVAL "return redis.pcall(unpack(ARGV))" 0 XPOLICY DEL theirs
		bob< -ERR ACL failure in script: No permissions to access a key
		bob: EVAL "return redis.pcall(unpack(ARGV))" 0 XPOLICY SET q MATCH b:* MAXLEN 1
		bob< -ERR ACL failure in script: No permissions to access a key`)
}

// TestKeysThatAreEasyToMiss: a stream takes its DLQs and totals along to a new name, and options
// move the keys of a command.
func TestKeysThatAreEasyToMiss(t *testing.T) {
	for _, c := range []struct{ keys, prepare, command, want string }{
		{"%R~b:*", "XGROUP CREATE b:s g 0 MKSTREAM DLQ b:dead", "COPY b:s a:s", keyDenied},
		{"%R~b:*", "XGROUP CREATE b:s g 0 MKSTREAM DLQ *:dead", "COPY b:s a:s", ":1"},
		{"%R~b:*", "XTOTAL SET b:s t WINDOW 1s TO b:sums", "COPY b:s a:s", ":1"},
		{"%W~b:*", "XGROUP CREATE a:s g 0 MKSTREAM DLQ a:dead", "COPY a:s b:s", keyDenied},
		{"%W~b:*", "XGROUP CREATE a:s g 0 MKSTREAM DLQ a:dead", "RENAMENX a:s b:s", keyDenied},
		{"%W~b:*", "XTOTAL SET a:s t WINDOW 1s BY card TO a:sums", "RENAME a:s b:s", keyDenied},
		{"%W~b:*", "XGROUP CREATE a:s g 0 MKSTREAM MAXDELIVER 1", "RENAME a:s b:s", "+OK"},
		{"~b", "XGROUP CREATE a:s g 0 MKSTREAM DLQ *:jobs", "RENAME a:s b", keyDenied},
		{"", "XGROUP CREATE a:s g 0 MKSTREAM DLQ audit", "RENAME a:s a:t", "+OK"},
		{"", "XGROUP CREATE a:s g 0 MKSTREAM DLQ {*}:dead", "RENAME a:s a:t", "+OK"},
		{"", "PING", "PFMERGE b:s", keyDenied},
		{"", "XADD b:s 1-0 n 1", "XREAD FILTER .n STREAMS b:s 0", keyDenied},
		{"~GET", "RPUSH a:list 1", "SORT a:list STORE GET STORE b:s", keyDenied},
	} {
		r := newRig(t)
		r.limit("bob", "+@read +@write ~a:* "+c.keys)
		r.say("root", c.prepare)
		r.say("bob", c.command)
		if got := r.client("bob").heard(); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
