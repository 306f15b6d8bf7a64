package server_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/tests/suite"
)

// bundleLife makes, joins, rewrites and drops bundles, before and after snapshots. Time passes at
// each PING, so that files are deleted.
var bundleLife = []string{
	"XADD s 1 f a", "XADD s 2 f b", "XADD s 3 f c", "XGROUP CREATE s g 0",
	"SAVE", "XADD s 4 f d", "XREADGROUP GROUP g c COUNT 2 STREAMS s >",
	"COPY s t", "XDEL s 1 3", "PING", "XADD s 5 f e", "DEL t", "PING", "SAVE", "XTRIM s MAXLEN 1", "PING", "XADD s 6 f f",
}

func (d *diskServer) contents() string {
	d.t.Helper()
	pending, _ := d.try("XPENDING s g")
	return d.do("XRANGE s - +") + "|" + d.do("XRANGE t - +") + "|" + pending
}

// lifeStates returns the contents before each command of bundleLife, and twice after the last.
func lifeStates(t *testing.T) (states []string) {
	d := onDisk(t, crashfs.New())
	for _, command := range bundleLife {
		states = append(states, d.contents())
		d.do(command)
	}
	return append(states, d.contents(), d.contents())
}

// live runs bundleLife until a write fails, and counts the answered commands.
func (d *diskServer) live(answered *atomic.Int64) {
	for _, command := range bundleLife {
		if _, err := d.try(command); err != nil && command != "SAVE" {
			return
		}
		answered.Add(1)
		if command == "PING" {
			d.ahead.Add(int64(10 * time.Second))
			d.pass(2)
		}
	}
}

// recovers checks that a server on fs has one of the states.
func recovers(t *testing.T, after string, fs *crashfs.FS, states []string) {
	t.Helper()
	d, err := tryDisk(t, fs)
	if err != nil {
		t.Fatalf("%s: %v", after, err)
	}
	defer d.stop()
	if d.info("disk_damaged") > 0 {
		t.Fatalf("%s: %s", after, d.logged())
	}
	if got := d.contents(); !slices.Contains(states, got) {
		t.Fatalf("%s: %q, want one of %q", after, got, states)
	}
}

func TestBundleCrashes(t *testing.T) {
	states, r := lifeStates(t), rand.New(rand.NewPCG(1, 1))
	for _, policy := range suite.Pick([]string{"always"}, []string{"always", "no"}) {
		var mu sync.Mutex // guards r and checks
		var checks []func()
		var answered, removed atomic.Int64
		fs := crashfs.New()
		d := onDisk(t, fs, tiny, "appendfsync "+policy)
		fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Remove && strings.HasSuffix(op.Name, ".bundle") {
				removed.Add(1)
			}
			if op.Kind == crashfs.Read || op.N%suite.Scale(5, 7, 1) != 0 {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			first := answered.Load()
			killed, cut := fs.Fork(), fs.Branch(r)
			possible := states[:answered.Load()+2]
			checks = append(checks, func() {
				recovers(t, "a kill at "+op.String(), killed, possible[first:])
				if policy == "no" {
					first = 0
				}
				recovers(t, "a power cut at "+op.String(), cut, possible[first:])
			})
			return nil
		})
		d.live(&answered)
		if int(answered.Load()) != len(bundleLife) {
			t.Fatalf("%s fails", bundleLife[answered.Load()])
		}
		d.until("files are deleted", func() bool { return removed.Load() > 0 })
		d.stop()
		for _, check := range checks {
			check()
		}
	}
}

func TestBundleErrors(t *testing.T) {
	states, r := lifeStates(t), rand.New(rand.NewPCG(1, 2))
	for n, more := 1, true; more; n += suite.Scale(17, 13, 1) {
		var answered atomic.Int64
		d := onDisk(t, crashfs.New(), tiny, "appendfsync always")
		at := d.fs.Ops() + n
		d.fs.FailAt(at, syscall.EIO)
		d.live(&answered)
		more = d.fs.Ops() >= at
		cut := d.fs.PowerCut(r)
		d.stop()
		recovers(t, fmt.Sprint("an error at operation ", at), cut, states[answered.Load():][:2])
	}
}

