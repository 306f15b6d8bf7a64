package capacity

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// The damaged entry shows that its bundle is not read.
func TestTrimsThatHeedGroupsDropBundlesUnread(t *testing.T) {
	_, c, d := serveOnDisk(t)
	c.Do("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
	c.Want("+OK", "XGROUP", "SETID", "s", "g", "80")
	c.Do("COPY", "s", "copy")
	c.Want("+OK", "XCFGSET", "s", "TRACE", "1h")
	d.damage(t, "entry50.")
	c.Want(":79", "XTRIM", "s", "MAXLEN", "0", "ACKED")
	if got := c.Do("XTRACE", "s", "50-0").String(); !strings.Contains(got, "trimmed") {
		t.Errorf("the history lacks the trim: %s", got)
	}
	c.Want(`"101-0"`, "XADD", "copy", "MAXLEN", "10", "DELREF", "101", "a", "b")
	c.Want(":10", "XLEN", "copy")
	c.Want(":0", "XACK", "copy", "g", "1-0")
}

func TestLargeEntriesOnDiskCauseNoStall(t *testing.T) {
	suite.VeryLong(t, "reads more than a command may hold")
	_, c, _ := serveOnDisk(t)
	for i := range 80 {
		c.Do("XADD", "large", "*", "key", fmt.Sprint(i/79), "text", strings.Repeat("x", 1<<20))
	}
	c.Want("+OK", "XGROUP", "CREATE", "large", "g", "0", "KEYFIELD", "key", "KEYORDER", "yes")
	for _, command := range []string{
		"XRANGE large - +", "XREAD STREAMS large 0", "XREADGROUP GROUP g c COUNT 1 STREAMS large >",
		"XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS large >", "DUMP large",
	} {
		before := c.Number("disk", "disk_stalls")
		if err := c.Do(strings.Fields(command)...).Err(); err != nil {
			t.Fatal(err)
		}
		kit.Equal(t, "stalls of "+command, c.Number("disk", "disk_stalls"), before)
	}
}

// unixBufferBytes returns how much a server can send to a unix socket whose client does not read.
// The client cannot change that.
func unixBufferBytes(t *testing.T) int {
	fd := kit.Must[int](t)(syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0))
	defer func() { _ = syscall.Close(fd) }()
	return kit.Must[int](t)(syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF))
}

func TestDeliveredEntriesStayOnDiskUntilTheClientReads(t *testing.T) {
	p, c, _ := serveOnDisk(t)
	const textBytes = 40 << 10
	for i := range 200 + unixBufferBytes(t)/textBytes {
		c.Do("XADD", "q", "*", "key", fmt.Sprint(i), "text", strings.Repeat("x", textBytes))
	}
	c.Want("+OK", "XGROUP", "CREATE", "q", "g", "0", "KEYFIELD", "key", "KEYORDER", "yes")
	c.Want("+OK", "XCFGSET", "q", "DELETEACKED", "yes")
	want, reader := c.Do("XREAD", "STREAMS", "q", "0").String(), p.Client()
	reader.Send("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "q", ">")
	kit.Until(t, "all is delivered", func() bool { return c.Do("XLEN", "q").String() == ":0" })
	reads := c.Number("disk", "disk_reads")
	if got := reader.Read().String(); got != want {
		t.Errorf("the reply differs: %.200s", got)
	}
	if c.Number("disk", "disk_reads") == reads {
		t.Error("the whole reply was in memory")
	}
}

func TestBackupRightAfterDropOfDamage(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	c.Want("+OK", "CONFIG", "SET", "stream-compression", "no", "stream-disk-reserve", "1mb", "stream-memory", "64mb",
		"maxmemory", "8mb")
	for i := 1; i <= 300; i++ {
		c.Do("XADD", "s", fmt.Sprint(i), "n", fmt.Sprintf("entry%d.", i), "text", strings.Repeat("x", 16<<10))
	}
	kit.Until(t, "there is a bundle", func() bool { return c.Number("disk", "disk_bundles") > 0 })
	c.Want("+OK", "CONFIG", "SET", "maxmemory", "0")
	p.Eventually("+OK", "SAVE")
	(&gatedDisk{dir: p.GivenDir()}).damage(t, "entry50.")
	kit.WantRun(t, 1, "XDAMAGED DROP", "backup", filepath.Join(suite.ShortDir(t), "target"), "--addr", p.Addr)
	c.Do("XDAMAGED", "DROP", "s")
	kit.WantRun(t, 0, "is complete", "backup", filepath.Join(suite.ShortDir(t), "target"), "--addr", p.Addr)
}

func TestDamageThatTheLogNeedsDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	c.Want("+OK", "CONFIG", "SET", "stream-compression", "no", "stream-disk-reserve", "1mb")
	c.Want("+OK", "DEBUG", "BUNDLES", "TINY")
	c.Want("+OK", "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	c.Do("XADD", "s", "1", "n", "entry1.")
	c.Want("+OK", "SAVE")
	c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	saves := c.Number("persistence", "rdb_saves")
	(&gatedDisk{dir: p.GivenDir()}).damage(t, "entry1.")
	c.Do("XRANGE", "s", "-", "+")
	kit.Until(t, "a snapshot has replaced the log", func() bool { return c.Number("persistence", "rdb_saves") > saves })
	p.Kill()
	p.Start()
	p.Client().Want(":1", "XACK", "s", "g", "1-0")
}

func TestRepairOfLostBlockKeepsOtherChanges(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary, "--stream-compression", "no")
	c := p.Client()
	c.RunLines("DEBUG BUNDLES TINY", "XGROUP CREATE s g 0 MKSTREAM", "XGROUP CREATE s quick 0", "XADD s 1 n entry1.", "XADD s 2 n entry2.",
		"DEBUG BUNDLES NORMAL", "SAVE", "XREADGROUP GROUP quick c COUNT 1 NOACK STREAMS s >", "XREADGROUP GROUP g c STREAMS s >",
		"XACKADD s g c 1-0 out 1 f v", "XACK s g 2-0", "XADD s 3 n entry3.", "XADD other 1 f v")
	const unread = "XREADGROUP GROUP quick c STREAMS s >"
	want := c.RunLines("XRANGE out - +", "XRANGE other - +", "XPENDING s g", "XREAD STREAMS s 1")
	p.Kill()
	(&gatedDisk{dir: p.GivenDir()}).damage(t, "entry1.")
	kit.WantRun(t, 0, `dropped: 1 entry of "s"`, "check", p.GivenDir(), "--repair")
	p.Start()
	kit.Equal(t, "the data", p.Client().RunLines("XRANGE out - +", "XRANGE other - +", "XPENDING s g", unread), want)
}
