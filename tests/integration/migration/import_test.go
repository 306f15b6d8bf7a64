package migration

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestImportCheck: the list has all that a Redis is used for and streamd lacks, and nothing else.
func TestImportCheck(t *testing.T) {
	old := kit.StartRedis(t)
	c := old.Client()
	c.Do("XADD", "orders", "*", "f", "v")
	cmd := kit.Command(t, kit.Binary, "import", "--check", old.Sock)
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
		if v := c.Do(words...); v.Err() != nil {
			t.Fatalf("%v: %s", words, v)
		}
	}
	c.Do("CONFIG", "SET", "min-replicas-to-write", "1")
	cmd = kit.Command(t, kit.Binary, "import", "--check", old.Sock)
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
	code := cmd.ProcessState.ExitCode()
	if code != 4 || strings.Contains(missing, "ann") || !strings.HasSuffix(text, "2 things stand in the way\n") {
		t.Errorf("exit code %d", code)
	}
	if t.Failed() {
		t.Log(text)
	}
}

// redisWithPort starts a Redis that has a TCP port too.
func redisWithPort(t *testing.T) *kit.Process {
	t.Helper()
	p := kit.StartRedis(t)
	p.Addr = kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(p.Addr)
	p.Client().Want("+OK", "CONFIG", "SET", "port", port, "repl-diskless-sync-delay", "0")
	return p
}

// importing runs `streamd import` from one server to another, and compares the exit code.
func importing(t *testing.T, code int, from, to *kit.Process, more ...string) string {
	t.Helper()
	cmd := kit.Command(t, kit.Binary, append([]string{"import", from.Addr, "--to", to.Addr}, more...)...)
	out, _ := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("%v: exit code %d, want %d\n%s", cmd.Args, got, code, out)
	}
	return string(out)
}

// fillRedis gives a Redis keys of all types, in two databases.
func fillRedis(c *kit.Client) {
	for i := range 300 {
		c.Do("SET", fmt.Sprint("text", i), strings.Repeat("x", i))
		c.Do("XADD", "orders", fmt.Sprint(i+1), "item", fmt.Sprint(i))
		c.Do("PFADD", "visitors", fmt.Sprint(i))
		c.Do("RPUSH", "list", fmt.Sprint(i))
		c.Do("SADD", "members", fmt.Sprint("m", i))
		c.Do("SADD", "numbers", fmt.Sprint(i))
		c.Do("HSET", "hash", fmt.Sprint("f", i), fmt.Sprint(i))
		c.Do("ZADD", "scores", fmt.Sprint(float64(i)/3), fmt.Sprint("m", i))
	}
	c.Do("FUNCTION", "LOAD", "#!lua name=stock\nredis.register_function('take', function() return 1 end)")
	c.Do("SET", "lock", "token", "EX", "1000")
	c.Do("XGROUP", "CREATE", "orders", "workers", "0")
	c.Do("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "10", "STREAMS", "orders", ">")
	c.Do("XACK", "orders", "workers", "1-0")
	c.Do("XDEL", "orders", "5-0")
	c.Do("SELECT", "3")
	c.Do("SET", "other", "v")
	c.Do("SELECT", "0")
}

// TestImport copies all from a Redis, and finds what differs later.
func TestImport(t *testing.T) {
	suite.Long(t, "it sends much data")
	for _, way := range []string{"", "--scan"} {
		old, to := redisWithPort(t), kit.StartTCP(t, kit.Binary)
		r, c := old.Client(), to.Client()
		fillRedis(r)
		var more []string
		if way != "" {
			more = []string{way}
		}
		importing(t, 0, old, to, more...)
		if out := importing(t, 0, old, to, "--verify"); !strings.Contains(out, "309 keys compared, none differs") {
			t.Errorf("%s: %s", way, out)
		}
		c.Want(":302", "PFCOUNT", "visitors") // writes a cache into the key, which does not count
		importing(t, 0, old, to, "--verify")
		c.Do("DEL", "text1")
		c.Do("SET", "text2", "other")
		c.Do("SADD", "new", "member")
		c.Do("PERSIST", "lock")
		c.Do("XACK", "orders", "workers", "2-0")
		c.Do("DEL", "list")
		c.Do("SET", "list", "text")
		out := importing(t, 4, old, to, "--verify")
		for _, want := range []string{
			`"text1" in database 0: missing`,
			`"text2" in database 0: a different value`,
			`"new" in database 0: extra`,
			`"lock" in database 0: a different expiry time`,
			`"orders" in database 0: group workers has 8 pending entries instead of 9`,
			`"list" in database 0: a different type`,
			"6 of 309 keys differ",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %s in\n%s", way, want, out)
			}
		}
	}
}

