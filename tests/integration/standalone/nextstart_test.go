package standalone

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// awaitChecks waits until INFO checks has a text. For "" it waits until the section reports nothing.
func awaitChecks(t *testing.T, c *kit.Client, text string) {
	t.Helper()
	kit.Until(t, "INFO checks has "+text, func() bool {
		got := string(c.Do("INFO", "checks").Text)
		if strings.Contains(got, "secret") {
			t.Fatal(got)
		}
		return strings.Contains(got, text) && (text != "" || !strings.Contains(got, "_problem"))
	})
}

func editFile(t *testing.T, file, from, to string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(strings.Replace(kit.ReadText(t, file), from, to, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestNextStartWouldFail(t *testing.T) {
	t.Parallel()
	p := kit.StartFromFile(t, kit.Binary, "# more")
	c := p.Client()
	editFile(t, p.Args[0], "# more", "requirepas secret")
	awaitChecks(t, c, "restart")
	p.ToolSays(6, p.Args[0]+":5 has an error", "status", "--check")
	editFile(t, p.Args[0], "requirepas", "backup-recipient")
	awaitChecks(t, c, "backup-recipient has an error")
	editFile(t, p.Args[0], "backup-recipient", "#")
	awaitChecks(t, c, "")
}

func TestNextStartLosesChanges(t *testing.T) {
	t.Parallel()
	p := kit.StartFromFile(t, kit.Binary, "")
	c := p.Client()
	c.RunLines("CONFIG SET requirepass secret appendfsync no stream-memory 64mb", "AUTH secret",
		"ACL SETUSER monitor on >secret +info +xinfo %R~*", "ACL SETUSER auditor on >secret +info +acl|list")
	awaitChecks(t, c, "2 users (auditor, monitor)")
	for _, text := range []string{"requirepass", "appendfsync", "stream-memory", "`CONFIG REWRITE`"} {
		c.WantText(text, "INFO checks")
	}
	p.ToolSays(0, "2 users\n", "status", "--check", "--user=monitor", "--password=secret")
	p.ToolSays(0, "(auditor, monitor)", "status", "--json", "--user=auditor", "--password=secret")
	c.RunLines("CONFIG REWRITE")
	awaitChecks(t, c, "")
}

func TestNextStartHasEditedFile(t *testing.T) {
	suite.Long(t, "waits for several comparisons")
	t.Parallel()
	p := kit.StartFromFile(t, kit.Binary, "backup-keep 1M")
	p.InLog("conf:5: the unit M of backup-keep means minutes")
	c := p.Client()
	awaitChecks(t, c, "means minutes")
	p.ToolSays(0, "30d for a month", "status", "--check")
	editFile(t, p.Args[0], "keep 1M", "keep 30d\nappendfsync no")
	awaitChecks(t, c, "appendfsync")
	kit.Equal(t, "the signal's error", p.Cmd.Process.Signal(syscall.SIGHUP), nil)
	awaitChecks(t, c, "differ in backup-keep\r")
	p.Restart()
	c = p.Client()
	c.RunLines("CONFIG SET timeout 900") // shows that a comparison has run
	awaitChecks(t, c, "differ in timeout\r")
}

func TestNextStartHasFlags(t *testing.T) {
	suite.Long(t, "waits for several comparisons")
	t.Parallel()
	p := kit.StartFromFile(t, kit.Binary, "", "--appendfsync", "no", "--user", "app", "on")
	c := p.Client()
	c.RunLines("CONFIG SET appendfsync always", "ACL SETUSER app off", "CONFIG REWRITE")
	awaitChecks(t, c, "variables differ in appendfsync, 1 user (app)")
	c.RunLines("CONFIG SET appendfsync no", "ACL SETUSER app on")
	awaitChecks(t, c, "")
	p.Restart("--appendfsync", "always")
	c = p.Client()
	c.RunLines("CONFIG SET appendfsync always", "ACL SETUSER app off")
	awaitChecks(t, c, "variables differ in 1 user")
}

func TestNextStartHasOtherACLFile(t *testing.T) {
	suite.Long(t, "waits for several comparisons")
	t.Parallel()
	file := filepath.Join(t.TempDir(), "acl")
	kit.Equal(t, "the error", os.WriteFile(file, []byte("user app on >old"), 0o600), nil)
	c := kit.StartFromFile(t, kit.Binary, "aclfile "+file).Client()
	editFile(t, file, "old", "secret")
	awaitChecks(t, c, "`ACL LOAD`")
	c.RunLines("ACL LOAD", "ACL SETUSER monitor on")
	awaitChecks(t, c, "aclfile differ in 1 user (monitor)")
	c.RunLines("ACL SAVE")
	awaitChecks(t, c, "")
}

func TestNextStartOfAnotherNode(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	const users = "user app on >old +ping\nuser gone on"
	args, first := kit.NodeSettings(t, "--bootstrap", "--replicas", "1")
	c := kit.StartFromFile(t, kit.Binary, "", args...).Client()
	kit.Until(t, "the cluster has users", func() bool { return c.Do("ACL", "SETUSER", "gone", "on").Err() == nil })
	c.RunLines("ACL SETUSER app on >old +ping", "ACL SETUSER monitor on")
	args, _ = kit.NodeSettings(t, "--join", first)
	file := kit.StartFromFile(t, kit.Binary, users, args...).Args[0]

	editFile(t, file, ">old", ">secret")
	awaitChecks(t, c, "override the configuration, which differs in 1 user (app)")
	c.RunLines("ACL SETUSER app reset on >secret +ping")
	awaitChecks(t, c, "")

	c.RunLines("ACL SETUSER app +info", "ACL DELUSER gone")
	awaitChecks(t, c, "2 users (app, gone)")
	editFile(t, file, "user app on >secret +ping\nuser gone on", string(c.Do("ACL", "LIST").Elems[0].Text))
	awaitChecks(t, c, "")
}
