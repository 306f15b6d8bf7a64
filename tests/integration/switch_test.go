package integration

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// startFromFile starts a Redis, a Sentinel or a streamd with a configuration file.
func startFromFile(t *testing.T, path, text string, args ...string) *process {
	t.Helper()
	p := newProcess(t, path)
	p.addr = freeAddr(t)
	_, port, _ := net.SplitHostPort(p.addr)
	file := filepath.Join(suite.ShortDir(t), "conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, "bind 127.0.0.1\nport %s\nunixsocket %s\ndir %s\n%s\n", port, p.sock, p.dir, text), 0o600); err != nil {
		t.Fatal(err)
	}
	p.args = append([]string{file}, args...)
	return p.launch()
}

// moverOfManual returns the command of docs/migration.md that makes the user for a move.
func moverOfManual(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/migration.md")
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
	cmd := command(t, plainBinary, append([]string{"import"}, args...)...)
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
	redis := tool(t, "redis-server")
	old := startFromFile(t, redis, "repl-diskless-sync no")
	replica := startFromFile(t, redis, strings.Join(old.replicaof(), " "))
	sentinel := startFromFile(t, redis, "sentinel monitor jobs "+strings.Join(old.replicaof()[1:], " ")+" 2", "--sentinel")
	sentinel.client().want("+OK", "SENTINEL", "DEBUG", "publish-period", "50")
	next := startFromFile(t, binary, "", "--requirepass", "own")
	r, c := old.client(), next.client()
	r.want("+OK", moverOfManual(t)...)
	r.want("+OK", "ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@read", "+@write")
	r.want("+OK", "SET", "job", "1", "EX", "1000")
	replica.client().untilLinked()
	r.until(`*2["__sentinel__:hello", :1]`, "PUBSUB", "NUMSUB", "__sentinel__:hello")
	with := func(args ...string) []string {
		return append([]string{"--user", "mover", "--password", "PASSWORD", "--to", next.addr, "--to-password", "own"}, args...)
	}

	if out := importSays(t, 0, with("--check", sentinel.addr), "1 keys", replica.addr, sentinel.addr+" (jobs)"); strings.Contains(out, "not checked") {
		t.Error(out)
	}
	importSays(t, 1, []string{old.addr, "--to", next.addr}, next.addr+" asks for a password: give --to-password")
	followBy(t, sentinel, next, with()...)
	c.want("+OK", "AUTH", "own")
	c.untilLinked()
	importSays(t, 0, with(sentinel.addr, "--verify"), "1 keys compared")
	importSays(t, 1, with("--switch", sentinel.addr), "replica "+replica.addr) // it lacks the user
	r.want(":1", "DEL", "job")
	replica.client().want("+OK", moverOfManual(t)...)
	old.client().send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	until(t, "the reader waits", func() bool { return r.number("clients", "blocked_clients") == 1 })
	importSays(t, 0, with("--switch", sentinel.addr), "copied the users ann\n", "SENTINEL REMOVE jobs")
	if r.number("clients", "blocked_clients") != 0 {
		t.Error("the reader still waits")
	}

	for _, p := range []*process{old, replica} {
		p.restart()
		p.client().want("+OK", "REPLICAOF", "NO", "ONE")
		p.client().want("-NOREPLICAS Not enough good replicas to write.", "SET", "k", "v")
	}
	next.restart()
	c = next.client()
	c.want("-NOAUTH Authentication required.", "GET", "k")
	c.want("+OK", "AUTH", "ann", "secret")
	c.want("+OK", "SET", "k", "v")
}

// TestSwitchWithoutFiles: the follower gets the certificates of the command line. The switch says
// what servers without configuration files would forget.
func TestSwitchWithoutFiles(t *testing.T) {
	t.Parallel()
	certs := newCertificates(t, "mover")
	old, next := startRedis(t), startTCP(t, binary)
	old.addr = freeAddr(t)
	_, port, _ := net.SplitHostPort(old.addr)
	old.restart(append(certs.flags(port), "--repl-diskless-sync", "no")...)
	old.client().want("+OK", "ACL", "SETUSER", "ann", "on", ">secret")
	args := []string{"--tls", "--cacert", certs.path("ca.crt"), "--cert", certs.path("mover.crt"), "--key", certs.path("mover.key")}
	followBy(t, old, next, args...)
	next.client().untilLinked()
	args = append(args, "--switch", old.addr, "--to", next.addr)
	importSays(t, 1, args, "users ann: ", "aclfile")
	old.client().want("+OK", "SET", "k", "v")
	importSays(t, 0, append(args, "--accept-skipped"), "users ann: ", "accepts writes again after a restart")
	next.client().want(`"v"`, "GET", "k")
}
