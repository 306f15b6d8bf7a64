//go:build linux

package packaging

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// unit has the directives of the package's systemd unit.
type unit map[string][]string

func readUnit(t *testing.T, path string) unit {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	u := unit{}
	for line := range strings.Lines(string(text)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && line[0] != '#' {
			u[name] = append(u[name], value)
		}
	}
	return u
}

// one returns the value of a directive that must occur exactly once.
func (u unit) one(t *testing.T, name string) string {
	t.Helper()
	if len(u[name]) != 1 {
		t.Fatalf("%s: %q", name, u[name])
	}
	return u[name][0]
}

// installed is the installed package, whose service runs as its unit would run it.
type installed struct {
	t   *testing.T
	cmd *suite.Process
}

// start runs the unit's command as the unit's user. It has its own network, because the ports of
// this machine may be in use.
func (s *installed) start() {
	s.t.Helper()
	u := readUnit(s.t, "/usr/lib/systemd/system/streamd.service")
	line := append([]string{"netns", "exec", space, "setpriv", "--reuid=" + u.one(s.t, "User"), "--regid=" + u.one(s.t, "User"), "--init-groups", "--no-new-privs"},
		strings.Fields(u.one(s.t, "ExecStart"))...)
	cmd := exec.Command("ip", line...)
	cmd.Dir = "/"
	s.cmd = suite.Start(s.t, cmd)
	s.cmd.Until("the service is ready", func() bool {
		return exec.Command("ip", "netns", "exec", space, "streamd", "ping", "/etc/streamd/streamd.conf").Run() == nil
	})
}

func (s *installed) stop() {
	s.t.Helper()
	s.cmd.Stop(syscall.SIGTERM)
}

// cli runs redis-cli in the service's network.
func (s *installed) cli(words ...string) string {
	s.t.Helper()
	return must(s.t, "ip", append([]string{"netns", "exec", space, "redis-cli"}, words...)...)
}

func must(t *testing.T, name string, words ...string) string {
	t.Helper()
	out, err := exec.Command(name, words...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(words, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// documentsAreThere checks that the package has each document that its man pages, configuration and
// alarms name. It does not look on this machine, because Debian's container images leave documents
// out.
func documentsAreThere(t *testing.T, file string) {
	t.Helper()
	files := must(t, "dpkg-deb", "--contents", file)
	text := must(t, "sh", "-c", "dpkg-deb --extract \"$1\" \"$2\" && cd \"$2\" && zcat usr/share/man/man?/* && cat etc/streamd/streamd.conf usr/share/streamd/monitoring/*.yml", "sh", file, t.TempDir())
	names := regexp.MustCompile(`[\w/-]*\bdocs?/[\w/-]+\.md`).FindAllString(text, -1)
	for _, name := range names {
		if !strings.Contains(files, " ."+name+"\n") {
			t.Errorf("%s is not in the package", name)
		}
	}
	if len(names) < 5 {
		t.Errorf("the package names only %q", names)
	}
}

var space = fmt.Sprintf("sdp%d", os.Getpid())

// TestDebianPackage builds the package and installs it over the data of a 0.1.0 server. It runs the
// service as the unit would, installs the package again, and removes it.
func TestDebianPackage(t *testing.T) {
	suite.VeryLong(t, "it builds the packager, and installs a package on this machine")
	needs(t, "ip", "git", "dpkg", "setpriv", "redis-cli")
	if out, err := exec.Command("dpkg", "-s", "streamd").Output(); err == nil && strings.Contains(string(out), "Status: install ok installed") {
		missing(t, "streamd is installed on this machine already, and this test would remove it")
	}
	if entries, _ := os.ReadDir("/var/lib/streamd"); len(entries) > 0 {
		missing(t, "there is data in /var/lib/streamd")
	}
	must(t, "../../packaging/dist", runtime.GOARCH, "deb")
	packages, err := filepath.Glob("../../bin/dist/streamd_*.deb")
	if err != nil || len(packages) != 1 {
		t.Fatalf("%q, %v", packages, err)
	}
	file, err := filepath.Abs(packages[0])
	if err != nil {
		t.Fatal(err)
	}
	must(t, "ip", "netns", "add", space)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "del", space).Run() })
	must(t, "ip", "-n", space, "link", "set", "lo", "up")
	t.Cleanup(func() {
		_ = exec.Command("dpkg", "--purge", "streamd").Run()
		_ = os.RemoveAll("/var/lib/streamd")
	})

	must(t, "dpkg", "-i", file)
	release := must(t, "dpkg-query", "-W", "-f", "${Version}", "streamd")
	if version := must(t, "streamd", "--version"); !regexp.MustCompile(`^streamd \d+\.\d+\.\d+ \(commit [0-9a-f]{8}\+?, go`).MatchString(version) || strings.Contains(version, "00000000") {
		t.Errorf("package %s has %s", release, version)
	}
	for path, mode := range map[string]os.FileMode{
		"/etc/streamd": 0o750, "/etc/streamd/streamd.conf": 0o640, "/var/lib/streamd": 0o700, "/usr/bin/streamd": 0o755,
		"/usr/share/man/man1/streamd.1.gz": 0o644, "/usr/share/bash-completion/completions/streamd": 0o644, "/usr/share/streamd/monitoring/alerts.yml": 0o644,
	} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: %v, %v", path, info, err)
		}
	}

	documentsAreThere(t, file)

	// Write data with a server of 0.1.0.
	old, err := releaseProgram()
	if err != nil {
		t.Fatal(err)
	}
	before := suite.Start(t, exec.Command("ip", "netns", "exec", space, "setpriv", "--reuid=streamd", "--regid=streamd", "--init-groups", old, "--dir", "/var/lib/streamd"))
	s := &installed{t: t}
	until(t, "0.1.0 answers", func() bool {
		return exec.Command("ip", "netns", "exec", space, "redis-cli", "ping").Run() == nil
	})
	s.cli("XADD", "orders", "1-1", "n", "1")
	s.cli("XGROUP", "CREATE", "orders", "billing", "0")
	before.Stop(syscall.SIGTERM)

	s.start()
	s.cli("XADD", "orders", "2-1", "n", "2")
	if got := s.cli("XREADGROUP", "GROUP", "billing", "ann", "STREAMS", "orders", ">"); !strings.Contains(got, "1-1") || !strings.Contains(got, "2-1") {
		t.Errorf("a group of 0.1.0 reads %s", got)
	}
	s.cli("CONFIG", "SET", "maxclients", "77")
	s.cli("CONFIG", "REWRITE")
	s.stop()
	must(t, "dpkg", "-i", file)
	s.start()
	if got := s.cli("CONFIG", "GET", "maxclients"); !strings.HasSuffix(got, "77") {
		t.Errorf("an upgrade has lost the configuration: maxclients is %s", got)
	}
	if got := s.cli("XPENDING", "orders", "billing"); !strings.HasPrefix(got, "2") {
		t.Errorf("an upgrade has lost data: %s", got)
	}
	s.stop()

	must(t, "dpkg", "--remove", "streamd")
	if _, err := os.Stat("/usr/bin/streamd"); err == nil {
		t.Error("the program is still there")
	}
	if out := must(t, "dpkg", "--purge", "streamd"); !strings.Contains(out, "still in /var/lib/streamd") {
		t.Errorf("purge says %q", out)
	}
	if _, err := os.Stat("/etc/streamd"); err == nil {
		t.Error("the configuration is still there")
	}
	if entries, _ := os.ReadDir("/var/lib/streamd"); len(entries) == 0 {
		t.Error("the data is gone")
	}
}
