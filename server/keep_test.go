package server_test

import (
	"fmt"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
)

// TestKeepOnDisk: finished entries move to disk while that has room, and go before its reserve
// refuses a write.
func TestKeepOnDisk(t *testing.T) {
	d := onDisk(t, crashfs.New(), append(scarce, "stream-compression no")...)
	d.fs.SetSpace(2 << 30)
	d.do("XGROUP CREATE s g 0 MKSTREAM", "XCFGSET s KEEP 1d")
	d.fill("s", 1, 1000)
	d.do("XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XREADGROUP GROUP g c COUNT 989 NOACK STREAMS s >")
	d.pass(3)
	if d.do("XLEN s") != "1000" {
		t.Fatalf("entries went although the disk has room: %s", d.do("XCFGGET s"))
	}
	free := d.info("disk_free_bytes")
	files := len(d.files())
	d.do(fmt.Sprint("CONFIG SET stream-disk-reserve ", free/3*2))
	d.until("only unfinished entries are left", func() bool { return d.do("XLEN s") == "11" })
	d.until("the files of the others are gone", func() bool { return len(d.files()) < files })
	if !d.takesWrites() {
		t.Error("writes are refused")
	}
}
