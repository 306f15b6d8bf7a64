package integration

import (
	"net"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// each sends commands, whose words are separated by spaces. None may be refused.
func (c *client) each(lines ...string) {
	c.t.Helper()
	for _, line := range lines {
		if err := c.do(strings.Fields(line)...).Err(); err != nil {
			c.t.Fatalf("%s: %v", line, err)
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
	old, other, to := redisWithPort(t), redisWithPort(t), startTCP(t, plainBinary)
	other.client().each("SET merged v")
	for _, way := range []string{"--scan", "--scan=false"} {
		r := old.client()
		fillRedis(r)
		to.client().each("FLUSHALL", "SET own v")
		importing(t, 0, old, to, way)
		to.client().each("SAVE")
		importing(t, 0, other, to, way)
		to.restart()
		c := to.client()
		c.each("APPEND text1 more", "EXPIRE text2 1000")
		r.each("FLUSHALL")
		outputHas(t, importing(t, 1, old, to, way), "left out 2", `"text1" in database 0`, "changed on the target")
		c.want(":4", "EXISTS", "own", "merged", "text1", "text2")
		c.want(":4", "DBSIZE")
		c.each("SET text3 xxx") // as it once was copied
		importing(t, 0, old, to, way, "--accept-skipped")
		c.want(":5", "DBSIZE")
		c.each("SELECT 3")
		c.want(":0", "DBSIZE")
	}
}

// TestCopyWithGaps: a database that the target lacks makes each way fail.
func TestCopyWithGaps(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), startTCP(t, plainBinary, "--databases", "2")
	r, c := old.client(), to.client()
	r.each("XADD s 1 f v", "XADD s 2 f v", "SELECT 5", "SET far v")
	const name = `left out 1: "far" in database 5`
	outputHas(t, importing(t, 1, old, to), name, "--databases 6")
	outputHas(t, importing(t, 1, old, to, "--scan"), name)
	outputHas(t, importing(t, 0, old, to, "--verify", "--accept-skipped"), name)
	c.each("FLUSHALL")
	c.want("+OK", old.replicaof()...)
	c.untilLinked()
	outputHas(t, string(c.do("INFO", "replication").Text), "import_skipped:1\r", "import_skipped_unusable:0", `item0:"far" in database 5`)
}

// TestCopyUnderPolicies: a copy is not complete if a policy of the target removes its entries.
func TestCopyUnderPolicies(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), startTCP(t, plainBinary)
	old.client().each("SET k v", "XADD short 1 f v", "SELECT 2", "XADD long 1 f v", "XADD long 2 f v")
	to.client().each("XPOLICY SET p MATCH * MAXLEN 1")
	for _, way := range []string{"--scan", "--scan=false"} {
		outputHas(t, importing(t, 1, old, to, way), "a policy", `left out 1: "long" in database 2`)
	}
}

// TestCopyWhileFollowing: policies wait for the switch, also through a restart, and --verify ignores
// the changes that Redis keeps from its replicas.
func TestCopyWhileFollowing(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), startTCP(t, plainBinary)
	r, c := old.client(), to.client()
	c.each("XPOLICY SET p MATCH full MAXLEN 2 OVERFLOW REJECT", "XPOLICY SET q MATCH done DELETEACKED yes")
	c.want("+OK", old.replicaof()...)
	r.each("XGROUP CREATE done g 0 MKSTREAM")
	caughtUp(t, r, c)
	c.each("SAVE")
	r.each("XADD full 1 f v", "XADD full 2 f v", "XADD full 3 f v", "XADD done 1 f v", "XADD done 2 f v",
		"XREADGROUP GROUP g ann STREAMS done >", "XACK done g 1", "XREADGROUP GROUP g ann STREAMS done 0", "XAUTOCLAIM done g bob 9999999 0",
		"XREADGROUP GROUP g eve STREAMS done >")
	caughtUp(t, r, c)
	to.restart()
	c = to.client()
	importing(t, 0, old, to, "--verify")
	outputHas(t, c.do("XPOLICY", "LIST").String(), "full", "done")
	c.each("REPLICAOF NO ONE")
	c.until(":1", "XLEN", "done")
	c.want(":3", "XLEN", "full")
	if c.do("XADD", "full", "*", "f", "v").Err() == nil {
		t.Error("the policy has no effect after the switch")
	}
}

