package migration

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// moverOfManual returns the command of docs/migration.md that makes the user for a move.
func moverOfManual(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rules, _ := strings.Cut(string(page), "ACL SETUSER mover")
	rules, _, _ = strings.Cut(rules, "\n\n")
	return strings.Fields("ACL SETUSER mover" + rules)
}

// importSays runs `streamd import`, and checks its exit code and parts of its output.
func importSays(t *testing.T, code int, args []string, parts ...string) string {
	t.Helper()
	cmd := kit.Command(t, kit.PlainBinary, append([]string{"import"}, args...)...)
	out, _ := cmd.CombinedOutput()
	lacks := func(part string) bool { return !strings.Contains(string(out), part) }
	if got := cmd.ProcessState.ExitCode(); got != code || slices.ContainsFunc(parts, lacks) {
		t.Fatalf("%v: exit code %d, want %d and %q\n%s", args, got, code, parts, out)
	}
	return string(out)
}

// TestSwitchUnderSentinel moves by the address of a Sentinel, with the permissions of the manual.
func TestSwitchUnderSentinel(t *testing.T) {
	t.Parallel()
	redis := kit.Tool(t, "redis-server")
	old := kit.StartFromFile(t, redis, "repl-diskless-sync no")
	replica := kit.StartFromFile(t, redis, strings.Join(old.ReplicaOf(), " "))
	sentinel := kit.StartFromFile(t, redis, "sentinel monitor jobs "+strings.Join(old.ReplicaOf()[1:], " ")+" 2", "--sentinel")
	sentinel.Client().Want("+OK", "SENTINEL", "DEBUG", "publish-period", "50")
	next := kit.StartFromFile(t, kit.Binary, "", "--requirepass", "own")
	r := old.Client()
	r.Want("+OK", moverOfManual(t)...)
	r.Want("+OK", "ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@read", "+@write")
	r.Want("+OK", "SET", "job", "1", "EX", "1000")
	untilLinked(replica.Client())
	untilReply(r, `*2["__sentinel__:hello", :1]`, "PUBSUB", "NUMSUB", "__sentinel__:hello")
	with := func(args ...string) []string {
		return append([]string{"--user", "mover", "--password", "PASSWORD", "--to", next.Addr, "--to-password", "own"}, args...)
	}

	out := importSays(t, 0, with("--check", sentinel.Addr), "1 keys", replica.Addr, sentinel.Addr+" (jobs)")
	if strings.Contains(out, "not checked") {
		t.Error(out)
	}
	importSays(t, 1, []string{old.Addr, "--to", next.Addr}, next.Addr+" asks for a password: give --to-password")
	followBy(t, sentinel, next, with()...)
	c := next.Client() // it has ten seconds for its login
	c.Want("+OK", "AUTH", "own")
	untilLinked(c)
	importSays(t, 0, with(sentinel.Addr, "--verify"), "1 keys compared")
	importSays(t, 1, with("--switch", sentinel.Addr), "replica "+replica.Addr) // it lacks the user
	r.Want(":1", "DEL", "job")
	replica.Client().Want("+OK", moverOfManual(t)...)
	old.Client().Send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	kit.Until(t, "the reader waits", func() bool { return r.Number("clients", "blocked_clients") == 1 })
	importSays(t, 0, with("--switch", sentinel.Addr), "copied the users ann\n", "SENTINEL REMOVE jobs")
	if r.Number("clients", "blocked_clients") != 0 {
		t.Error("the reader still waits")
	}

	for _, p := range []*kit.Process{old, replica} {
		p.Restart()
		p.Client().Want("+OK", "REPLICAOF", "NO", "ONE")
		p.Client().Want("-NOREPLICAS Not enough good replicas to write.", "SET", "k", "v")
	}
	next.Restart()
	c = next.Client()
	c.Want("-NOAUTH Authentication required.", "GET", "k")
	c.Want("+OK", "AUTH", "ann", "secret")
	c.Want("+OK", "SET", "k", "v")
}

// TestSwitchWithoutFiles: the follower gets the certificates of the command line. The switch says
// what servers without configuration files would forget.
func TestSwitchWithoutFiles(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "mover")
	old, next := kit.StartRedis(t), kit.StartTCP(t, kit.Binary)
	old.Addr = kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(old.Addr)
	old.Restart(append(certs.Flags(port), "--repl-diskless-sync", "no")...)
	old.Client().Want("+OK", "ACL", "SETUSER", "ann", "on", ">secret")
	args := []string{"--tls", "--cacert", certs.Path("ca.crt"), "--cert", certs.Path("mover.crt"), "--key", certs.Path("mover.key")}
	followBy(t, old, next, args...)
	untilLinked(next.Client())
	args = append(args, "--switch", old.Addr, "--to", next.Addr)
	importSays(t, 1, args, "users ann: ", "aclfile")
	old.Client().Want("+OK", "SET", "k", "v")
	importSays(t, 0, append(args, "--accept-skipped"), "users ann: ", "accepts writes again after a restart")
	next.Client().Want(`"v"`, "GET", "k")
}
