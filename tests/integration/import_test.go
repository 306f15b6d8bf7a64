package integration

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// TestImportCheck: the list has all that a Redis is used for and streamd lacks, and nothing else.
func TestImportCheck(t *testing.T) {
	old := startRedis(t)
	c := old.client()
	c.do("XADD", "orders", "*", "f", "v")
	cmd := command(t, binary, "import", "--check", old.sock)
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "MISSING") || !strings.Contains(string(out), "1 keys") {
		t.Errorf("%v\n%s", err, out)
	}

	for _, words := range [][]string{
		{"FUNCTION", "LOAD", "#!lua name=stock\nredis.register_function('take', function() return 1 end)"},
		{"FCALL", "take", "0"},
		{"SCRIPT", "DEBUG", "NO"},
		{"CONFIG", "SET", "min-replicas-max-lag", "11", "maxmemory-policy", "allkeys-lru"},
		{"ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all"},
		{"SELECT", "3"},
		{"SET", "k", "v"},
	} {
		if v := c.do(words...); v.Err() != nil {
			t.Fatalf("%v: %s", words, v)
		}
	}
	c.do("CONFIG", "SET", "min-replicas-to-write", "1")
	cmd = command(t, binary, "import", "--check", old.sock)
	out, _ = cmd.CombinedOutput()
	text := string(out)
	missing, differs, _ := strings.Cut(text, "DIFFERS")
	for _, want := range []string{"SCRIPT DEBUG (1)", "min-replicas-to-write 1: "} {
		if !strings.Contains(missing, want) {
			t.Errorf("%q is not missing", want)
		}
	}
	for _, want := range []string{"min-replicas-max-lag", "allkeys-lru", "0, 3", "ann"} {
		if !strings.Contains(differs, want) {
			t.Errorf("%q does not differ", want)
		}
	}
	if code := cmd.ProcessState.ExitCode(); code != 4 || strings.Contains(missing, "ann") || !strings.HasSuffix(text, "2 things stand in the way\n") {
		t.Errorf("exit code %d", code)
	}
	if t.Failed() {
		t.Log(text)
	}
}

// redisWithPort starts a Redis that has a TCP port too.
func redisWithPort(t *testing.T) *process {
	t.Helper()
	p := startRedis(t)
	p.addr = freeAddr(t)
	_, port, _ := net.SplitHostPort(p.addr)
	p.client().want("+OK", "CONFIG", "SET", "port", port, "repl-diskless-sync-delay", "0")
	return p
}

// importing runs `streamd import` from one server to another, and compares the exit code.
func importing(t *testing.T, code int, from, to *process, more ...string) string {
	t.Helper()
	cmd := command(t, binary, append([]string{"import", from.addr, "--to", to.addr}, more...)...)
	out, _ := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("%v: exit code %d, want %d\n%s", cmd.Args, got, code, out)
	}
	return string(out)
}

// fillRedis gives a Redis keys of all types, in two databases.
func fillRedis(c *client) {
	for i := range 300 {
		c.do("SET", fmt.Sprint("text", i), strings.Repeat("x", i))
		c.do("XADD", "orders", fmt.Sprint(i+1), "item", fmt.Sprint(i))
		c.do("PFADD", "visitors", fmt.Sprint(i))
		c.do("RPUSH", "list", fmt.Sprint(i))
		c.do("SADD", "members", fmt.Sprint("m", i))
		c.do("SADD", "numbers", fmt.Sprint(i))
		c.do("HSET", "hash", fmt.Sprint("f", i), fmt.Sprint(i))
		c.do("ZADD", "scores", fmt.Sprint(float64(i)/3), fmt.Sprint("m", i))
	}
	c.do("FUNCTION", "LOAD", "#!lua name=stock\nredis.register_function('take', function() return 1 end)")
	c.do("SET", "lock", "token", "EX", "1000")
	c.do("XGROUP", "CREATE", "orders", "workers", "0")
	c.do("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "10", "STREAMS", "orders", ">")
	c.do("XACK", "orders", "workers", "1-0")
	c.do("XDEL", "orders", "5-0")
	c.do("SELECT", "3")
	c.do("SET", "other", "v")
	c.do("SELECT", "0")
}

// TestImport copies all from a Redis, and finds what differs later.
func TestImport(t *testing.T) {
	suite.Long(t, "it sends much data")
	for _, way := range []string{"", "--scan"} {
		old, to := redisWithPort(t), startTCP(t, binary)
		r, c := old.client(), to.client()
		fillRedis(r)
		var more []string
		if way != "" {
			more = []string{way}
		}
		importing(t, 0, old, to, more...)
		if out := importing(t, 0, old, to, "--verify"); !strings.Contains(out, "309 keys compared, none differs") {
			t.Errorf("%s: %s", way, out)
		}
		c.want(":302", "PFCOUNT", "visitors") // writes a cache into the key, which does not count
		importing(t, 0, old, to, "--verify")
		c.do("DEL", "text1")
		c.do("SET", "text2", "other")
		c.do("SADD", "new", "member")
		c.do("PERSIST", "lock")
		c.do("XACK", "orders", "workers", "2-0")
		c.do("DEL", "list")
		c.do("SET", "list", "text")
		out := importing(t, 4, old, to, "--verify")
		for _, want := range []string{
			`"text1" in database 0: missing`, `"text2" in database 0: another value`, `"new" in database 0: extra`, `"lock" in database 0: another deadline`,
			`"orders" in database 0: group workers has 8 pending entries instead of 9`, `"list" in database 0: another type`, "6 of 309 keys differ",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %s in\n%s", way, want, out)
			}
		}
	}
}

