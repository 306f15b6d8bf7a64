package migration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/holdfile"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// startWithDelayed starts a server whose stream q has delayed entries on disk, and none of them in
// its cache.
func startWithDelayed(t *testing.T) *kit.Process {
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	c.RunLines("DEBUG BUNDLES TINY", "XSCHEDULE SET q yearly CRON @yearly * n 0")
	for i := range 40 {
		c.RunLines(fmt.Sprintf("XADD q MAXLEN 99 UNIQUE n%d DELAY %dh TTL 1d * f %s", i, 1+i*7%40, strings.Repeat("v", 3000)))
	}
	kit.Until(t, "a bundle", func() bool { return c.Number("disk", "disk_bundles") > 0 })
	c.RunLines("DEBUG BUNDLES NORMAL", "XADD q DELAY 90m * f memory")
	p.Eventually("+OK", "SAVE")
	p.Restart()
	return p
}

// loseBundles restarts a server without its bundles.
func loseBundles(p *kit.Process) {
	p.Eventually("+OK", "SAVE")
	p.Kill()
	if err := os.RemoveAll(filepath.Join(p.GivenDir(), "bundles")); err != nil {
		p.T.Fatal(err)
	}
	p.Start()
}

func TestImportOfDelayed(t *testing.T) {
	t.Parallel()
	from := startWithDelayed(t)
	if config := from.Client().Do("XCFGGET", "q").String(); !strings.Contains(config, "bytes-disk-delayed") {
		t.Errorf("XCFGGET lacks the size on disk: %s", config)
	}
	file := fetchRDB(from, "--rdb")
	for _, source := range [][]string{{file}, {from.Addr, "--scan"}} {
		to := kit.StartTCP(t, kit.Binary)
		to.Client().RunLines("DEBUG BUNDLES TINY")
		kit.WantRun(t, 0, "", append([]string{"import", "--to", to.Addr}, source...)...)
		kit.Until(t, "a bundle", func() bool { return to.Client().Number("disk", "disk_bundles") > 0 })
		importing(t, 0, from, to, "--verify")
		wantSameAnswers(t, from, to, "XDELAYED q COUNT 99", "XIMPORT DUMP q")
	}
	wantSameAnswers(t, from, startBeside(t, file), "XDELAYED q COUNT 99", "XIMPORT DUMP q")
}

func TestDumpOfDelayedOnHold(t *testing.T) {
	t.Parallel()
	p := startWithDelayed(t)
	for range 2 { // so many KiB make the DUMP run without the lock
		p.Client().RunLines("DEBUG BUNDLES TINY", "XADD long DELAY 1h * f "+strings.Repeat("v", 4<<20))
	}
	p.Eventually("+OK", "SAVE")
	p.Kill()
	holds := kit.Must[*holdfile.File](t)(holdfile.Open(aof.OS(), p.GivenDir()))
	list := []machine.Hold{{Key: "q", Work: machine.WorkStream}, {Key: "long", Work: machine.WorkStream}}
	if err := holds.Set(0, list); err != nil {
		t.Fatal(err)
	}
	p.Start()
	c := p.Client()
	for key, length := range map[string]string{"q": ":41", "long": ":2"} {
		c.Want("+OK", "RESTORE", "copy", "0", string(c.Do("DUMP", key).Text), "REPLACE")
		c.Want(length, "XLEN", "copy")
		c.Want(":0", "XLEN", key)
	}
}

func TestDumpOfDelayed(t *testing.T) {
	t.Parallel()
	from, to := startWithDelayed(t), kit.StartTCP(t, kit.Binary)
	c := from.Client()
	c.RunLines("MULTI", "XIMPORT DUMP q")
	to.Client().Want("+OK", "XIMPORT", "RESTORE", "copy", "0", string(c.Do("EXEC").Elems[0].Text))
	to.Client().Want(c.Do("XDELAYED", "q", "COUNT", "99").String(), "XDELAYED", "copy", "COUNT", "99")
	c.WantText("delayed entries", "DUMP q")
	c.WantText("delayed entries", "MIGRATE 127.0.0.1 "+kit.PortIn(to.Addr)+" q 0 10000")

	loseBundles(from)
	c = from.Client()
	c.WantText("DAMAGED", "XIMPORT DUMP q")
	if code, out := kit.RunStreamd(t, "import", from.Addr, "--to", to.Addr, "--scan"); code == 0 {
		t.Errorf("an import succeeds without the bundles: %s", out)
	}
	c.Want("+PONG", "PING")
	to.Client().Want(":0", "EXISTS", "q")
}

func TestOpenOfLostDelayed(t *testing.T) {
	t.Parallel()
	from := startWithDelayed(t)
	loseBundles(from)
	from.Client().WantText("DAMAGED", "XIMPORT OPEN q")
}
