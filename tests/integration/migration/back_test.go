package migration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const (
	readOnlyReply = "-READONLY You can't write against a read only replica."
	fencedReply   = "-NOREPLICAS Not enough good replicas to write."
)

// runScript runs commands whose words are separated by blanks, and wants no error.
func runScript(c *kit.Client, lines ...string) {
	c.T.Helper()
	for _, line := range lines {
		if v := c.Do(strings.Fields(line)...); v.Err() != nil {
			c.T.Fatalf("%s: %s", line, v)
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
	eachSource(t, func(t *testing.T, old *kit.Process) {
		next := kit.StartTCP(t, kit.Binary, "--appendfsync", "no")
		r, c := old.Client(), next.Client()
		library := func(name string) string {
			return fmt.Sprintf("#!lua name=%s\nredis.register_function('which', function() return '%[1]s' end)", name)
		}
		r.Want(`"before"`, "FUNCTION", "LOAD", library("before"))
		c.Want(`"after"`, "FUNCTION", "LOAD", library("after"))
		const user = "ACL SETUSER mover on >secret ~* +@read +@connection +info +cluster +acl|users "
		runScript(c, user+"+handback +replicaof +function|list")
		runScript(r, user+"+restore +unlink +function +config +multi +exec +eval", "CONFIG SET appendfsync no",
			"RPUSH finished job", "SET text1 old EX 1000", "XGROUP CREATE orders gone 0 MKSTREAM", "SELECT 5", "SET deleted v", "SELECT 0",
			"CONFIG SET min-replicas-to-write 2147483647")
		fillRedis(c)
		_, stop := keepWriting(next)
		importing(t, 0, next, old, "--back", "--user", "mover", "--password", "secret", "--to-user", "mover", "--to-password", "secret")
		stop()
		importing(t, 0, old, next, "--verify")
		r.Want(`"after"`, "FCALL", "which", "0")
		r.Want("+OK", "SET", "newer", "v")

		next.Stop()
		next.Start()
		c = next.Client()
		c.Want(readOnlyReply, "SET", "k", "v")
		wantParts(t, string(c.Do("INFO", "replication").Text), "handed_back_to:"+old.Addr)
		wantParts(t, importing(t, 0, next, old, "--back"), "nothing was copied")
		r.Want(`"v"`, "GET", "newer")
		runScript(c, "REPLICAOF NO ONE", "SET k v")
	})
}

// TestBackWithLosses: losses are named before anything changes, and a failure leaves the roles of
// both servers as they were.
func TestBackWithLosses(t *testing.T) {
	t.Parallel()
	old, next := redisWithPort(t), kit.StartTCP(t, kit.Binary, "--databases", "32")
	r, c := old.Client(), next.Client()
	runScript(r, "SET stale v")
	wantParts(t, importing(t, 1, next, old, "--back"), "is empty")
	wantParts(t, importing(t, 1, old, next, "--back"), "is a streamd")
	runScript(r, "CONFIG SET min-replicas-to-write 2147483647")
	runScript(c, "XADD s 1 f v", "XADD s DELAY 1h * f later", "EXPIRE s 1000",
		"XGROUP CREATE s g 0 VISIBILITY 1h", "XREADGROUP GROUP g ann STREAMS s >",
		"XADD keyed 1 k a", "XADD keyed 2 k a", "XADD keyed 3 k b",
		"XGROUP CREATE keyed g 0 KEYFIELD k KEYPENDING 1", "XREADGROUP GROUP g ann STREAMS keyed >",
		"XPOLICY SET short MATCH short:* MAXLEN 2", "ACL SETUSER bob on >secret", "SELECT 20", "SET far v", "SELECT 0")
	wantParts(t, importing(t, 1, next, old, "--back"),
		`"s" in database 0: delayed entries (1)`, `VISIBILITY of group "g"`, "out of order (1)",
		"policy short", "user bob", "has no database 20", "--accept-skipped", "nothing was changed")
	r.Want(`*1["stale"]`, "KEYS", "*")

	runScript(r, "ACL SETUSER default -restore")
	wantParts(t, importing(t, 1, next, old, "--back", "--accept-skipped"), "RESTORE", "has not taken over")
	r.Want(fencedReply, "SET", "k", "v")
	c.Want("+OK", "SET", "k", "v")

	runScript(r, "ACL SETUSER default +restore -eval")
	wantParts(t, importing(t, 0, next, old, "--back", "--accept-skipped"), "left out 5: ",
		"pausing writes for about ", "has saved")
	r.Want(":3", "DBSIZE")
	r.Want(c.Do("PEXPIRETIME", "s").String(), "PEXPIRETIME", "s")
	r.Want(":1", "XACK", "s", "g", "1-0")
}

// TestHandback: no change escapes a handback, and its hold ends with its connection.
func TestHandback(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	mover, c := p.Client(), p.Client()
	mover.Want(`*1[""]`, "HANDBACK", "START")
	c.Want("-ERR another client is handing this server back", "HANDBACK", "START")
	for _, line := range []string{
		"XADD s 1 f v",
		"XGROUP CREATE s g 0",
		"XREADGROUP GROUP g ann STREAMS s >",
		"XREADGROUP GROUP g ann STREAMS s 0",
		"XCLAIM s g bob 0 1",
		"XAUTOCLAIM s g ann 0 0",
		"XACK s g 1",
		"XGROUP SETID s g 0",
		"XGROUP DESTROY s g",
		"XSETID s 5",
		"EXPIRE s 1000",
	} {
		runScript(c, line)
		mover.Want(":0", "HANDBACK", "COMMIT", "old:6379")
		mover.Want(`*2[:0, "s"]`, "HANDBACK", "CHANGES")
	}
	runScript(c, "MOVE s 1")
	wantParts(t, mover.Do("HANDBACK", "CHANGES").String(), `:0, "s"`, `:1, "s"`)
	runScript(c, "SWAPDB 0 1")
	if v := mover.Do("HANDBACK", "CHANGES"); !v.IsNull() {
		t.Errorf("after SWAPDB: %s", v)
	}
	reader := p.Client()
	reader.Send("XREAD", "BLOCK", "0", "STREAMS", "quiet", "$")
	kit.Until(t, "the reader waits", func() bool { return c.Number("clients", "blocked_clients") == 1 })
	for _, commits := range []bool{false, true} {
		untilReply(mover, `*1[""]`, "HANDBACK", "START")
		runScript(mover, "SET brief v PX 50", "HANDBACK HOLD 3600000", "HANDBACK CHANGES")
		c.Send("INCR", "n")
		untilReply(mover, ":0", "EXISTS", "brief")
		mover.Want("*0[]", "HANDBACK", "CHANGES")
		want := ":1"
		if commits {
			want = readOnlyReply
			mover.Want(":1", "HANDBACK", "COMMIT", "old:6379")
		}
		_ = mover.Conn.Close()
		if got := c.Read().String(); got != want {
			t.Errorf("the held write: %s, want %s", got, want)
		}
		mover = p.Client()
	}
	wantParts(t, reader.Read().String(), "-UNBLOCKED")
}

// TestBackFromCluster: all shards arrive, and refuse writes under any leader.
func TestBackFromCluster(t *testing.T) {
	suite.Long(t, "it waits ten seconds for the leaders to spread")
	t.Parallel()
	old, c := redisWithPort(t), kit.StartNodes(t, kit.PlainBinary, "--cluster-shards", "3", "--cluster-forward", "yes")
	c.Spread(3)
	w := c.Nodes[0].Client()
	keys := []string{"a", "b", "c"} // one in each shard
	for _, key := range keys {
		untilReply(w, "+OK", "SET", key, "v")
	}
	kit.Until(t, "the command succeeds between changes of leaders", func() bool {
		out, err := kit.Command(t, kit.Binary, "import", c.Nodes[1].Addr, "--to", old.Addr, "--back").CombinedOutput()
		t.Logf("%s", out)
		return err == nil
	})
	old.Client().Want(":3", "DBSIZE")
	c.Nodes[2].Stop()
	for _, key := range keys {
		untilReply(w, `"v"`, "GET", key)
		untilReply(w, readOnlyReply, "SET", key, "w")
	}
	other := c.Nodes[1].Client()
	kit.Until(t, "all shards accept writes again", func() bool {
		w.Do("REPLICAOF", "NO", "ONE")
		other.Do("REPLICAOF", "NO", "ONE")
		return !slices.ContainsFunc(keys, func(key string) bool { return w.Do("SET", key, "w").Err() != nil })
	})
}
