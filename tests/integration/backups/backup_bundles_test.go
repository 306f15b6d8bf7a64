package backups

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// addLastingBundles adds the entries 1-0 to 20-0 to the stream s, in four bundles that keep their
// names: they are too large for a join under TINY, and too few for one under NORMAL.
func addLastingBundles(p *kit.Process) {
	c := p.Client()
	c.RunLines("DEBUG BUNDLES TINY")
	for made := range 4 {
		c.RunLines("MULTI")
		for i := range 5 {
			c.RunLines(fmt.Sprintf("XADD s %d f %s", 5*made+i+1, strings.Repeat("v", 200)))
		}
		c.RunLines("EXEC")
		kit.Until(p.T, "the next bundle", func() bool { return c.Number("disk", "disk_bundles") == made+1 })
	}
	c.RunLines("DEBUG BUNDLES NORMAL")
}

func allOfS(p *kit.Process) string { return p.Client().Do("XRANGE", "s", "-", "+").String() }

// spoilOldestBundle flips a bit in the last block of the bundle that begins with the entry 1-0 in
// the first backup of a target, and returns the path of that file in dir.
func spoilOldestBundle(t *testing.T, target, dir string) string {
	t.Helper()
	name := kit.WantRun(t, 0, `bundle (\w+): \d+ entr\w+, 1-0`, "inspect", target+"/snapshots/00000001-1.snap")[1]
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
	p, target, dir := kit.StartTCP(t, kit.Binary), filepath.Join(suite.ShortDir(t), "target"), suite.ShortDir(t)
	addLastingBundles(p)
	earlier := allOfS(p)
	kit.WantRun(t, 0, "backup 1 is complete", "backup", target, "--addr", p.Addr)
	kit.WantRun(t, 0, "fetched 1 snapshot and 0 of", "backup", target, "--addr", p.Addr)
	kit.WantRun(t, 1, `this snapshot needs \d+ bundles: use streamd backup`,
		"restore", target+"/snapshots/00000001-1.snap", dir)
	kit.WantRun(t, 1, "holds backups", "--port", "0", "--unixsocket", suite.ShortDir(t)+"/s", "--dir", target)
	kit.WantRun(t, 1, "needs an empty directory", "backup", p.GivenDir(), "--addr", p.Addr)

	bad := spoilOldestBundle(t, target, target)
	kit.WantRun(t, 1, "fails its checksum", "inspect", bad)
	kit.WantRun(t, 1, bad+".*--allow-damage", "restore", target, dir, "--cluster")
	kit.WantRun(t, 1, bad+".*--allow-damage", "restore", target, "--match", "s", "--replace", "--to", p.Addr)
	kit.WantRun(t, 0, "damage: ", "restore", target, dir, "--allow-damage")
	kit.WantRun(t, 1, `damage: .* of "s" in db 0`, "check", dir)

	p.AddBundled(21, 30)
	kit.WantRun(t, 0, "replaced 1 damaged bundle", "backup", target, "--addr", p.Addr)
	if got := allOfS(kit.StartRestored(t, target)); got != allOfS(p) {
		t.Errorf("the newest backup has %.100s", got)
	}
	if got := allOfS(kit.StartRestored(t, target+"/manifests/00000001.json")); got != earlier {
		t.Errorf("the first backup has %.100s", got)
	}
	if err := os.Remove(target + "/manifests/00000003.json"); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 0, "lacks manifests/00000003.json", "backup", "list", target)
	kit.WantRun(t, 0, "lacks manifests/00000003.json.*the state of backup 2", "restore", target, suite.ShortDir(t))
	p.AddBundled(31, 40)
	want := allOfS(p)
	p.Kill()
	if allOfS(kit.StartRestored(t, p.GivenDir())) != want {
		t.Error("the copy of the data directory differs")
	}
}

func TestCheckOfBundles(t *testing.T) {
	t.Parallel()
	p, target := kit.StartTCP(t, kit.Binary), filepath.Join(suite.ShortDir(t), "target")
	dir := p.GivenDir()
	addLastingBundles(p)
	kit.WantRun(t, 0, "is complete", "backup", target, "--addr", p.Addr)
	p.Kill()
	bad := spoilOldestBundle(t, target, dir)
	kit.WantRun(t, 0, "--deep reads them", "check", dir)
	id := kit.WantRun(t, 1, bad+`.* of "s" in db 0, (\d+-0)`, "check", dir, "--deep")[1]
	kit.WantRun(t, 2, "is neither", "check", dir, "--repair", "--from", target+"x")
	kit.WantRun(t, 0, "replaced: .*no damage", "check", dir, "--repair", "--from", target)

	p.Start()
	c := p.Client()
	c.Want("+OK", "SET", "before", "1")
	c.Want(":1", "XDEL", "s", id)
	c.Want("+OK", "SET", "after", "1")
	p.Kill()
	if err := os.RemoveAll(filepath.Join(dir, "bundles")); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "is missing.*--repair --from BACKUP", p.Args...)
	kit.WantRun(t, 0, "replaced: .*no damage", "check", dir, "--repair", "--from", target)

	spoilOldestBundle(t, target, dir)
	kit.WantRun(t, 1, `the log needs a bundle.*a repair drops: \d entr\w+ of "s"`, "check", dir)
	undo := kit.WantRun(t, 0, `dropped: .*runs there: ([^\n]*).*no damage`, "check", dir, "--repair")[1]
	if out, err := exec.Command("sh", "-c", undo).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v, %s", undo, err, out)
	}
	kit.WantRun(t, 0, "dropped: ", "check", dir, "--repair")
	p.Start()
	p.Client().Want(":3", "EXISTS", "s", "before", "after")
	if err := os.RemoveAll(filepath.Join(dir, "bundles")); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "XDAMAGED DROP", "backup", target+"2", "--addr", p.Addr)
	kit.WantRun(t, 1, "no complete backup", "restore", target+"2", suite.ShortDir(t))
}

func TestClusterBackupOfBundles(t *testing.T) {
	suite.Long(t, "starts two clusters")
	t.Parallel()
	c, target := kit.StartTrio(t, kit.Binary), filepath.Join(suite.ShortDir(t), "target")
	leader := c.Leader()
	addLastingBundles(leader)
	kit.WantRun(t, 0, "is complete", "backup", target, "--addr", leader.Addr)
	kit.WantRun(t, 1, `needs \d+ bundles: use streamd backup`, "cluster", "backup", target+".file", "--addr", leader.Addr)
	kit.StartRestored(t, target, "--cluster").Eventually(allOfS(leader), "XRANGE", "s", "-", "+")

	leader.Client().Want("+OK", "CLUSTER", "SNAPSHOT")
	leader.AddBundled(21, 30)
	want, salvage := allOfS(leader), []string{"cluster", "salvage", leader.GivenDir(), c.Follower().GivenDir()}
	c.Same()
	for _, p := range c.Nodes {
		p.Kill()
	}
	bad := spoilOldestBundle(t, target, leader.GivenDir())
	kit.WantRun(t, 1, bad, "check", leader.GivenDir(), "--deep")
	accept := kit.WantRun(t, 0, `--accept (\S+)`, salvage...)[1]
	kit.WantRun(t, 0, "is complete", append(salvage, "--accept", accept, "--to", target+"2")...)
	kit.StartRestored(t, target+"2").Eventually(want, "XRANGE", "s", "-", "+")
	kit.WantRun(t, 0, "replaced: .*no damage", "check", leader.GivenDir(), "--repair", "--from", target)
}