// until waits for a reply of a server.
func (c *client) until(reply string, words ...string) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(time.Millisecond) {
		got := c.do(words...).String()
		if got == reply {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%v: %s, want %s", words, got, reply)
		}
	}
}

// untilLinked waits until a replica has a link to its source.
func (c *client) untilLinked() {
	c.t.Helper()
	for deadline := time.Now().Add(patience); !strings.Contains(string(c.do("INFO", "replication").Text), "master_link_status:up"); {
		if time.Now().After(deadline) {
			c.t.Fatal("the replica never had a link")
		}
		time.Sleep(time.Millisecond)
	}
}

// TestImportFollow: the target follows by itself, also when nobody watches.
func TestImportFollow(t *testing.T) {
	old, to := redisWithPort(t), startTCP(t, binary)
	r, c := old.client(), to.client()
	fillRedis(r)
	r.want("+OK", "CONFIG", "SET", "requirepass", "secret")
	c.do("SET", "own", "v")
	if out := importing(t, 1, old, to, "--follow", "--password", "secret"); !strings.Contains(out, "has 1 keys, which would be lost") {
		t.Error(out)
	}
	c.want(":1", "DEL", "own")
	for range 2 {
		followBy(t, old, to, "--password", "secret")
		r.do("XADD", "orders", "*", "n", "v")
		c.until(fmt.Sprintf("%q", r.do("INCR", "count").Text), "GET", "count")
	}
	importing(t, 0, old, to, "--verify", "--password", "secret")
}

// TestImportFiles copies a dump, and a log without commands. A log with commands changes nothing.
func TestImportFiles(t *testing.T) {
	old := redisWithPort(t)
	r := old.client()
	fillRedis(r)
	r.want("+OK", "SAVE")
	to := startTCP(t, binary)
	load := func(path string) (string, error) {
		out, err := command(t, binary, "import", filepath.Join(old.dir, path), "--to", to.addr).CombinedOutput()
		return string(out), err
	}
	if out, err := load("dump.rdb"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	importing(t, 0, old, to, "--verify")
	r.want("+OK", "CONFIG", "SET", "appendonly", "yes")
	for deadline := time.Now().Add(patience); !strings.Contains(string(r.do("INFO", "persistence").Text), "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0"); {
		if time.Now().After(deadline) {
			t.Fatal("the log was never written")
		}
		time.Sleep(time.Millisecond)
	}
	c := to.client()
	c.want("+OK", "FLUSHALL")
	if out, err := load("appendonlydir"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	importing(t, 0, old, to, "--verify")
	c.want("+OK", "FLUSHALL")
	r.want("+OK", "CONFIG", "SET", "appendfsync", "always")
	r.do("RPUSH", "list", "last")
	if out, err := load("appendonlydir"); err == nil || !strings.Contains(out, "these files have commands") {
		t.Errorf("%v\n%s", err, out)
	}
	c.want(":0", "DBSIZE")
}

// TestImportSwitch: the follower has all writes, and the old server takes no more.
func TestImportSwitch(t *testing.T) {
	old, next := redisWithPort(t), redisWithPort(t)
	r, c := old.client(), next.client()
	host, port, _ := net.SplitHostPort(old.addr)
	switching := func(code int, want string) {
		t.Helper()
		cmd := command(t, binary, "import", "--switch", old.addr, "--to", next.addr)
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), want) {
			t.Fatalf("exit code %d\n%s", got, out)
		}
	}
	switching(1, "follows nobody")
	third := redisWithPort(t)
	otherHost, otherPort, _ := net.SplitHostPort(third.addr)
	c.want("+OK", "REPLICAOF", otherHost, otherPort)
	c.untilLinked()
	switching(1, "does not follow "+old.addr)
	r.want("+OK", "CONFIG", "SET", "min-replicas-max-lag", "0")
	c.want("+OK", "REPLICAOF", host, port)
	c.untilLinked()
	ended, writer := make(chan int), old.client()
	go func() {
		n := 0
		for writer.do("INCR", "count").Err() == nil {
			n++
		}
		ended <- n
	}()
	r.until(":1", "EXISTS", "count")
	switching(0, "has taken over")
	c.want(fmt.Sprintf("%q", fmt.Sprint(<-ended)), "GET", "count")
	c.want("+OK", "SET", "k", "v")
	if got := r.do("SET", "k", "v").String(); !strings.HasPrefix(got, "-NOREPLICAS") {
		t.Error(got)
	}
}
