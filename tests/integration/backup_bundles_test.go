package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// wantRun runs a command of streamd, whose output must match a pattern, and returns the submatches.
func wantRun(t *testing.T, code int, pattern string, args ...string) []string {
	t.Helper()
	got, out := runStreamd(t, args...)
	match := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(out)
	if got != code || match == nil {
		t.Fatalf("streamd %q: code %d, want %d and %q:\n%s", args, got, code, pattern, out)
	}
	return match
}

// addBundled adds entries to the stream s, of which most move into bundles. The server joins these
// in the background, so their names may change at any time.
func (p *process) addBundled(first, last int) {
	c := p.client()
	c.want("+OK", "DEBUG", "BUNDLES", "TINY")
	for i := first; i <= last; i++ {
		c.want(fmt.Sprintf(`"%d-0"`, i), "XADD", "s", fmt.Sprint(i), "f", strings.Repeat("v", 200))
	}
	c.want("+OK", "DEBUG", "BUNDLES", "NORMAL")
}

// addLastingBundles adds the entries 1-0 to 20-0 to the stream s, in four bundles that keep their
// names: they are too large for a join under TINY, and too few for one under NORMAL.
func (p *process) addLastingBundles() {
	c := p.client()
	c.runLines("DEBUG BUNDLES TINY")
	for made := range 4 {
		c.runLines("MULTI")
		for i := range 5 {
			c.runLines(fmt.Sprintf("XADD s %d f %s", 5*made+i+1, strings.Repeat("v", 200)))
		}
		c.runLines("EXEC")
		until(p.t, "the next bundle", func() bool { return c.number("disk", "disk_bundles") == made+1 })
	}
	c.runLines("DEBUG BUNDLES NORMAL")
}

func (p *process) allOfS() string { return p.client().do("XRANGE", "s", "-", "+").String() }

func (p *process) givenDir() string { return p.args[slices.Index(p.args, "--dir")+1] }

