package backups

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// The count of restore must be what the server then does.
func TestRestoreCountsWhatLimitsRemove(t *testing.T) {
	suite.Long(t, "runs restore many times")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	for i := range 100 {
		c.RunLines(fmt.Sprintf("XADD q %d f v", 1_500_000_000_000+i))
	}
	c.RunLines("XGROUP CREATE q g 1500000000029")
	target := backedUp(p)
	for _, row := range []struct {
		limit, again  string
		removed, left int
	}{
		{"XCFGSET q MAXLEN 10", "MAXLEN 10", 91, 10},
		{"XCFGSET q MAXBYTES 1", "MAXBYTES 1", 100, 1},
		{"XCFGSET q MAXAGE 1d TRIMMODE ACKED", "MAXAGE 1d", 30, 71},
		{"XPOLICY SET p MATCH q* MAXAGE 1d MAXLEN 50", "MAXLEN default MAXAGE default", 100, 1},
		{"XPOLICY SET p MATCH q* TTL 1d", "TTL default", 100, 1},
	} {
		c.RunLines("DEL q", "XADD q * f new", row.limit)
		args := []string{"restore", target, "--to", p.Addr, "--match", "q", "--merge"}
		kit.WantRun(t, 1, fmt.Sprintf(`"q": %d of 100 entries.*--keep-all`, row.removed), append(args, "--strict")...)
		c.Want(":1", "XLEN", "q")
		kit.WantRun(t, 0, fmt.Sprintf(`100 entries\nrestored 1 key, 1 by a merge; limits remove %d entries[^\n]*\n$`, row.removed), args...)
		p.Eventually(fmt.Sprint(":", row.left), "XLEN", "q")
		kit.WantRun(t, 0, `XCFGSET "q" `+row.again+`.*by a merge\n$`, append(args, "--keep-all")...)
		c.RunLines("XADD q 9000000000000 f trims", "XDEL q 9000000000000")
		c.Want(":101", "XLEN", "q")
		c.RunLines("XCFGSET q " + row.again)
		p.Eventually(fmt.Sprint(":", row.left), "XLEN", "q")
	}
	kit.WantRun(t, 0, "TTL default", "restore", target, "--to", p.Addr, "--match", "q", "--replace", "--keep-all")
	c.RunLines("XREADGROUP GROUP g c STREAMS q >")
	c.Want(":100", "XLEN", "q")

	c.RunLines("ACL SETUSER narrow on >pw ~* +@all -xpolicy")
	args := []string{"restore", target, "--to", p.Addr, "--match", "q", "--merge", "--user", "narrow", "--password", "pw"}
	kit.WantRun(t, 0, "cannot check whether the server's policies", args...)
	kit.WantRun(t, 1, "NOPERM", append(args, "--strict")...)
	kit.WantRun(t, 1, "no history.*--password xxxxx", append(args, "--history", "typo")...)
}

// The printed commands must work as they are, and a restored server continues its history.
func TestRestoreOffersCommands(t *testing.T) {
	suite.Long(t, "starts three servers")
	t.Parallel()
	p, empty := kit.StartTCP(t, kit.Binary), kit.StartTCP(t, kit.Binary)
	p.Client().RunLines("XADD q * f v")
	target := backedUp(p)
	restored := kit.StartRestored(t, target)
	restored.Client().RunLines("XADD q * f v")
	kit.WantRun(t, 0, "is complete", "backup", target, "--addr", restored.Addr)
	kit.WantRun(t, 0, "restored 1 key with 2 entries", "restore", target, suite.ShortDir(t))
	kit.WantRun(t, 0, `^\{"ok":true,.*"faults":\[\]`, "backup", "verify", target, "--max-age", "1d", "--json")
	kit.WantRun(t, 1, `"ok":false,"error":"the newest whole state`, "backup", "verify", target, "--max-age", "1ms", "--json")

	kit.WantRun(t, 0, "is complete", "backup", target, "--addr", empty.Addr)
	kit.WantRun(t, 0, "unrelated histories", "backup", "list", target)
	kit.WantRun(t, 1, "--history", "backup", "verify", target, "--max-age", "1d")
	for _, how := range [][]string{{filepath.Join(suite.ShortDir(t), "d"), "--cluster"}, {"--to", empty.Addr, "--match", "q"}} {
		offer := kit.WantRun(t, 1, `unrelated histories.*?\n  streamd ([^\n]*)`, append([]string{"restore", target}, how...)...)[1]
		kit.WantRun(t, 0, "passed over: the unrelated.* 1 key with 2 entries", strings.Fields(offer)...)
	}
}

func TestKeepAllSaysHowToRunWorkers(t *testing.T) {
	suite.Long(t, "runs a backup, restores and workers")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	for i := range 20 {
		c.RunLines(fmt.Sprintf("XADD q %d f v", 1_500_000_000_000+i))
	}
	c.RunLines("XGROUP CREATE q g 0", "XREADGROUP GROUP g c NOACK STREAMS q >")
	target := backedUp(p)
	c.RunLines("XPOLICY SET p MATCH q KEEP 1d")
	const advice = "a worker's --keep.* ends.*run workers without it"
	kit.WantRun(t, 0, advice, "restore", target, suite.ShortDir(t), "--keep-all")
	kit.WantRun(t, 0, advice, "restore", target, "--to", p.Addr, "--match", "q", "--replace", "--keep-all")
	kit.WantRun(t, 0, "", "work", "q", "g", "--addr", p.Addr, "--until-empty", "--", "true")
	p.Eventually(`"KEEP", "forever"`, "XCFGGET", "q")
	c.Want(":20", "XLEN", "q")
	kit.WantRun(t, 0, "", "work", "q", "g", "--addr", p.Addr, "--until-empty", "--keep", "1d", "--", "true")
	p.Eventually(":0", "XLEN", "q")
}
