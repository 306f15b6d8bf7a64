package importer

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// withUsers returns a server whose ACL LIST has the lines in text, separated by commas.
func withUsers(info, text string) *scriptedServer {
	list := string(resp.AppendRequest(nil, strings.Split(text, ",")...))
	return &scriptedServer{info: info, settings: map[string]string{}, replies: map[string]string{"ACL LIST": list}}
}

// TestCopyUsers: missing users are copied and stored, and no user of the new server changes.
func TestCopyUsers(t *testing.T) {
	const open, closed, ann = "default on nopass ~* &* +@all", "default on >new ~* &* +@all", "ann on >a ~jobs:* +xadd"
	for _, test := range []struct{ name, version, old, next, refuse, fails, sent string }{
		{name: "stock Valkey", old: "default on nopass sanitize-payload ~* &* alldbs +@all", next: open},
		{name: "a new user", old: ann, next: closed, sent: "~jobs:* resetchannels -@all +xadd;CONFIG REWRITE"},
		{name: "Redis 6.0 allows all channels", version: "6.0.20", old: ann + " -stralgo", next: open, sent: "~jobs:* &* "},
		{name: "the file is read-only", old: ann, next: open, refuse: "CONFIG", fails: "forgets them", sent: "ACL DELUSER ann"},
		{name: "more rights", old: ann, next: "ann on >a >b ~job* +@write"},
		{name: "fewer keys", old: ann, next: "ann on >a ~jobs:1 +xadd", fails: "fewer"},
		{name: "fewer commands", old: ann, next: "ann on >a ~* +get", fails: "(xadd)"},
		{name: "another password", old: ann, next: "ann on >b ~* +@all", fails: "another password"},
		{name: "the own password stays", old: open, next: closed},
		{name: "no password", old: closed, next: open, fails: "requirepass"},
		{name: "an open door", old: "guest on nopass ~* +@all", next: closed, fails: "everybody"},
		{name: "some databases", old: ann + " db=1", next: open, fails: "databases"},
		{name: "the user of the move", old: "mover on >m ~* +psync +dump", next: open},
	} {
		old, next := withUsers("redis_version:"+test.version, test.old), withUsers("config_file:/f", test.next)
		next.refuse = test.refuse
		from, to := old.place(), next.place()
		_, err := CopyUsers(from, to, "mover", Tolerance{})
		if (err != nil) != (test.fails != "") || err != nil && !strings.Contains(err.Error(), test.fails) {
			t.Errorf("%s: error %v, want %q", test.name, err, test.fails)
		}
		if sent := strings.Join(next.done, ";"); !strings.Contains(sent, test.sent) || test.sent == "" && sent != "" {
			t.Errorf("%s: the new server was told %q", test.name, sent)
		}
		from.Close()
		to.Close()
	}
}

// TestFenceOfScripts: where scripts ignore the fence, users lose them, and only these users get
// them back.
func TestFenceOfScripts(t *testing.T) {
	const record = "streamd-fence ~eval:61"
	old := withUsers("redis_version:6.0.16", "user a on +eval,user b on +get,user "+record)
	at := old.place()
	defer at.Close()
	f, err := newFence(at)
	if err == nil {
		err = f.raise()
	}
	if err == nil {
		_, err = LiftFence(at)
	}
	want := []string{
		"CONFIG SET min-replicas-to-write 2147483647", "ACL SETUSER " + record, "ACL SETUSER a -eval",
		"ACL SETUSER a +eval", "ACL DELUSER streamd-fence", "CONFIG SET min-replicas-to-write 0",
	}
	if err != nil || !slices.Equal(old.done, want) {
		t.Errorf("%v: %q", err, old.done)
	}
}