// fillUntilRefused adds entries to the stream s, and returns how many were taken.
func (d *diskServer) fillUntilRefused(want string) (n int) {
	d.t.Helper()
	for ; n < 10_000; n++ {
		if _, err := d.try(addition("s", n+1)); err != nil && strings.Contains(err.Error(), want) {
			return n
		} else if err != nil {
			d.t.Fatalf("%v, want %s", err, want)
		}
	}
	d.t.Fatalf("no addition gets %s", want)
	return n
}

func (d *diskServer) takesWrites() bool {
	_, err := d.try("SET k v")
	return err == nil
}

func TestDiskReserve(t *testing.T) {
	d := onDisk(t, crashfs.New(), append(scarce, "stream-compression no")...)
	d.fs.SetSpace(2 << 30)
	d.fill("s", 1, 1000)
	d.do("XGROUP CREATE s g 0", "SAVE")
	d.do(fmt.Sprint("CONFIG SET stream-disk-reserve ", d.info("disk_free_bytes")+1<<30))
	for _, command := range []string{"XADD s * f v", "SET k v", "EVAL redis.call('set','k','v') 0"} {
		d.refuses(command, "OOM command not allowed when free disk space < 'stream-disk-reserve'."+string(oom.Quote))
	}
	files := d.files() // another one may be on its way, so their number need not fall
	d.do("XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XACK s g 1-0", "XTRIM s MAXLEN 700")
	d.until("the trim frees a file", func() bool {
		left := d.files()
		return slices.ContainsFunc(files, func(path string) bool { return !slices.Contains(left, path) })
	})
	d.fs.SetSpace(4 << 30)
	d.until("writes are taken again", d.takesWrites)
}

func TestDefaultReserveFitsVolume(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.fs.SetSpace(1 << 30)
	d.fill("s", 1, 3)
	d.pass(2)
	if !d.takesWrites() || d.info("disk_reserve_bytes") > 128<<20 {
		t.Error(d.do("INFO disk"))
	}
}

func TestWorkersAtReserve(t *testing.T) {
	const refusal = "'stream-disk-reserve'"
	d := onDisk(t, crashfs.New(), tiny)
	d.fs.SetSpace(1 << 30)
	d.fill("s", 1, 4)
	d.do("XGROUP CREATE s g 0", "CONFIG SET stream-disk-reserve 100gb")
	d.refuses("XADD s * f v", refusal)
	d.refuses("XGROUP CREATE s g 0 MKSTREAM", "BUSYGROUP")
	d.do("XGROUP CREATECONSUMER s g c", "XREADGROUP GROUP g c STREAMS s >", "XACKADD s g c 1-0 out * f v",
		"MULTI", "XACKADD s g c 2-0 out * f v", "EXEC", "EVAL redis.call('xackadd','s','g','c','3-0','out','*','f','v') 0")
	if d.do("XLEN out") != "3" || d.number("XCFGGET out", "bytes-memory") > 0 {
		t.Errorf("the results are not on disk: %s", d.do("XCFGGET out"))
	}
	d.do("MULTI", "XADD out * f v", "INCR done")
	d.refuses("EXEC", refusal)
	d.do("MULTI", "XADD out * f v", "INCR done", "XACK s g 4-0", "EXEC")
	if d.do("XLEN out") != "4" || d.do("GET done") != "1" {
		t.Error("want the effects of the worker's transaction, and none of the producer's")
	}
	d.fs.SetSpace(1)
	d.until("the reserve is spent", func() bool {
		_, err := d.try("XACKADD s g c 9-0 out * f v")
		return err != nil && strings.Contains(err.Error(), refusal)
	})
	d.refuses("XGROUP CREATE s g 0", "BUSYGROUP")
	d.do("MULTI", "XACK s g 4-0")
	d.refuses("XADD out * f v", refusal)
	d.do("DISCARD", "XACK s g 4-0", "SUBSCRIBE news")
}

func TestStartAfterStopNeedsNoBundle(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.fill("s", 1, 3)
	d.do("XGROUP CREATE s g 0", "SAVE", "DEBUG BUNDLES NORMAL", "XREADGROUP GROUP g c STREAMS s >", "XACK s g 1-0", "XADD other 1 f v")
	for _, d := range []*diskServer{onDisk(t, d.fs.Fork()), d} { // the first has only replayed the changes
		d.do("PING")
		d.stop()
		for _, path := range d.files() {
			d.fs.WriteFile(path, nil)
		}
		d = onDisk(t, d.fs)
		if d.do("XRANGE other - +") != "1-0 f v" || d.number("XPENDING s g", "") != 2 {
			t.Error("changes are lost")
		}
	}
}

