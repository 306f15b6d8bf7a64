package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// The count of restore must be what the server then does.
func TestRestoreCountsWhatLimitsRemove(t *testing.T) {
	suite.Long(t, "runs restore many times")
	t.Parallel()
	p := startTCP(t, binary)
	c := p.client()
	for i := range 100 {
		c.runLines(fmt.Sprintf("XADD q %d f v", 1_500_000_000_000+i))
	}
	c.runLines("XGROUP CREATE q g 1500000000029")
	target := p.backedUp()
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
		c.runLines("DEL q", "XADD q * f new", row.limit)
		args := []string{"restore", target, "--to", p.addr, "--match", "q", "--merge"}
		wantRun(t, 1, fmt.Sprintf(`"q": %d of 100 entries.*--keep-all`, row.removed), append(args, "--strict")...)
		c.want(":1", "XLEN", "q")
		wantRun(t, 0, fmt.Sprintf(`100 entries\nrestored 1 key, 1 by a merge; limits remove %d entries[^\n]*\n$`, row.removed), args...)
		p.eventually(fmt.Sprint(":", row.left), "XLEN", "q")
		wantRun(t, 0, `XCFGSET "q" `+row.again+`.*by a merge\n$`, append(args, "--keep-all")...)
		c.runLines("XADD q 9000000000000 f trims", "XDEL q 9000000000000")
		c.want(":101", "XLEN", "q")
		c.runLines("XCFGSET q " + row.again)
		p.eventually(fmt.Sprint(":", row.left), "XLEN", "q")
	}
	wantRun(t, 0, "TTL default", "restore", target, "--to", p.addr, "--match", "q", "--replace", "--keep-all")
	c.runLines("XREADGROUP GROUP g c STREAMS q >")
	c.want(":100", "XLEN", "q")

	c.runLines("ACL SETUSER narrow on >pw ~* +@all -xpolicy")
	args := []string{"restore", target, "--to", p.addr, "--match", "q", "--merge", "--user", "narrow", "--password", "pw"}
	wantRun(t, 0, "limits are not counted", args...)
	wantRun(t, 1, "NOPERM", append(args, "--strict")...)
	wantRun(t, 1, "no history.*--password xxxxx", append(args, "--history", "typo")...)
}

// The printed commands must work as they are, and a restored server continues its history.
func TestRestoreOffersCommands(t *testing.T) {
	suite.Long(t, "starts three servers")
	t.Parallel()
	p, empty := startTCP(t, binary), startTCP(t, binary)
	p.client().runLines("XADD q * f v")
	target := p.backedUp()
	restored := startRestored(t, target)
	restored.client().runLines("XADD q * f v")
	wantRun(t, 0, "is complete", "backup", target, "--addr", restored.addr)
	wantRun(t, 0, "restored 1 key with 2 entries", "restore", target, suite.ShortDir(t))
	wantRun(t, 0, `^\{"ok":true,.*"faults":\[\]`, "backup", "verify", target, "--max-age", "1d", "--json")
	wantRun(t, 1, `"ok":false,"error":"the newest whole state`, "backup", "verify", target, "--max-age", "1ms", "--json")

	wantRun(t, 0, "is complete", "backup", target, "--addr", empty.addr)
	wantRun(t, 0, "unrelated histories", "backup", "list", target)
	wantRun(t, 1, "--history", "backup", "verify", target, "--max-age", "1d")
	for _, how := range [][]string{{filepath.Join(suite.ShortDir(t), "d"), "--cluster"}, {"--to", empty.addr, "--match", "q"}} {
		offer := wantRun(t, 1, `unrelated histories.*?\n  streamd ([^\n]*)`, append([]string{"restore", target}, how...)...)[1]
		wantRun(t, 0, "passed over: the unrelated.* 1 key with 2 entries", strings.Fields(offer)...)
	}
}
