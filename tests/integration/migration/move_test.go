package migration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestBackInParts: each run brings its keys, and spares those that the Redis has taken over.
func TestBackInParts(t *testing.T) {
	t.Parallel()
	old, next := redisWithPort(t), kit.StartTCP(t, kit.PlainBinary)
	r, c := old.Client(), next.Client()
	back := func(code int, says string, flags ...string) {
		t.Helper()
		importSays(t, code, append([]string{next.Addr, "--to", old.Addr, "--back"}, flags...), says)
	}
	runScript(r, "SET b:stale v", "CONFIG SET min-replicas-to-write 2147483647")
	runScript(c, "MSET a:1 v a:2 v b:1 v c:1 v", "SELECT 1", "RPUSH queue job", "SELECT 2", "SET last v")
	back(1, "too long", "--match", strings.Repeat("a", 300))
	back(0, "not chosen", "--match", "a:*")
	runScript(r, "MSET a:1 newer a:3 newer", "DEL a:2")
	back(0, "has taken over:", "--match", "[ab]:*")
	r.Want(":1", "EXISTS", "b:1")
	r.Want(":0", "EXISTS", "b:stale", "c:1")
	next.Restart()
	back(0, "has taken over:", "--db", "0")
	back(1, "another source or target database", "--db", "1:0")
	back(1, "another source or target database", "--db", "0:5")
	back(0, "has taken over:", "--db", "1")
	runScript(r, "SELECT 1")
	r.Want(`"job"`, "LPOP", "queue")
	back(0, "nothing was copied", "--db", "1")
	back(0, "has taken over:")
	r.Want(":0", "DBSIZE")
	runScript(r, "SELECT 2")
	r.Want(`"v"`, "GET", "last")
	runScript(r, "SELECT 0")
	r.Want(`*3["newer", "newer", "v"]`, "MGET", "a:1", "a:3", "c:1")
	r.Want(":0", "EXISTS", "a:2")
	c = next.Client()
	c.Want(readOnlyReply, "SET", "k", "v")
	wantParts(t, string(c.Do("INFO", "replication").Text), "handed_back_to:"+old.Addr+"\r")
}

// TestBackSaves: a Redis without AOF takes over only once the copy would survive its crash.
func TestBackSaves(t *testing.T) {
	t.Parallel()
	old, next := kit.StartFromFile(t, kit.Tool(t, "redis-server"), `save ""`), kit.StartTCP(t, kit.PlainBinary)
	r, c := old.Client(), next.Client()
	runScript(r, "SET finished v", "CONFIG SET min-replicas-to-write 2147483647", "CONFIG REWRITE")
	runScript(c, "SET job v")
	back, dump := []string{next.Addr, "--to", old.Addr, "--back"}, filepath.Join(old.Dir, "dump.rdb")
	if err := os.Mkdir(dump, 0o700); err != nil { // makes each save fail
		t.Fatal(err)
	}
	for range 2 {
		importSays(t, 1, back, "BGSAVE", "has not taken over")
		r.Want(fencedReply, "SET", "k", "v")
		runScript(c, "APPEND job v")
	}
	if err := os.Remove(dump); err != nil {
		t.Fatal(err)
	}
	runScript(r, "CONFIG SET rdb-key-save-delay 100000", "BGSAVE") // this one lacks the last write
	importSays(t, 0, back)
	old.Restart()
	r = old.Client()
	untilReply(r, `"vvv"`, "GET", "job")
	r.Want(":1", "SETNX", "finished", "v")
}

// TestCopyFromStaleReplica: a replica without a link proves nothing about its master.
func TestCopyFromStaleReplica(t *testing.T) {
	t.Parallel()
	old, replica, next := redisWithPort(t), redisWithPort(t), kit.StartTCP(t, kit.PlainBinary)
	runScript(old.Client(), "SET k v", "CONFIG SET repl-diskless-sync no")
	replica.Client().Want("+OK", old.ReplicaOf()...)
	untilLinked(replica.Client())
	with := func(flag string) []string { return []string{replica.Addr, "--to", next.Addr, flag} }
	if out := importSays(t, 0, with("--scan")); strings.Contains(out, "warning") {
		t.Error(out)
	}
	importSays(t, 0, with("--verify"), "none differs")
	runScript(old.Client(), "ACL SETUSER default -psync -sync", "CLIENT KILL TYPE replica", "SET missed v")
	r := replica.Client()
	kit.Until(t, "the link is down", func() bool { return strings.Contains(r.Do("INFO").String(), "master_link_status:down") })
	importSays(t, 0, with("--scan"), "warning: ", "no link to its master "+old.Addr)
	importSays(t, 1, with("--verify"), "no link to its master "+old.Addr)
}

