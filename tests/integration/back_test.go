package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

const (
	readOnlyReply = "-READONLY You can't write against a read only replica."
	fencedReply   = "-NOREPLICAS Not enough good replicas to write."
)

// script runs commands whose words are separated by blanks, and wants no error.
func (c *client) script(lines ...string) {
	c.t.Helper()
	for _, line := range lines {
		if v := c.do(strings.Fields(line)...); v.Err() != nil {
			c.t.Fatalf("%s: %s", line, v)
		}
	}
}

func wantParts(t *testing.T, out string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("no %q in\n%s", part, out)
		}
	}
}

// TestBack: a fenced Redis becomes equal while clients write, with the permissions of the manual.
func TestBack(t *testing.T) {
	t.Parallel()
	eachSource(t, func(t *testing.T, old *process) {
		next := startTCP(t, binary, "--appendfsync", "no")
		r, c := old.client(), next.client()
		library := func(name string) string {
			return fmt.Sprintf("#!lua name=%s\nredis.register_function('which', function() return '%[1]s' end)", name)
		}
		r.want(`"before"`, "FUNCTION", "LOAD", library("before"))
		c.want(`"after"`, "FUNCTION", "LOAD", library("after"))
		const user = "ACL SETUSER mover on >secret ~* +@read +@connection +info +cluster +acl|users "
		c.script(user + "+handback +replicaof +function|list")
		r.script(user+"+restore +unlink +function +config +multi +exec +eval", "CONFIG SET appendfsync no",
			"RPUSH finished job", "SET text1 old EX 1000", "XGROUP CREATE orders gone 0 MKSTREAM", "SELECT 5", "SET deleted v", "SELECT 0",
			"CONFIG SET min-replicas-to-write 2147483647")
		fillRedis(c)
		_, stop := keepWriting(next)
		importing(t, 0, next, old, "--back", "--user", "mover", "--password", "secret", "--to-user", "mover", "--to-password", "secret")
		stop()
		importing(t, 0, old, next, "--verify")
		r.want(`"after"`, "FCALL", "which", "0")
		r.want("+OK", "SET", "newer", "v")

		next.stop()
		next.start()
		c = next.client()
		c.want(readOnlyReply, "SET", "k", "v")
		wantParts(t, string(c.do("INFO", "replication").Text), "handed_back_to:"+old.addr)
		wantParts(t, importing(t, 0, next, old, "--back"), "nothing was copied")
		r.want(`"v"`, "GET", "newer")
		c.script("REPLICAOF NO ONE", "SET k v")
	})
}

// TestBackWithLosses: losses are named before anything changes, and a failure leaves the roles of
// both servers as they were.
func TestBackWithLosses(t *testing.T) {
	t.Parallel()
	old, next := redisWithPort(t), startTCP(t, binary, "--databases", "32")
	r, c := old.client(), next.client()
	r.script("SET stale v")
	wantParts(t, importing(t, 1, next, old, "--back"), "is empty")
	wantParts(t, importing(t, 1, old, next, "--back"), "is a streamd")
	r.script("CONFIG SET min-replicas-to-write 2147483647")
	c.script("XADD s 1 f v", "XADD s DELAY 1h * f later", "EXPIRE s 1000", "XGROUP CREATE s g 0 VISIBILITY 1h", "XREADGROUP GROUP g ann STREAMS s >",
		"XADD keyed 1 k a", "XADD keyed 2 k a", "XADD keyed 3 k b", "XGROUP CREATE keyed g 0 KEYFIELD k KEYPENDING 1", "XREADGROUP GROUP g ann STREAMS keyed >",
		"XPOLICY SET short MATCH short:* MAXLEN 2", "ACL SETUSER bob on >secret", "SELECT 20", "SET far v", "SELECT 0")
	wantParts(t, importing(t, 1, next, old, "--back"), `"s" in database 0: delayed entries (1)`, `VISIBILITY of group "g"`, "out of order (1)",
		"policy short", "user bob", "has no database 20", "--accept-skipped", "nothing was changed")
	r.want(`*1["stale"]`, "KEYS", "*")

	r.script("ACL SETUSER default -restore")
	wantParts(t, importing(t, 1, next, old, "--back", "--accept-skipped"), "RESTORE", "has not taken over")
	r.want(fencedReply, "SET", "k", "v")
	c.want("+OK", "SET", "k", "v")

	r.script("ACL SETUSER default +restore -eval")
	wantParts(t, importing(t, 0, next, old, "--back", "--accept-skipped"), "left out 5: ")
	r.want(":3", "DBSIZE")
	r.want(c.do("PEXPIRETIME", "s").String(), "PEXPIRETIME", "s")
	r.want(":1", "XACK", "s", "g", "1-0")
}

