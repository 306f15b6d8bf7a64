package clusters

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// startForwarding starts three nodes that forward commands. It returns when the cluster can have
// users of its own.
func startForwarding(t *testing.T) *kit.Trio {
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	c.Nodes[0].Eventually("+OK", "ACL", "SETUSER", "ann", "on", ">first", "~jobs:*", "+@all")
	return c
}

// TestClusterUsers: all nodes accept the same users, also after the death of a node and a restart
// of all nodes. A node that was down does not accept users that were deleted meanwhile.
func TestClusterUsers(t *testing.T) {
	t.Parallel()
	c := startForwarding(t)
	for _, p := range c.Nodes {
		p.Eventually("+OK", "AUTH", "ann", "first")
	}
	away := c.Follower()
	away.Kill()
	for _, p := range c.Nodes {
		if p != away {
			p.Eventually("+OK", "ACL", "SETUSER", "ann", "resetpass", ">second")
			break
		}
	}
	_ = os.Remove(away.Sock)
	away.Start()
	for got := ""; !strings.HasPrefix(got, "-WRONGPASS"); {
		if got = tell(away, "AUTH ann first\r\nGET jobs:1\r\nQUIT\r\n"); strings.HasPrefix(got, "+OK\r\n$") {
			t.Fatalf("a node that was away answers somebody whose password was taken away: %q", got)
		}
	}
	away.Eventually("+OK", "AUTH", "ann", "second")
	for _, p := range c.Nodes {
		if code := p.Stop(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.Log)
		}
	}
	for _, p := range c.Nodes {
		p.Start()
	}
	for _, p := range c.Nodes {
		p.Eventually("+OK", "AUTH", "ann", "second")
	}
}

// TestForwardedUser: the leader carries out a forwarded command with the permissions of its user,
// whatever the password of the default user is.
func TestForwardedUser(t *testing.T) {
	t.Parallel()
	c := startForwarding(t)
	leader := c.Leader().Client()
	follower := c.Follower()
	at := follower.Client()
	kit.Until(t, "the follower knows ann", func() bool { return at.Do("AUTH", "ann", "first").String() == "+OK" })
	at.Want("+OK", "ACL", "SETUSER", "default", "resetpass", ">third")
	at.Want("+OK", "SET", "jobs:1", "x")
	at.Want("+OK", "SELECT", "3")
	at.Want("+OK", "SET", "jobs:1", "y")
	if list := string(leader.Do("CLIENT", "LIST").Text); !strings.Contains(list, "user=ann redir=-1 resp=2 lib-name=streamd-forward") {
		t.Errorf("nobody works for ann at the leader:\n%s", list)
	}
	ben := follower.Client()
	at.Want("+OK", "ACL", "SETUSER", "ben", "on", "nopass", "~*", "-@all", "+get", "+eval", "+xread")
	ben.Want("+OK", "AUTH", "ben", "x")
	if v := ben.Do("GET", "jobs:1"); string(v.Text) != "x" { // ann's connection had selected another database
		t.Errorf("ben reads %s", v)
	}
	if got := ben.Do("EVAL", "return redis.call('SET', KEYS[1], 'z')", "1", "jobs:1").String(); !strings.Contains(got,
		"has no permissions to run the 'set' command") {
		t.Errorf("a script of somebody who may only read is answered %s", got)
	}
	ben.Send("XREAD", "BLOCK", "0", "STREAMS", "jobs:2", "$")
	kit.Until(t, "ben waits at the leader", func() bool { return leader.Number("clients", "blocked_clients") == 1 })
	at.Want("+OK", "ACL", "SETUSER", "ben", "-xread")
	kit.Until(t, "the leader knows of it", func() bool { return !strings.Contains(leader.Do("ACL", "GETUSER", "ben").String(), "+xread") })
	at.Want("+OK", "SELECT", "0")
	at.Do("XADD", "jobs:2", "*", "a", "b")
	if got := ben.Read().String(); !strings.HasPrefix(got, "-NOPERM") {
		t.Errorf("who may not read any more, and waited, is answered %s", got)
	}
}

// tell sends text on a new connection, and returns all replies until the connection ends.
func tell(p *kit.Process, text string) string {
	p.T.Helper()
	c := p.Dial()
	defer func() { _ = c.Close() }()
	if _, err := io.WriteString(c, text); err != nil {
		return ""
	}
	b, _ := io.ReadAll(c) // may fail: the server closes connections that logged in too early
	return string(b)
}
