package machine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
)

func TestOptions(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XCFGGET s`, `-ERR no such key`},
		{`XADD s 1-0 a b`, ``},
		{`XCFGSET s MAXLEN 1000 OVERFLOW reject`, `+OK`},
		{
			`XCFGGET s`,
			`*58["MAXLEN", "1000", "MAXAGE", "0", "MAXBYTES", "0", "TRIMMODE", "KEEPREF", "DELETEACKED", "no", "GROUPIDLE", "0", ` +
				`"OVERFLOW", "REJECT", "DELAYFIELD", "", "trimmed", :0, "deleted-acked", :0, "rejected", ` +
				`:0, "delayed", :0, "lost", :0, "TTL", …, "trace-bytes", :0, "bytes-memory", …]`,
		},
		{`XCFGSET s MAXLEN default IDMP-MAXSIZE 5`, `+OK`},
		{
			`XPOLICY EXPLAIN s`,
			`*15[*3["MAXLEN", "0", "default"], …, *3["OVERFLOW", "REJECT", "set"], …, *3["missing", "MAXLEN or MAXBYTES", …]]`,
		},
		{`XGROUP CREATE s g 0 MAXDELIVER 3`, `+OK`},
		{`XGROUP CFGSET s g VISIBILITY 60s`, `+OK`},
		{
			`XGROUP CFGGET s g`,
			`*46["VISIBILITY", "1m", "BACKOFF", "1s", "MAXDELIVER", "3", "DLQ", "{*}:dead", "CONSUMERTTL", "0", ` +
				`"retried", :0, "timeouts", :0, "dead-letters", :0, "lost", :0, ` +
				`"dead-letters-waiting", :0, "KEYFIELD", "", …, "filtered", :0]`,
		},
		{`XGROUP CFGSET s nobody VISIBILITY 60s`, `-NOGROUP No such consumer group 'nobody' for key name 's'`},
		{`XGROUP CFGGET s nobody`, `-NOGROUP No such consumer group 'nobody' for key name 's'`},
	})
}

func TestPolicies(t *testing.T) {
	d := newDialogue(t)
	explain := func(key, want string) [2]string {
		return [2]string{`XPOLICY EXPLAIN ` + key + ` g`, `*16[*3["VISIBILITY", ` + want + `], …]`}
	}
	d.run([][2]string{
		{`XGROUP CREATE jobs:old g 0 MKSTREAM`, ``},
		{`XPOLICY SET queues MATCH jobs:* VISIBILITY 30s MAXLEN 5`, `+OK`},
		{`XPOLICY SET queues MATCH jobs:* VISIBILITY 30s MAXLEN 5`, `+OK`},
		{`XPOLICY LIST`, `*1[*8["name", "queues", "match", "jobs:*", "MAXLEN", "5", "VISIBILITY", "30s"]]`},
		{`XGROUP CREATE jobs:new g 0 MKSTREAM`, ``},
		{`XGROUP CFGGET jobs:old g`, `*46["VISIBILITY", "30s", …]`},
		{`XGROUP CFGGET jobs:new g`, `*46["VISIBILITY", "30s", …]`},
		explain(`jobs:none`, `"30s", "policy queues"`),
		explain(`other`, `"0", "default"`),
		// the group's own options come first, then the policies in the order of their names
		{`XGROUP CFGSET jobs:old g VISIBILITY 5s`, ``},
		{`XPOLICY SET all MATCH * GROUP g* VISIBILITY 1h`, `+OK`},
		explain(`jobs:old`, `"5s", "set"`),
		explain(`jobs:new`, `"1h", "policy all"`),
		{`XPOLICY LIST`, `*2[*8["name", "all", "match", "*", "group", "g*", "VISIBILITY", "1h"], …]`},
		{`XPOLICY DEL all`, `:1`},
		{`XPOLICY DEL all`, `:0`},
		explain(`jobs:new`, `"30s", "policy queues"`),
		{`XGROUP CFGSET jobs:old g VISIBILITY default`, ``},
		explain(`jobs:old`, `"30s", "policy queues"`),
	})
}

// eachStream visits the streams of a database. It shows packed ones as queries see them.
func (m *Machine) eachStream(d *database, visit func(*Object)) {
	d.keys.each(func(o *Object) {
		if o.kind != TypeStream {
			return
		}
		if o.home == nil {
			o.home, o.copied = d, true
			m.governUnpacked(o, m.hash(o.key))
		}
		visit(o)
	})
}

// rulesText returns the rules in force for each stream and its groups.
func (m *Machine) rulesText() string {
	var lines []string
	for db, d := range m.dbs {
		m.eachStream(d, func(o *Object) {
			line := fmt.Sprintf("%d %s: %+v, groups %t", db, o.key, o.Rules, o.Groups.Ruled())
			o.Groups.Ascend(func(g *groups.Group) bool {
				if g.Rules() != nil {
					line += fmt.Sprintf("; %s %+v", g.Name(), g.Rules())
				}
				return true
			})
			lines = append(lines, line)
		})
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// TestRulesFollowTheState: the rules in force follow from a stream's own options and the policies,
// however the stream came to its key, also after a restart.
func TestRulesFollowTheState(t *testing.T) {
	x := newWorld(t)
	x.want(on(XPolicySet, "a", "a*", "", "MAXLEN", "5", "MAXDELIVER", "3"), "+OK")
	x.want(on(XPolicySet, "b", "b*", "", "VISIBILITY", "30s"), "+OK")
	x.want(on(XGroupCreate, "a1").to("g").with(GroupMkStream|GroupDollar, -1), "+OK")
	x.want(on(XCfgSet, "a1", "MAXAGE", "1d"), "+OK")
	x.want(on(Copy, "a1").to("a2").with(0, 1), ":1")
	x.want(on(Copy, "a1").to("b1").with(0, -1), ":1")
	x.want(on(Rename, "a1").to("b2"), "+OK")
	x.want(on(Move, "b2").with(0, 2), ":1")
	x.want(on(Copy, "b1").to("c1").with(0, -1), ":1")
	rules := func(db int, key string) string {
		o := x.m.Find(db, []byte(key))
		text := ""
		if o.Rules != nil {
			text = fmt.Sprint("MAXLEN ", o.Rules.MaxLen, " MAXAGE ", o.Rules.MaxAgeMS)
		}
		if r := o.Groups.Get([]byte("g")).Rules(); r != nil {
			text += fmt.Sprint(" VISIBILITY ", r.VisibilityMS, " MAXDELIVER ", r.MaxDeliver)
		}
		return text
	}
	for _, c := range []struct {
		db        int
		key, want string
	}{
		{1, "a2", "MAXLEN 5 MAXAGE 86400000 VISIBILITY 0 MAXDELIVER 3"},
		{0, "b1", "MAXLEN 0 MAXAGE 86400000 VISIBILITY 30000 MAXDELIVER 0"},
		{2, "b2", "MAXLEN 0 MAXAGE 86400000 VISIBILITY 30000 MAXDELIVER 0"},
		{0, "c1", "MAXLEN 0 MAXAGE 86400000"},
	} {
		if got := rules(c.db, c.key); got != c.want {
			t.Errorf("%s: %s, want %s", c.key, got, c.want)
		}
	}
	restored, replayed := New(4), New(4)
	if err := restored.Restore(bytes.NewReader(snapshot(t, x.m))); err != nil {
		t.Fatal(err)
	}
	replay(t, replayed, x.log)
	for name, m := range map[string]*Machine{"restored": restored, "replayed": replayed} {
		if m.Digest() != x.m.Digest() || m.rulesText() != x.m.rulesText() {
			t.Errorf("%s:\n%s\nwant\n%s", name, m.rulesText(), x.m.rulesText())
		}
	}

	x.want(Op{Logged: Logged{Kind: FlushAll}}, "+OK")
	if x.m.policies.Len() != 2 || x.m.Digest() == New(4).Digest() {
		t.Error("FLUSHALL takes the policies along")
	}
	again := x.m.Sibling()
	if err := again.Restore(bytes.NewReader(snapshot(t, x.m))); err != nil || again.Digest() != x.m.Digest() {
		t.Errorf("policies alone are not restored: %v", err)
	}
	x.m.Become(again)
	if x.m.policies.Len() != 2 {
		t.Error("Become leaves the policies behind")
	}
}

// TestPoliciesOfACluster: a shard has the newest policies that its leaders have heard of, and still
// knows how new they are when none is left.
func TestPoliciesOfACluster(t *testing.T) {
	x := newWorld(t)
	x.want(on(XGroupCreate, "a1").to("g").with(GroupMkStream|GroupDollar, -1), "+OK")
	x.want(on(XGroupCreate, "b1").to("g").with(GroupMkStream|GroupDollar, -1), "+OK")
	for _, step := range []struct {
		revision uint64
		name     string // a policy for the keys that begin with it; "": none
		want     string
	}{
		{2, "a", "a1 5"},
		{1, "b", "a1 5"},
		{3, "b", "b1 5"},
		{3, "a", "b1 5"},
		{4, "", ""},
	} {
		all := policy.List{}
		if step.name != "" {
			all = all.With(policy.Policy{Name: step.name, Match: step.name + "*", Values: policy.Values{}.With(policy.MaxLen, "5")})
		}
		all.Revision = step.revision
		x.want(Op{Logged: Logged{Kind: SetPolicies, Args: [][]byte{all.Append(nil)}}}, "+OK")
		got := ""
		for _, key := range []string{"a1", "b1"} {
			if r := x.m.Find(0, []byte(key)).Rules; r != nil {
				got += fmt.Sprint(key, " ", r.MaxLen)
			}
		}
		if got != step.want {
			t.Errorf("after revision %d: %q, want %q", step.revision, got, step.want)
		}
		again := New(1)
		err := again.Restore(bytes.NewReader(snapshot(t, x.m)))
		if err != nil || again.Digest() != x.m.Digest() || again.Policies().Revision != x.m.Policies().Revision {
			t.Errorf("revision %d is restored as %d: %v", x.m.Policies().Revision, again.Policies().Revision, err)
		}
	}
}

// TestVisibilityBegins: when VISIBILITY begins to apply to a group, entries that are pending
// already get its full length.
func TestVisibilityBegins(t *testing.T) {
	for _, begin := range []string{`XGROUP CFGSET s g VISIBILITY 10s`, `XPOLICY SET p MATCH * VISIBILITY 10s`} {
		newDialogue(t).run([][2]string{
			{`XGROUP CREATE s g 0 MKSTREAM`, ``},
			{`XADD s 1-0 a b`, ``},
			{`XREADGROUP GROUP g c STREAMS s >`, ``},
			{`SLEEP 60000`, ``},
			{begin, `+OK`},
			{`SLEEP 9999`, ``},
			{`XGROUP CFGGET s g`, `*46[…, "timeouts", :0, …]`},
			{`SLEEP 1`, ``},
			{`XGROUP CFGGET s g`, `*46[…, "timeouts", :1, …]`},
		})
	}
}

// TestPoliciesThatComeLater: the error for an option of a later release names the option, in the
// log and in a snapshot.
func TestPoliciesThatComeLater(t *testing.T) {
	encoded := AppendOp(nil, &Op{Logged: Logged{Kind: XCfgSet, Key: []byte("s"), Args: list("MAXLEN", "5")}})
	var op Op
	for change, want := range map[[2]string]error{
		{"MAXLEN", "MAXFUN"}: ErrNewer,
		{"\x015", "\x01x"}:   ErrNewer,
		{"\x015", "\x00"}:    ErrNewer,
	} {
		later := bytes.Replace(encoded, []byte(change[0]), []byte(change[1]), 1)
		if _, err := DecodeOp(later, &op); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", later, err, want)
		}
	}
	if _, err := DecodeOp(bytes.Replace(encoded, []byte("\x015"), []byte("\x0205"), 1), &op); !errors.Is(err, ErrBadOp) {
		t.Errorf("a value that nobody writes: %v", err)
	}

	x := newWorld(t)
	x.want(on(XPolicySet, "p", "*", "", "MAXLEN", "5"), "+OK")
	later := bytes.Replace(snapshot(t, x.m), []byte("MAXLEN"), []byte("MAXFUN"), 1)
	sum := later[len(later)-22-8:] // just before the end of a snapshot without keys
	binary.LittleEndian.PutUint64(sum, xxh3.Hash(later[:len(later)-len(sum)]))
	if err := New(1).Restore(bytes.NewReader(later)); !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), `"MAXFUN"`) {
		t.Errorf("a snapshot with such an option: %v", err)
	}
}
