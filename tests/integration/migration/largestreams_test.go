package migration

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// smallMemory makes a stream of largeEntries larger than maxmemory.
var smallMemory = []string{
	"--maxmemory", "16mb", "--stream-memory", "auto", "--stream-disk-reserve", "1mb", "--appendfsync", "no",
}

const largeEntries = 25_000

// fillLarge makes the stream "large" of n entries of 1 KB, with all that Redis can store.
func fillLarge(c *kit.Client, n int) {
	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, 1000)
	pipeline := resp.NewClient(c.Conn)
	defer func() { _ = c.Conn.SetDeadline(time.Time{}) }()
	const batch = 500
	for from := 0; from < n; from += batch {
		_ = c.Conn.SetDeadline(time.Now().Add(suite.Timeout))
		for i := range batch {
			_, _ = random.Read(value)
			pipeline.Queue("XADD", "large", fmt.Sprint(from+i+1), "body", string(value))
		}
		_ = pipeline.Flush() // Read fails too
		for range batch {
			if v, err := pipeline.Read(); err != nil || v.Err() != nil {
				c.T.Fatal(v, err)
			}
		}
	}
	runScript(c,
		fmt.Sprint("XADD large ", n+1, strings.Repeat(" f v", 5000)), // too many words for a script
		fmt.Sprint("XADD large ", n+2, " f v"),
		"XGROUP CREATE large workers 0",
		"XGROUP CREATE large late $",
		"XREADGROUP GROUP workers ann COUNT 1500 STREAMS large >",
		"XREADGROUP GROUP workers bob COUNT 10 STREAMS large >",
		"XGROUP CREATECONSUMER large workers idle",
		"XCLAIM large workers ann 0 1200 TIME 12345 RETRYCOUNT 7",
		"XACK large workers 4",
		"XTRIM large MINID 3",
		fmt.Sprint("XDEL large 7 ", n+2),
		"EXPIRE large 100000",
	)
}

// describeLarge returns the state of the stream, as every release of Redis since 7.0 shows it.
func describeLarge(c *kit.Client) string {
	full := appendStable(nil, c.Do("XINFO", "STREAM", "large", "FULL", "COUNT", "2000"))
	return string(appendStable(full, c.Do("XREVRANGE", "large", "+", "-", "COUNT", "3")))
}

// varyingField matches the fields of XINFO that depend on the server or its release.
var varyingField = regexp.MustCompile(`^(radix-tree|idmp|pids|iids|nacked|active|lag)[a-z-]*$`)

// appendStable appends the texts in a reply, without the varying fields and their values.
func appendStable(text []byte, v resp.Value) []byte {
	text = append(append(text, v.Kind), v.Text...)
	for i := 0; i < len(v.Elems); i++ {
		if varyingField.Match(v.Elems[i].Text) {
			i++
			continue
		}
		text = appendStable(text, v.Elems[i])
	}
	return append(text, ' ')
}

// wantLarge checks that a server has the stream with its time to live, and no other key.
func wantLarge(c *kit.Client, want string) {
	c.T.Helper()
	if got := describeLarge(c); got != want {
		at := 0
		for at < min(len(got), len(want)) && got[at] == want[at] {
			at++
		}
		at = max(at-50, 0)
		c.T.Errorf("the copy has %.200q\nwant %.200q", got[at:], want[at:])
	}
	if ttl, _ := c.Do("TTL", "large").Int(); ttl < 90_000 {
		c.T.Errorf("the copy has the TTL %d", ttl)
	}
	c.Want(`*1["large"]`, "KEYS", "*")
}

func startWithLarge(t *testing.T) (p *kit.Process, description string) {
	suite.Long(t, "it sends much data")
	p = kit.StartTCP(t, kit.PlainBinary, smallMemory...)
	c := p.Client()
	fillLarge(c, largeEntries)
	kit.Until(t, "more than maxmemory is on disk", func() bool { return c.Number("disk", "disk_file_bytes") > 17<<20 })
	return p, describeLarge(c)
}

func migrateLarge(to string, options ...string) []string {
	host, port, _ := net.SplitHostPort(to)
	return append([]string{"MIGRATE", host, port, "large", "0", "60000"}, options...)
}

// TestLargeStreamToRedis: each way leads to a Redis that takes only small requests.
func TestLargeStreamToRedis(t *testing.T) {
	t.Parallel()
	eachSource(t, func(t *testing.T, old *kit.Process) {
		next, want := startWithLarge(t)
		r, c := old.Client(), next.Client()
		runScript(r, "CONFIG SET proto-max-bulk-len 2mb appendfsync no", "SET large stale")
		wantParts(t, c.Do(migrateLarge(old.Addr)...).String(), "BUSYKEY")
		c.Want("+OK", migrateLarge(old.Addr, "COPY", "REPLACE")...)
		wantLarge(r, want)

		runScript(r, "XDEL large 9000", "PEXPIREAT large "+string(c.Do("PEXPIRETIME", "large").Text))
		wantParts(t, importing(t, 4, next, old, "--verify"), "24997 entries instead of 24998")
		importing(t, 0, next, old, "--scan")
		wantLarge(r, want)

		runScript(r, "XACK large workers 5", "CONFIG SET min-replicas-to-write 2147483647")
		importing(t, 0, next, old, "--back")
		wantLarge(r, want)
		importing(t, 0, old, next, "--verify")

		runScript(c, "REPLICAOF NO ONE")
		c.Want("+OK", migrateLarge(old.Addr, "REPLACE")...)
		c.Want(":0", "DBSIZE")
		runScript(c, "XADD large 1 f v")
		c.Want("+OK", migrateLarge(old.Addr, "REPLACE")...)
		r.Want(":1", "XLEN", "large")
	})
}

