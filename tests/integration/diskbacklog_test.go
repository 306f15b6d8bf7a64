package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// The damaged entry shows that its bundle is not read.
func TestTrimsThatHeedGroupsDropBundlesUnread(t *testing.T) {
	_, c, d := serveOnDisk(t)
	c.do("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
	c.want("+OK", "XGROUP", "SETID", "s", "g", "80")
	c.do("COPY", "s", "copy")
	c.want("+OK", "XCFGSET", "s", "TRACE", "1h")
	d.damage(t, "entry50.")
	c.want(":79", "XTRIM", "s", "MAXLEN", "0", "ACKED")
	if got := c.do("XTRACE", "s", "50-0").String(); !strings.Contains(got, "trimmed") {
		t.Errorf("the history lacks the trim: %s", got)
	}
	c.want(`"101-0"`, "XADD", "copy", "MAXLEN", "10", "DELREF", "101", "a", "b")
	c.want(":10", "XLEN", "copy")
	c.want(":0", "XACK", "copy", "g", "1-0")
}

func TestLargeEntriesOnDiskCauseNoStall(t *testing.T) {
	suite.VeryLong(t, "reads more than a command may hold")
	_, c, _ := serveOnDisk(t)
	for i := range 80 {
		c.do("XADD", "large", "*", "key", fmt.Sprint(i/79), "text", strings.Repeat("x", 1<<20))
	}
	c.want("+OK", "XGROUP", "CREATE", "large", "g", "0", "KEYFIELD", "key", "KEYORDER", "yes")
	for _, command := range []string{
		"XRANGE large - +", "XREAD STREAMS large 0", "XREADGROUP GROUP g c COUNT 1 STREAMS large >",
		"XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS large >", "DUMP large",
	} {
		before := c.number("disk", "disk_stalls")
		if err := c.do(strings.Fields(command)...).Err(); err != nil {
			t.Fatal(err)
		}
		equal(t, "stalls of "+command, c.number("disk", "disk_stalls"), before)
	}
}

func TestDeliveredEntriesStayOnDiskUntilTheClientReads(t *testing.T) {
	p, c, _ := serveOnDisk(t)
	for i := range 200 {
		c.do("XADD", "q", "*", "key", fmt.Sprint(i), "text", strings.Repeat("x", 40<<10))
	}
	c.want("+OK", "XGROUP", "CREATE", "q", "g", "0", "KEYFIELD", "key", "KEYORDER", "yes")
	c.want("+OK", "XCFGSET", "q", "DELETEACKED", "yes")
	want, reader := c.do("XREAD", "STREAMS", "q", "0").String(), p.client()
	reader.send("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "q", ">")
	until(t, "all is delivered", func() bool { return c.do("XLEN", "q").String() == ":0" })
	reads := c.number("disk", "disk_reads")
	if got := reader.read().String(); got != want {
		t.Errorf("the reply differs: %.200s", got)
	}
	if c.number("disk", "disk_reads") == reads {
		t.Error("the whole reply was in memory")
	}
}

func TestBackupRightAfterDropOfDamage(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary)
	c := p.client()
	c.want("+OK", "CONFIG", "SET", "stream-compression", "no", "stream-disk-reserve", "1mb", "stream-memory", "64mb",
		"maxmemory", "8mb")
	for i := 1; i <= 300; i++ {
		c.do("XADD", "s", fmt.Sprint(i), "n", fmt.Sprintf("entry%d.", i), "text", strings.Repeat("x", 16<<10))
	}
	until(t, "there is a bundle", func() bool { return c.number("disk", "disk_bundles") > 0 })
	c.want("+OK", "CONFIG", "SET", "maxmemory", "0")
	c.want("+OK", "SAVE")
	(&gatedDisk{dir: p.givenDir()}).damage(t, "entry50.")
	wantRun(t, 1, "XDAMAGED DROP", "backup", filepath.Join(suite.ShortDir(t), "target"), "--addr", p.addr)
	c.do("XDAMAGED", "DROP", "s")
	wantRun(t, 0, "is complete", "backup", filepath.Join(suite.ShortDir(t), "target"), "--addr", p.addr)
}

func TestDamageThatTheLogNeedsDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary)
	c := p.client()
	c.want("+OK", "CONFIG", "SET", "stream-compression", "no", "stream-disk-reserve", "1mb")
	c.want("+OK", "DEBUG", "BUNDLES", "TINY")
	c.want("+OK", "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	c.do("XADD", "s", "1", "n", "entry1.")
	c.want("+OK", "SAVE")
	c.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	saves := c.number("persistence", "rdb_saves")
	(&gatedDisk{dir: p.givenDir()}).damage(t, "entry1.")
	c.do("XRANGE", "s", "-", "+")
	until(t, "a snapshot has replaced the log", func() bool { return c.number("persistence", "rdb_saves") > saves })
	p.kill()
	p.start()
	p.client().want(":1", "XACK", "s", "g", "1-0")
}

func TestRepairOfLostBlockKeepsOtherChanges(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary, "--stream-compression", "no")
	c := p.client()
	c.runLines("DEBUG BUNDLES TINY", "XGROUP CREATE s g 0 MKSTREAM", "XGROUP CREATE s quick 0", "XADD s 1 n entry1.", "XADD s 2 n entry2.",
		"DEBUG BUNDLES NORMAL", "SAVE", "XREADGROUP GROUP quick c COUNT 1 NOACK STREAMS s >", "XREADGROUP GROUP g c STREAMS s >",
		"XACKADD s g c 1-0 out 1 f v", "XACK s g 2-0", "XADD s 3 n entry3.", "XADD other 1 f v")
	const unread = "XREADGROUP GROUP quick c STREAMS s >"
	want := c.runLines("XRANGE out - +", "XRANGE other - +", "XPENDING s g", "XREAD STREAMS s 1")
	p.kill()
	(&gatedDisk{dir: p.givenDir()}).damage(t, "entry1.")
	wantRun(t, 0, `dropped: 1 entry of "s"`, "check", p.givenDir(), "--repair")
	p.start()
	equal(t, "the data", p.client().runLines("XRANGE out - +", "XRANGE other - +", "XPENDING s g", unread), want)
}
