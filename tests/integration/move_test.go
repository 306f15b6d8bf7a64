package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestBackInParts: each run brings its keys, and spares those that the Redis has taken over.
func TestBackInParts(t *testing.T) {
	t.Parallel()
	old, next := redisWithPort(t), startTCP(t, plainBinary)
	r, c := old.client(), next.client()
	back := func(code int, says string, flags ...string) {
		t.Helper()
		importSays(t, code, append([]string{next.addr, "--to", old.addr, "--back"}, flags...), says)
	}
	r.script("SET b:stale v", "CONFIG SET min-replicas-to-write 2147483647")
	c.script("MSET a:1 v a:2 v b:1 v c:1 v", "SELECT 1", "RPUSH queue job", "SELECT 2", "SET last v")
	back(1, "too long", "--match", strings.Repeat("a", 300))
	back(0, "not chosen", "--match", "a:*")
	r.script("MSET a:1 newer a:3 newer", "DEL a:2")
	back(0, "has taken over:", "--match", "[ab]:*")
	r.want(":1", "EXISTS", "b:1")
	r.want(":0", "EXISTS", "b:stale", "c:1")
	next.restart()
	back(0, "has taken over:", "--db", "0")
	back(1, "another database", "--db", "1:0")
	back(1, "another database", "--db", "0:5")
	back(0, "has taken over:", "--db", "1")
	r.script("SELECT 1")
	r.want(`"job"`, "LPOP", "queue")
	back(0, "nothing was copied", "--db", "1")
	back(0, "has taken over:")
	r.want(":0", "DBSIZE")
	r.script("SELECT 2")
	r.want(`"v"`, "GET", "last")
	r.script("SELECT 0")
	r.want(`*3["newer", "newer", "v"]`, "MGET", "a:1", "a:3", "c:1")
	r.want(":0", "EXISTS", "a:2")
	c = next.client()
	c.want(readOnlyReply, "SET", "k", "v")
	wantParts(t, string(c.do("INFO", "replication").Text), "handed_back_to:"+old.addr+"\r")
}

// TestBackSaves: a Redis without AOF takes over only once the copy would survive its crash.
func TestBackSaves(t *testing.T) {
	t.Parallel()
	old, next := startFromFile(t, tool(t, "redis-server"), `save ""`), startTCP(t, plainBinary)
	r, c := old.client(), next.client()
	r.script("SET finished v", "CONFIG SET min-replicas-to-write 2147483647", "CONFIG REWRITE")
	c.script("SET job v")
	back, dump := []string{next.addr, "--to", old.addr, "--back"}, filepath.Join(old.dir, "dump.rdb")
	if err := os.Mkdir(dump, 0o700); err != nil { // makes each save fail
		t.Fatal(err)
	}
	for _, permission := range []string{"-bgsave", "+bgsave"} {
		r.script("ACL SETUSER default " + permission)
		importSays(t, 1, back, "BGSAVE", "has not taken over")
		r.want(fencedReply, "SET", "k", "v")
		c.script("APPEND job v")
	}
	if err := os.Remove(dump); err != nil {
		t.Fatal(err)
	}
	r.script("CONFIG SET rdb-key-save-delay 100000", "BGSAVE") // this one lacks the last write
	importSays(t, 0, back)
	old.restart()
	r = old.client()
	r.until(`"vvv"`, "GET", "job")
	r.want(":1", "SETNX", "finished", "v")
}

// TestCopyFromStaleReplica: a replica without a link proves nothing about its master.
func TestCopyFromStaleReplica(t *testing.T) {
	t.Parallel()
	old, replica, next := redisWithPort(t), redisWithPort(t), startTCP(t, plainBinary)
	old.client().script("SET k v", "CONFIG SET repl-diskless-sync no")
	replica.client().want("+OK", old.replicaof()...)
	replica.client().untilLinked()
	with := func(flag string) []string { return []string{replica.addr, "--to", next.addr, flag} }
	if out := importSays(t, 0, with("--scan")); strings.Contains(out, "warning") {
		t.Error(out)
	}
	importSays(t, 0, with("--verify"), "none differs")
	old.client().script("ACL SETUSER default -psync -sync", "CLIENT KILL TYPE replica", "SET missed v")
	r := replica.client()
	until(t, "the link is down", func() bool { return strings.Contains(r.do("INFO").String(), "master_link_status:down") })
	importSays(t, 0, with("--scan"), "warning: ", "no link to its master "+old.addr)
	importSays(t, 1, with("--verify"), "no link to its master "+old.addr)
}

