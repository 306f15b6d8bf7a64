package workers

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// postgres is a PostgreSQL server that belongs to one test.
type postgres struct {
	URL string

	t       *testing.T
	bin     string // the directory of PostgreSQL's programs
	dir     string
	port    string
	owner   *syscall.Credential // nil: the user of the test
	process *suite.Process
}

// startPostgres starts Debian's PostgreSQL on a loopback port, with an empty database.
func startPostgres(t *testing.T) *postgres {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		suite.Missing(t, "postgresql is not installed")
	}
	p := &postgres{t: t, bin: filepath.Dir(found[len(found)-1]), dir: suite.ShortDir(t), port: kit.FreePort(t)}
	p.URL = "postgresql://postgres@127.0.0.1:" + p.port + "/postgres"
	if os.Getuid() == 0 { // PostgreSQL refuses to run as root
		nobody := kit.Must[*user.User](t)(user.Lookup("nobody"))
		uid := kit.Must[int](t)(strconv.Atoi(nobody.Uid))
		gid := kit.Must[int](t)(strconv.Atoi(nobody.Gid))
		p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		if err := os.Chown(p.dir, uid, gid); err != nil {
			t.Fatal(err)
		}
	}
	initdb := p.command("initdb", "-D", "data", "-U", "postgres", "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	p.Start()
	t.Cleanup(p.Stop)
	return p
}

func (p *postgres) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.bin, name), args...)
	cmd.Dir = p.dir
	cmd.Env = []string{"LC_ALL=C"} // variables such as PGHOST must not lead to another server
	cmd.SysProcAttr = kit.EndsWithTest(syscall.SysProcAttr{Credential: p.owner})
	return cmd
}

// Start starts the stopped server, and waits until it accepts connections.
func (p *postgres) Start() {
	p.t.Helper()
	p.process = suite.Start(p.t, p.command("postgres", "-D", "data", "-h", "127.0.0.1", "-p", p.port, "-k", "", "-F"))
	p.process.Until("it accepts connections", func() bool {
		return strings.Contains(p.process.Log.String(), "ready to accept connections")
	})
}

// Stop ends the server with a fast shutdown, which breaks all connections.
func (p *postgres) Stop() {
	p.t.Helper()
	p.process.Stop(syscall.SIGINT)
}

// Restart stops the server, and starts it on the same port.
func (p *postgres) Restart() {
	p.t.Helper()
	p.Stop()
	p.Start()
}

// Query runs SQL, and returns its rows as lines with | between the columns.
func (p *postgres) Query(sql string) string {
	p.t.Helper()
	out, err := p.command("psql", "-XqAt", "-d", p.URL, "-c", sql).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", sql, err, out)
	}
	return strings.TrimSpace(string(out))
}
