package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
)

// scarce are settings that leave streams about 8 MiB.
var scarce = []string{"stream-memory 64mb", "maxmemory 12mb"}

func TestDiskSettings(t *testing.T) {
	d := onDisk(t, crashfs.New(), "maxmemory 2mb")
	for n := 1; d.info("used_memory") <= 2<<20; n++ {
		d.fill("s", n, n)
	}
	d.refuses("XADD s * f v", "OOM")
	d.do("SAVE")
	if _, err := d.fs.ReadDir("/data/bundles"); err == nil || !strings.Contains(d.logged(), "set stream-memory") {
		t.Errorf("a server without the setting has a folder, or gives no advice: %s", d.logged())
	}
	d.refuses("CONFIG SET stream-memory 1mb", "at least 64mb")
	d.refuses("CONFIG SET stream-disk-reserve much", "a memory value or 'auto'")
	d.refuses("CONFIG SET stream-compression gzip", "s2, zstd, no")
	d.do("CONFIG SET stream-memory AUTO maxmemory 600mb")
	if d.info("stream_memory") != 200<<20 {
		t.Errorf("auto is %d", d.info("stream_memory"))
	}
	onDisk(t, crashfs.New(), "appendonly no").refuses("CONFIG SET stream-memory auto", "ERR stream-memory needs appendonly yes")
	if _, err := tryDisk(t, crashfs.New(), "appendonly no", "stream-memory 1gb"); err == nil {
		t.Error("a server without a log starts with stream-memory")
	}
}

func TestBacklog(t *testing.T) {
	d := onDisk(t, crashfs.New(), append(scarce, "stream-compression no")...)
	d.fill("small", 1, 20)
	d.fill("s", 1, 1600)
	if d.number("XCFGGET s", "bytes-disk") < 16<<20 ||
		d.number("MEMORY USAGE s", "") > 9<<20 || d.number("XCFGGET small", "bytes-disk") > 0 {
		t.Fatalf("the wrong entries are in memory: %s", d.do("INFO disk"))
	}
	digest := d.do("CONFIG SET stream-memory 0", "COPY s copy DB 1", "SWAPDB 0 1", "DEBUG DIGEST")
	for _, reload := range []string{"DEBUG LOADAOF", "DEBUG RELOAD"} {
		if d.do(reload, "DEBUG DIGEST") != digest {
			t.Errorf("%s changes the state", reload)
		}
	}
	if !strings.Contains(d.logged(), "use streamd backup") {
		t.Error("the log takes a snapshot for a backup")
	}
	d = onDisk(t, d.fs.Killed())
	files := len(d.files())
	d.do("SELECT 1", "FLUSHDB", "SELECT 0", "SAVE")
	d.pass(25)
	if len(d.files()) != files || d.do("XRANGE copy - + COUNT 1") != "1-0 f "+entryText {
		t.Fatal("the copy has lost files")
	}
	d.do("XTRIM copy MAXLEN 600")
	d.until("the trim frees files", func() bool { return len(d.files()) < files-2 })
	d.do("FLUSHALL")
	d.until("all files are gone", func() bool { return len(d.files()) == 0 && d.info("disk_reclaimable_bytes") == 0 })
	d.until("the snapshot that freed them has ended", func() bool {
		return d.info("aof_rewrite_scheduled") == 0 && d.info("aof_rewrite_in_progress") == 0
	})
	saves := d.info("aof_rewrites")
	d.pass(25)
	if d.info("aof_rewrites") != saves {
		t.Error("snapshots go on without a reason")
	}
}

func TestManyStreamsSpill(t *testing.T) {
	for _, streams := range []int{30, 300} { // each has room for less than 512 KiB, or than 64 KiB
		d := onDisk(t, crashfs.New(), "stream-memory auto", "maxmemory 8mb")
		for n := range 900 {
			d.do(addition(fmt.Sprint("s", n%streams), n+1))
		}
		if got := strings.Count(d.do("XRANGE s0 - +"), entryText); got != 900/streams {
			t.Errorf("one of %d streams has %d entries", streams, got)
		}
	}
}

func TestWritesWaitWhileEntriesCanSpill(t *testing.T) {
	for _, write := range []string{"XADD s * f v", "SET k v", "EVAL redis.call('xadd','s','*','f','v') 0"} {
		d := onDisk(t, crashfs.New(), "stream-memory 64mb")
		for n := range 100 {
			d.fill(fmt.Sprint("s", n), 1, 1)
		}
		d.together("CONFIG SET maxmemory 2mb", write)
		d.do("SETRANGE large 3000000 x")
		d.refuses(write, "OOM")
		if n := d.info("stream_memory_entries"); n > 0 {
			t.Errorf("%s is refused with %d bytes of entries in memory", write, n)
		}
	}
}

