package integration

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// ended checks that the server closes the connection after a last reply.
func (c *client) ended(last string) {
	c.t.Helper()
	_ = c.conn.SetReadDeadline(time.Now().Add(replyTimeout))
	if last != "" {
		if v := c.read(); v.String() != last {
			c.t.Errorf("got %s before the end, want %s", v, last)
		}
	}
	if v, err := c.r.Read(); !errors.Is(err, io.EOF) && !strings.Contains(errText(err), "reset by peer") {
		c.t.Errorf("the connection goes on: %s, %v", v, err)
	}
}

func errText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// TestUsersOfTheConfiguration: CONFIG REWRITE keeps the users of a configuration file over a
// restart, and ACL SAVE those of an ACL file.
func TestUsersOfTheConfiguration(t *testing.T) {
	t.Parallel()
	for name, how := range map[string]struct{ file, save string }{
		"user lines": {"user alice on >secret ~* +@all\n", "CONFIG REWRITE"},
		"aclfile":    {"aclfile DIR/users.acl\n", "ACL SAVE"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := suite.ShortDir(t)
			conf, users := filepath.Join(dir, "s.conf"), filepath.Join(dir, "users.acl")
			if err := errors.Join(os.WriteFile(conf, []byte(strings.ReplaceAll(how.file, "DIR", dir)), 0o600),
				os.WriteFile(users, []byte("user alice on >secret ~* +@all\n"), 0o600)); err != nil {
				t.Fatal(err)
			}
			p := startStreamd(t, binary, conf)
			c := p.client()
			c.want("+OK", "AUTH", "alice", "secret")
			c.want("+OK", "ACL", "SETUSER", "bob", "on", ">s cret", `~a"b*`, "&news", "+@read", "(+xadd ~jobs:*)")
			c.want("+OK", "ACL", "SETUSER", "alice", ">more")
			c.want("+OK", strings.Fields(how.save)...)
			before := c.do("ACL", "LIST").String()
			c.want("+OK", "ACL", "SETUSER", "late", "on", "nopass")
			p.restart()
			c = p.client()
			if after := c.do("ACL", "LIST").String(); after != before {
				t.Errorf("before\n%s\nafter\n%s", before, after)
			}
			c.want("+OK", "AUTH", "alice", "more")
			c.want("+OK", "AUTH", "bob", "s cret")
		})
	}
}

// TestWrongUserStopsTheStart: the server does not start if a user has a wrong rule, because
// ignoring that rule could let anybody in.
func TestWrongUserStopsTheStart(t *testing.T) {
	t.Parallel()
	dir := suite.ShortDir(t)
	conf, users := filepath.Join(dir, "s.conf"), filepath.Join(dir, "users.acl")
	for _, tt := range []struct{ conf, users, want string }{
		{"port 0\nuser alice on secret", "", conf + ":2: user alice: rule 2: Syntax error"},
		{"port 0\naclfile " + users, "\nuser bob +nosuch\nuser eve secret", users + ":2: Error in applying operation '+nosuch': Unknown command or category name in ACL. " + users + ":3: Syntax error."},
	} {
		if err := errors.Join(os.WriteFile(conf, []byte(tt.conf), 0o600), os.WriteFile(users, []byte(tt.users), 0o600)); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(binary, conf, "--dir", filepath.Join(dir, "data"))
		out, err := cmd.CombinedOutput()
		if err == nil || cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), tt.want) || strings.Contains(string(out), "secret") {
			t.Errorf("%v: %s", err, out)
		}
		if _, err := os.Stat(filepath.Join(dir, "data")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("something was begun: %v", err)
		}
	}
}

// TestConnectionsOfUsersThatAreGone: a client that deletes its own user gets the reply first. The
// connections of other deleted users end at once, even during a blocking command.
func TestConnectionsOfUsersThatAreGone(t *testing.T) {
	t.Parallel()
	p := startStreamd(t, binary)
	admin := p.client()
	as := func(user string) *client {
		c := p.client()
		c.want("+OK", "AUTH", user, "x")
		return c
	}
	admin.want("+OK", "ACL", "SETUSER", "bob", "on", "nopass", "+@all", "~*", "&news", "&a*")
	self, reader, listener, pattern := as("bob"), as("bob"), as("bob"), as("bob")
	listener.want(`*3["subscribe", "news", :1]`, "SUBSCRIBE", "news")
	pattern.want(`*3["psubscribe", "a*", :1]`, "PSUBSCRIBE", "a*")
	reader.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	if err := reader.arrived(); err != nil {
		t.Fatal(err)
	}
	admin.want("+OK", "ACL", "SETUSER", "bob", "resetchannels", "&news")
	pattern.ended("")
	admin.want(":1", "PUBLISH", "news", "hello")
	self.send("ACL", "DELUSER", "bob")
	self.ended(":1")
	reader.ended("")
	listener.ended(`*3["message", "news", "hello"]`)
	admin.want("+PONG", "PING")
}
