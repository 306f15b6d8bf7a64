package standalone

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// reloadWith gives a server of kit.StartFromFile another file, and waits until it has read it.
func reloadWith(t *testing.T, p *kit.Process, text string) {
	t.Helper()
	p.InLog("msg=ready") // a server with a password also answers while it loads, and then reloads nothing
	if err := os.WriteFile(p.Args[0], []byte(text+"slowlog-max-len 77\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := p.Cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	p.InLog("reloaded settings")
}

// needsPassword checks that the server asks for this password, and returns a client that gave it.
func needsPassword(t *testing.T, p *kit.Process, password string) *kit.Client {
	t.Helper()
	c := p.Client()
	c.WantText("NOAUTH", "GET k")
	kit.Until(t, "the users are loaded", func() bool { return !strings.HasPrefix(c.Do("AUTH", password).String(), "-LOADING") })
	c.Want("+OK", "AUTH", password)
	return c
}

func TestRewriteDropsStalePassword(t *testing.T) {
	t.Parallel()
	const change = "ACL SETUSER default resetpass >new"
	for name, tt := range map[string]struct {
		file, before, after string // the passwords at the first and at the second start
		commands            []string
	}{
		"changed":         {"", "old", "new", []string{change}},
		"file of 0.6.0":   {"user default on >new ~* &* +@all", "new", "new", nil},
		"second password": {"", "old", "old", []string{"ACL SETUSER default >new"}},
		"saved aclfile":   {"aclfile FILE", "old", "new", []string{change, "ACL SAVE"}},
		"unsaved aclfile": {"aclfile FILE", "old", "old", []string{change}},
	} {
		t.Run(name, func(t *testing.T) {
			users := filepath.Join(t.TempDir(), "users.acl")
			if err := os.WriteFile(users, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			p := kit.StartFromFile(t, kit.Binary, "requirepass old\n"+strings.ReplaceAll(tt.file, "FILE", users))
			c := needsPassword(t, p, tt.before)
			for _, command := range append(tt.commands, "CONFIG REWRITE") {
				c.WantText("OK", command)
			}
			text := kit.ReadText(t, p.Args[0])
			if strings.Contains(text, "requirepass") != (tt.after == "old") {
				t.Errorf("the file is:\n%s", text)
			}
			reloadWith(t, p, text)
			needsPassword(t, p, "new")
			p.Restart()
			if checks := needsPassword(t, p, tt.after).Do("INFO", "checks").String(); strings.Contains(checks, "requirepass") {
				t.Error(checks)
			}
		})
	}
}

func TestRewriteOfANodeDropsStalePassword(t *testing.T) {
	t.Parallel()
	_, port, _ := net.SplitHostPort(kit.FreeAddr(t))
	p := kit.StartFromFile(t, kit.Binary,
		"requirepass old\ncluster-enabled yes\ncluster-insecure-peers yes\ncluster-port "+port, "--cluster-bootstrap", "yes")
	c := needsPassword(t, p, "old")
	// Until a node serves, a change of a user counts as one that it has missed, and closes its clients.
	kit.Until(t, "the node serves", func() bool { return c.Do("SET", "k", "v").String() == "+OK" })
	kit.Until(t, "the password is changed", func() bool {
		return c.Do("ACL", "SETUSER", "default", "resetpass", ">new").String() == "+OK"
	})
	c.WantText("OK", "CONFIG REWRITE")
	if text := kit.ReadText(t, p.Args[0]); strings.Contains(text, "requirepass") || !strings.Contains(text, "user default on") {
		t.Errorf("the file is:\n%s", text)
	}
	p.Restart()
	needsPassword(t, p, "new")
}

// TestReloadWithoutStalePassword: deleting a requirepass that has no effect does not open the server.
func TestReloadWithoutStalePassword(t *testing.T) {
	t.Parallel()
	p := kit.StartFromFile(t, kit.Binary, "requirepass old\nuser default on >new ~* &* +@all")
	reloadWith(t, p, strings.Replace(kit.ReadText(t, p.Args[0]), "requirepass old", "", 1))
	needsPassword(t, p, "new")
}

func TestReloadWarnsOfTwoValues(t *testing.T) {
	t.Parallel()
	p := kit.StartFromFile(t, kit.Binary, "appendfsync everysec")
	reloadWith(t, p, "appendfsync always\n"+kit.ReadText(t, p.Args[0]))
	p.InLog("appendfsync everysec overrides appendfsync always")
}
