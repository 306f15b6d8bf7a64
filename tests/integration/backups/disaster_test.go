package backups

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

const workstation = "your workstation"

// drillShims stand in for the commands that need root, another machine, or the package age.
const drillShims = `
chown() { test -e "$3"; }
scp() { local to=${*: -1}; cp "${@:1:$#-1}" "$MACHINES/${to/:/}"; }
systemctl() { echo "systemctl $*"; }
age-keygen() { echo "$IDENTITY" > "$2"; }
sleep() { command sleep 0.1; }
`

// drill runs the commands of docs/disaster-recovery.md. Each machine is a directory.
type drill struct {
	t        *testing.T
	page     string // with the addresses of this test
	machines string
	s3       *s3test.Server
	identity *age.X25519Identity
	port     int // of node a; b and c have the next ones
	kit.Trio
}

func newDrill(t *testing.T) *drill {
	kit.Tool(t, "redis-cli")
	d := &drill{t: t, s3: s3test.Start(t), machines: suite.ShortDir(t), port: kit.FreePorts(t), Trio: kit.Trio{T: t}}
	d.identity = kit.Must[*age.X25519Identity](t)(age.GenerateX25519Identity()) //nolint:staticcheck // most keys in use are of this kind
	local := []string{
		"age1…", d.identity.Recipient().String(), "s3://backups/orders", d.s3.Target("orders"), "bind *", "bind 127.0.0.1",
		"10.0.0.1:6379", kit.LocalAddr(d.port), "10.0.0.1 -p 6379", fmt.Sprint("127.0.0.1 -p ", d.port),
		"1=81734,2=80211,3=backup", "1=backup",
	}
	for i := range 3 {
		local = append(local, fmt.Sprintf("10.0.0.%d:16379", i+1), kit.LocalAddr(d.port+i+kit.PeerOffset))
	}
	d.page = strings.NewReplacer(local...).Replace(d.read("../../../docs/disaster-recovery.md"))
	if strings.Contains(d.page, "10.0.0.") {
		t.Fatal("the page has an address that this test does not replace")
	}
	d.write(workstation, "s3.credentials", d.read(d.s3.CredentialsFile))
	return d
}

func (d *drill) read(path string) string { return string(kit.Must[[]byte](d.t)(os.ReadFile(path))) }

