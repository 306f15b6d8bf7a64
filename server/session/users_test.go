package session

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

// change adds rules to a user, as ACL SETUSER does.
func change(t *testing.T, n *Node, by *Session, name string, rules ...string) {
	t.Helper()
	u, err := n.User(name), error(nil)
	if u == nil {
		u, err = acl.New(fakeCommands{}, name, false)
	}
	if err == nil {
		u, err = u.With(false, rules...)
	}
	if err == nil {
		err = n.ChangeUsers(by, UserSet{name: u})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// joinAs connects a client and logs it in.
func joinAs(t *testing.T, n *Node, user, pass string) *Session {
	t.Helper()
	s := n.testJoin()
	if !n.Login(s, []byte("AUTH"), []byte(user), []byte(pass)) {
		t.Fatalf("%s cannot log in", user)
	}
	return s
}

func TestLogin(t *testing.T) {
	n := newTestNode()
	if s := n.testJoin(); !s.Authenticated || n.NeedsPassword() || s.Rights != nil {
		t.Error("without a password a session must be authenticated, and may do everything")
	}
	change(t, n, nil, "bob", "on", ">secret", ">other")
	change(t, n, nil, "eve", ">secret")
	change(t, n, nil, "any", "on", "nopass", "allkeys", "allchannels", "+@all")
	check := func(user, pass string, ok bool) {
		t.Helper()
		s := n.testJoin()
		if n.Login(s, []byte("AUTH"), []byte(user), []byte(pass)) != ok || ok != (s.User == user) && user != DefaultUser {
			t.Errorf("%q %q: want %v", user, pass, ok)
		}
	}
	check("default", "anything", true)
	check("nobody", "anything", false)
	check("bob", "secret", true)
	check("bob", "other", true)
	check("bob", "", false)
	check("eve", "secret", false) // the user eve is off
	check("any", "", true)
	set(t, n, "requirepass", "secret")
	s := n.testJoin()
	if s.Authenticated {
		t.Error("with a password a new session must not be authenticated")
	}
	check("default", "secret", true)
	check("default", "Secret", false)
	check("default", "", false)
	check("default", "secretsecret", false)
	check("", "secret", false)
	set(t, n, "requirepass", "")
	if !s.Authenticated {
		t.Error("who was waiting for a password may go on when there is none")
	}
	set(t, n, "requirepass", "secret")
	if s.Authenticated {
		t.Error("who has never logged in must do so when there is a password again")
	}
	change(t, n, nil, "default", "off")
	if s := n.testJoin(); s.Authenticated {
		t.Error("a default user that is off lets nobody in")
	}
}

func TestSessionsFollowTheirUsers(t *testing.T) {
	n := newTestNode()
	change(t, n, nil, "bob", "on", "nopass", "+@all", "~*", "&news", "&a*")
	bob, other := joinAs(t, n, "bob", ""), n.testJoin()
	closed := func(s *Session) string { return s.Conn.(*fakeConn).closed }
	if bob.Rights == nil {
		t.Error("bob may not do everything")
	}
	change(t, n, other, "bob", "allchannels")
	if bob.Rights != nil {
		t.Error("bob may do everything now")
	}
	n.PubSub.Subscribe(bob, Channel, []byte("news"))
	n.PubSub.Subscribe(bob, Pattern, []byte("a*"))
	change(t, n, other, "bob", "off", "resetchannels", "&news", "&a*")
	if bob.Closed || bob.Rights == nil || !bob.Authenticated {
		t.Error("bob may still hear what he listens to, and `off` is about logins")
	}
	change(t, n, other, "bob", "resetchannels", "&news", "&ab")
	want(t, "a pattern has to be allowed as it is", closed(bob), "its user has lost access to a subscribed channel")
	if !bob.Closed {
		t.Error("bob is still there")
	}
	change(t, n, other, "bob", "on")
	bob = joinAs(t, n, "bob", "")
	n.PubSub.Subscribe(bob, ShardChannel, []byte("news"))
	change(t, n, bob, "bob", "resetchannels")
	if bob.Closed || !bob.CloseAfter {
		t.Error("who asked for it gets the answer first")
	}
	bob = joinAs(t, n, "bob", "")
	if err := n.ChangeUsers(other, UserSet{"bob": nil}); err != nil || !bob.Closed || n.User("bob") != nil || other.Closed {
		t.Errorf("a deleted user is still connected: %v", err)
	}
}

// TestSubscriptionsFollowTheirMakers: a subscription depends on the rights of the user who made it,
// even if the session has another user now.
func TestSubscriptionsFollowTheirMakers(t *testing.T) {
	for _, tt := range []struct {
		what, user string
		rules      []string // nil: delete the user
		closed     bool
	}{
		{"the maker may not listen any more", "bob", []string{"resetchannels", "&x"}, true},
		{"the maker is gone", "bob", nil, true},
		{"the maker may still listen", "bob", []string{"resetchannels", "&news"}, false},
		{"the user may not listen to what another subscribed to", "eve", []string{"resetchannels", "&own"}, false},
		{"the user may not listen to its own", "eve", []string{"resetchannels", "&news"}, true},
		{"a user in between, who made none", "amy", nil, false},
	} {
		n := newTestNode()
		for _, name := range []string{"bob", "amy", "eve"} {
			change(t, n, nil, name, "on", "nopass", "+@all", "&*")
		}
		s := joinAs(t, n, "bob", "")
		n.PubSub.Subscribe(s, Channel, []byte("news"))
		n.PubSub.Subscribe(s, Channel, []byte("old"))
		n.PubSub.Unsubscribe(s, Channel, []byte("old"))
		n.ActAs(s, "amy")
		n.ActAs(s, "eve")
		n.PubSub.Subscribe(s, Channel, []byte("own"))
		if tt.rules != nil {
			change(t, n, nil, tt.user, tt.rules...)
		} else if err := n.ChangeUsers(nil, UserSet{tt.user: nil}); err != nil {
			t.Fatal(err)
		}
		if s.Closed != tt.closed {
			t.Errorf("%s: closed is %t", tt.what, s.Closed)
		}
	}
}

func TestClusterUsers(t *testing.T) {
	n := newTestNode()
	var log bytes.Buffer
	n.Logger = slog.New(slog.NewTextHandler(&log, nil))
	set(t, n, "requirepass", "secret")
	change(t, n, nil, "own", "on", "nopass")
	s := joinAs(t, n, "own", "")
	n.TakeUsers(facts.Users{Lines: []string{"ignored"}})
	if s.Closed || n.ClusterHasUsers() {
		t.Fatal("the cluster has no users yet")
	}
	lines := []string{"bob on nopass ~* &* +@all", "default on nopass ~* &* +@all", "new on nopass ~* +fly"}
	n.TakeUsers(facts.Users{Revision: 3, Lines: lines})
	if !s.Closed || !slices.Equal(n.Users().Names(), []string{"bob", "default", "new"}) || n.NeedsPassword() || !n.ClusterHasUsers() {
		t.Errorf("users are %v", n.Users().Names())
	}
	if u := n.User("new"); u.Enabled() || u.NoPass() {
		t.Error("a user whose rules are not understood must not log in")
	}
	text := log.String()
	if strings.Count(text, "\n") != 2 || !strings.Contains(text, "do not apply to its clients") ||
		!strings.Contains(text, "user=new") {
		t.Errorf("log:\n%s", text)
	}
	for name, err := range map[string]error{"ACL SAVE": n.SaveUsers(), "ACL LOAD": n.ReloadUsers(nil), "requirepass": n.PasswordChanged()} {
		if err == nil || !strings.Contains(err.Error(), "change them with ACL SETUSER") {
			t.Errorf("%s: %v", name, err)
		}
	}
	off := func(name string) func(UserSet) (UserSet, error) {
		return func(all UserSet) (UserSet, error) {
			u, err := all[name].With(false, "off")
			return UserSet{name: u}, err
		}
	}
	after, err := ChangeLines(fakeCommands{}, lines, off("bob"))
	if err != nil || after[0] != "bob off nopass sanitize-payload ~* &* +@all" || !slices.Equal(after[1:], lines[1:]) {
		t.Errorf("%q, %v", after, err)
	}
	if _, err = ChangeLines(fakeCommands{}, lines, off("new")); err == nil {
		t.Error("rules that are not understood were lost")
	}
	after, err = ChangeLines(fakeCommands{}, lines, func(UserSet) (UserSet, error) { return UserSet{"new": nil}, nil })
	if err != nil || !slices.Equal(after, lines[:2]) {
		t.Errorf("%q, %v", after, err)
	}
}

// configured returns a node with the configuration text, in which %s stands for dir.
func configured(t *testing.T, dir, text string) (*Node, error) {
	t.Helper()
	path := filepath.Join(dir, "s.conf")
	if err := os.WriteFile(path, fmt.Appendf(nil, "dir %s\n%s", dir, text), 0o600); err != nil {
		t.Fatal(err)
	}
	st, _, err := settings.Load(path, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	n := NewNode(machine.New(16), st)
	n.Host = &fakeHost{node: n, nowMS: 1}
	return n, n.LoadUsers(fakeCommands{})
}

func TestConfiguredUsers(t *testing.T) {
	const hash = "#2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae" // foo
	for _, tt := range []struct{ text, users string }{
		{"", "default on nopass sanitize-payload ~* &* +@all"},
		{"requirepass foo", "default on sanitize-payload " + hash + " ~* &* +@all"},
		{
			"requirepass foo\nuser default on sanitize-payload " + hash + " ~* &* +@all",
			"default on sanitize-payload " + hash + " ~* &* +@all",
		},
		// the user line overrides requirepass
		{"requirepass foo\nuser default on nopass ~* +@all", "default on nopass sanitize-payload ~* resetchannels +@all"},
		{
			"user default off\nuser bob on >foo (+get ~a)",
			"bob on sanitize-payload " + hash +
				" resetchannels -@all (~a resetchannels -@all +get) default off sanitize-payload resetchannels -@all",
		},
		{"acl-pubsub-default allchannels\nuser bob on", "bob on sanitize-payload &* -@all default on nopass sanitize-payload ~* &* +@all"},
	} {
		n, err := configured(t, t.TempDir(), tt.text)
		if err != nil {
			t.Errorf("%s: %v", tt.text, err)
			continue
		}
		want(t, tt.text, strings.Join(n.Users().Lines(), " "), tt.users)
	}
	dir := t.TempDir()
	_, err := configured(t, dir, "user a on secret\nuser b +nosuch\nuser c on")
	if err == nil {
		t.Fatal("wrong rules were taken")
	}
	want(t, "wrong rules", strings.ReplaceAll(err.Error(), dir, ""),
		"/s.conf:2: user a: rule 2: Syntax error\n"+
			"/s.conf:3: user b: Error in applying operation '+nosuch': Unknown command or category name in ACL")
	_, err = configured(t, dir, "aclfile users.acl")
	want(t, "no file", strings.ReplaceAll(fmt.Sprint(err), dir, ""),
		"aclfile: Error loading ACLs, opening file '/users.acl': no such file or directory")
}

func TestUserFile(t *testing.T) {
	dir := t.TempDir()
	real, path := filepath.Join(dir, "real"), filepath.Join(dir, "users.acl")
	if err := errors.Join(os.WriteFile(real,
		[]byte("\ufeff# people\r\n\nuser bob on nopass &news\r\n\t#user eve on\r\n"), 0o644),
		os.Symlink(real, path)); err != nil {
		t.Fatal(err)
	}
	n, err := configured(t, dir, "requirepass foo\naclfile users.acl")
	if err != nil {
		t.Fatal(err)
	}
	if !n.NeedsPassword() {
		t.Error("a file that does not tell of the default user must not open the server")
	}
	bob := joinAs(t, n, "bob", "")
	change(t, n, nil, "eve", "on", "nopass")
	eve := joinAs(t, n, "eve", "")
	if err := n.SaveUsers(); err != nil {
		t.Fatal(err)
	}
	info, err := os.Lstat(path)
	data, _ := os.ReadFile(real)
	if err != nil || info.Mode().Type() != os.ModeSymlink || !strings.Contains(string(data), "user eve on nopass") {
		t.Errorf("the link is %v, the file\n%s", info.Mode(), data)
	}
	if info, err = os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	before := n.Users().Lines()
	if err := n.ReloadUsers(nil); err != nil || eve.Closed || !slices.Equal(before, n.Users().Lines()) {
		t.Errorf("what was saved is not what is loaded: %v", err)
	}
	wrong := "user bob on\nuser bob off\nusers eve\nuser eve +nosuch\nuser x secret\nuser y ~ok\n"
	if err := os.WriteFile(real, []byte(wrong), 0o600); err != nil {
		t.Fatal(err)
	}
	err = n.ReloadUsers(nil)
	want(t, "wrong lines", strings.ReplaceAll(fmt.Sprint(err), path, "F"),
		"ERR WARNING: Duplicate user 'bob' found on line 2. F:3 should start with user keyword followed by the username. "+
			"F:4: Error in applying operation '+nosuch': Unknown command or category name in ACL. F:5: Syntax error. "+
			"WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	if bob.Closed || eve.Closed || !slices.Equal(before, n.Users().Lines()) {
		t.Error("a file with errors changed something")
	}
	if err := os.WriteFile(real, []byte("user bob on nopass"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.PubSub.Subscribe(bob, Channel, []byte("news"))
	if err := n.ReloadUsers(bob); err != nil || !eve.Closed || bob.Closed || !bob.CloseAfter {
		t.Errorf("connections whose users are gone, or may hear less, must end: %v", err)
	}
	if err := os.Remove(real); err != nil {
		t.Fatal(err)
	}
	if err := n.ReloadUsers(nil); err == nil || !strings.HasPrefix(err.Error(), "ERR Error loading ACLs, opening file") {
		t.Errorf("without the file: %v", err)
	}
}

func TestTooManyUsers(t *testing.T) {
	n := newTestNode()
	u, err := acl.New(fakeCommands{}, "u", false)
	if err != nil {
		t.Fatal(err)
	}
	many := UserSet{}
	for i := range MaxUsers - 1 {
		many[fmt.Sprint(i)] = u
	}
	if err := n.ChangeUsers(nil, many); err != nil {
		t.Fatal(err)
	}
	var told resp.Error
	if err := n.ChangeUsers(nil, UserSet{"one": u}); !errors.As(err, &told) || n.User("one") != nil {
		t.Errorf("got %v", err)
	}
	if err := n.ChangeUsers(nil, UserSet{"1": nil, "one": u}); err != nil {
		t.Error(err)
	}
}
