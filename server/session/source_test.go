package session

import "testing"

func TestSource(t *testing.T) {
	for remote, want := range map[string]string{
		"10.0.0.1:5000":                "10.0.0.1",
		"[2001:db8:1:2:3:4:5:6]:5000":  "2001:db8:1:2::",
		"[fe80::1%eth0]:5000":          "fe80::",
		"[::ffff:10.0.0.1]:5000":       "10.0.0.1",
		"127.0.0.1:5000":               "invalid IP",
		"127.8.8.8:5000":               "invalid IP",
		"[::1]:5000":                   "invalid IP",
		"[::ffff:127.0.0.1]:5000":      "invalid IP",
		"/run/streamd/streamd.sock:0":  "invalid IP",
		"in-process:0":                 "invalid IP",
		"":                             "invalid IP",
		"[2001:db8:1:2:ffff::1]:60000": "2001:db8:1:2::",
	} {
		if got := Source(remote).String(); got != want {
			t.Errorf("%s counts for %s, want %s", remote, got, want)
		}
	}
}

func TestConnectionsAreCountedBySource(t *testing.T) {
	n := newTestNode()
	join := func(addr string) *Session {
		s := &Session{Conn: &fakeConn{addr: addr}}
		n.Join(s)
		return s
	}
	first, second := join("[2001:db8::1]:1"), join("[2001:db8::2]:1")
	join("127.0.0.1:1")
	site := Source("[2001:db8::9]:9")
	if got := n.Clients.CountFrom(site); got != 2 {
		t.Errorf("%d connections of the network, want 2", got)
	}
	for range 2 {
		n.Drop(first)
		n.Clients.Remove(first) // removing it twice counts once
	}
	if got := n.Clients.CountFrom(site); got != 1 {
		t.Errorf("%d connections of the network, want 1", got)
	}
	n.Drop(second)
	if len(n.Clients.sources) != 0 {
		t.Errorf("remembered without connections: %v", n.Clients.sources)
	}
}
