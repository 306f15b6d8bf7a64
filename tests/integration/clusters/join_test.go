package clusters

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestJoinWithoutPassword(t *testing.T) {
	suite.Long(t, "package cluster tests the rules")
	t.Parallel()
	a, peer := kit.StartMember(t, "--bootstrap", "--requirepass", "old", "--cluster-name", "a")
	b, _ := kit.StartMember(t, "--join", peer)
	b.Eventually("this node has no password, but clients must log in at a", "CLUSTER", "INFO")
	b.Client().Want("+OK", "CONFIG", "SET", "requirepass", "new")
	a.Password, b.Password = "old", "new"
	b.Eventually("those of a differ", "ACL", "SETUSER", "ann", "on", ">hers")
	a.Client().Want("+OK", "CONFIG", "SET", "requirepass", "new")
	b.Eventually("+OK", "ACL", "SETUSER", "ann", "on", ">hers")
	a.Password = "new"
	a.Eventually("+OK", "AUTH", "ann", "hers")
}

func TestJoinWithoutACLFile(t *testing.T) {
	suite.Long(t, "package cluster tests the rules")
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user default off\nuser ann on >hers ~* +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args, peer := kit.NodeSettings(t, "--bootstrap", "--aclfile", file)
	b, _ := kit.StartMember(t, "--join", peer)
	early := b.Client()
	early.Do("SUBSCRIBE", "news")
	kit.StartTCP(t, kit.Binary, args...)
	if v, err := early.Reader.Read(); err == nil || os.IsTimeout(err) {
		t.Errorf("a subscriber without a login stays connected: %s, %v", v, err)
	}
	b.Eventually("+OK", "AUTH", "ann", "hers")
	b.Client().Want("-NOAUTH Authentication required.", "GET", "k")
}

func TestJoinAfterRunningAlone(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	a, b := kit.StartTCP(t, kit.Binary), kit.StartTCP(t, kit.Binary)
	args, peer := kit.NodeSettings(t, "--bootstrap")
	a.Restart(args...)
	a.Eventually("+OK", "SET", "k", "v")
	args, _ = kit.NodeSettings(t, "--join", peer)
	dir := filepath.Join(b.Dir, "data")
	for _, data := range [][2]string{{"SET mine 1", "DEL mine"}, {"XPOLICY SET p MATCH * MAXLEN 5", "XPOLICY DEL p"}} {
		b.Client().Want("+OK", strings.Fields(data[0])...)
		b.Stop()
		if code, out := kit.RunStreamd(t, slices.Concat(b.Args, args)...); code != 1 || !strings.Contains(out, "`mv "+dir) {
			t.Errorf("after %s: exit code %d, %s", data[0], code, out)
		}
		b.Start()
		b.Client().Want(":1", strings.Fields(data[1])...)
	}
	b.Restart(append(args, "--cluster-adopt", "yes", "--cluster-forward", "yes")...)
	b.Eventually(`"v"`, "GET", "k")
}
