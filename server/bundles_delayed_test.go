package server_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// delay adds entries that are due in the second hour from now, in scattered order. It returns their
// ids in the order in which they are due.
func (d *diskServer) delay(key string, count int, text string) (ids []string) {
	d.t.Helper()
	hourMS := time.Now().Add(time.Duration(d.ahead.Load()) + time.Hour).UnixMilli()
	for n := range int64(count) {
		ids = append(ids, d.do(fmt.Sprintf("XADD %s AT %d * f %s", key, hourMS+n*1_234_567%3_600_000, text)))
	}
	slices.Sort(ids) // they have the same length
	return ids
}

// fallDue moves the clock past the due times of delay.
func (d *diskServer) fallDue() { d.ahead.Add(int64(2 * time.Hour)) }

// entries returns the reply to a command that lists entries.
func (d *diskServer) entries(command string) []resp.Value {
	d.t.Helper()
	reply, err := d.Do(strings.Fields(command)...)
	if err != nil || reply.Err() != nil {
		d.t.Fatalf("%s: %v, %v", command, err, reply.Err())
	}
	if strings.HasPrefix(command, "XREAD") && len(reply.Elems) > 0 {
		return reply.Elems[0].Elems[1].Elems
	}
	return reply.Elems
}

func (d *diskServer) ids(command string) (ids []string) {
	d.t.Helper()
	for _, e := range d.entries(command) {
		ids = append(ids, string(e.Elems[0].Text))
	}
	return ids
}

