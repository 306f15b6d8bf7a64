package session

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/acl"
)

func TestRefusalsMerge(t *testing.T) {
	n := newTestNode()
	host := n.Host.(*fakeHost)
	s := n.testJoin()
	s.User, s.LastCommand = "bob", "get"
	key := func(name string) { n.Denied(s, &acl.Denial{Reason: acl.KeyAccess, Object: name}, TopLevel) }
	show := func() string {
		var b strings.Builder
		for _, e := range n.Refusals.Get(100) {
			b.WriteString(e.Object + "*" + string(rune('0'+e.Count)) + "#" + string(rune('0'+e.ID)) + " ")
		}
		return b.String()
	}
	key("a")
	key("a")
	host.nowMS += 60_000
	key("a")
	want(t, "within a minute of the last", show(), "a*3#0 ")
	host.nowMS += 60_001
	key("a")
	want(t, "later", show(), "a*1#1 a*3#0 ")
	n.Denied(s, &acl.Denial{Reason: acl.KeyAccess, Object: "a"}, InScript)
	n.Login(s, []byte("AUTH"), []byte("eve"), []byte("pw"))
	want(t, "another context, a login", show(), "AUTH*1#3 a*1#2 a*1#1 a*3#0 ")
	key("a")
	want(t, "the newest is first", show(), "a*2#1 AUTH*1#3 a*1#2 a*3#0 ")
	if e := n.Refusals.Get(1)[0]; e.User != "bob" || !strings.Contains(e.Client, " cmd=get user=bob ") || e.CreatedMS != e.UpdatedMS {
		t.Errorf("%+v", e)
	}
	want(t, "totals", intsOf(n.Refusals.Total[acl.Command:acl.Auth+1]), "0 6 0 1")
	for _, name := range strings.Fields("b c d e f g h i j k") {
		key(name)
	}
	key("a")
	want(t, "ten are looked at", show()[:5], "a*1#>")
	set(t, n, "acllog-max-len", "2")
	key(strings.Repeat("x", 5000))
	got := n.Refusals.Get(100)
	if len(got) != 2 || len(got[0].Object) > 1100 || !strings.HasSuffix(got[0].Object, "... (3976 more bytes)") {
		t.Errorf("%d entries, %d bytes", len(got), len(got[0].Object))
	}
	n.Refusals.Reset()
	want(t, "after RESET", show(), "")
	set(t, n, "acllog-max-len", "0")
	key("a")
	want(t, "without a log", show(), "")
}

func intsOf(list []int64) string {
	var b strings.Builder
	for i, n := range list {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteRune(rune('0' + n))
	}
	return b.String()
}