// wantUnannounced starts a Sentinel of old, which must reach next and hide it from clients.
func wantUnannounced(t *testing.T, old, next *process) {
	t.Helper()
	at := func(p *process) string { return strings.Join(p.replicaof()[1:], " ") }
	sentinel := startFromFile(t, tool(t, "redis-server"), "sentinel monitor jobs "+at(old)+" 2\nsentinel known-replica jobs "+at(next), "--sentinel")
	defer sentinel.kill()
	sentinel.client().until("*0[]", "SENTINEL", "REPLICAS", "jobs")
}

// TestMoveTwice goes to streamd, back, and to streamd again, by the advice of each step.
func TestMoveTwice(t *testing.T) {
	suite.Long(t, "it waits for two snapshots and two Sentinels")
	t.Parallel()
	old, next := redisWithPort(t), startTCP(t, plainBinary)
	r, c := old.client(), next.client()
	r.script("SET k first", "CONFIG SET notify-keyspace-events Ex proto-max-bulk-len 1gb repl-diskless-sync no")
	settings := []string{"notify-keyspace-events xE", "proto-max-bulk-len 1073741824"}
	importSays(t, 0, []string{"--check", old.addr}, settings...)
	followBy(t, old, next)
	c.untilLinked()
	wantUnannounced(t, old, next)
	switchOver := []string{"--switch", old.addr, "--to", next.addr}
	importSays(t, 0, switchOver, settings...)
	importSays(t, 0, []string{next.addr, "--to", old.addr, "--back"})
	wantUnannounced(t, old, next)

	r.script("SET k second")
	const advice = "REPLICAOF NO ONE and FLUSHALL"
	importSays(t, 1, []string{old.addr, "--to", next.addr, "--follow"}, advice)
	wantParts(t, c.do(old.replicaof()...).String(), advice)
	c.script(strings.Split(advice, " and ")...)
	c.script("CONFIG SET notify-keyspace-events KEA proto-max-bulk-len 2gb")
	followBy(t, old, next)
	c.untilLinked()
	if out := importSays(t, 0, switchOver); strings.Contains(out, "depend on") {
		t.Error(out)
	}
	c.want(`"second"`, "GETDEL", "k")
}

// TestMoveIntoClusterUnderSentinel: no node is announced, and each node's settings count.
func TestMoveIntoClusterUnderSentinel(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	old, c := redisWithPort(t), startNodes(t, plainBinary, "--cluster-forward", "yes")
	c.nodes[0].client().until(":0", "DEL", "k")
	old.client().script("MSET a v b v", "CONFIG SET notify-keyspace-events Ex repl-diskless-sync no")
	followBy(t, old, c.nodes[0])
	c.nodes[0].client().until(`"v"`, "GET", "a")
	var addrs []string
	for _, node := range c.nodes {
		wantUnannounced(t, old, node)
		addrs = append(addrs, node.addr)
	}
	importSays(t, 0, []string{"--switch", old.addr, "--to", addrs[0]}, addrs...)
	for _, key := range []string{"a", "b"} {
		c.nodes[0].client().do("MSET", "a", "w", "b", "w") // refused the second time
		importSays(t, 0, []string{addrs[0], "--to", old.addr, "--back", "--match", key})
		old.client().want(`"w"`, "GET", key)
	}
	for _, node := range c.nodes {
		wantUnannounced(t, old, node)
	}
}

// TestCopyWithExpiringFields: expiry is no change on the target, but a write to such a field is.
func TestCopyWithExpiringFields(t *testing.T) {
	suite.Long(t, "it waits for fields to expire")
	t.Parallel()
	eachSource(t, func(t *testing.T, old *process) {
		ways := []string{"--scan", "--scan=false"}
		if old.client().do("HTTL", "k", "FIELDS", "1", "f").Err() != nil { // before Redis 7.4
			old, ways = startTCP(t, plainBinary), ways[:1]
		}
		for _, way := range ways {
			next := startTCP(t, plainBinary)
			r, c, args := old.client(), next.client(), []string{old.addr, "--to", next.addr, way}
			for _, key := range []string{"one", "two", "written"} {
				r.script("HSET "+key+" brief v long v lasting v", "HPEXPIRE "+key+" 1500 FIELDS 1 brief")
			}
			r.script("HEXPIRE two 1000 FIELDS 1 long", "HEXPIRE written 1000 FIELDS 1 long")
			importSays(t, 0, args)
			c.until(":2", "HLEN", "written")
			c.script("HSETEX written KEEPTTL FIELDS 1 long other")
			r.script("FLUSHALL")
			importSays(t, 1, args, `left out 1: "written"`)
			c.want(`*1["written"]`, "KEYS", "*")
		}
	})
}
