package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// startMember starts a node, and returns it with its address for other nodes.
func startMember(t *testing.T, more ...string) (*process, string) {
	t.Helper()
	args, peer := nodeSettings(t, more...)
	return startTCP(t, binary, args...), peer
}

func TestJoinWithoutPassword(t *testing.T) {
	suite.Long(t, "package cluster tests the rules")
	t.Parallel()
	a, peer := startMember(t, "--bootstrap", "--requirepass", "old", "--cluster-name", "a")
	b, _ := startMember(t, "--join", peer)
	b.eventually("this node has no password, but clients must log in at a", "CLUSTER", "INFO")
	b.client().want("+OK", "CONFIG", "SET", "requirepass", "new")
	a.password, b.password = "old", "new"
	b.eventually("those of a differ", "ACL", "SETUSER", "ann", "on", ">hers")
	a.client().want("+OK", "CONFIG", "SET", "requirepass", "new")
	b.eventually("+OK", "ACL", "SETUSER", "ann", "on", ">hers")
	a.password = "new"
	a.eventually("+OK", "AUTH", "ann", "hers")
}

func TestJoinWithoutACLFile(t *testing.T) {
	suite.Long(t, "package cluster tests the rules")
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user default off\nuser ann on >hers ~* +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args, peer := nodeSettings(t, "--bootstrap", "--aclfile", file)
	b, _ := startMember(t, "--join", peer)
	early := b.client()
	early.do("SUBSCRIBE", "news")
	startTCP(t, binary, args...)
	if v, err := early.r.Read(); err == nil || os.IsTimeout(err) {
		t.Errorf("a subscriber without a login stays connected: %s, %v", v, err)
	}
	b.eventually("+OK", "AUTH", "ann", "hers")
	b.client().want("-NOAUTH Authentication required.", "GET", "k")
}

func TestJoinAfterRunningAlone(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	a, b := startTCP(t, binary), startTCP(t, binary)
	args, peer := nodeSettings(t, "--bootstrap")
	a.restart(args...)
	a.eventually("+OK", "SET", "k", "v")
	args, _ = nodeSettings(t, "--join", peer)
	dir := filepath.Join(b.dir, "data")
	for _, data := range [][2]string{{"SET mine 1", "DEL mine"}, {"XPOLICY SET p MATCH * MAXLEN 5", "XPOLICY DEL p"}} {
		b.client().want("+OK", strings.Fields(data[0])...)
		b.stop()
		if code, out := runOnce(t, slices.Concat(b.args, args)...); code != 1 || !strings.Contains(out, "`mv "+dir) {
			t.Errorf("after %s: exit code %d, %s", data[0], code, out)
		}
		b.start()
		b.client().want(":1", strings.Fields(data[1])...)
	}
	b.restart(append(args, "--cluster-adopt", "yes", "--cluster-forward", "yes")...)
	b.eventually(`"v"`, "GET", "k")
}