// spoilOldestBundle flips a bit in the last block of the bundle that begins with the entry 1-0 in
// the first backup of a target, and returns the path of that file in dir.
func spoilOldestBundle(t *testing.T, target, dir string) string {
	t.Helper()
	name := wantRun(t, 0, `bundle (\w+): \d+ entr\w+, 1-0`, "inspect", target+"/snapshots/00000001-1.snap")[1]
	path := filepath.Join(dir, "bundles", name+".bundle")
	b, err := os.ReadFile(path)
	if err == nil {
		b[len(b)-1] ^= 1
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBackupOfBundles(t *testing.T) {
	t.Parallel()
	p, target, dir := startTCP(t, binary), filepath.Join(suite.ShortDir(t), "target"), suite.ShortDir(t)
	p.addLastingBundles()
	earlier := p.allOfS()
	wantRun(t, 0, "backup 1 is complete", "backup", target, "--addr", p.addr)
	wantRun(t, 0, "fetched 1 snapshot and 0 of", "backup", target, "--addr", p.addr)
	wantRun(t, 1, `this snapshot needs \d+ bundles: use streamd backup`,
		"restore", target+"/snapshots/00000001-1.snap", dir)
	wantRun(t, 1, "holds backups", "--port", "0", "--unixsocket", suite.ShortDir(t)+"/s", "--dir", target)
	wantRun(t, 1, "needs an empty directory", "backup", p.givenDir(), "--addr", p.addr)

	bad := spoilOldestBundle(t, target, target)
	wantRun(t, 1, "fails its checksum", "inspect", bad)
	wantRun(t, 1, bad+".*--allow-damage", "restore", target, dir, "--cluster")
	wantRun(t, 1, bad+".*--allow-damage", "restore", target, "--match", "s", "--replace", "--to", p.addr)
	wantRun(t, 0, "damage: ", "restore", target, dir, "--allow-damage")
	wantRun(t, 1, `damage: .* of "s" in db 0`, "check", dir)

	p.addBundled(21, 30)
	wantRun(t, 0, "replaced 1 damaged bundle", "backup", target, "--addr", p.addr)
	if got := startRestored(t, target).allOfS(); got != p.allOfS() {
		t.Errorf("the newest backup has %.100s", got)
	}
	if got := startRestored(t, target+"/manifests/00000001.json").allOfS(); got != earlier {
		t.Errorf("the first backup has %.100s", got)
	}
	if err := os.Remove(target + "/manifests/00000003.json"); err != nil {
		t.Fatal(err)
	}
	wantRun(t, 0, "lacks manifests/00000003.json", "backup", "list", target)
	wantRun(t, 0, "lacks manifests/00000003.json.*the state of backup 2", "restore", target, suite.ShortDir(t))
	p.addBundled(31, 40)
	want := p.allOfS()
	if p.kill(); startRestored(t, p.givenDir()).allOfS() != want {
		t.Error("the copy of the data directory differs")
	}
}

func TestCheckOfBundles(t *testing.T) {
	t.Parallel()
	p, target := startTCP(t, binary), filepath.Join(suite.ShortDir(t), "target")
	dir := p.givenDir()
	p.addLastingBundles()
	wantRun(t, 0, "is complete", "backup", target, "--addr", p.addr)
	p.kill()
	bad := spoilOldestBundle(t, target, dir)
	wantRun(t, 0, "--deep reads them", "check", dir)
	id := wantRun(t, 1, bad+`.* of "s" in db 0, (\d+-0)`, "check", dir, "--deep")[1]
	wantRun(t, 2, "is neither", "check", dir, "--repair", "--from", target+"x")
	wantRun(t, 0, "replaced: .*no damage", "check", dir, "--repair", "--from", target)

	p.start()
	c := p.client()
	c.want("+OK", "SET", "before", "1")
	c.want(":1", "XDEL", "s", id)
	c.want("+OK", "SET", "after", "1")
	p.kill()
	if err := os.RemoveAll(filepath.Join(dir, "bundles")); err != nil {
		t.Fatal(err)
	}
	wantRun(t, 1, "is missing.*--repair --from BACKUP", p.args...)
	wantRun(t, 0, "replaced: .*no damage", "check", dir, "--repair", "--from", target)

	spoilOldestBundle(t, target, dir)
	wantRun(t, 1, `the log needs a bundle.*a repair drops: \d entr\w+ of "s"`, "check", dir)
	undo := wantRun(t, 0, `dropped: .*runs there: ([^\n]*).*no damage`, "check", dir, "--repair")[1]
	if out, err := exec.Command("sh", "-c", undo).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v, %s", undo, err, out)
	}
	wantRun(t, 0, "dropped: ", "check", dir, "--repair")
	p.start()
	p.client().want(":3", "EXISTS", "s", "before", "after")
	if err := os.RemoveAll(filepath.Join(dir, "bundles")); err != nil {
		t.Fatal(err)
	}
	wantRun(t, 1, "XDAMAGED DROP", "backup", target+"2", "--addr", p.addr)
	wantRun(t, 1, "no complete backup", "restore", target+"2", suite.ShortDir(t))
}

func TestClusterBackupOfBundles(t *testing.T) {
	suite.Long(t, "starts two clusters")
	t.Parallel()
	c, target := startTrio(t, binary), filepath.Join(suite.ShortDir(t), "target")
	leader := c.leader()
	leader.addLastingBundles()
	wantRun(t, 0, "is complete", "backup", target, "--addr", leader.addr)
	wantRun(t, 1, `needs \d+ bundles: use streamd backup`, "cluster", "backup", target+".file", "--addr", leader.addr)
	startRestored(t, target, "--cluster").eventually(leader.allOfS(), "XRANGE", "s", "-", "+")

	leader.client().want("+OK", "CLUSTER", "SNAPSHOT")
	leader.addBundled(21, 30)
	want, salvage := leader.allOfS(), []string{"cluster", "salvage", leader.givenDir(), c.follower().givenDir()}
	c.same()
	for _, p := range c.nodes {
		p.kill()
	}
	bad := spoilOldestBundle(t, target, leader.givenDir())
	wantRun(t, 1, bad, "check", leader.givenDir(), "--deep")
	accept := wantRun(t, 0, `--accept (\S+)`, salvage...)[1]
	wantRun(t, 0, "is complete", append(salvage, "--accept", accept, "--to", target+"2")...)
	startRestored(t, target+"2").eventually(want, "XRANGE", "s", "-", "+")
	wantRun(t, 0, "replaced: .*no damage", "check", leader.givenDir(), "--repair", "--from", target)
}