// TestHandback: no change escapes a handback, and its hold ends with its connection.
func TestHandback(t *testing.T) {
	t.Parallel()
	p := startStreamd(t, binary)
	mover, c := p.client(), p.client()
	mover.want(`*1[""]`, "HANDBACK", "START")
	c.want("-ERR another client is handing this server back", "HANDBACK", "START")
	for _, line := range []string{
		"XADD s 1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g ann STREAMS s >", "XREADGROUP GROUP g ann STREAMS s 0",
		"XCLAIM s g bob 0 1", "XAUTOCLAIM s g ann 0 0", "XACK s g 1", "XGROUP SETID s g 0", "XGROUP DESTROY s g", "XSETID s 5", "EXPIRE s 1000",
	} {
		c.script(line)
		mover.want(":0", "HANDBACK", "COMMIT", "old:6379")
		mover.want(`*2[:0, "s"]`, "HANDBACK", "CHANGES")
	}
	c.script("MOVE s 1")
	wantParts(t, mover.do("HANDBACK", "CHANGES").String(), `:0, "s"`, `:1, "s"`)
	c.script("SWAPDB 0 1")
	if v := mover.do("HANDBACK", "CHANGES"); !v.IsNull() {
		t.Errorf("after SWAPDB: %s", v)
	}
	reader := p.client()
	reader.send("XREAD", "BLOCK", "0", "STREAMS", "quiet", "$")
	until(t, "the reader waits", func() bool { return c.number("clients", "blocked_clients") == 1 })
	for _, commits := range []bool{false, true} {
		mover.until(`*1[""]`, "HANDBACK", "START")
		mover.script("SET brief v PX 50", "HANDBACK HOLD 3600000", "HANDBACK CHANGES")
		c.send("INCR", "n")
		mover.until(":0", "EXISTS", "brief")
		mover.want("*0[]", "HANDBACK", "CHANGES")
		want := ":1"
		if commits {
			want = readOnlyReply
			mover.want(":1", "HANDBACK", "COMMIT", "old:6379")
		}
		_ = mover.conn.Close()
		if got := c.read().String(); got != want {
			t.Errorf("the held write: %s, want %s", got, want)
		}
		mover = p.client()
	}
	wantParts(t, reader.read().String(), "-UNBLOCKED")
}

// TestBackFromCluster: all shards arrive, and refuse writes under any leader.
func TestBackFromCluster(t *testing.T) {
	suite.Long(t, "it waits ten seconds for the leaders to spread")
	t.Parallel()
	old, c := redisWithPort(t), startNodes(t, plainBinary, "--cluster-shards", "3", "--cluster-forward", "yes")
	c.spread(3)
	w := c.nodes[0].client()
	keys := []string{"a", "b", "c"} // one in each shard
	for _, key := range keys {
		w.until("+OK", "SET", key, "v")
	}
	until(t, "the command succeeds between changes of leaders", func() bool {
		out, err := command(t, binary, "import", c.nodes[1].addr, "--to", old.addr, "--back").CombinedOutput()
		t.Logf("%s", out)
		return err == nil
	})
	old.client().want(":3", "DBSIZE")
	c.nodes[2].stop()
	for _, key := range keys {
		w.until(`"v"`, "GET", key)
		w.until(readOnlyReply, "SET", key, "w")
	}
	other := c.nodes[1].client()
	until(t, "all shards accept writes again", func() bool {
		w.do("REPLICAOF", "NO", "ONE")
		other.do("REPLICAOF", "NO", "ONE")
		return !slices.ContainsFunc(keys, func(key string) bool { return w.do("SET", key, "w").Err() != nil })
	})
}
