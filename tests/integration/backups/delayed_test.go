package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// addDelayed adds n delayed entries to the stream q, in falling order of their due times, and waits
// until they are on disk. It returns their ids.
func addDelayed(p *kit.Process, n, valueBytes int) (ids []string) {
	c := p.Client()
	c.RunLines("DEBUG BUNDLES TINY")
	for i := range n {
		value := fmt.Sprint(i, strings.Repeat("v", valueBytes))
		reply := c.Do("XADD", "q", "UNIQUE", fmt.Sprint("name", i), "DELAY", fmt.Sprint(1000-i, "h"), "TTL", "1d", "*", "f", value)
		ids = append(ids, string(reply.Text))
	}
	kit.Until(p.T, "a bundle for each", func() bool { return c.Number("disk", "disk_bundles") >= n })
	c.RunLines("DEBUG BUNDLES NORMAL")
	return ids
}

func delayedOfQ(p *kit.Process) string {
	return p.Client().Do("XDELAYED", "q", "COUNT", "1000").String()
}

func wantDelayed(p *kit.Process, want string) {
	p.T.Helper()
	if got := delayedOfQ(p); got != want {
		p.T.Fatalf("the delayed entries are %.300s, want %.300s", got, want)
	}
}

// spoilBundles flips a bit in the last block of each bundle of a directory.
func spoilBundles(t *testing.T, dir string) {
	t.Helper()
	for _, path := range kit.Must[[]string](t)(filepath.Glob(dir + "/bundles/*.bundle")) {
		b := []byte(kit.ReadText(t, path))
		b[len(b)-1] ^= 1
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestBackupOfDelayed(t *testing.T) {
	t.Parallel()
	p, dir := kit.StartTCP(t, kit.Binary), suite.ShortDir(t)
	ids := addDelayed(p, 5, 2000)
	want, target := delayedOfQ(p), backedUp(p)
	kit.WantRun(t, 0, `bundle \w+: \d delayed entr\w+, `+ids[4], "inspect", target+"/snapshots/00000001-1.snap")
	kit.WantRun(t, 0, "", "backup", "verify", target)
	wantDelayed(kit.StartRestored(t, target), want)

	toServer := []string{"restore", target, "--match", "q", "--to", p.Addr}
	p.Client().Want(":1", "XDEL", "q", ids[2])
	p.Eventually("+OK", "SAVE")
	p.Restart() // so that the merge has to read the bundles
	kit.WantRun(t, 0, "merged", append(toServer, "--merge")...)
	wantDelayed(p, want)
	kit.WantRun(t, 0, "restored 1 key", append(toServer, "--replace")...)
	wantDelayed(p, want)

	spoilBundles(t, target)
	kit.WantRun(t, 1, "checksum", "backup", "verify", target)
	kit.WantRun(t, 1, "--allow-damage", append(toServer, "--replace")...)
	kit.WantRun(t, 1, "--allow-damage", "restore", target, dir)
	kit.WantRun(t, 0, "damage: ", "restore", target, dir, "--allow-damage")
	kit.WantRun(t, 1, `damage: .* delayed entr\w+ of "q" in db 0`, "check", dir)
}

func TestCheckOfDelayed(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	dir, ids := p.GivenDir(), addDelayed(p, 5, 2000)
	p.Eventually("+OK", "SAVE")
	target := backedUp(p)
	p.Kill()
	spoilBundles(t, dir)
	kit.WantRun(t, 1, `damage: .* delayed entr\w+ of "q" in db 0`, "check", dir, "--deep")
	kit.WantRun(t, 0, "replaced: .*no damage", "check", dir, "--repair", "--from", target)

	p.Start()
	p.Client().RunLines("XDELAY q "+ids[0]+" 1d", "SET after 1")
	p.Kill()
	if err := os.RemoveAll(filepath.Join(dir, "bundles")); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, `the log needs a bundle.*a repair drops: [1-5] entr\w+ of "q"`, "check", dir)
	_, out := kit.RunStreamd(t, "check", dir, "--repair") // the other bundles are still missing
	if !strings.Contains(out, "dropped: ") {
		t.Fatal(out)
	}
	p.Start()
	c := p.Client()
	c.RunLines("XDAMAGED DROP q")
	c.Want(`"1"`, "GET", "after")
	c.Want("*0[]", "XDELAYED", "q")
}

func TestHistoryOfDelayed(t *testing.T) {
	t.Parallel()
	target, args := kit.Continuous(t)
	p := kit.StartTCP(t, kit.Binary, args...)
	ids := addDelayed(p, 5, 2000)
	p.Client().RunLines("XDELAY q "+ids[0]+" 1d", "XDEL q "+ids[1])
	want, until := delayedOfQ(p), strconv.FormatInt(kit.Uploaded(t, target), 10)
	kit.Uploaded(t, target)
	p.Client().RunLines("DEL q")
	kit.Uploaded(t, target)
	kit.WantRun(t, 0, "", "backup", "verify", target)

	dir := suite.ShortDir(t)
	kit.WantRun(t, 0, "", "restore", target, dir, "--until", until)
	wantDelayed(kit.StartTCP(t, kit.Binary, "--dir", dir), want)
	kit.WantRun(t, 0, "restored 1 key", "restore", target, "--match", "q", "--deleted", "--to", p.Addr)
	wantDelayed(p, want)
}

func TestSalvageOfDelayed(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	c, target := kit.StartTrio(t, kit.Binary), filepath.Join(suite.ShortDir(t), "target")
	leader := c.Leader()
	ids := addDelayed(leader, 5, 2000)
	leader.Client().RunLines("CLUSTER SNAPSHOT", "XDELAY q "+ids[0]+" 1d")
	want, salvage := delayedOfQ(leader), []string{"cluster", "salvage", leader.GivenDir(), c.Follower().GivenDir()}
	c.Same()
	for _, p := range c.Nodes {
		p.Kill()
	}
	accept := kit.WantRun(t, 0, `--accept (\S+)`, salvage...)[1]
	kit.WantRun(t, 0, "is complete", append(salvage, "--accept", accept, "--to", target)...)
	wantDelayed(kit.StartRestored(t, target), want)
}

// TestRestoreOfDelayedEndsEarly: the later parts find no memory, because the disk takes no bundles.
func TestRestoreOfDelayedEndsEarly(t *testing.T) {
	suite.Long(t, "moves 20 MB several times")
	t.Parallel()
	p, to := kit.StartTCP(t, kit.Binary), kit.StartTCP(t, kit.Binary, "--stream-memory", "64mb", "--maxmemory", "12mb")
	obstacle := filepath.Join(to.GivenDir(), "bundles")
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	addDelayed(p, 40, 500_000)
	args := []string{"restore", backedUp(p), "--match", "q", "--to", to.Addr}
	kit.WantRun(t, 1, "still lacks", args...)
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	to.Client().RunLines("CONFIG SET maxmemory 0")
	kit.WantRun(t, 1, "again with --merge or --replace", args...)
	kit.WantRun(t, 1, "again with --merge or --replace", append(args, "--skip-existing")...)
	kit.WantRun(t, 0, "merged", append(args, "--merge")...)
	wantDelayed(to, delayedOfQ(p))
	kit.WantRun(t, 0, "skipped 1", append(args, "--skip-existing")...)
}

func TestRestoreDelayedInParts(t *testing.T) {
	suite.Long(t, "moves 20 MB several times")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	makeRichQueue(p.Client(), "q")
	ids := addDelayed(p, 40, 500_000)
	view := func(p *kit.Process) string {
		c := p.Client()
		return richQueue(c, "q") + delayedOfQ(p) + c.RunLines("XADD q UNIQUE name7 DELAY 1h * f v", "XTRACE q "+ids[7])
	}
	want, args := view(p), []string{"restore", backedUp(p), "--match", "q", "--to"}

	small := kit.StartTCP(t, kit.PlainBinary, "--maxmemory", "16mb")
	kit.WantRun(t, 1, "OOM", append(args, small.Addr)...)
	small.Client().Want(":0", "EXISTS", "q")

	to := kit.StartTCP(t, kit.Binary, "--stream-memory", "64mb")
	c := to.Client()
	c.RunLines("DEBUG BUNDLES TINY")
	args = append(args, to.Addr)
	kit.WantRun(t, 0, "restored 1 key", args...)
	if got := view(to); got != want {
		t.Fatalf("restored:\n%s\nwant:\n%s", strings.ReplaceAll(got, "vv", ""), strings.ReplaceAll(want, "vv", ""))
	}
	if stats := kit.InfoField(c, "commandstats", "cmdstat_ximport|place"); strings.HasPrefix(stats, "calls=1,") {
		t.Errorf("all came in one step: %s", stats)
	}

	kit.Until(t, "a bundle", func() bool { return c.Number("disk", "disk_bundles") > 0 })
	c.RunLines("XDEL q " + ids[3] + " " + ids[30])
	to.Eventually("+OK", "SAVE")
	to.Restart()
	kit.WantRun(t, 0, "merged", append(args, "--merge")...)
	wantDelayed(to, delayedOfQ(p))
	to.Client().Want(":1", "DBSIZE")
	reloadsAlike(to)
}