func (d *drill) write(machine, name, text string) {
	path := filepath.Join(d.machines, machine, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// on moves the absolute paths in a text into the directory of a machine.
func (d *drill) on(machine, text string) string {
	return strings.ReplaceAll(text, " /", " "+filepath.Join(d.machines, machine)+"/")
}

// replaceMachines destroys the nodes, and provides machines on which only the package has run.
func (d *drill) replaceMachines() {
	for _, p := range d.Nodes {
		p.Kill()
	}
	d.Nodes = nil
	for _, name := range []string{"a", "b", "c"} {
		if err := os.RemoveAll(filepath.Join(d.machines, name)); err != nil {
			d.t.Fatal(err)
		}
		for _, file := range []string{"etc/streamd/streamd.conf", "var/lib/streamd/lock", "run/utmp"} {
			d.write(name, file, "")
		}
	}
}

// follow runs the code blocks between two places of the page, and returns their output.
func (d *drill) follow(from, to string) (printed string) {
	_, text, _ := strings.Cut(d.page, from)
	text, _, found := strings.Cut(text, to)
	blocks := regexp.MustCompile(`(?m)^    (.*)\n((?:    .*\n)*)`).FindAllStringSubmatch(text, -1)
	if !found || blocks == nil {
		d.t.Fatalf("the page has no commands between %q and %q", from, to)
	}
	for _, block := range blocks {
		if block[1] == "# streamd.conf" {
			d.write(workstation, "streamd.conf", block[2])
			continue
		}
		for machine := range strings.SplitSeq(strings.TrimPrefix(block[1], "# on "), ", ") {
			printed += d.run(machine, block[2])
		}
	}
	return printed
}

func (d *drill) run(machine, script string) string {
	ctx, cancel := context.WithTimeout(d.t.Context(), kit.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, kit.Tool(d.t, "bash"), "-ec", drillShims+d.on(machine, script))
	cmd.Dir, cmd.WaitDelay = filepath.Join(d.machines, machine), time.Second
	cmd.Env = []string{
		"PATH=" + filepath.Dir(kit.PlainBinary) + ":" + os.Getenv("PATH"), "MACHINES=" + d.machines,
		"IDENTITY=" + d.identity.String(), "STREAMD_BACKUP_ENDPOINT=" + d.s3.Endpoint,
	}
	out, err := cmd.CombinedOutput()
	d.t.Logf("on %s:\n%s%s", machine, script, out[max(0, len(out)-2000):])
	if err != nil {
		d.t.Fatal(err)
	}
	if strings.Contains(string(out), "systemctl start streamd") {
		d.start(machine)
	}
	return string(out)
}

// start does the work of systemd, with further settings for several nodes on one machine.
func (d *drill) start(machine string) {
	const name = "etc/streamd/streamd.conf"
	dir, port := filepath.Join(d.machines, machine), d.port+len(d.Nodes)
	file := filepath.Join(dir, name)
	d.write(machine, name, fmt.Sprintf("%sport %d\n", d.on(machine, d.read(file)), port))
	p := &kit.Process{T: d.t, Path: kit.Binary, Sock: filepath.Join(dir, "s"), Addr: kit.LocalAddr(port), Password: "operators-password"}
	p.Args = append([]string{
		file, "--unixsocket", p.Sock, "--http-port", "0", "--enable-debug-command", "yes", "--stream-disk-reserve", "1mb",
		"--backup-endpoint", d.s3.Endpoint, "--backup-interval", "200ms",
	}, kit.PatientNodes()...)
	p.Launch()
	d.Nodes = append(d.Nodes, p)
}

// awaitBackup waits until the continuous backup has all earlier writes.
func awaitBackup(p *kit.Process) {
	c, now := p.Client(), time.Now().UnixMilli()
	kit.Until(p.T, "the backup has caught up", func() bool { return int64(c.Number("backup", "backup_newest_ms")) > now })
}

// preparedDrill starts the cluster of the page.
func preparedDrill(t *testing.T) *drill {
	d := newDrill(t)
	d.replaceMachines()
	d.follow("## Prepare", "every day")
	d.follow("### 1.", "### 2.")
	d.follow("### 3.", "### 4.")
	d.Whole()
	return d
}

func TestDisasterRecoveryWithoutClusterFlag(t *testing.T) {
	suite.Long(t, "starts two clusters")
	t.Parallel()
	d := preparedDrill(t)
	leader := d.Leader()
	leader.Client().RunLines("ACL SETUSER worker on >hers ~s +@stream", "XADD s 1 f v")
	users := leader.Client().Do("ACL", "LIST").String()
	awaitBackup(leader)

	d.replaceMachines()
	d.page = strings.Replace(d.page, "--cluster --with-users", "--with-users", 1)
	d.follow("## Recover", "### 3.")
	conf := d.on("a", d.read(filepath.Join(d.machines, "a/etc/streamd/streamd.conf")))
	d.write("a", "first.conf", fmt.Sprintf("%sport %d\nhttp-port 0\nbackup-endpoint %s\n", conf, d.port, d.s3.Endpoint))
	advice := kit.WantRun(t, 1, "`(mv [^`]*)`[^`]*`(streamd [^`]*)`", filepath.Join(d.machines, "a/first.conf"))
	d.run("a", strings.ReplaceAll(strings.Join(advice[1:], "\n"), filepath.Join(d.machines, "a"), ""))
	d.follow("### 3.", "## Salvage")
	for _, p := range d.Nodes {
		p.Eventually(users, "ACL", "LIST")
	}
	d.Leader().Eventually(":1", "XLEN", "s")
}

func TestDisasterRecoveryPage(t *testing.T) {
	t.Parallel()
	d := preparedDrill(t)
	leader := d.Leader()
	leader.Client().RunLines("ACL SETUSER worker on >hers ~s +@stream")
	addLastingBundles(leader)
	leader.Client().RunLines("XGROUP CREATE s billing 0", "XREADGROUP GROUP billing ann COUNT 5 STREAMS s >")
	entries, digest, users := allOfS(leader), leader.Digest(), leader.Client().Do("ACL", "LIST").String()
	awaitBackup(leader)

	d.replaceMachines()
	if out := d.follow("## Recover", "## Salvage"); !strings.Contains(out, "20 entries") || !strings.Contains(out, "billing") {
		t.Error("the commands do not show the entries and the group")
	}
	for _, p := range d.Nodes {
		p.Eventually(digest, "DEBUG", "DIGEST")
		c := p.Client()
		if got := c.Do("ACL", "LIST").String(); got != users || c.Number("disk", "disk_bundles") == 0 {
			t.Errorf("%s has no bundles, or the users %s instead of %s", p.Addr, got, users)
		}
	}
	d.Nodes[0].Stop()
	d.Nodes = d.Nodes[1:]
	leader = d.Leader()
	leader.Eventually(entries, "XRANGE", "s", "-", "+")
	worker := leader.Client()
	worker.Want("+OK", "AUTH", "worker", "hers")
	worker.Want(":1", "XACK", "s", "billing", "5-0")
	awaitBackup(leader)
	d.follow("every day", "## Recover")

	for at, name := range []string{"A", "B"} {
		d.Nodes[at].Kill()
		d.run(workstation, fmt.Sprintf("cp -r ../%c/var/lib/streamd %s", 'b'+at, name))
	}
	d.follow("## Salvage", "Salvage only once")
	kit.WantRun(t, 0, "users: 2.*20 entries",
		"restore", filepath.Join(d.machines, workstation, "last.backup"), suite.ShortDir(t), "--cluster", "--with-users")
}
