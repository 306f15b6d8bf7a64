package standalone

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// wantEnded checks that the server closes the connection after a last reply.
func wantEnded(c *kit.Client, last string) {
	c.T.Helper()
	_ = c.Conn.SetReadDeadline(time.Now().Add(kit.ReplyTimeout))
	if last != "" {
		if v := c.Read(); v.String() != last {
			c.T.Errorf("got %s before the end, want %s", v, last)
		}
	}
	if v, err := c.Reader.Read(); !errors.Is(err, io.EOF) && !strings.Contains(errText(err), "reset by peer") {
		c.T.Errorf("the connection goes on: %s, %v", v, err)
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
			p := kit.StartStreamd(t, kit.Binary, conf)
			c := p.Client()
			c.Want("+OK", "AUTH", "alice", "secret")
			c.Want("+OK", "ACL", "SETUSER", "bob", "on", ">s cret", `~a"b*`, "&news", "+@read", "(+xadd ~jobs:*)")
			c.Want("+OK", "ACL", "SETUSER", "alice", ">more")
			c.Want("+OK", strings.Fields(how.save)...)
			before := c.Do("ACL", "LIST").String()
			c.Want("+OK", "ACL", "SETUSER", "late", "on", "nopass")
			p.Restart()
			c = p.Client()
			if after := c.Do("ACL", "LIST").String(); after != before {
				t.Errorf("before\n%s\nafter\n%s", before, after)
			}
			c.Want("+OK", "AUTH", "alice", "more")
			c.Want("+OK", "AUTH", "bob", "s cret")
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
		{
			"port 0\naclfile " + users,
			"\nuser bob +nosuch\nuser eve secret",
			users + ":2: Error in applying operation '+nosuch': Unknown command or category name in ACL. " +
				users + ":3: Syntax error.",
		},
	} {
		if err := errors.Join(os.WriteFile(conf, []byte(tt.conf), 0o600), os.WriteFile(users, []byte(tt.users), 0o600)); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(kit.Binary, conf, "--dir", filepath.Join(dir, "data"))
		out, err := cmd.CombinedOutput()
		if err == nil || cmd.ProcessState.ExitCode() != 2 ||
			!strings.Contains(string(out), tt.want) || strings.Contains(string(out), "secret") {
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
	p := kit.StartStreamd(t, kit.Binary)
	admin := p.Client()
	as := func(user string) *kit.Client {
		c := p.Client()
		c.Want("+OK", "AUTH", user, "x")
		return c
	}
	admin.Want("+OK", "ACL", "SETUSER", "bob", "on", "nopass", "+@all", "~*", "&news", "&a*")
	self, reader, listener, pattern := as("bob"), as("bob"), as("bob"), as("bob")
	listener.Want(`*3["subscribe", "news", :1]`, "SUBSCRIBE", "news")
	pattern.Want(`*3["psubscribe", "a*", :1]`, "PSUBSCRIBE", "a*")
	reader.Send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	if err := reader.Executed(); err != nil {
		t.Fatal(err)
	}
	admin.Want("+OK", "ACL", "SETUSER", "bob", "resetchannels", "&news")
	wantEnded(pattern, "")
	admin.Want(":1", "PUBLISH", "news", "hello")
	// DELUSER drops the output that the listener's event loop has not sent yet.
	kit.Equal(t, "the message", listener.Read().String(), `*3["message", "news", "hello"]`)
	self.Send("ACL", "DELUSER", "bob")
	wantEnded(self, ":1")
	wantEnded(reader, "")
	wantEnded(listener, "")
	admin.Want("+PONG", "PING")
}