// wantUnannounced starts a Sentinel of old, which must reach next and hide it from clients.
func wantUnannounced(t *testing.T, old, next *kit.Process) {
	t.Helper()
	at := func(p *kit.Process) string { return strings.Join(p.ReplicaOf()[1:], " ") }
	sentinel := kit.StartFromFile(t, kit.Tool(t, "redis-server"),
		"sentinel monitor jobs "+at(old)+" 2\nsentinel known-replica jobs "+at(next), "--sentinel")
	defer sentinel.Kill()
	untilReply(sentinel.Client(), "*0[]", "SENTINEL", "REPLICAS", "jobs")
}

// TestMoveTwice goes to streamd, back, and to streamd again, by the advice of each step.
func TestMoveTwice(t *testing.T) {
	suite.Long(t, "it waits for two snapshots and two Sentinels")
	t.Parallel()
	old, next := redisWithPort(t), kit.StartTCP(t, kit.PlainBinary)
	r, c := old.Client(), next.Client()
	runScript(r, "SET k first", "CONFIG SET notify-keyspace-events Ex proto-max-bulk-len 1gb repl-diskless-sync no")
	settings := []string{"notify-keyspace-events xE", "proto-max-bulk-len 1073741824"}
	importSays(t, 0, []string{"--check", old.Addr}, settings...)
	followBy(t, old, next)
	untilLinked(c)
	wantUnannounced(t, old, next)
	switchOver := []string{"--switch", old.Addr, "--to", next.Addr}
	importSays(t, 0, switchOver, settings...)
	importSays(t, 0, []string{next.Addr, "--to", old.Addr, "--back"})
	wantUnannounced(t, old, next)

	runScript(r, "SET k second")
	const advice = "REPLICAOF NO ONE and FLUSHALL"
	importSays(t, 1, []string{old.Addr, "--to", next.Addr, "--follow"}, advice)
	wantParts(t, c.Do(old.ReplicaOf()...).String(), advice)
	runScript(c, strings.Split(advice, " and ")...)
	runScript(c, "CONFIG SET notify-keyspace-events KEA proto-max-bulk-len 2gb")
	followBy(t, old, next)
	untilLinked(c)
	if out := importSays(t, 0, switchOver); strings.Contains(out, "depend on") {
		t.Error(out)
	}
	c.Want(`"second"`, "GETDEL", "k")
}

// TestMoveIntoClusterUnderSentinel: no node is announced, and each node's settings count.
func TestMoveIntoClusterUnderSentinel(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	old, c := redisWithPort(t), kit.StartNodes(t, kit.PlainBinary, "--cluster-forward", "yes")
	c.Replicated(1)
	untilReply(c.Nodes[0].Client(), ":0", "DEL", "k")
	runScript(old.Client(), "MSET a v b v", "CONFIG SET notify-keyspace-events Ex repl-diskless-sync no")
	followBy(t, old, c.Nodes[0])
	untilReply(c.Nodes[0].Client(), `"v"`, "GET", "a")
	var addrs []string
	for _, node := range c.Nodes {
		wantUnannounced(t, old, node)
		addrs = append(addrs, node.Addr)
	}
	importSays(t, 0, []string{"--switch", old.Addr, "--to", addrs[0]}, addrs...)
	for _, key := range []string{"a", "b"} {
		c.Nodes[0].Client().Do("MSET", "a", "w", "b", "w") // refused the second time
		importSays(t, 0, []string{addrs[0], "--to", old.Addr, "--back", "--match", key})
		old.Client().Want(`"w"`, "GET", key)
	}
	for _, node := range c.Nodes {
		wantUnannounced(t, old, node)
	}
}

// TestCopyWithExpiringFields: expiry is no change on the target, but a write to such a field is.
func TestCopyWithExpiringFields(t *testing.T) {
	suite.Long(t, "it waits for fields to expire")
	t.Parallel()
	eachSource(t, func(t *testing.T, old *kit.Process) {
		ways := []string{"--scan", "--scan=false"}
		if old.Client().Do("HTTL", "k", "FIELDS", "1", "f").Err() != nil { // before Redis 7.4
			old, ways = kit.StartTCP(t, kit.PlainBinary), ways[:1]
		}
		for _, way := range ways {
			next := kit.StartTCP(t, kit.PlainBinary)
			r, c, args := old.Client(), next.Client(), []string{old.Addr, "--to", next.Addr, way}
			for _, key := range []string{"one", "two", "written"} {
				runScript(r, "HSET "+key+" brief v long v lasting v", "HPEXPIRE "+key+" 1500 FIELDS 1 brief")
			}
			runScript(r, "HEXPIRE two 1000 FIELDS 1 long", "HEXPIRE written 1000 FIELDS 1 long")
			importSays(t, 0, args)
			untilReply(c, ":2", "HLEN", "written")
			runScript(c, "HSETEX written KEEPTTL FIELDS 1 long other")
			runScript(r, "FLUSHALL")
			importSays(t, 1, args, `left out 1: "written"`)
			c.Want(`*1["written"]`, "KEYS", "*")
		}
	})
}