// TestCopyFromStreamd: all that Redis's format cannot hold arrives, and is compared.
func TestCopyFromStreamd(t *testing.T) {
	t.Parallel()
	old, to := startTCP(t, plainBinary), startTCP(t, plainBinary)
	r := old.client()
	r.each("XPOLICY SET p MATCH jobs VISIBILITY 1h", "XPOLICY SET q MATCH x GROUP g* MAXDELIVER 3", "XADD late DELAY 1d UNIQUE u * f v",
		"XSCHEDULE SET cron daily EVERY 300d * f v", "XADD limited TTL 1d * f v", "XCFGSET limited MAXLEN 5", "XADD jobs 1 f v",
		"XGROUP CREATE jobs g 0 MAXDELIVER 4", "XREADGROUP GROUP g ann STREAMS jobs >", "XADD sums 1 f 1", "XTOTAL SET sums n WINDOW 1h", "SET k v")
	importing(t, 0, old, to, "--scan")
	importing(t, 0, old, to, "--verify")
	c := to.client()
	c.want(r.do("DEBUG", "DIGEST").String(), "DEBUG", "DIGEST")
	r.each("XPOLICY DEL q", "XADD late DELAY 2d * f v", "XSCHEDULE DEL cron daily", "XCFGSET limited MAXLEN 6",
		"XGROUP CFGSET jobs g MAXDELIVER 5", "XTOTAL DEL sums n")
	outputHas(t, importing(t, 4, old, to, "--verify"), `"q" is extra`, "other delayed entries", "other schedules", "other options\n",
		"other options of groups", "other totals")
	importing(t, 0, old, to, "--scan")
	c.want(r.do("DEBUG", "DIGEST").String(), "DEBUG", "DIGEST")
	to.restart()
	to.client().want(r.do("XDELAYED", "late").String(), "XDELAYED", "late")
	r.each("ACL SETUSER default -ximport")
	outputHas(t, importing(t, 1, old, to, "--scan"), "its options need XIMPORT", "left out 3")
	to.client().each("FLUSHALL")
	r.each("FLUSHALL", "XADD brief * f v", "XADD brief TTL 1d * f v", "XPOLICY SET q MATCH ruled TTL 1d", "XADD ruled * f v")
	outputHas(t, importing(t, 1, old, to, "--scan"), "its deadlines of entries need XIMPORT", `left out 1: "brief"`)
}

// TestCopyDuringResharding: a key is found on a node that is getting its first slot.
func TestCopyDuringResharding(t *testing.T) {
	suite.Long(t, "it starts a Redis Cluster")
	t.Parallel()
	var nodes [2]*process
	var port, bus string
	for i := range nodes {
		nodes[i] = startSource(t, tool(t, "redis-server"))
		_, port, _ = net.SplitHostPort(nodes[i].addr)
		_, bus, _ = net.SplitHostPort(freeAddr(t))
		nodes[i].restart("--cluster-enabled", "yes", "--cluster-port", bus)
	}
	a, b, to := nodes[0].client(), nodes[1].client(), startTCP(t, plainBinary)
	a.each("CLUSTER ADDSLOTSRANGE 0 16383", "CLUSTER MEET 127.0.0.1 "+port+" "+bus)
	a.until("+OK", "SET", "{k}stays", "v")
	slot := string(a.do("CLUSTER", "KEYSLOT", "k").Text)
	a.each("SET k v EX 1000")
	b.until("+OK", "CLUSTER", "SETSLOT", slot, "IMPORTING", string(a.do("CLUSTER", "MYID").Text))
	a.until("+OK", "CLUSTER", "SETSLOT", slot, "MIGRATING", string(b.do("CLUSTER", "MYID").Text))
	a.until("+OK", "MIGRATE", "127.0.0.1", port, "k", "0", "60000")
	importing(t, 0, nodes[0], to, "--scan")
	to.client().want(":2", "EXISTS", "k", "{k}stays")
	outputHas(t, importing(t, 0, nodes[0], to, "--verify"), "2 keys compared")
}

// scansTwice copies into a cluster through one node, and deletes the copies through another.
func scansTwice(t *testing.T, first, second *process) {
	t.Helper()
	old := startTCP(t, plainBinary)
	old.client().each("XPOLICY SET p MATCH late MAXLEN 5", "MSET {a}x 1 {b}x 2 {c}x 3", "XADD late DELAY 1d * f v")
	outputHas(t, importing(t, 0, old, first, "--scan"), "pass 1: 4 keys")
	old.client().each("FLUSHALL")
	outputHas(t, importing(t, 0, old, second, "--scan"), "pass 1: 4 keys")
}
