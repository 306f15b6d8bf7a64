package capacity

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
	"github.com/streamd/streamd/tests/integration/internal/kit"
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
	for _, file = range kit.Must[[]string](t)(filepath.Glob(d.dir + "/bundles/*.bundle")) {
		if good := string(kit.Must[[]byte](t)(os.ReadFile(file))); strings.Contains(good, text) {
			write(strings.Replace(good, text, strings.ToUpper(text), 1))
			return file, func() { write(good) }
		}
	}
	t.Fatalf("no bundle has %q", text)
	return "", nil
}

// serveOnDisk runs a server with tiny bundles. Its stream s has the entries 1-0 to 100-0, each in a
// bundle of its own, and a group g.
func serveOnDisk(t *testing.T) (*kit.Process, *kit.Client, *gatedDisk) {
	t.Parallel()
	d := &gatedDisk{FS: aof.OS(), dir: t.TempDir()}
	s := inprocess.Start(t, server.Options{FS: d, Loops: 1}, settings.BundlesVariable+"=tiny", "dir "+d.dir,
		"appendfsync no", "stream-compression no", "stream-disk-reserve 1mb", "enable-debug-command yes")
	p := &kit.Process{T: t, Sock: s.Socket, Log: s.Log}
	t.Cleanup(func() {
		if s.End() != nil || strings.Contains(p.Log.String(), kit.UnforeseenRead) {
			t.Error(p.Log.String())
		}
	})
	c := p.Client()
	kit.Until(t, "the server has loaded", func() bool { return c.Do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM").Err() == nil })
	for i := 1; i <= 100; i++ {
		c.Do("XADD", "s", fmt.Sprint(i), "n", fmt.Sprintf("entry%d.", i), "text", strings.Repeat("x", 1000))
	}
	c.Do("PING")
	return p, c, d
}

func TestClientsWaitAloneForTheDisk(t *testing.T) {
	p, c, d := serveOnDisk(t)
	c.Do("COPY", "s", "timed")
	c.Do("COPY", "s", "moved")
	c.Do("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "timed", ">")
	release := d.block(t)
	c.Want("+OK", "XGROUP", "CFGSET", "timed", "g", "VISIBILITY", "1ms")
	type waiting struct {
		*kit.Client
		want string
	}
	var all []waiting
	ask := func(want string, commands ...string) *kit.Client {
		w := waiting{p.Client(), want}
		for _, command := range commands[:len(commands)-1] {
			w.Do(strings.Fields(command)...)
		}
		w.Send(strings.Fields(commands[len(commands)-1])...)
		all = append(all, w)
		return w.Client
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
	if err := ask(":1", "XDEL s 90").Conn.(*net.UnixConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	for _, w := range all {
		if err := w.Arrived(); err != nil {
			t.Fatal(err)
		}
	}
	c.Want("+OK", "RENAME", "moved", "later")
	c.Want(`"101-0"`, "XADD", "s", "101", "a", "b")
	c.Want(`"101-0"`, "XADD", "timed", "101", "a", "c")
	c.Want(":101", "XLEN", "s")
	c.Want(":0", "EXISTS", "once")
	release()
	for _, w := range all {
		if got := w.Read().String(); !strings.Contains(got, w.want) {
			t.Errorf("%.200s lacks %s", got, w.want)
		}
	}
	c.Want(`"2"`, "GET", "once")
	kit.Equal(t, "stalls", c.Number("disk", "disk_stalls"), 0)
	if stats := string(c.Do("INFO", "commandstats").Text); !strings.Contains(stats, "cmdstat_xdel:calls=1,") {
		t.Errorf("attempts are counted as calls: %s", stats)
	}
}

func TestFourthAttemptOfAScriptStalls(t *testing.T) {
	_, c, _ := serveOnDisk(t)
	const script = "for i = 1, ARGV[1] do redis.call('XRANGE', 's', 10*i, 10*i+5) end return redis.call('INCR', 'runs')"
	c.Want(":1", "EVAL", script, "0", "3")
	kit.Equal(t, "stalls", c.Number("disk", "disk_stalls"), 0)
	c.Want(":2", "EVAL", script, "0", "4")
	kit.Equal(t, "any stalls", c.Number("disk", "disk_stalls") > 0, true)
}

func TestDamageChangesNothing(t *testing.T) {
	p, c, d := serveOnDisk(t)
	file, _ := d.damage(t, "entry70.")
	damaged := "DAMAGED entries 70-0 to 70-0 of 's' cannot be read from " + file
	digest := c.Do("DEBUG", "DIGEST").String()
	for _, commands := range []string{
		"XRANGE s 69 71", "XREVRANGE s 71 69", "XRANGE s - + FILTER .n=='none'", "XDEL s 1 2 70", "DUMP s",
		"XREADGROUP GROUP g c STREAMS s >", "XCLAIM s g c 0 69 70 FORCE", "XTRIM s MAXLEN ~ 1 DELREF",
		"MULTI|SET a b|XDEL s 70|EXEC", "EVAL redis.call('SET','a','b');redis.pcall('XDEL','s',70) 0",
	} {
		var got string
		for command := range strings.SplitSeq(commands, "|") {
			got = string(c.Do(strings.Fields(command)...).Text)
		}
		kit.Equal(t, commands, got, damaged)
		kit.Equal(t, "the digest after "+commands, c.Do("DEBUG", "DIGEST").String(), digest)
	}
	kit.Equal(t, "entries before",
		len(c.Do("XREADGROUP", "GROUP", "g", "c", "COUNT", "69", "STREAMS", "s", ">").Elems[0].Elems[1].Elems), 69)
	kit.Equal(t, "entries after", len(c.Do("XRANGE", "s", "71", "+").Elems), 30)
	kit.Equal(t, "queues", len(c.Do("XQUEUES").Elems), 1)

	long := p.Client()
	long.Send("XRANGE", "s", "-", "+")
	if got := string(kit.Must[[]byte](t)(io.ReadAll(long.Conn))); !strings.HasPrefix(got, "*100\r\n") || strings.Contains(got, "entry71.") {
		t.Errorf("a long reply has passed the damage: %.100q", got)
	}
}

func TestTimedWorkPausesAtDamage(t *testing.T) {
	p, c, d := serveOnDisk(t)
	c.Do("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
	_, mend := d.damage(t, "entry1.")
	c.Want("+OK", "XGROUP", "CFGSET", "s", "g", "VISIBILITY", "1ms", "MAXDELIVER", "1", "DLQ", "dead")
	kit.Until(t, "the work pauses", func() bool { return strings.Contains(p.Log.String(), "timed work of a stream pauses") })
	c.Want(`"101-0"`, "XADD", "s", "101", "a", "b")
	c.Want(":0", "XLEN", "dead")
	mend()
	kit.Until(t, "the work goes on", func() bool { return c.Do("XLEN", "dead").String() == ":1" })
}

// The replies of a script are written whole, so they show what a long reply must be.
func TestLongRepliesGoOnAfterLoads(t *testing.T) {
	_, c, _ := serveOnDisk(t)
	c.Do("MULTI")
	for i := range 1000 {
		c.Do("XADD", "small", fmt.Sprint(i+1), "n", fmt.Sprint(i))
		c.Do("XGROUP", "CREATE", "small", fmt.Sprint("g", i), fmt.Sprint(i), "MAXPENDING", "5")
	}
	c.Do("EXEC")
	c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	c.Do("XDEL", "s", "80")
	for _, command := range []string{
		"XINFO GROUPS small", "XINFO STREAM small FULL COUNT 0", "XREVRANGE s + -", "XREAD STREAMS s small 0 0",
		"XREADGROUP GROUP g c STREAMS s 0", "XRANGE s - + FILTER .n!='entry3.'", "XQUEUES COUNT 700",
	} {
		words := strings.Fields(command)
		got, want := c.Do(words...), c.Do(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, words...)...)
		nulls := strings.NewReplacer("*-1", "$-1")
		if got.Err() != nil || nulls.Replace(got.String()) != nulls.Replace(want.String()) {
			t.Errorf("%s: got %.300s, want %.300s", command, got, want)
		}
	}
}
