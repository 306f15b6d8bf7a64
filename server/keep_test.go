package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/suite"
)

// withHistory returns a server whose stream s has so many finished entries of 16 KiB.
func withHistory(t *testing.T, entries int, settings ...string) *diskServer {
	d := onDisk(t, crashfs.New(), settings...)
	d.fs.SetSpace(1 << 30)
	d.do("XGROUP CREATE s g 0 MKSTREAM", "XCFGSET s KEEP 30d")
	d.fill("s", 1, entries)
	d.do("XREADGROUP GROUP g c NOACK STREAMS s >", "SAVE")
	d.pass(3)
	return d
}

// wantHistory lets some seconds pass, and checks the length of s.
func (d *diskServer) wantHistory(when string, least, most int64) {
	d.t.Helper()
	d.pass(5)
	if n := d.number("XINFO STREAM s", "length"); n < least || n > most {
		d.t.Fatalf("%s: %d entries are left, want %d to %d", when, n, least, most)
	}
}

// keepFree is leaveFree by a neighbour that also takes what the server frees meanwhile. A snapshot
// that was running gives back a whole file at its end.
func (d *diskServer) keepFree(bytes int64) {
	d.t.Helper()
	d.until("the server frees no more space", func() bool {
		d.leaveFree(bytes)
		d.pass(5)
		saving := d.info("aof_rewrite_in_progress") != 0
		free, _ := d.fs.FreeSpace()
		return !saving && free == bytes
	})
}

func TestNeighbourDeletesNoHistory(t *testing.T) {
	suite.Long(t, "it fills disks")
	for name, settings := range map[string][]string{"memory": nil, "bundles": append(scarce, "stream-compression no")} {
		t.Run(name, func(t *testing.T) {
			d := withHistory(t, 1100, settings...)
			for _, mib := range []int64{30, 20, 5, 1} {
				d.leaveFree(mib << 20)
				d.wantHistory(fmt.Sprint(mib, " MiB are free"), 1100, 1100)
			}
			d.keepFree(1 << 20)
			for range 5 {
				d.takesWrites()
				d.wantHistory("no snapshot would fit", 1100, 1100)
			}
		})
	}
}

func TestHistoryPaysForAdditions(t *testing.T) {
	d := withHistory(t, 1100)
	d.leaveFree(26 << 20)
	d.wantHistory("idle", 1100, 1100)
	if checks := d.do("INFO checks"); strings.Contains(checks, "a third") {
		t.Errorf("history that can pay is a finding: %s", checks)
	}
	d.do("XGROUP CREATE s late 1000", "XREADGROUP GROUP late c STREAMS s >")
	d.wantHistory("after deliveries", 1100, 1100)
	d.keepFree(26 << 20) // the log prepares and deletes its segments in the background
	d.fill("other", 1, 20)
	d.wantHistory("after 20 additions", 1070, 1085)
	for range 150 {
		d.do("SET k " + entryText)
		d.pass(1)
	}
	d.wantHistory("after writes without growth", 1000, 1085) // blocks of 16 entries are rounded up, and kept for reuse
}

func TestSlightHistoryStays(t *testing.T) {
	suite.Long(t, "it fills a disk")
	d := withHistory(t, 12)
	d.leaveFree(100 << 20)
	for range 42 {
		d.do("RPUSH list" + strings.Repeat(" "+entryText, 64))
		d.pass(1)
	}
	d.wantHistory("beside a list", 12, 12)
}

// TestKeepOnDisk: finished entries move to disk while that has room. At its reserve they pay for
// additions, and unfinished ones stay.
func TestKeepOnDisk(t *testing.T) {
	d := onDisk(t, crashfs.New(), append(scarce, "stream-compression no")...)
	d.fs.SetSpace(2 << 30)
	d.do("XGROUP CREATE s g 0 MKSTREAM", "XCFGSET s KEEP 1d")
	d.fill("s", 1, 1000)
	d.do("XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XREADGROUP GROUP g c COUNT 989 NOACK STREAMS s >")
	d.wantHistory("the disk has room", 1000, 1000)
	d.do("CONFIG SET stream-disk-reserve 3gb")
	d.wantHistory("at the reserve", 1000, 1000)
	added := 0
	d.until("nothing is left to pay with", func() bool {
		for range 20 {
			if _, err := d.try(addition("other", added+1)); err != nil {
				return true
			}
			added++
		}
		return false
	})
	d.refuses("XADD s * f v", "stream-disk-reserve")
	d.wantHistory("after the additions", 11, 300)
	if added < 300 || !strings.HasPrefix(d.do("XRANGE s - + COUNT 1"), "1-0") {
		t.Errorf("%d entries were added, or the pending one is gone", added)
	}
}
