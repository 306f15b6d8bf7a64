package workers

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var ioredisVersions = map[string]string{"old ioredis": kit.OldNodeModules, "new ioredis": kit.NewNodeModules}

// nodeClusterRole prepares a role of clients/node/test/cluster.js.
func nodeClusterRole(t *testing.T, modules, role string, addrs ...string) *exec.Cmd {
	cmd := kit.Command(t, "node", append([]string{"../../../clients/node/test/cluster.js", role}, addrs...)...)
	cmd.Env = append(cmd.Env, kit.LibraryEnv(modules)...)
	return cmd
}

// nodeSucceeds runs a program to its end, and returns its output.
func nodeSucceeds(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// securityPageUsers returns the flags of a server that has the users of docs/security.md.
func securityPageUsers(t *testing.T) []string {
	users := regexp.MustCompile(`(?m)^    user .*\n`).FindAllString(kit.ReadText(t, "../../../docs/security.md"), -1)
	file := filepath.Join(t.TempDir(), "users.conf")
	if err := os.WriteFile(file, []byte(strings.Join(users, "")), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--include", file}
}

func TestNodeClusterUsers(t *testing.T) {
	suite.Long(t, "it compiles TypeScript")
	t.Parallel()
	kit.NeedNodeLibrary(t)
	c := kit.StartTrio(t, kit.PlainBinary, securityPageUsers(t)...)
	for name, modules := range ioredisVersions {
		kit.Equal(t, name, nodeSucceeds(t, nodeClusterRole(t, modules, "users", c.Follower().Addr)), "handled\n")
	}
}

func TestNodeClusterSeeds(t *testing.T) {
	suite.Long(t, "it compiles TypeScript")
	t.Parallel()
	kit.NeedNodeLibrary(t)
	certs := kit.NewCertificates(t)
	users := append(securityPageUsers(t), "--tls-auth-clients", "no")
	var ports []string
	c := kit.StartEach(t, kit.PlainBinary, func() []string {
		ports = append(ports, kit.FreePort(t))
		return append(certs.Flags(ports[len(ports)-1]), users...)
	})
	c.Whole()
	leader := c.Leader()
	seed := "127.0.0.1:" + ports[0]
	if leader == c.Nodes[0] {
		seed = "127.0.0.1:" + ports[1]
	}
	leader.Client().Want("+OK", "ACL", "SETUSER", "default", "off")
	for _, modules := range ioredisVersions {
		cmd := nodeClusterRole(t, modules, "seeds", seed)
		cmd.Env = append(cmd.Env, "NODE_EXTRA_CA_CERTS="+certs.Path("ca.crt"))
		nodeSucceeds(t, cmd)
	}
}

func TestNodeLeavesFrozenLeader(t *testing.T) {
	suite.Long(t, "it waits for an election")
	t.Parallel()
	kit.NeedNodeLibrary(t)
	c := kit.StartTrio(t, kit.PlainBinary)
	leader := c.Leader()
	cmd := nodeClusterRole(t, kit.NewNodeModules, "frozen", leader.Addr)
	stdin := kit.Must[io.WriteCloser](t)(cmd.StdinPipe())
	producer := suite.Start(t, cmd)
	producer.Until("its first job", func() bool { return strings.Contains(producer.Log.String(), "connected") })
	freezeServer(t, leader)
	_ = stdin.Close()
	if err := producer.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, producer.Log)
	}
	c.Nodes = kit.Without(c.Nodes, leader)
	c.Leader().Eventually(":21", "XLEN", "orders")
}
