package server_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
)

// onFillingDisk returns a server without bundles whose disk has room only for workers.
func onFillingDisk(t *testing.T) *diskServer {
	d := onDisk(t, crashfs.New(), "auto-aof-rewrite-min-size 1gb")
	d.fs.SetSpace(1 << 30)
	d.do("XGROUP CREATE s g 0 MKSTREAM")
	d.fill("s", 1, 17<<20/len(entryText))
	d.do("SAVE")
	d.until("the reserve refuses writes", func() bool {
		d.leaveFree(1 << 20)
		return !d.takesWrites()
	})
	return d
}

// leaveFree resizes the disk, and lets the server notice.
func (d *diskServer) leaveFree(bytes int64) {
	d.fs.SetSpace(1 << 30)
	free, _ := d.fs.FreeSpace()
	d.fs.SetSpace(1<<30 - free + bytes)
	d.pass(1)
}

func TestBacklogMayOutgrowItsSnapshot(t *testing.T) {
	d := onFillingDisk(t)
	d.leaveFree(10 << 20)
	d.until("writes are taken", d.takesWrites)
	before := d.logged()
	d.do("CONFIG SET auto-aof-rewrite-min-size 1 auto-aof-rewrite-percentage 1")
	d.fill("t", 1, 1<<20/len(entryText))
	d.pass(10)
	if log := strings.TrimPrefix(d.logged(), before); strings.Contains(log, "the snapshot failed") {
		t.Errorf("a snapshot that cannot fit was begun: %s", log)
	}
	if checks := d.do("INFO checks"); !strings.Contains(checks, "disk space") {
		t.Errorf("no finding: %s", checks)
	}
	d.pass(300)
	d.until("the estimate is put to the test", func() bool {
		return strings.Contains(strings.TrimPrefix(d.logged(), before), "the snapshot failed")
	})
}

func TestReserveWithoutBundles(t *testing.T) {
	d := onFillingDisk(t)
	d.refuses("XADD s * f v", "stream-disk-reserve")
	if checks := d.do("INFO checks"); !strings.Contains(checks, "stream-disk-reserve") {
		t.Errorf("no finding: %s", checks)
	}
	d.do("XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XACK s g 1-0", "XTRIM s MAXLEN 1")
	d.until("writes are taken again", d.takesWrites)
}
