package integration

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/inprocess"
)

// gatedDisk is the machine's file system. Nobody can open a bundle while gate is locked.
type gatedDisk struct {
	aof.FS
	gate sync.RWMutex
	dir  string
}

func (d *gatedDisk) Open(path string, write bool) (aof.File, error) {
	if strings.HasSuffix(path, ".bundle") {
		d.gate.RLock()
		defer d.gate.RUnlock()
	}
	return d.FS.Open(path, write)
}

func (d *gatedDisk) block(t *testing.T) (release func()) {
	d.gate.Lock()
	release = sync.OnceFunc(d.gate.Unlock)
	t.Cleanup(release)
	return release
}

// damage changes a text in the bundle that has it, and returns the file and a way to mend it.
func (d *gatedDisk) damage(t *testing.T, text string) (file string, mend func()) {
	write := func(content string) {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, file = range must[[]string](t)(filepath.Glob(d.dir + "/bundles/*.bundle")) {
		if good := string(must[[]byte](t)(os.ReadFile(file))); strings.Contains(good, text) {
			write(strings.Replace(good, text, strings.ToUpper(text), 1))
			return file, func() { write(good) }
		}
	}
	t.Fatalf("no bundle has %q", text)
	return "", nil
}

// serveOnDisk runs a server with tiny bundles. Its stream s has the entries 1-0 to 100-0, each in a
// bundle of its own, and a group g.
func serveOnDisk(t *testing.T) (*process, *client, *gatedDisk) {
	t.Parallel()
	d := &gatedDisk{FS: aof.OS(), dir: t.TempDir()}
	s := inprocess.Start(t, server.Options{FS: d, Loops: 1}, settings.BundlesVariable+"=tiny", "dir "+d.dir,
		"appendfsync no", "stream-compression no", "stream-disk-reserve 1mb", "enable-debug-command yes")
	p := &process{t: t, sock: s.Socket, log: s.Log}
	t.Cleanup(func() {
		if s.End() != nil || strings.Contains(p.log.String(), unforeseenRead) {
			t.Error(p.log.String())
		}
	})
	c := p.client()
	until(t, "the server has loaded", func() bool { return c.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM").Err() == nil })
	for i := 1; i <= 100; i++ {
		c.do("XADD", "s", fmt.Sprint(i), "n", fmt.Sprintf("entry%d.", i), "text", strings.Repeat("x", 1000))
	}
	c.do("PING")
	return p, c, d
}

func TestClientsWaitAloneForTheDisk(t *testing.T) {
	p, c, d := serveOnDisk(t)
	c.do("COPY", "s", "timed")
	c.do("COPY", "s", "moved")
	c.do("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "timed", ">")
	release := d.block(t)
	c.want("+OK", "XGROUP", "CFGSET", "timed", "g", "VISIBILITY", "1ms")
	type waiting struct {
		*client
		want string
	}
	var all []waiting
	ask := func(want string, commands ...string) *client {
		w := waiting{p.client(), want}
		for _, command := range commands[:len(commands)-1] {
			w.do(strings.Fields(command)...)
		}
		w.send(strings.Fields(commands[len(commands)-1])...)
		all = append(all, w)
		return w.client
	}
	for i := range 80 { // more than there are workers
		ask(fmt.Sprintf("entry%d.", i+1), fmt.Sprintf("XRANGE s %d + COUNT 1", i+1))
	}
	ask("entry100.", "XRANGE s - +")
	ask("entry77.", "XRANGE s - + FILTER .n=='entry77.'")
	ask("entry1.", "XREADGROUP GROUP g c COUNT 1 STREAMS s >")
	ask("entry9.", "MULTI", "INCR once", "XRANGE s 5 9", "EXEC")
	ask("entry9.", "EVAL redis.call('INCR','once');return(redis.call('XRANGE','s',5,9)) 0")
	ask("entry1.", "XREAD COUNT 1 BLOCK 0 STREAMS later 0")
	ask("entry2.", "XREAD COUNT 1 BLOCK 0 FILTER .n=='entry2.' STREAMS later 0")
	if err := ask(":1", "XDEL s 90").conn.(*net.UnixConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	for _, w := range all {
		if err := w.arrived(); err != nil {
			t.Fatal(err)
		}
	}
	c.want("+OK", "RENAME", "moved", "later")
	c.want(`"101-0"`, "XADD", "s", "101", "a", "b")
	c.want(`"101-0"`, "XADD", "timed", "101", "a", "c")
	c.want(":101", "XLEN", "s")
	c.want(":0", "EXISTS", "once")
	release()
	for _, w := range all {
		if got := w.read().String(); !strings.Contains(got, w.want) {
			t.Errorf("%.200s lacks %s", got, w.want)
		}
	}
	c.want(`"2"`, "GET", "once")
	equal(t, "stalls", c.number("disk", "disk_stalls"), 0)
	if stats := string(c.do("INFO", "commandstats").Text); !strings.Contains(stats, "cmdstat_xdel:calls=1,") {
		t.Errorf("attempts are counted as calls: %s", stats)
	}
}

func TestFourthAttemptOfAScriptStalls(t *testing.T) {
	_, c, _ := serveOnDisk(t)
	const script = "for i = 1, ARGV[1] do redis.call('XRANGE', 's', 10*i, 10*i+5) end return redis.call('INCR', 'runs')"
	c.want(":1", "EVAL", script, "0", "3")
	equal(t, "stalls", c.number("disk", "disk_stalls"), 0)
	c.want(":2", "EVAL", script, "0", "4")
	equal(t, "any stalls", c.number("disk", "disk_stalls") > 0, true)
}

func TestDamageChangesNothing(t *testing.T) {
	p, c, d := serveOnDisk(t)
	file, _ := d.damage(t, "entry70.")
	damaged := "DAMAGED entries 70-0 to 70-0 of 's' cannot be read from " + file
	digest := c.do("DEBUG", "DIGEST").String()
	for _, commands := range []string{
		"XRANGE s 69 71", "XREVRANGE s 71 69", "XRANGE s - + FILTER .n=='none'", "XDEL s 1 2 70", "DUMP s",
		"XREADGROUP GROUP g c STREAMS s >", "XCLAIM s g c 0 69 70 FORCE", "XTRIM s MAXLEN ~ 1 DELREF",
		"MULTI|SET a b|XDEL s 70|EXEC", "EVAL redis.call('SET','a','b');redis.pcall('XDEL','s',70) 0",
	} {
		var got string
		for command := range strings.SplitSeq(commands, "|") {
			got = string(c.do(strings.Fields(command)...).Text)
		}
		equal(t, commands, got, damaged)
		equal(t, "the digest after "+commands, c.do("DEBUG", "DIGEST").String(), digest)
	}
	equal(t, "entries before", len(c.do("XREADGROUP", "GROUP", "g", "c", "COUNT", "69", "STREAMS", "s", ">").Elems[0].Elems[1].Elems), 69)
	equal(t, "entries after", len(c.do("XRANGE", "s", "71", "+").Elems), 30)
	equal(t, "queues", len(c.do("XQUEUES").Elems), 1)

	long := p.client()
	long.send("XRANGE", "s", "-", "+")
	if got := string(must[[]byte](t)(io.ReadAll(long.conn))); !strings.HasPrefix(got, "*100\r\n") || strings.Contains(got, "entry71.") {
		t.Errorf("a long reply has passed the damage: %.100q", got)
	}
}

func TestTimedWorkPausesAtDamage(t *testing.T) {
	p, c, d := serveOnDisk(t)
	c.do("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
	_, mend := d.damage(t, "entry1.")
	c.want("+OK", "XGROUP", "CFGSET", "s", "g", "VISIBILITY", "1ms", "MAXDELIVER", "1", "DLQ", "dead")
	until(t, "the work pauses", func() bool { return strings.Contains(p.log.String(), "timed work of a stream pauses") })
	c.want(`"101-0"`, "XADD", "s", "101", "a", "b")
	c.want(":0", "XLEN", "dead")
	mend()
	until(t, "the work goes on", func() bool { return c.do("XLEN", "dead").String() == ":1" })
}

// The replies of a script are written whole, so they show what a long reply must be.
func TestLongRepliesGoOnAfterLoads(t *testing.T) {
	_, c, _ := serveOnDisk(t)
	c.do("MULTI")
	for i := range 1000 {
		c.do("XADD", "small", fmt.Sprint(i+1), "n", fmt.Sprint(i))
		c.do("XGROUP", "CREATE", "small", fmt.Sprint("g", i), fmt.Sprint(i), "MAXPENDING", "5")
	}
	c.do("EXEC")
	c.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	c.do("XDEL", "s", "80")
	for _, command := range []string{
		"XINFO GROUPS small", "XINFO STREAM small FULL COUNT 0", "XREVRANGE s + -", "XREAD STREAMS s small 0 0",
		"XREADGROUP GROUP g c STREAMS s 0", "XRANGE s - + FILTER .n!='entry3.'", "XQUEUES COUNT 700",
	} {
		words := strings.Fields(command)
		got, want := c.do(words...), c.do(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, words...)...)
		nulls := strings.NewReplacer("*-1", "$-1")
		if got.Err() != nil || nulls.Replace(got.String()) != nulls.Replace(want.String()) {
			t.Errorf("%s: got %.300s, want %.300s", command, got, want)
		}
	}
}
