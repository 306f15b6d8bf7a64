//go:build linux

package packaging

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
	"github.com/streamd/streamd/tests/suite"
)

var (
	lastRelease = suite.LastRelease()
	// release050 is the last release whose chart and Debian package need special care in an upgrade.
	release050 = suite.Releases[4]
)

// The names of our images in a box.
var (
	todaysImage      = "docker.io/library/streamd:latest"
	lastReleaseImage = imageOf(lastRelease)
)

func imageOf(r suite.Release) string { return "docker.io/library/streamd:" + r.Version }

// startBox boots a box that has the repository at /src, and the named programs of this machine.
func startBox(t *testing.T, programs ...string) *box.Box {
	t.Helper()
	suite.VeryLong(t, "it installs and boots Debian")
	needs(t, append([]string{"debootstrap", "unshare", "nsenter"}, programs...)...)
	return box.Start(t, box.Options{Shares: map[string]string{"/src": "../.."}, Programs: programs})
}

// built returns the path of a file that is built once for all tests.
func built(t *testing.T, build func() (string, error)) string {
	t.Helper()
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// todaysFile returns the text of a file of the repository.
func todaysFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// releasedFile returns the text that a file had in a release.
func releasedFile(t *testing.T, r suite.Release, path string) string {
	t.Helper()
	text, err := exec.Command("git", "show", r.Commit+":"+path).Output()
	if err != nil {
		t.Fatalf("%s of release %s: %v", path, r.Version, err)
	}
	return string(text)
}

func buildTodaysImage(t *testing.T, b *box.Box) {
	t.Helper()
	b.BuildImage(t, todaysImage, todaysFile(t, "Dockerfile"), built(t, todaysProgram))
}

func buildReleaseImage(t *testing.T, b *box.Box, r suite.Release) {
	t.Helper()
	// Debian 12's podman does not know this flag.
	dockerfile := strings.Replace(releasedFile(t, r, "Dockerfile"), " --start-interval=1s", "", 1)
	program := built(t, func() (string, error) { return r.Build(t.TempDir()) })
	b.BuildImage(t, imageOf(r), dockerfile, program)
}

// prints checks the whole output of a script that must succeed.
func prints(t *testing.T, b *box.Box, script, want string) {
	t.Helper()
	if got := b.Run(t, script); got != want {
		t.Errorf("%s: %q, want %q", script, got, want)
	}
}

// mentions checks parts of the output of a script that must succeed.
func mentions(t *testing.T, b *box.Box, script string, parts ...string) {
	t.Helper()
	out := b.Run(t, script)
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("the output of %s lacks %q:\n%s", script, part, out)
		}
	}
}

// firstBlock returns the first indented block under a heading of the manual.
func firstBlock(t *testing.T, page, heading string) string {
	t.Helper()
	_, section, _ := strings.Cut(todaysFile(t, "docs/"+page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	_, block, found := strings.Cut(section, "\n    ")
	if !found {
		t.Fatalf("%s has no block under %q", page, heading)
	}
	block, _, _ = strings.Cut(block, "\n\n")
	return strings.ReplaceAll(block, "\n    ", "\n")
}

func TestBoxesAreSeparate(t *testing.T) {
	t.Parallel()
	one := startBox(t)
	other := startBox(t)
	one.Run(t, "touch /etc/one; systemctl enable --now redis-server")
	other.Run(t, "test ! -e /etc/one; systemctl start redis-server")
	w := one.StartWriter(t, localServer)
	one.Reboot(t)
	w.Check(t)
	prints(t, other, "redis-cli dbsize", "0")
	prints(t, other, "ip route show default; ip -6 route show default", "")
	prints(t, other, "ip -json link show up | jq -r '.[].ifname // empty'", "lo\nnode")
	prints(t, other, "cat /etc/resolv.conf", "nameserver "+box.Address)
	prints(t, other, "xargs </proc/self/uid_map", "0 1000000 65536")
}

// failureSpy notes a failure instead of reporting it.
type failureSpy struct {
	testing.TB
	failed bool
}

func (s *failureSpy) Errorf(string, ...any) { s.failed = true }

func TestWriterFindsALoss(t *testing.T) {
	t.Parallel()
	b := startBox(t)
	b.Run(t, "systemctl start redis-server")
	w := b.StartWriter(t, localServer)
	b.Run(t, "redis-cli xdel $1 $(redis-cli xrange $1 - + count 1 | sed -n 1p)", w.Stream)
	spy := &failureSpy{TB: t}
	w.Check(spy)
	if !spy.failed {
		t.Error("the writer has missed a deleted entry")
	}
}