// TestLargeStreamFromRedis: a Redis need not dump a large stream, unless its user may only do that.
func TestLargeStreamFromRedis(t *testing.T) {
	suite.Long(t, "it sends much data")
	t.Parallel()
	eachSource(t, func(t *testing.T, old *kit.Process) {
		next := kit.StartTCP(t, kit.PlainBinary, smallMemory...)
		r, c := old.Client(), next.Client()
		runScript(r, "CONFIG SET appendonly no", "ACL SETUSER default -dump")
		fillLarge(r, 70_000)
		importing(t, 0, old, next, "--scan")
		wantLarge(c, describeLarge(r))
		runScript(r, "XCLAIM large workers ann 0 1200 TIME 12346 RETRYCOUNT 7")
		wantParts(t, importing(t, 4, old, next, "--verify"), "a different pending entry 1200-0")
		runScript(r, "ACL SETUSER default +dump -xrange")
		importing(t, 0, old, next, "--scan")
		wantLarge(c, describeLarge(r))
	})
}

func TestLargeStreamToStreamd(t *testing.T) {
	t.Parallel()
	from, want := startWithLarge(t)
	to := kit.StartTCP(t, kit.PlainBinary, smallMemory...)
	source, c := from.Client(), to.Client()
	if v := source.Do("DUMP", "large"); v.Err() != nil {
		t.Error(v)
	}
	runScript(source, "XADD large DELAY 1h * f later", "XGROUP CFGSET large late VISIBILITY 1h")
	wantParts(t, importing(t, 0, from, to, "--scan"), "pass 1: 1 keys", "pass 2: 0 keys")
	wantLarge(c, want)
	c.Want(source.Do("XDELAYED", "large").String(), "XDELAYED", "large")
	importing(t, 0, from, to, "--verify")

	runScript(source, "XDEL large 9000")
	runScript(c, "XDEL large 9001")
	wantParts(t, importing(t, 4, from, to, "--verify"), "a different entry 9001-0")
	importing(t, 0, from, to, "--scan")
	runScript(source, "DEL large")
	importing(t, 0, from, to, "--scan")
	c.Want(":0", "DBSIZE")
}

func TestLargeStreamThroughCluster(t *testing.T) {
	suite.VeryLong(t, "it waits for leaders, and sends much data")
	from, want := startWithLarge(t)
	old, nodes := redisWithPort(t), kit.StartNodes(t, kit.PlainBinary, "--cluster-shards", "3")
	nodes.Spread(3)
	importing(t, 0, from, nodes.Nodes[0], "--scan")
	importing(t, 0, nodes.Nodes[1], old, "--back")
	wantLarge(old.Client(), want)
}

// interceptAt returns a proxy for p. Once a connection has sent 5 MB, the proxy asks goOn whether
// to keep it.
func interceptAt(t *testing.T, p *kit.Process, goOn func() bool) *kit.Process {
	l := kit.Must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = l.Close() })
	relay := func(in, out net.Conn) {
		go func() { _, _ = io.Copy(in, out) }()
		if _, err := io.CopyN(out, in, 5<<20); err == nil && goOn() {
			_, _ = io.Copy(out, in)
		}
		_ = in.Close()
		_ = out.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go relay(in, p.Dial())
		}
	}()
	return &kit.Process{Addr: l.Addr().String()}
}

// TestLargeStreamInterrupted: no key has half a stream, and no write in the middle is lost.
func TestLargeStreamInterrupted(t *testing.T) {
	t.Parallel()
	next, want := startWithLarge(t)
	old := redisWithPort(t)
	r, c := old.Client(), next.Client()
	runScript(r, "SET large before")
	untouched := func() {
		t.Helper()
		r.Want(`"before"`, "GET", "large")
		for _, key := range r.Do("KEYS", "*:*").Elems {
			if ttl, _ := r.Do("TTL", string(key.Text)).Int(); ttl == -1 {
				t.Errorf("%s stays for ever", key)
			}
		}
		wantLarge(c, want)
	}
	other := old.Client()
	evict := func() bool {
		other.Do("EVAL", "return redis.call('DEL', unpack(redis.call('KEYS', '*:*')))", "0")
		return true
	}
	for _, fault := range []func() bool{evict, func() bool { return false }} {
		proxy := interceptAt(t, old, fault)
		wantParts(t, c.Do(migrateLarge(proxy.Addr, "REPLACE")...).String(), "-IOERR")
		untouched()
		for _, step := range []string{"--scan", "--back"} {
			importing(t, 1, next, proxy, step)
			untouched()
		}
	}
	worker := next.Client()
	importing(t, 0, next, interceptAt(t, old, func() bool {
		runScript(worker, "XACK large workers 5", "XTRIM large MINID 1000", "XADD large * f v")
		return true
	}), "--back")
	wantLarge(r, describeLarge(c))
}

