package executor_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/server/session"
)

// logged keeps the text that an Executor has written to its log.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// take returns the lines that were logged since the last call.
func (l *logged) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := l.text.String()
	l.text.Reset()
	return text
}

// TestChangesOfProtectionAreLogged: the log says who changed a setting that protects the server,
// and who tried to. It holds no secret, not even one that follows a mistyped name.
func TestChangesOfProtectionAreLogged(t *testing.T) {
	r := newRig(t)
	r.say("a", "CLIENT SETNAME deploy")
	for _, c := range []struct{ command, logged string }{
		{"CONFIG SET protected-mode no", `level=INFO msg="security: changed" command="CONFIG SET protected-mode no"`},
		{"CONFIG SET hz 10 requirepass s3cret", `level=INFO msg="security: changed" command="CONFIG SET hz 10 requirepass (redacted)"`},
		{"CONFIG SET primaryauth s3cret", `command="CONFIG SET primaryauth (redacted)"`},
		{"CONFIG SET requirepas s3cret", `level=WARN msg="security: refused" command="CONFIG SET requirepas (redacted)"`},
		{"CONFIG SET dir /etc", `level=WARN msg="security: refused" command="CONFIG SET dir /etc"`},
		{"CONFIG SET maxclients 9000", ""},
		{"CONFIG GET requirepass", ""},
		{"MODULE LOAD /tmp/x.so s3cret", `command="MODULE LOAD /tmp/x.so (redacted)"`},
		{"REPLICAOF 10.0.0.1 0", `level=WARN msg="security: refused" command="REPLICAOF 10.0.0.1 0"`},
		{"GET", ""},
		{"NOSUCH s3cret", ""},
		{`MODULE "\x1b[2J\r\nlevel=ERROR"`, `command="MODULE \x1b[2J\r\nlevel=ERROR"`},
		{"MODULE " + strings.Repeat("x", 9000), `command="MODULE ` + strings.Repeat("x", 64) + `…"`},
	} {
		r.say("a", c.command)
		got := r.logged.take()
		if !strings.Contains(got, c.logged) || c.logged == "" && got != "" ||
			strings.Contains(got, "s3cret") || strings.Count(got, "\n") > 1 {
			t.Errorf("%.100s:\n got %s\nwant %s", c.command, got, c.logged)
		}
		if c.logged != "" && !strings.Contains(got, "user=default addr=127.0.0.1:5000 client=1 name=deploy") {
			t.Errorf("%.100s: not who: %s", c.command, got)
		}
	}
}

func TestErasuresAreLogged(t *testing.T) {
	r := newRig(t)
	r.ex.Look(func(n *session.Node) { n.Purge = func(context.Context) error { return nil } })
	r.say("a", "XADD s 1 a b\r\nSET text x\r\nACL SETUSER bob on nopass")
	r.say("b", "AUTH bob x")
	r.logged.take()
	for _, c := range []struct{ client, command, kind string }{
		{"a", "ACL LOG", ""},
		{"a", "ACL LOG RESET", "changed"},
		{"a", "XDAMAGED LIST s", ""},
		{"a", "XDAMAGED DROP s", "changed"},
		{"a", "XDAMAGED DROP text", "refused"},
		{"b", "XDAMAGED DROP s", "refused"},
		{"b", "CLUSTER MEET 127.0.0.1 7001", "refused"},
		{"b", "CLUSTER FORGET abc", "refused"},
		{"b", "XPURGE", "refused"},
		{"a", "XPURGE", "changed"},
	} {
		r.say(c.client, c.command)
		got := strings.ReplaceAll(r.logged.take(), `"`, "")
		if c.kind == "" && got != "" || c.kind != "" && !strings.Contains(got, c.kind+" command="+c.command+" user=") {
			t.Errorf("%s: %q, want %q", c.command, got, c.kind)
		}
	}
}

// TestNamesStayOutOfTheLog tests hide-user-data-from-log.
func TestNamesStayOutOfTheLog(t *testing.T) {
	r := newRig(t)
	r.say("a", "CLIENT SETNAME anna\r\nACL SETUSER bob on nopass +@all -module ~anna:*\r\nCONFIG SET hide-user-data-from-log yes")
	r.logged.take()
	for _, c := range []struct{ command, logged string }{
		{
			"ACL SETUSER zoe on ~anna:*",
			`command="ACL SETUSER (redacted) (redacted) (redacted)" user=*redacted* addr=127.0.0.1:5000 client=1 name=*redacted*`,
		},
		{"ACL SETUSER zoe anna", `answer=ERR`},
		{"ACL DELUSER zoe", `command="ACL DELUSER (redacted)"`},
		{"CONFIG SET protected-mode no", `command="CONFIG SET protected-mode no" user=*redacted*`},
		{"AUTH bob x", ""},
		{"MODULE LOAD anna", `user=*redacted* addr=127.0.0.1:5000 client=1 name=*redacted* answer=ERR`},
	} {
		r.say("a", c.command)
		got := r.logged.take()
		if !strings.Contains(got, c.logged) || strings.Contains(got, "anna") ||
			strings.Contains(got, "bob") || strings.Contains(got, "zoe") {
			t.Errorf("%s:\n got %s\nwant %s", c.command, got, c.logged)
		}
	}
}

// TestRefusalsDoNotFillTheLog: refused commands neither fill the log nor keep changes out of it.
func TestRefusalsDoNotFillTheLog(t *testing.T) {
	r := newRig(t)
	for i := range 1000 {
		r.say("a", fmt.Sprintf("MODULE LOAD %d", i))
	}
	got := r.logged.take()
	if n := strings.Count(got, "\n"); n != 100 || !strings.Contains(got, "further ones are left out") {
		t.Errorf("%d lines, the last %q", n, got[strings.LastIndexByte(strings.TrimSpace(got), '\n')+1:])
	}
	r.say("a", "CONFIG SET protected-mode no")
	if got := r.logged.take(); !strings.Contains(got, "protected-mode no") {
		t.Errorf("the change is not logged: %q", got)
	}
	r.now = r.now.Add(time.Minute)
	r.say("a", "MODULE LOAD x")
	if got := r.logged.take(); !strings.Contains(got, "left_out_before=900") {
		t.Errorf("a minute later: %q", got)
	}
}
