package migration

import (
	"net"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// doEach sends commands, whose words are separated by spaces. None may be refused.
func doEach(c *kit.Client, lines ...string) {
	c.T.Helper()
	for _, line := range lines {
		if err := c.Do(strings.Fields(line)...).Err(); err != nil {
			c.T.Fatalf("%s: %v", line, err)
		}
	}
}

func outputHas(t *testing.T, out string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("no %s in\n%s", part, out)
		}
	}
}

// TestCopyAgain: a second copy deletes what the source no longer has, and nothing else.
func TestCopyAgain(t *testing.T) {
	t.Parallel()
	old, other, to := redisWithPort(t), redisWithPort(t), kit.StartTCP(t, kit.PlainBinary)
	doEach(other.Client(), "SET merged v")
	for _, way := range []string{"--scan", "--scan=false"} {
		r := old.Client()
		fillRedis(r)
		doEach(to.Client(), "FLUSHALL", "SET own v")
		importing(t, 0, old, to, way)
		doEach(to.Client(), "SAVE")
		importing(t, 0, other, to, way)
		to.Restart()
		c := to.Client()
		doEach(c, "APPEND text1 more", "EXPIRE text2 1000")
		doEach(r, "FLUSHALL")
		outputHas(t, importing(t, 1, old, to, way), "left out 2", `"text1" in database 0`, "changed on the target")
		c.Want(":4", "EXISTS", "own", "merged", "text1", "text2")
		c.Want(":4", "DBSIZE")
		doEach(c, "SET text3 xxx") // as it once was copied
		importing(t, 0, old, to, way, "--accept-skipped")
		c.Want(":5", "DBSIZE")
		doEach(c, "SELECT 3")
		c.Want(":0", "DBSIZE")
	}
}

// TestCopyWithGaps: a database that the target lacks makes each way fail.
func TestCopyWithGaps(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), kit.StartTCP(t, kit.PlainBinary, "--databases", "2")
	r, c := old.Client(), to.Client()
	doEach(r, "XADD s 1 f v", "XADD s 2 f v", "SELECT 5", "SET far v")
	const name = `left out 1: "far" in database 5`
	outputHas(t, importing(t, 1, old, to), name, "--databases 6")
	outputHas(t, importing(t, 1, old, to, "--scan"), name)
	outputHas(t, importing(t, 0, old, to, "--verify", "--accept-skipped"), name)
	doEach(c, "FLUSHALL")
	c.Want("+OK", old.ReplicaOf()...)
	untilLinked(c)
	outputHas(t, string(c.Do("INFO", "replication").Text), "import_skipped:1\r", "import_skipped_unusable:0", `item0:"far" in database 5`)
}

// TestCopyUnderPolicies: a copy is not complete if a policy of the target removes its entries.
func TestCopyUnderPolicies(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), kit.StartTCP(t, kit.PlainBinary)
	doEach(old.Client(), "SET k v", "XADD short 1 f v", "SELECT 2", "XADD long 1 f v", "XADD long 2 f v")
	doEach(to.Client(), "XPOLICY SET p MATCH * MAXLEN 1")
	for _, way := range []string{"--scan", "--scan=false"} {
		outputHas(t, importing(t, 1, old, to, way), "a policy", `left out 1: "long" in database 2`)
	}
}

// TestCopyWhileFollowing: policies wait for the switch, also through a restart, and --verify
// ignores the changes that Redis keeps from its replicas.
func TestCopyWhileFollowing(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), kit.StartTCP(t, kit.PlainBinary)
	r, c := old.Client(), to.Client()
	doEach(c, "XPOLICY SET p MATCH full MAXLEN 2 OVERFLOW REJECT", "XPOLICY SET q MATCH done DELETEACKED yes")
	c.Want("+OK", old.ReplicaOf()...)
	doEach(r, "XGROUP CREATE done g 0 MKSTREAM")
	kit.CaughtUp(t, r, c)
	doEach(c, "SAVE")
	doEach(r, "XADD full 1 f v", "XADD full 2 f v", "XADD full 3 f v", "XADD done 1 f v", "XADD done 2 f v",
		"XREADGROUP GROUP g ann STREAMS done >", "XACK done g 1",
		"XREADGROUP GROUP g ann STREAMS done 0", "XAUTOCLAIM done g bob 9999999 0",
		"XREADGROUP GROUP g eve STREAMS done >")
	kit.CaughtUp(t, r, c)
	to.Restart()
	c = to.Client()
	importing(t, 0, old, to, "--verify")
	outputHas(t, c.Do("XPOLICY", "LIST").String(), "full", "done")
	doEach(c, "REPLICAOF NO ONE")
	untilReply(c, ":1", "XLEN", "done")
	c.Want(":3", "XLEN", "full")
	if c.Do("XADD", "full", "*", "f", "v").Err() == nil {
		t.Error("the policy has no effect after the switch")
	}
}