func TestSparseRewritten(t *testing.T) {
	d := onDisk(t, crashfs.New(), append(scarce, "stream-compression no")...)
	d.fill("s", 1, 900)
	d.do("SAVE")
	before := d.info("disk_file_bytes")
	for n := 1; n <= 900; n++ {
		if n%10 != 0 {
			d.do(fmt.Sprintf("XDEL s %d-0", n))
		}
	}
	want := d.do("XRANGE s - +")
	d.until("the space comes back", func() bool { return d.info("disk_file_bytes") < before/4 })
	if onDisk(t, d.fs.Killed()).do("XRANGE s - +") != want {
		t.Error("the entries have changed")
	}
}

func TestBundlingIsSilent(t *testing.T) {
	d := onDisk(t, crashfs.New())
	d.fill("s", 1, 10)
	d.do("SAVE", "WATCH s")
	d.pass(5)
	d.do("DEBUG BUNDLES TINY")
	if d.number("OBJECT IDLETIME s", "") < 5 || d.info("disk_bundles") == 0 || d.info("rdb_changes_since_last_save") > 0 {
		t.Errorf("bundling counts as a use or a change: %s", d.do("INFO disk persistence"))
	}
	if got := d.do("MULTI", "XLEN s", "EXEC"); got != "10" {
		t.Errorf("EXEC after WATCH: %q", got)
	}
}

func TestReplyKeepsFiles(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.fill("s", 1, 200)
	slow := d.dial()
	slow.Queue("XRANGE", "s", "-", "+")
	if err := slow.Flush(); err != nil {
		t.Fatal(err)
	}
	d.until("the reply has begun", func() bool { return strings.Contains(d.do("INFO commandstats"), "xrange") })
	d.do("DEL s", "SAVE")
	d.pass(40)
	if reply, err := slow.Read(); err != nil || len(reply.Elems) != 200 {
		t.Fatalf("%d entries, %v", len(reply.Elems), err)
	}
	d.until("the files are gone", func() bool { return len(d.files()) == 0 })
}

func TestBundlesWithoutLog(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.fill("s", 1, 3)
	d.refuses("CONFIG SET appendonly no", "immutable")
	d.stop()
	d = onDisk(t, d.fs, "appendonly no", "save ")
	want := d.do("SAVE", "XRANGE s - +")
	d.do("DEL s")
	d.pass(25)
	if got := onDisk(t, d.fs.Killed(), "appendonly no").do("XRANGE s - +"); got != want || got == "" {
		t.Error("the snapshot has lost its entries")
	}
}

func TestOpenStreamShowsOneMoment(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.fill("s", 1, 100)
	d.do("XIMPORT OPEN s", "DEL s", "XADD s 1 f v", "SAVE")
	d.pass(25)
	d.refuses("XIMPORT READ other", "not open")
	var entries, parts int
	for part := d.do("XIMPORT READ s"); part != ""; part = d.do("XIMPORT READ s") {
		entries += strings.Count(part, entryText)
		parts++
	}
	if entries != 100 || parts < 2 {
		t.Errorf("%d entries in %d parts", entries, parts)
	}
	d.refuses("XIMPORT READ s", "not open")
	d.do("XIMPORT OPEN s", "RESET")
	d.refuses("XIMPORT READ s", "not open")
	d.do("DEL s")
	d.until("all files are gone", func() bool { return len(d.files()) == 0 })
}

func TestDumpNeedsMemory(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.fill("s", 1, 3)
	d.do("DUMP s", "CONFIG SET maxmemory 40kb", "DUMP s", "CONFIG SET maxmemory 0")
	d.memory.Store(1)
	d.until("DUMP is refused", func() bool { _, err := d.try("DUMP s"); return err != nil })
	d.refuses("XIMPORT DUMP s", "OOM a DUMP of this stream needs 1 MiB")
	d.do("XRANGE s - +")
}

func TestJobsOnDiskAreTrimmedUnread(t *testing.T) {
	fs := crashfs.New()
	d := onDisk(t, fs, tiny)
	d.fill("s", 1, 100)
	d.do("XGROUP CREATE s g 30 RETRY yes")
	d.until("the jobs are on disk", func() bool { return d.number("XCFGGET s", "bytes-disk") > 90<<14 })
	if info := d.do("XADD s MINID 20 101 f v", "XADD s MINID 31 102 f v", "INFO checks"); strings.Contains(info, "trimmed") {
		t.Errorf("read entries count:\n%s", info)
	}
	d.do("XADD s MAXLEN 60 103 f v", "XCFGSET s MAXLEN 20", "XADD s 104 f v")
	if n := d.number("INFO checks", "trimmed_unread_entries:"); n != 54 {
		t.Errorf("%d jobs are counted, want 54", n)
	}
	d.stop()
	if info := onDisk(t, fs, tiny).do("INFO checks"); strings.Contains(info, "trimmed") {
		t.Errorf("a start counts them again:\n%s", info)
	}
}