// wantIDs checks the ids of the entries that a command lists.
func (d *diskServer) wantIDs(command string, want []string) {
	d.t.Helper()
	if got := d.ids(command); !slices.Equal(got, want) {
		d.t.Fatalf("%s: %d ids, want %d\n%.200s\n%.200s", command, len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

// plainAdditions are the ways to add an entry to the stream s. The last reply is its id.
var plainAdditions = [][]string{
	{"XADD s * f v"},
	{"MULTI", "XADD s * f v", "EXEC"},
	{"EVAL return(redis.call('xadd',KEYS[1],'*','f','v')) 1 s"},
}

// tryAll is do, but returns the first error.
func (d *diskServer) tryAll(commands []string) (reply string, first error) {
	for _, command := range commands {
		var err error
		reply, err = d.try(command)
		if first == nil {
			first = err
		}
	}
	return reply, first
}

func TestAdditionAwaitsSlowArrivals(t *testing.T) {
	for _, commands := range plainAdditions {
		d := onDisk(t, crashfs.New(), tiny)
		ids := d.delay("s", 8, entryText[:900])
		d.do("DEBUG BUNDLES DELAY 2")
		d.fallDue()
		ids = append(ids, d.do(commands...))
		d.do("DEBUG BUNDLES DELAY 0")
		d.wantIDs("XRANGE s - +", ids)
	}
}

func TestArrivalsAwaitWriter(t *testing.T) {
	d, slow := onDisk(t, crashfs.New(), scarce...), make(chan struct{})
	release := sync.OnceFunc(func() { close(slow) })
	defer release()
	d.do("XGROUP CREATE s g 0 MKSTREAM")
	ids := d.delay("s", 1200, entryText)
	d.until("the writer rests", func() bool { return d.info("stream_memory_unwritten") == 0 })
	d.fs.SetHook(func(op crashfs.Op) error {
		if writesBundle(op) {
			<-slow
		}
		return nil
	})
	d.fallDue()
	d.wantIDs("XREADGROUP GROUP g c COUNT 3 STREAMS s >", ids[:3])
	added := make(chan error, len(plainAdditions))
	for _, commands := range plainAdditions {
		producer := &diskServer{Client: d.dial()}
		go func() {
			_, err := producer.tryAll(commands)
			added <- err
		}()
	}
	d.pass(20)
	if n := d.number("XLEN s", ""); n >= 1200 || len(added) > 0 || d.info("used_memory") > 15<<20 {
		t.Fatalf("%d entries have arrived, and %d additions\n%s", n, len(added), d.do("INFO memory disk"))
	}
	release()
	for range plainAdditions {
		if err := <-added; err != nil {
			t.Error(err)
		}
	}
	d.wantIDs("XRANGE s - + COUNT 1200", ids)
}

// Nothing can move to disk again, so only workers make room for the entries that are due.
func TestArrivalsAwaitMemory(t *testing.T) {
	d := onDisk(t, crashfs.New(), scarce...)
	d.do("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 10s", "XSCHEDULE SET s yearly EVERY 365d * f v")
	ids := d.delay("s", 1200, entryText)
	d.do("CONFIG SET stream-memory 0")
	d.fallDue()
	d.wantIDs("XREADGROUP GROUP g c COUNT 1 STREAMS s >", ids[:1])
	d.refuses("XADD s * f v", "OOM")
	d.pass(15)
	for left, turn := ids, 0; len(left) > 0; turn++ { // the first entry comes again
		got := d.ids("XREADGROUP GROUP g c COUNT 50 BLOCK 0 STREAMS s >")
		if used := d.info("used_memory"); used > 15<<20 || !slices.Equal(got, left[:min(len(got), len(left))]) {
			t.Fatalf("with %d bytes in use the worker gets %v, want %s first", used, got, left[0])
		}
		left = left[len(got):]
		d.do(fmt.Sprintf("XACKDEL s g IDS %d %s", len(got), strings.Join(got, " ")))
		id, err := d.tryAll(plainAdditions[turn%len(plainAdditions)])
		if err == nil {
			d.do("XDEL s " + id)
		} else if !strings.Contains(err.Error(), "OOM") {
			t.Fatal(err)
		}
	}
}

// Entries that arrive are written again, before the files that they come from can go. The reserve
// grows with the files. A second stream makes it so large that its second half has room for a full
// bundle and a segment of the log, beside the snapshot.
func TestArrivalsAwaitDiskSpace(t *testing.T) {
	suite.Long(t, "it fills a disk")
	for _, workers := range []bool{false, true} {
		const spaceBytes = 512 << 20
		files := crashfs.New()
		files.SetSpace(spaceBytes)
		files.SetHook(func(op crashfs.Op) error { // only a real disk keeps the log's segments small
			if op.Kind == crashfs.Allocate && op.Len > 1<<20 {
				return syscall.ENOSPC
			}
			return nil
		})
		d := onDisk(t, files, append(scarce, "stream-compression no")...)
		d.do("XGROUP CREATE s g 0 MKSTREAM")
		for n := range 448 {
			d.do(addition("history", n+1) + strings.Repeat(entryText, 15))
		}
		ids := d.delay("s", 4000, entryText)
		d.do("SAVE")
		freeMiB := int64(45)
		if workers {
			freeMiB = 20 // less than the reserve
		}
		d.pass(3)
		free, _ := files.FreeSpace()
		files.SetSpace(spaceBytes - free + freeMiB<<20)
		d.fallDue()
		if workers {
			for left := ids; len(left) > 0; {
				got := d.ids("XREADGROUP GROUP g c COUNT 50 BLOCK 0 STREAMS s >")
				if !slices.Equal(got, left[:len(got)]) {
					t.Fatalf("the worker gets %v, want %s first", got, left[0])
				}
				left = left[len(got):]
				d.do(fmt.Sprintf("XACKDEL s g IDS %d %s", len(got), strings.Join(got, " ")))
			}
		} else {
			d.until("all have arrived", func() bool { return d.do("XLEN s") == "4000" })
		}
		d.until("additions work", func() bool {
			_, err := d.try("XADD other * f v")
			return err == nil
		})
		if strings.Contains(d.logged(), "level=ERROR") {
			t.Errorf("workers: %v: %s", workers, d.logged())
		}
	}
}

func TestArrivalsInManyFullStreams(t *testing.T) {
	suite.Long(t, "it fills two servers")
	for _, setting := range []string{"0", "64mb"} {
		d := onDisk(t, crashfs.New(), scarce...)
		var ids [][]string
		for n := range 30 {
			d.do(fmt.Sprintf("XGROUP CREATE s%d g 0 MKSTREAM", n))
			ids = append(ids, d.delay(fmt.Sprint("s", n), 40, entryText))
		}
		d.do("SETRANGE large 13000000 x")
		d.refuses("SET k v", "OOM")
		d.do("CONFIG SET stream-memory " + setting)
		d.fallDue()
		for n := range ids {
			d.wantIDs(fmt.Sprintf("XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s%d >", n), ids[n][:1])
			if used := d.info("used_memory"); used > 19<<20 {
				t.Fatalf("stream-memory %s: %d bytes are in use\n%s", setting, used, d.do("INFO disk"))
			}
		}
	}
}

func TestCommandsOnDelayedBundles(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.do("XGROUP CREATE s g 0 MKSTREAM", "XCFGSET s TRACE 1d")
	moved, cancelled := d.do("XADD s DELAY 1h MAXLEN 10 * f moved"), d.do("XADD s DELAY 1h * f cancelled")
	d.do("XADD s DELAY 1h UNIQUE n * f replaced", "XADD s DELAY 1h TTL 1s * f expired", "PING")
	if n := d.info("stream_memory_entries"); n > 0 || len(d.files()) == 0 {
		t.Fatalf("%d bytes are in memory", n)
	}
	if got := d.do("XTRACE s " + moved); !strings.Contains(got, "delayed") {
		t.Errorf("XTRACE: %s", got)
	}
	d.do("XDEL s "+cancelled, "XADD s DELAY 1h UNIQUE n REPLACE * f new")
	moved = d.do("MULTI", "RENAME s t", "COPY t u", "XDELAY u "+moved+" 80m", "EXEC")[len("OK 1 "):]
	d.do("EVAL return(redis.call('xdelay',KEYS[1],ARGV[1],'90m')) 1 u "+moved, "MOVE u 1", "SELECT 1")
	d.fallDue()
	got := strings.Fields(d.do("XREADGROUP GROUP g c STREAMS u >"))
	if len(got) != 7 || got[3] != "new" || got[6] != "moved" {
		t.Errorf("the worker gets %q", got)
	}
}

func TestLongListOfDelayedKeepsFiles(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	ids := d.delay("s", 100, entryText)
	slow := d.dial()
	slow.Queue("XDELAYED", "s")
	if err := slow.Flush(); err != nil {
		t.Fatal(err)
	}
	d.until("the reply has begun", func() bool { return strings.Contains(d.do("INFO commandstats"), "xdelayed") })
	d.do("DEL s", "SAVE")
	d.pass(40)
	reply, err := slow.Read()
	same := func(e resp.Value, id string) bool { return replyText(e) == id+" f "+entryText }
	if err != nil || !slices.EqualFunc(reply.Elems, ids, same) {
		t.Fatalf("%d entries, %v", len(reply.Elems), err)
	}
	d.until("the files are gone", func() bool { return len(d.files()) == 0 })
}

func TestCancelledDelaysFreeTheDisk(t *testing.T) {
	d := onDisk(t, crashfs.New(), append(scarce, "stream-compression no")...)
	ids := d.delay("s", 900, entryText)
	d.do("SAVE")
	before := d.info("disk_file_bytes")
	var kept []string
	for n, id := range ids {
		if n%10 == 0 {
			kept = append(kept, id)
		} else {
			d.do("XDEL s " + id)
		}
	}
	d.until("the space comes back", func() bool { return d.info("disk_file_bytes") < before/4 })
	d = onDisk(t, d.fs.Killed())
	d.fallDue()
	d.wantIDs("XRANGE s - +", kept)
	d.do("XTRIM s MAXLEN 0")
	d.until("all files are gone", func() bool { return len(d.files()) == 0 })
}

func TestOldDelayedMoveIfDiskHasRoom(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.do("XADD other 1 f v", "PING", "DEBUG BUNDLES NORMAL") // with a bundle the server keeps a reserve
	ids := d.delay("s", 700, entryText)
	d.do("SAVE")
	d.stop()
	d = onDisk(t, d.fs)
	d.fs.SetSpace(12 << 20)
	d.pass(3)
	d.do("CONFIG SET stream-memory 64mb maxmemory 12mb")
	d.pass(5)
	if d.info("disk_bundles") > 1 || d.info("stream_memory_unwritten") > 0 {
		t.Fatalf("entries move to a full disk: %s", d.do("INFO disk"))
	}
	d.fs.SetSpace(4 << 30)
	d.until("the entries move", func() bool { return d.info("stream_memory_entries") < 6<<20 })
	d.wantIDs("XDELAYED s", ids)
}

// fileWith returns the path of the bundle that has a text.
func (d *diskServer) fileWith(text string) string {
	d.t.Helper()
	at := slices.IndexFunc(d.files(), func(path string) bool { return strings.Contains(string(d.fs.ReadFile(path)), text) })
	if at < 0 {
		d.t.Fatalf("no file has %s", text)
	}
	return d.files()[at]
}

func TestDamagedDelayedBundle(t *testing.T) {
	for _, lost := range []string{"block", "file"} {
		d := onDisk(t, crashfs.New(), tiny, "stream-compression no")
		d.do("XADD s 1 f ready-bad"+entryText[:1500], "PING")
		ids := d.delay("s", 3, entryText[:1500])
		bad := d.do("XADD s DELAY 61m * f delayed-bad" + entryText[:1500])
		others := d.delay("other", 3, entryText[:1500])
		d.do("SAVE")
		path := d.fileWith("delayed-bad")
		for _, path := range []string{path, d.fileWith("ready-bad")} {
			b := slices.Clone(d.fs.ReadFile(path))
			b[len(b)-1] ^= 1
			if lost == "file" {
				b = nil
			}
			d.fs.WriteFile(path, b)
		}
		d.refuses("XRANGE s - +", "DAMAGED entries 1-0 to 1-0 of 's'")
		for _, command := range []string{"XDELAYED s", "XDELAY s " + bad + " 1s"} {
			d.refuses(command, fmt.Sprintf("DAMAGED entries %s to %[1]s of 's' cannot be read from %s", bad, path))
		}
		d.fallDue()
		d.wantIDs("XRANGE other - +", others)
		d.until("the pause is logged", func() bool { return strings.Contains(d.logged(), "timed work of a stream pauses") })
		if got := d.do("XDAMAGED LIST s"); !strings.HasSuffix(got, fmt.Sprint(bad, " ", bad, " 1 ", path)) {
			t.Errorf("%s: XDAMAGED LIST: %s", lost, got)
		}
		if d.do("XDAMAGED DROP s") != "2" || d.number("XCFGGET s", "lost") != 2 {
			t.Errorf("%s: %s", lost, d.do("XCFGGET s"))
		}
		d.until("the others arrive", func() bool { return d.do("XLEN s") == "3" })
		d.wantIDs("XRANGE s - +", ids)
		d.until("the damage is forgotten", func() bool { return d.info("disk_damaged") == 0 })
		onDisk(t, d.fs.Killed()).wantIDs("XRANGE s - +", ids)
	}
}

func TestPurgeOfDelayed(t *testing.T) {
	suite.Long(t, "it waits for a slow disk")
	for _, settings := range [][]string{{tiny}, scarce} {
		d := onDisk(t, crashfs.New(), append(settings, "stream-compression no")...)
		size := len(entryText)
		if settings[0] == tiny {
			size = 10
		}
		d.do("XADD s DELAY 90m UNIQUE n * f SECRET-replaced")
		moved := d.do("XADD s DELAY 90m * f SECRET-moved")
		secrets := d.delay("s", 300, "SECRET"+entryText[:size])
		kept := d.delay("s", 300, entryText[:size])
		d.do("SAVE", "DEBUG BUNDLES DELAY 2")
		if d.secrets("/data/bundles") == nil {
			t.Fatal("the test cannot see the secrets")
		}
		d.do("XDEL s "+d.do("XDELAY s "+moved+" 1h"), "XDEL s "+strings.Join(secrets, " "))
		kept = append(kept, d.do("XADD s DELAY 3h UNIQUE n REPLACE * f new"))
		d.pass(10) // a merge begins, and waits for the disk
		d.do("XPURGE", "DEBUG BUNDLES DELAY 0")
		if found := d.secrets("/data"); found != nil {
			t.Errorf("%s: %d secrets, such as %s", settings[0], len(found), found[0])
		}
		onDisk(t, d.fs.Fork()).wantIDs("XDELAYED s", kept)
	}
}

// The libraries send XTRACE to cancel a job.
func TestTraceOfDelayedReadsNoLetters(t *testing.T) {
	d := onDisk(t, crashfs.New(), scarce...)
	id := d.do("XADD s DELAY 1h * f v")
	for range 1200 {
		d.do("XADD {s}:dead * f " + entryText)
	}
	d.until("the writer rests", func() bool { return d.info("stream_memory_unwritten") == 0 })
	before := d.info("disk_reads")
	rows := d.entries("XTRACE s " + id)
	if reads := d.info("disk_reads") - before; reads > 0 || string(rows[0].Elems[1].Text) != "delayed" {
		t.Errorf("%d reads for %v", reads, rows)
	}
}