// TestCopyFromStreamd: all that Redis's format cannot hold arrives, and is compared.
func TestCopyFromStreamd(t *testing.T) {
	t.Parallel()
	old, to := kit.StartTCP(t, kit.PlainBinary), kit.StartTCP(t, kit.PlainBinary)
	r := old.Client()
	doEach(r, "XPOLICY SET p MATCH jobs VISIBILITY 1h", "XPOLICY SET q MATCH x GROUP g* MAXDELIVER 3", "XADD late DELAY 1d UNIQUE u * f v",
		"XSCHEDULE SET cron daily EVERY 300d * f v", "XADD limited TTL 1d * f v", "XCFGSET limited MAXLEN 5", "XADD jobs 1 f v",
		"XGROUP CREATE jobs g 0 MAXDELIVER 4", "XREADGROUP GROUP g ann STREAMS jobs >",
		"XADD sums 1 f 1", "XTOTAL SET sums n WINDOW 1h", "SET k v")
	importing(t, 0, old, to, "--scan")
	importing(t, 0, old, to, "--verify")
	c := to.Client()
	c.Want(r.Do("DEBUG", "DIGEST").String(), "DEBUG", "DIGEST")
	doEach(r, "XPOLICY DEL q", "XADD late DELAY 2d * f v", "XSCHEDULE DEL cron daily", "XCFGSET limited MAXLEN 6",
		"XGROUP CFGSET jobs g MAXDELIVER 5", "XTOTAL DEL sums n")
	outputHas(t, importing(t, 4, old, to, "--verify"), `"q" is extra`, "other delayed entries", "other schedules", "other options\n",
		"other options of groups", "other totals")
	importing(t, 0, old, to, "--scan")
	c.Want(r.Do("DEBUG", "DIGEST").String(), "DEBUG", "DIGEST")
	to.Restart()
	to.Client().Want(r.Do("XDELAYED", "late").String(), "XDELAYED", "late")
	doEach(r, "ACL SETUSER default -ximport")
	outputHas(t, importing(t, 1, old, to, "--scan"), "its options need XIMPORT", "left out 3")
	doEach(to.Client(), "FLUSHALL")
	doEach(r, "FLUSHALL", "XADD brief * f v", "XADD brief TTL 1d * f v", "XPOLICY SET q MATCH ruled TTL 1d", "XADD ruled * f v")
	outputHas(t, importing(t, 1, old, to, "--scan"), "its deadlines of entries need XIMPORT", `left out 1: "brief"`)
}

// TestCopyDuringResharding: a key is found on a node that is getting its first slot.
func TestCopyDuringResharding(t *testing.T) {
	suite.Long(t, "it starts a Redis Cluster")
	t.Parallel()
	var nodes [2]*kit.Process
	var port, bus string
	for i := range nodes {
		nodes[i] = kit.StartSource(t, kit.Tool(t, "redis-server"))
		_, port, _ = net.SplitHostPort(nodes[i].Addr)
		_, bus, _ = net.SplitHostPort(kit.FreeAddr(t))
		nodes[i].Restart("--cluster-enabled", "yes", "--cluster-port", bus)
	}
	a, b, to := nodes[0].Client(), nodes[1].Client(), kit.StartTCP(t, kit.PlainBinary)
	doEach(a, "CLUSTER ADDSLOTSRANGE 0 16383", "CLUSTER MEET 127.0.0.1 "+port+" "+bus)
	untilReply(a, "+OK", "SET", "{k}stays", "v")
	slot := string(a.Do("CLUSTER", "KEYSLOT", "k").Text)
	doEach(a, "SET k v EX 1000")
	untilReply(b, "+OK", "CLUSTER", "SETSLOT", slot, "IMPORTING", string(a.Do("CLUSTER", "MYID").Text))
	untilReply(a, "+OK", "CLUSTER", "SETSLOT", slot, "MIGRATING", string(b.Do("CLUSTER", "MYID").Text))
	untilReply(a, "+OK", "MIGRATE", "127.0.0.1", port, "k", "0", "60000")
	importing(t, 0, nodes[0], to, "--scan")
	to.Client().Want(":2", "EXISTS", "k", "{k}stays")
	outputHas(t, importing(t, 0, nodes[0], to, "--verify"), "2 keys compared")
}

// scansTwice copies into a cluster through one node, and deletes the copies through another.
func scansTwice(t *testing.T, first, second *kit.Process) {
	t.Helper()
	old := kit.StartTCP(t, kit.PlainBinary)
	doEach(old.Client(), "XPOLICY SET p MATCH late MAXLEN 5", "MSET {a}x 1 {b}x 2 {c}x 3", "XADD late DELAY 1d * f v")
	outputHas(t, importing(t, 0, old, first, "--scan"), "pass 1: 4 keys")
	doEach(old.Client(), "FLUSHALL")
	outputHas(t, importing(t, 0, old, second, "--scan"), "pass 1: 4 keys")
}
