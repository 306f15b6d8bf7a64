package integration

import (
	"io"
	"os"
	"strings"
	"testing"
)

// startForwarding starts three nodes that forward commands. It returns when the cluster can have
// users of its own.
func startForwarding(t *testing.T) *trio {
	c := startTrio(t, binary, "--cluster-forward", "yes")
	c.nodes[0].eventually("+OK", "ACL", "SETUSER", "ann", "on", ">first", "~jobs:*", "+@all")
	return c
}

// TestClusterUsers: all nodes accept the same users, also after the death of a node and a restart
// of all nodes. A node that was down does not accept users that were deleted meanwhile.
func TestClusterUsers(t *testing.T) {
	t.Parallel()
	c := startForwarding(t)
	for _, p := range c.nodes {
		p.eventually("+OK", "AUTH", "ann", "first")
	}
	away := c.follower()
	away.kill()
	for _, p := range c.nodes {
		if p != away {
			p.eventually("+OK", "ACL", "SETUSER", "ann", "resetpass", ">second")
			break
		}
	}
	_ = os.Remove(away.sock)
	away.start()
	for got := ""; !strings.HasPrefix(got, "-WRONGPASS"); {
		if got = away.tell("AUTH ann first\r\nGET jobs:1\r\nQUIT\r\n"); strings.HasPrefix(got, "+OK\r\n$") {
			t.Fatalf("a node that was away answers somebody whose password was taken away: %q", got)
		}
	}
	away.eventually("+OK", "AUTH", "ann", "second")
	for _, p := range c.nodes {
		if code := p.stop(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.log)
		}
	}
	for _, p := range c.nodes {
		p.start()
	}
	for _, p := range c.nodes {
		p.eventually("+OK", "AUTH", "ann", "second")
	}
}

// TestForwardedUser: the leader carries out a forwarded command with the permissions of its user,
// whatever the password of the default user is.
func TestForwardedUser(t *testing.T) {
	t.Parallel()
	c := startForwarding(t)
	leader := c.leader().client()
	follower := c.follower()
	at := follower.client()
	until(t, "the follower knows ann", func() bool { return at.do("AUTH", "ann", "first").String() == "+OK" })
	at.want("+OK", "ACL", "SETUSER", "default", "resetpass", ">third")
	at.want("+OK", "SET", "jobs:1", "x")
	at.want("+OK", "SELECT", "3")
	at.want("+OK", "SET", "jobs:1", "y")
	if list := string(leader.do("CLIENT", "LIST").Text); !strings.Contains(list, "user=ann redir=-1 resp=2 lib-name=streamd-forward") {
		t.Errorf("nobody works for ann at the leader:\n%s", list)
	}
	ben := follower.client()
	at.want("+OK", "ACL", "SETUSER", "ben", "on", "nopass", "~*", "-@all", "+get", "+eval", "+xread")
	ben.want("+OK", "AUTH", "ben", "x")
	if v := ben.do("GET", "jobs:1"); string(v.Text) != "x" { // ann's connection had selected another database
		t.Errorf("ben reads %s", v)
	}
	if got := ben.do("EVAL", "return redis.call('SET', KEYS[1], 'z')", "1", "jobs:1").String(); !strings.Contains(got, "has no permissions to run the 'set' command") {
		t.Errorf("a script of somebody who may only read is answered %s", got)
	}
	ben.send("XREAD", "BLOCK", "0", "STREAMS", "jobs:2", "$")
	until(t, "ben waits at the leader", func() bool { return leader.number("clients", "blocked_clients") == 1 })
	at.want("+OK", "ACL", "SETUSER", "ben", "-xread")
	until(t, "the leader knows of it", func() bool { return !strings.Contains(leader.do("ACL", "GETUSER", "ben").String(), "+xread") })
	at.want("+OK", "SELECT", "0")
	at.do("XADD", "jobs:2", "*", "a", "b")
	if got := ben.read().String(); !strings.HasPrefix(got, "-NOPERM") {
		t.Errorf("who may not read any more, and waited, is answered %s", got)
	}
}

// tell sends text on a new connection, and returns all replies until the connection ends.
func (p *process) tell(text string) string {
	p.t.Helper()
	c := p.dial()
	defer func() { _ = c.Close() }()
	if _, err := io.WriteString(c, text); err != nil {
		return ""
	}
	b, _ := io.ReadAll(c) // may fail: the server closes connections that logged in too early
	return string(b)
}