// untilReply waits for a reply of a server.
func untilReply(c *kit.Client, reply string, words ...string) {
	c.T.Helper()
	for deadline := time.Now().Add(kit.Patience); ; time.Sleep(time.Millisecond) {
		got := c.Do(words...).String()
		if got == reply {
			return
		}
		if time.Now().After(deadline) {
			c.T.Fatalf("%v: %s, want %s", words, got, reply)
		}
	}
}

// untilLinked waits until a replica has a link to its source.
func untilLinked(c *kit.Client) {
	c.T.Helper()
	for deadline := time.Now().Add(kit.Patience); !strings.Contains(string(c.Do("INFO", "replication").Text), "master_link_status:up"); {
		if time.Now().After(deadline) {
			c.T.Fatal("the replica never had a link")
		}
		time.Sleep(time.Millisecond)
	}
}

// TestImportFollow: the target follows by itself, also when nobody watches.
func TestImportFollow(t *testing.T) {
	old, to := redisWithPort(t), kit.StartTCP(t, kit.Binary)
	r, c := old.Client(), to.Client()
	fillRedis(r)
	r.Want("+OK", "CONFIG", "SET", "requirepass", "secret")
	c.Do("SET", "own", "v")
	if out := importing(t, 1, old, to, "--follow", "--password", "secret"); !strings.Contains(out, "has 1 keys, which would be lost") {
		t.Error(out)
	}
	c.Want(":1", "DEL", "own")
	for range 2 {
		followBy(t, old, to, "--password", "secret")
		r.Do("XADD", "orders", "*", "n", "v")
		untilReply(c, fmt.Sprintf("%q", r.Do("INCR", "count").Text), "GET", "count")
	}
	importing(t, 0, old, to, "--verify", "--password", "secret")
}

// TestImportFiles copies a dump, and a log without commands. A log with commands changes nothing.
func TestImportFiles(t *testing.T) {
	old := redisWithPort(t)
	r := old.Client()
	fillRedis(r)
	r.Want("+OK", "SAVE")
	to := kit.StartTCP(t, kit.Binary)
	load := func(path string) (string, error) {
		out, err := kit.Command(t, kit.Binary, "import", filepath.Join(old.Dir, path), "--to", to.Addr).CombinedOutput()
		return string(out), err
	}
	if out, err := load("dump.rdb"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	importing(t, 0, old, to, "--verify")
	r.Want("+OK", "CONFIG", "SET", "appendonly", "yes")
	for deadline := time.Now().Add(kit.Patience); !strings.Contains(string(r.Do("INFO", "persistence").Text),
		"aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0"); {
		if time.Now().After(deadline) {
			t.Fatal("the log was never written")
		}
		time.Sleep(time.Millisecond)
	}
	c := to.Client()
	c.Want("+OK", "FLUSHALL")
	if out, err := load("appendonlydir"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	importing(t, 0, old, to, "--verify")
	c.Want("+OK", "FLUSHALL")
	r.Want("+OK", "CONFIG", "SET", "appendfsync", "always")
	r.Do("RPUSH", "list", "last")
	if out, err := load("appendonlydir"); err == nil || !strings.Contains(out, "these files have commands") {
		t.Errorf("%v\n%s", err, out)
	}
	c.Want(":0", "DBSIZE")
}

// TestImportSwitch: the follower has all writes, and the old server takes no more.
func TestImportSwitch(t *testing.T) {
	old, next := redisWithPort(t), redisWithPort(t)
	r, c := old.Client(), next.Client()
	host, port, _ := net.SplitHostPort(old.Addr)
	switching := func(code int, want string) {
		t.Helper()
		cmd := kit.Command(t, kit.Binary, "import", "--switch", old.Addr, "--to", next.Addr)
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), want) {
			t.Fatalf("exit code %d\n%s", got, out)
		}
	}
	switching(1, "does not follow a source")
	third := redisWithPort(t)
	otherHost, otherPort, _ := net.SplitHostPort(third.Addr)
	c.Want("+OK", "REPLICAOF", otherHost, otherPort)
	untilLinked(c)
	switching(1, "does not follow "+old.Addr)
	r.Want("+OK", "CONFIG", "SET", "min-replicas-max-lag", "0")
	c.Want("+OK", "REPLICAOF", host, port)
	untilLinked(c)
	ended, writer := make(chan int), old.Client()
	go func() {
		n := 0
		for writer.Do("INCR", "count").Err() == nil {
			n++
		}
		ended <- n
	}()
	untilReply(r, ":1", "EXISTS", "count")
	switching(0, "has taken over")
	c.Want(fmt.Sprintf("%q", fmt.Sprint(<-ended)), "GET", "count")
	c.Want("+OK", "SET", "k", "v")
	if got := r.Do("SET", "k", "v").String(); !strings.HasPrefix(got, "-NOREPLICAS") {
		t.Error(got)
	}
}