// TestBundlesFillDisk fills the disk to its last byte, as without a reserve.
func TestBundlesFillDisk(t *testing.T) {
	suite.Long(t, "waits for retries of the log and the writer")
	d := onDisk(t, crashfs.New(), append(scarce, "stream-disk-reserve 0", "stream-compression no")...)
	d.fs.SetSpace(48 << 20)
	n := d.fillUntilRefused("MISCONF")
	again := onDisk(t, d.fs.Fork())
	if got := strings.Count(again.do("XRANGE s - +"), " f "); got != n {
		t.Errorf("%d of %d entries are left", got, n)
	}
	d.do("DEL s")
	d.until("the space comes back", func() bool { return len(d.files()) == 0 && d.takesWrites() })
}

// writesBundle reports whether op begins the file of a bundle.
func writesBundle(op crashfs.Op) bool { return op.Kind == crashfs.Create && len(op.Name) > 64 }

func TestAdditionsWait(t *testing.T) {
	d, slow := onDisk(t, crashfs.New(), scarce...), make(chan struct{})
	release := sync.OnceFunc(func() { close(slow) })
	defer release()
	d.fs.SetHook(func(op crashfs.Op) error {
		if writesBundle(op) {
			<-slow
		}
		return nil
	})
	producer, done := &diskServer{Client: d.dial()}, make(chan error, 1)
	go func() {
		var err error
		for n := 1; n <= 1000 && err == nil; n++ {
			_, err = producer.try(addition("s", n))
		}
		done <- err
	}()
	d.until("the memory is used up", func() bool { return d.info("used_memory") > d.info("stream_memory")+1<<20 })
	d.pass(100)
	if len(done) > 0 || !d.takesWrites() {
		t.Fatalf("the producer does not wait alone: %s", d.do("INFO disk"))
	}
	release()
	d.until("the producer is done", func() bool { return len(done) > 0 })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func TestWriterFails(t *testing.T) {
	suite.Long(t, "waits for retries of the writer")
	d := onDisk(t, crashfs.New(), scarce...)
	d.fs.SetHook(func(op crashfs.Op) error {
		if writesBundle(op) {
			return syscall.EIO
		}
		return nil
	})
	n := d.fillUntilRefused("bundles cannot be written")
	d.refuses("SAVE", "ERR")
	d.fs.SetHook(nil)
	d.until("writes are taken again", d.takesWrites)
	d.do("SAVE")
	if got := strings.Count(onDisk(t, d.fs.PowerCut(nil)).do("XRANGE s - +"), " f "); got != n {
		t.Errorf("%d of %d entries are left", got, n)
	}
}

func TestLostBundle(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	d.do("MULTI", "XADD s 1 f a", "XADD s 2 f b", "XADD s 3 f c", "EXEC", "XLEN s")
	path, logged := d.files()[0], d.fs.Fork()
	d.do("XADD s 4 f d", "SAVE")
	saved := d.fs.Fork()
	d.do("XDEL s 2")
	for at := -1; at < len(saved.ReadFile(path)); at += suite.Scale(40, 31, 3) {
		spoil := func(fs *crashfs.FS) *crashfs.FS {
			fs = fs.Fork()
			b := fs.ReadFile(path)
			if at >= 0 {
				b[at] ^= 1 << (at % 8)
				fs.WriteFile(path, b)
			} else if err := fs.Remove(path); err != nil {
				t.Fatal(err)
			}
			return fs
		}
		remade := onDisk(t, spoil(logged))
		if got := remade.do("SAVE", "XRANGE s - +"); got != "1-0 f a 2-0 f b 3-0 f c" {
			t.Errorf("byte %d: the replay gives %s", at, got)
		}
		remade.stop()
		if _, err := tryDisk(t, spoil(d.fs)); err == nil || !strings.Contains(err.Error(), filepath.Base(path)) {
			t.Errorf("byte %d: a replay that needs the block gives %v", at, err)
		}
		damaged := onDisk(t, spoil(saved))
		damaged.refuses("XRANGE s - +", "DAMAGED entries 1-0 to 3-0 of 's'")
		damaged.do("XADD s 5 f e", "SAVE")
		if got := damaged.do("XRANGE s 4 +"); got != "4-0 f d 5-0 f e" || damaged.info("disk_damaged") != 1 {
			t.Errorf("byte %d: the other entries are %s", at, got)
		}
		damaged.stop()
	}
}
