package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/executor"
)

const wrongPass = "-WRONGPASS invalid username-password pair or user is disabled."

// TestGuessing: after many failed logins the answers to logins are delayed, to right passwords as
// to wrong ones. Other commands are not delayed.
func TestGuessing(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: ACL SETUSER bob on >right +ping
		a< +OK
		g: MULTI
		` + strings.Repeat("g: AUTH bob wrong\n", 10) + `
		g: EXEC
		g< +OK` + strings.Repeat(" +QUEUED", 10) + ` *10[` + strings.Repeat(wrongPass+", ", 9) + wrongPass + `]
		g: AUTH bob wrong
		g: PING
		h: HELLO 3 AUTH bob right SETNAME me
		a: PING
		a: CLIENT UNBLOCK 2
		g<
		h<
		a< +PONG :0
		tick 99
		g<
		tick 1
		g< ` + wrongPass + ` +PONG
		h<
		g: MULTI
		g: AUTH bob right
		g: EXEC
		g< +OK +QUEUED *1[-ERR many logins from this address have failed: log in outside of a transaction]
		tick 100`)
	got := r.client("h").heard()
	if !strings.HasPrefix(got, `%7{"server": "redis"`) || r.client("h").s.User != "bob" || r.client("h").s.Name != "me" {
		t.Errorf("HELLO with the right password: %s", got)
	}
	r.talk(`
		g: AUTH bob wrong
		g< ` + wrongPass)
	r.checkReplay()
}

// TestDeletedUser: a client that deletes its own user gets the answer before its connection ends.
func TestDeletedUser(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: ACL SETUSER bob on nopass +@all
		b: AUTH bob x
		c: AUTH bob x
		c: XREAD BLOCK 0 STREAMS k $
		b: ACL DELUSER bob
		b< +OK :1`)
	if b, c := r.client("b").s, r.client("c").s; !b.CloseAfter || !c.Closed {
		t.Error("connections of a deleted user go on")
	}
}

// TestDelayedLoginWhileLoading: a delayed answer is sent even if the loading ends before it is due.
func TestDelayedLoginWhileLoading(t *testing.T) {
	r := newRig(t)
	serving := r.ex
	r.ex = executor.NewLoading(executor.Options{Node: r.node, Table: admin.NewTable(), Clock: r.time},
		func() (read, all int64) { return 0, 0 })
	r.talk(strings.Repeat("g: AUTH bob wrong\n", 11) + `
		g: PING
		g< ` + strings.Repeat(wrongPass+" ", 9) + wrongPass)
	r.ex.HandOver()
	r.ex = serving
	if f := r.client("g"); f.parked || f.s.Blocks() || f.heard() != wrongPass {
		t.Error("the client waits for ever")
	}
}