// TestLargeStreamWithOldPermissions has the users that release 0.4.0 needed.
func TestLargeStreamWithOldPermissions(t *testing.T) {
	t.Parallel()
	next, want := startWithLarge(t)
	const user = "ACL SETUSER mover on >secret ~* +@read +@connection +info +cluster +restore +function "
	login := []string{"--to-user", "mover", "--to-password", "secret"}
	copies := func(t *testing.T, from *kit.Process, permissions string, flags ...string) {
		to := kit.StartTCP(t, kit.PlainBinary, "--appendfsync", "no")
		runScript(to.Client(), user+permissions)
		importing(t, 0, from, to, append(flags, login...)...)
		wantLarge(to.Client(), want)
	}
	t.Run("snapshot", func(t *testing.T) {
		old := redisWithPort(t)
		runScript(old.Client(), user)
		kit.NewClient(t, next.Dial()).Want("+OK", migrateLarge(old.Addr, "COPY", "AUTH2", "mover", "secret")...)
		copies(t, old, "+ximport +rename +del")
	})
	t.Run("scan", func(t *testing.T) { copies(t, next, "+ximport", "--scan") })
	t.Run("file", func(t *testing.T) {
		file := &kit.Process{Addr: fetchRDB(next, "--rdb")}
		copies(t, file, "+ximport +rename +del +setex +append")
	})
	t.Run("back", func(t *testing.T) {
		old := redisWithPort(t)
		r := old.Client()
		runScript(r, user+"+unlink +acl|users +config +multi +exec +eval", "CONFIG SET min-replicas-to-write 2147483647")
		runScript(r, "CONFIG SET proto-max-bulk-len 2mb")
		wantParts(t, importing(t, 1, next, old, append(login, "--back")...), "XADD, XSETID at", "nothing was changed")
		runScript(r, "CONFIG SET proto-max-bulk-len 512mb")
		wantParts(t, importing(t, 0, next, old, append(login, "--back")...), "warning: ", "has not saved")
		wantLarge(r, want)
	})
}

// TestHugeStream moves 2 GB between servers with 100 MB, and a Redis with its default settings.
func TestHugeStream(t *testing.T) {
	suite.VeryLong(t, "it copies 2 GB four times")
	limits := []string{"--maxmemory", "100mb", "--stream-memory", "auto", "--appendfsync", "everysec"}
	next, other := kit.StartTCP(t, kit.PlainBinary, limits...), kit.StartTCP(t, kit.PlainBinary, limits...)
	old := kit.NewProcess(t, sources(t)[0])
	old.Addr = kit.FreeAddr(t)
	old.Args = []string{"--bind", "127.0.0.1", "--port", kit.PortIn(old.Addr), "--unixsocket", old.Sock, "--dir", old.Dir}
	r, c := old.Launch().Client(), next.Client()
	fillLarge(c, 2_000_000)
	want := describeLarge(c)
	step := func(to *kit.Process, program string, args ...string) {
		t.Helper()
		serversCPU := func() time.Duration { return next.CPU() + other.CPU() + old.CPU() }
		began, before := time.Now(), serversCPU()
		cmd := exec.CommandContext(t.Context(), program, args...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		cpu := serversCPU() - before + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		toolMiB := int(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss >> 10)
		serverMiB := max(next.Status("VmHWM"), other.Status("VmHWM")) >> 10
		t.Logf("%v: %.0f s, %.0f s of CPU; peaks: tool %d MiB, streamd %d MiB, Redis %d MiB",
			args, time.Since(began).Seconds(), cpu.Seconds(), toolMiB, serverMiB, old.Status("VmHWM")>>10)
		if max(toolMiB, serverMiB) > 500 {
			t.Error("a process has had a quarter of the stream in memory")
		}
		wantLarge(to.Client(), want)
	}
	step(old, kit.Tool(t, "redis-cli"), append([]string{"-e", "-s", next.Sock}, migrateLarge(old.Addr, "COPY")...)...)
	step(other, kit.PlainBinary, "import", old.Addr, "--to", other.Addr, "--scan")
	runScript(r, "DEL large")
	runScript(other.Client(), "DEL large")
	step(other, kit.PlainBinary, "import", next.Addr, "--to", other.Addr, "--scan")
	step(old, kit.PlainBinary, "import", next.Addr, "--to", old.Addr, "--back")
	step(old, kit.PlainBinary, "import", next.Addr, "--to", old.Addr, "--verify")
}
