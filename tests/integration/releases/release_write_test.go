package releases

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var (
	writeRelease = flag.String("write-release", "", "write testdata/releases/RELEASE, with -release-program")
	releaseBuild = flag.String("release-program", "", "path of the streamd of that release")
)

// farAway is the stream-max-delay of the data, which has entries that are due in the year 2100.
const farAway = "36500d"

// keyOps has every kind of op on keys that 0.1.0 knows. {t} is a hash tag, so that each shard of a
// cluster gets all of them. Deadlines are in the year 2100, because the state must not change until
// somebody writes.
const keyOps = `
XADD s{t} 1-1 f v
XADD s{t} 1-* f v g w
XADD s{t} 2-1 f w g x
XADD s{t} 3-1 other names
XADD s{t} 4-1 f v
XADD s{t} 5-1 f v
XADD s{t} 6-1 f v
XADD s{t} 7-1 f v
XADD s{t} 8-1 f v
XADD s{t} 9-1 f v
XADD s{t} NOMKSTREAM MAXLEN ~ 1000 LIMIT 10 10-1 f v
XADD s{t} MINID = 1-1 11-1 f v
XADD s{t} DELREF MAXLEN = 100 12-1 f v
XADD s{t} ACKED MAXLEN = 100 13-1 f v
XGROUP CREATE s{t} g 0 ENTRIESREAD 0
XGROUP CREATE s{t} late $
XGROUP CREATE s{t} short 0
XGROUP CREATE empty{t} g $ MKSTREAM
XGROUP CREATECONSUMER empty{t} g alone
XGROUP CREATECONSUMER s{t} late leaving
XGROUP DELCONSUMER s{t} late leaving
XGROUP SETID s{t} late 5-1 ENTRIESREAD 6
XGROUP DESTROY s{t} short
XREADGROUP GROUP g a COUNT 8 STREAMS s{t} >
XREADGROUP GROUP g b COUNT 2 STREAMS s{t} >
XREADGROUP GROUP g c COUNT 1 NOACK STREAMS s{t} >
XREADGROUP GROUP g a STREAMS empty{t} s{t} > 0
XREADGROUP GROUP late d STREAMS s{t} >
XACK s{t} g 1-1
XDEL s{t} 2-1
XDELEX s{t} KEEPREF IDS 1 3-1
XDELEX s{t} DELREF IDS 1 4-1
XACKDEL s{t} g ACKED IDS 1 5-1
XNACK s{t} g FAIL IDS 1 6-1
XNACK s{t} g SILENT IDS 1 7-1
XNACK s{t} g FATAL IDS 1 12-1 FORCE
XCLAIM s{t} g b 0 7-1 RETRYCOUNT 7 TIME 1000000000000
XCLAIM s{t} g e 0 8-1 IDLE 1000 JUSTID LASTID 9-1
XAUTOCLAIM s{t} g f 0 0 COUNT 2
XADD trimmed{t} 1-1 f v
XADD trimmed{t} 2-1 f v
XADD trimmed{t} 3-1 f v
XTRIM trimmed{t} MAXLEN 2
XTRIM trimmed{t} MINID 3
XSETID trimmed{t} 99-5 ENTRIESADDED 4000 MAXDELETEDID 98-1
XADD once{t} IDMP producer 1 * f v
XADD once{t} IDMPAUTO producer * f v
XADD once{t} 99999999999999-1 f v
XIDMPRECORD once{t} producer recorded 99999999999999-1
XCFGSET once{t} IDMP-DURATION 1000 IDMP-MAXSIZE 7
XADD top{t} 18446744073709551615-18446744073709551615 f v
SET text{t} hello
SET volatile{t} v PXAT 4102444800000
GETEX volatile{t} PXAT 4102444800001
GETDEL text{t}
MSET text{t} hello again{t} world
APPEND text{t} -and-more
SETRANGE again{t} 2 RLD
INCRBY n{t} -42
INCRBYFLOAT float{t} 1.5
INCREX bounded{t} BYINT 5 UBOUND 3 SATURATE
DELEX again{t} IFEQ woRLD
COPY s{t} copy{t}
RENAME top{t} highest{t}
PEXPIREAT copy{t} 4102444800002
PEXPIREAT text{t} 4102444800003
PERSIST text{t}
SET deleted{t} v
DEL deleted{t}
`

// brokerOps has the kinds of ops on keys that came with 0.2.0: other types, and the effects of the
// options of streams and groups. Durations are so long that nothing falls due before the data is
// opened, except for one entry that is delayed by a millisecond. VISIBILITY and GROUPIDLE are 0 in
// the end. Otherwise a start would add the time in which the server was down, and the state would
// differ from the one that was written.
const brokerOps = `
XADD queue{t} 1-1 f v
XADD queue{t} 2-1 f v
XADD queue{t} 3-1 f v
XADD queue{t} 4-1 f v
XCFGSET queue{t} MAXLEN 1000 MAXAGE 36500d MAXBYTES 1gb TRIMMODE DELREF OVERFLOW REJECT DELAYFIELD later GROUPIDLE 36500d
XGROUP CREATE queue{t} g 0 VISIBILITY 36500d BACKOFF 1s,36500d MAXDELIVER 3 DLQ {*}:dead CONSUMERTTL 36500d
XREADGROUP GROUP g a COUNT 3 STREAMS queue{t} >
XGROUP CFGSET queue{t} g MAXDELIVER 1
XNACK queue{t} g FAIL IDS 1 1-1
XGROUP CFGSET queue{t} g MAXDELIVER 4
XNACK queue{t} g FAIL IDS 1 2-1 DELAY 36500d
XACK queue{t} g 3-1
XGROUP CREATE queue{t} other 0
XCFGSET queue{t} DELETEACKED yes
XADD queue{t} AT 4102444800000 * f v
XADD queue{t} DELAY 26000d * f v
XADD queue{t} * later 26000d
XADD queue{t} 5-1 f v
XREADGROUP GROUP g a STREAMS queue{t} >
XGROUP CFGSET queue{t} g VISIBILITY 0
XCFGSET queue{t} GROUPIDLE 0
XADD due{t} DELAY 1ms * f v
XADD lost{t} 1-1 f v
XGROUP CREATE lost{t} g 0 VISIBILITY 36500d MAXDELIVER 1 DLQ dead{t}
XREADGROUP GROUP g a STREAMS lost{t} >
XNACK lost{t} g FAIL IDS 1 1-1
XREDRIVE dead{t} COUNT 1
RPUSH list{t} a b c 4 5.5 c
LPUSH list{t} z
LINSERT list{t} AFTER a aa
LSET list{t} 0 first
LREM list{t} 1 c
LTRIM list{t} 0 5
LMOVE list{t} moved{t} LEFT RIGHT
LPOP list{t}
HSET hash{t} f v g w n 1 x 1.5
HSETEX hash{t} PXAT 4102444800000 FIELDS 1 later v
HEXPIREAT hash{t} 4102444800 FIELDS 1 f
HINCRBY hash{t} n 41
HINCRBYFLOAT hash{t} x 1.25
HDEL hash{t} g
HSET lapsed{t} f v g w
SADD numbers{t} 1 2 3 4
SADD texts{t} a b c d e
SREM texts{t} e
SMOVE texts{t} numbers{t} d
SPOP texts{t}
SUNIONSTORE union{t} numbers{t} texts{t}
ZADD zset{t} 1 a 2 b 3 c 4 d 5 e 6 f 1.5 g
ZINCRBY zset{t} 10 a
ZREM zset{t} b
ZREMRANGEBYRANK zset{t} 0 0
ZREMRANGEBYSCORE zset{t} 3 3
ZADD same{t} 0 a 0 b 0 c
ZREMRANGEBYLEX same{t} [a [a
ZPOPMIN zset{t}
ZRANGESTORE range{t} zset{t} 0 -1
ZUNIONSTORE both{t} 2 zset{t} same{t} WEIGHTS 2 3
ZINTERSTORE common{t} 2 zset{t} both{t}
ZDIFFSTORE rest{t} 2 zset{t} same{t}
SORT list{t} ALPHA STORE sorted{t}
`

// flowOps has the kinds of ops and the options that came with 0.3.0. As in brokerOps, nothing falls
// due before the data is opened.
const flowOps = `
XGROUP CREATE flow{t} g 0 MKSTREAM KEYFIELD data.k KEYORDER yes KEYTURNS yes MAXPENDING 10 RATE 100/36500d KEYRATE 10/36500d
XGROUP CREATE flow{t} some 0 FILTER .n>1 EXPIRED DLQ
XGROUP CREATE flow{t} paused 0 PAUSED yes KEYFIELD n KEYPENDING 2
XCFGSET flow{t} TTL 36500d TTLFIELD valid UNIQUEFIELD name UNIQUEMODE REPLACE UNIQUEWITHIN 0 TRACE 36500d DELAYFIELD data.later
XTOTAL SET flow{t} sums WINDOW 36500d BY data.k SUM n MIN n MAX n FILTER .n>0 TO sums{t}
XTOTAL SET flow{t} gone WINDOW 36500d TO sums{t}
XTOTAL DEL flow{t} gone
XADD flow{t} 1-1 data {"k":"a"} n 1
XADD flow{t} 2-1 data {"k":"a"} n 2.50
XADD flow{t} 3-1 data {"k":"b"} n 3 valid 30000d
XADD flow{t} TTL 30000d UNIQUE u REPLACE WITHIN 1h * n 4
XADD flow{t} * name u n 5
XADD flow{t} * data {"later":"26000d"}
XREADGROUP GROUP g a COUNT 2 STREAMS flow{t} >
XREADGROUP GROUP some a COUNT 1 STREAMS flow{t} >
XACKADD flow{t} g a 1-1 results{t} * f v
XGROUP CREATE flow{t} late $
XADD put-off{t} AT 4102444800000 * f v
XDELAY put-off{t} 4102444800000-1099511627776 26000d
XSCHEDULE SET runs{t} seldom EVERY 36500d MISSED no OVERLAP no * f v
XSCHEDULE SET runs{t} gone CRON @yearly TZ Europe/Berlin * f v
XSCHEDULE DEL runs{t} gone
XSCHEDULE RUN runs{t} seldom
SADDEX timed{t} PXAT 4102444800000 MEMBERS 2 a b
SPEXPIREAT timed{t} 4102444800001 MEMBERS 1 b
GEOADD places{t} 13.36 38.11 a 15.08 37.50 b 15 37 c
GEOSEARCHSTORE near{t} places{t} FROMLONLAT 15 37 BYRADIUS 100 km
ZMOVE places{t} taken{t} MAX COUNT 1
ZMOVEMEMBER places{t} taken{t} MEMBERS 1 a
SETBIT bits{t} 7 1
BITFIELD bits{t} INCRBY u8 8 3
BITOP NOT inverse{t} bits{t}
PFADD seen{t} a b c
PFMERGE merged{t} seen{t}
BLESS SET bits{t} NO-EVICT
`

// correctedOps has commands whose effect differs between feature levels. A log must replay to the
// effect that they had when it was written.
const correctedOps = `
XGROUP CREATE full{t} g 0 MKSTREAM DLQ full-dead{t}
XCFGSET full{t} MAXLEN 1 DELETEACKED yes
XADD full{t} 1-1 f v
XREADGROUP GROUP g a STREAMS full{t} >
XNACK full{t} g FATAL IDS 1 1-1
XADD full{t} 2-1 f w
XREDRIVE full-dead{t}
XREADGROUP GROUP g a STREAMS full{t} >
XGROUP CREATE left{t} g 0 MKSTREAM
XCFGSET left{t} DELETEACKED yes
XADD left{t} 1-1 f v
XREADGROUP GROUP g a STREAMS left{t} >
XGROUP DELCONSUMER left{t} g a
XGROUP CREATE reused{t} g 0 MKSTREAM DLQ reused-dead{t}
XADD reused{t} 1-1 f old
XREADGROUP GROUP g a STREAMS reused{t} >
XNACK reused{t} g FATAL IDS 1 1-1
DEL reused{t}
XGROUP CREATE reused{t} g 0 MKSTREAM
XADD reused{t} 1-1 f new
XREDRIVE reused-dead{t}
XGROUP CREATE named{t} g 0 MKSTREAM
XADD named{t} UNIQUE u TTL 26000d * f v
XADD named{t} UNIQUE u TTL 30000d * f v
XTOTAL SET ping{t} t WINDOW 36500d TO pong{t}
XTOTAL SET other{t} t WINDOW 36500d TO ping{t}
RENAME other{t} pong{t}
XGROUP CREATE paths{t} g 0 MKSTREAM FILTER .d.items.0.sku=="a"
XGROUP CREATE paths{t} dotted 0 KEYFIELD .order KEYORDER yes
XADD paths{t} 1-1 order 1 d {"items":[{"sku":"a"}]}
XADD paths{t} 2-1 order 1
XREADGROUP GROUP dotted a STREAMS paths{t} >
`

// policyOps concern a whole server or cluster.
const policyOps = `
XPOLICY SET queues MATCH jobs:* VISIBILITY 36500d MAXDELIVER 5 DELETEACKED yes
XPOLICY SET reports MATCH jobs:* GROUP reports* VISIBILITY 36500d
XPOLICY SET gone MATCH gone:* MAXLEN 5
XPOLICY DEL gone
`

// databaseOps are possible on a single server only. They come before keyOps.
const databaseOps = `
SET flushed v
FLUSHALL
SELECT 3
SET flushed v
FLUSHDB
SET swapped v
SWAPDB 3 4
SELECT 0
SET moved v
MOVE moved 5
CONFIG SET stream-node-max-entries 50
CONFIG SET stream-node-max-entries 100
`

// ballast makes a snapshot larger than the log. Otherwise the server would write one to free unused
// bundles, and the log would lose its ops.
const ballast = "SETRANGE ballast 1000000 x"

// opNames are patterns for the kinds of ops as shown by inspect.
var opNames = []string{
	"XADD", "XTRIM", "XDEL", "XDELEX", "XSETID", "XACK", "XACKDEL", "XNACK", "XREADGROUP", "XCLAIM", "XAUTOCLAIM",
	"XGROUP CREATE", "XGROUP SETID", "XGROUP DESTROY", "XGROUP CREATECONSUMER", "XGROUP DELCONSUMER", "XCFGSET", "XIDMPRECORD",
	"SET", "GETDEL", "GETEX", "MSET", "APPEND", "INCRBY", "INCRBYFLOAT", "SETRANGE", "DELEX", "INCREX",
	"DEL", "RENAME", "COPY", "MOVE", "PEXPIREAT", "PERSIST", "FLUSHDB", "FLUSHALL", "SWAPDB", "expired", "CONFIG SET", "RESTORE",
	"XGROUP CFGSET", "XPOLICY SET", "XPOLICY DEL", "XREDRIVE", "due",
	"RPUSH", "LPOP", "LMOVE", "LSET", "LINSERT", "LREM", "LTRIM",
	"HSET", "HDEL", "HINCRBY", "HINCRBYFLOAT", "HPEXPIREAT", "fields-expired", "hash-imported",
	"SADD", "SREM", "SMOVE", "SPOP", "SUNIONSTORE",
	"ZADD", "ZREM", "ZREMRANGEBYRANK", "ZREMRANGEBYSCORE", "ZREMRANGEBYLEX",
	"ZPOPMIN", "ZRANGESTORE", "ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE", "SORT",
	"XACKADD", "XDELAY", "XSCHEDULE SET", "XSCHEDULE DEL", "XSCHEDULE RUN", "XTOTAL SET", "XTOTAL DEL",
	"SADDEX", "SPEXPIREAT", "members-expired", "GEOSEARCHSTORE", "ZMOVE", "ZMOVEMEMBER",
	"SETBIT", "BITFIELD", "BITOP", "PFADD", "PFMERGE", "BLESS SET",
	"FUNCTION", "XCORRECT", "XIMPORT NOTE", "bundle", "rewrite",
	"XDELIVERY",
	"due .* SHED-FINISHED", "due .* SHED-HISTORY",
	"bundle .*DELAYED", "rewrite .*DELAYED", "due .* WITHHELD",
}

// TestWriteReleaseData makes the data of a release, which TestReleaseData will always have to open.
// testdata/releases/README.md says when and how to run it.
func TestWriteReleaseData(t *testing.T) {
	if *writeRelease == "" {
		t.Skip("only with -write-release")
	}
	to := filepath.Join(releasesDir, *writeRelease)
	if err := os.MkdirAll(to, 0o755); err != nil {
		t.Fatal(err)
	}
	digests := writeServer(t, filepath.Join(to, "always.tgz"), "always", false)
	digests += writeServer(t, filepath.Join(to, "everysec.tgz"), "everysec", true)
	digests += writeCluster(t, to)
	digests += writeSettled(t, filepath.Join(to, "settled.tgz"))
	if err := os.WriteFile(filepath.Join(to, digestsFile), []byte(digests), 0o644); err != nil {
		t.Fatal(err)
	}
}

// writeServer makes the data directory of a single server that was killed while it wrote its last
// frame.
func writeServer(t *testing.T, file, policy string, snapshot bool) (digests string) {
	t.Helper()
	target, args := kit.Continuous(t)
	p := kit.StartTCP(t, *releaseBuild, append(args, "--appendfsync", policy, "--stream-max-delay", farAway)...)
	c := p.Client()
	playAll := func(last bool) {
		c.Play(databaseOps, "")
		c.Play(ballast, "")
		if last { // it takes seconds
			playAtLimit(c, "", p)
		}
		c.Play(policyOps, "")
		c.Play(keyOps, "")
		c.Play(brokerOps, "")
		c.Play(flowOps, "")
		c.Play(correctedOps, "")
		playBinary(c, "")
		playTimes(c, "")
		playOnDisk(c, "", p)
		c.Play(workerOps, "")
		playReceipts(c, "")
		c.Play(sparedOps, "")
		c.Play(keepOps+dropTokens, "")
	}
	playAll(!snapshot)
	if snapshot {
		digests = packSingle(t, p, strings.TrimSuffix(file, ".tgz"))
		c.Play(addToken, "")
		kit.Rewrite(t, c)
		playAll(true) // all ops again, after the snapshot
		digests += packHistory(t, p, target, strings.TrimSuffix(file, ".tgz"))
	}
	digest := p.Digest()
	c.Want("+OK", "SET", "torn", "by the crash")
	p.Kill()

	data := filepath.Join(p.Dir, "data")
	ops := ""
	for _, log := range kit.Segments(t, data) {
		out, err := exec.Command(*releaseBuild, "inspect", log).Output()
		if err != nil {
			t.Fatal(err)
		}
		ops += string(out)
	}
	last := kit.Segments(t, data)
	tear(t, last[len(last)-1], ops)
	for _, name := range opNames {
		if !regexp.MustCompile(`\] ` + name + `\b`).MatchString(ops) {
			t.Errorf("%s: the log has no %s", file, name)
		}
	}
	pack(t, file, data)
	_ = os.Remove(p.Sock)
	p.Start()
	if p.Digest() != digest {
		t.Errorf("%s: %s was expected, and the program that wrote it reads %s", file, digest, p.Digest())
	}
	return digests + policy + " " + digest + "\n"
}

// tear cuts off half of the last frame with ops, and everything after it.
func tear(t *testing.T, segment, inspected string) {
	t.Helper()
	frames := regexp.MustCompile(`(?m)^\d+ offset (\d+) ops, `).FindAllStringSubmatch(inspected, -1)
	if len(frames) == 0 {
		t.Fatalf("no frames: %s", inspected)
	}
	offset, err := strconv.Atoi(frames[len(frames)-1][1])
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(segment)
	if err == nil {
		clear(b[offset+50:]) // the header has 44 bytes
		err = os.WriteFile(segment, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// writeCluster makes the data directories of three nodes with a shard that was split in two, each
// with a snapshot and a log after it, and backups of all kinds.
func writeCluster(t *testing.T, to string) (digests string) {
	t.Helper()
	c := &kit.Trio{T: t}
	target, uploads := kit.Continuous(t)
	for _, args := range releaseNodes(t) {
		c.Nodes = append(c.Nodes, kit.StartTCP(t, *releaseBuild, slices.Concat(args, uploads, []string{"--stream-max-delay", farAway})...))
	}
	c.Replicated(1)
	client := c.Nodes[0].Client()
	kit.Until(t, "the cluster has the feature level of its nodes", func() bool {
		return c.Nodes[0].ClusterStatus(t).Level == lastRelease.Level
	})
	client.Play(policyOps, "")
	client.Play("ACL SETUSER worker on nopass ~jobs* +@stream", "") // backups have users
	for _, tag := range []string{"{a}", "{b}"} {
		client.Play(keyOps, tag)
		client.Play(brokerOps, tag)
		client.Play(flowOps, tag)
		client.Play(correctedOps, tag)
		playBinary(client, tag)
		playTimes(client, tag)
		client.Play(workerOps, tag)
		playReceipts(client, tag)
		client.Play(sparedOps, tag)
		client.Play(keepOps+dropTokens, tag)
	}
	kit.Uploaded(t, target)
	runRelease(t, "cluster", "slot-rules", "on", "--addr", c.Nodes[0].Addr)
	runRelease(t, "cluster", "split", "--shards", "2", "--yes", "--addr", c.Nodes[0].Addr)
	c.Replicated(2)
	c.SameAll()
	digests = digestLine(c.Nodes[0], "backup")
	backup := filepath.Join(suite.ShortDir(t), "all.backup") // such a file cannot have bundles
	runRelease(t, "cluster", "backup", backup, "--addr", c.Nodes[0].Addr)
	pack(t, filepath.Join(to, "backup.tgz"), filepath.Dir(backup))
	playOnDisk(client, "{a}", c.Nodes...)
	c.SameAll()
	digests += packSingle(t, c.Nodes[0], filepath.Join(to, "cluster"))
	for range 1100 { // a leader logs a check every thousand frames
		client.Do("INCR", "checked{a}")
	}
	client.Play(addToken, "{a}")
	c.SameAll()
	for _, p := range c.Nodes[:2] {
		runRelease(t, "cluster", "snapshot", "--addr", p.Addr)
	}
	client.Play(dropTokens, "{a}")
	playAtLimit(client, "{b}", c.Nodes...)
	playOnDisk(client, "{b}", c.Nodes...)
	for _, tag := range []string{"{a}", "{b}"} {
		client.Play(keyOps, tag+"later")
		client.Play(brokerOps, tag+"later")
		client.Play(flowOps, tag+"later")
		client.Play(correctedOps, tag+"later")
		client.Play(workerOps, tag+"later")
		playReceipts(client, tag+"later")
		client.Play(sparedOps, tag+"later")
		client.Play(keepOps+dropTokens, tag+"later")
	}
	c.SameAll()
	digests += digestLine(c.Nodes[0], "cluster") + packHistory(t, c.Nodes[0], target, filepath.Join(to, "cluster"))
	for i, p := range c.Nodes {
		p.Kill()
		pack(t, filepath.Join(to, fmt.Sprintf("node-%d.tgz", i+1)), filepath.Join(p.Dir, "data"))
	}
	return digests
}

// playBinary does what a line of text cannot express: values with all bytes, several blocks of
// entries, a payload, and a key that expires.
func playBinary(c *kit.Client, tag string) {
	c.T.Helper()
	bytes := make([]byte, 256)
	for i := range bytes {
		bytes[i] = byte(i)
	}
	c.Want("+OK", "SET", "bytes"+tag, string(bytes))
	for i := range 300 {
		c.Do("XADD", "many"+tag, "*", "number", fmt.Sprint(i), "bytes", string(bytes[i%256:]))
	}
	c.Want("+OK", "RESTORE", "restored"+tag, "0", string(c.Do("DUMP", "s"+tag).Text), "REPLACE")
	c.Want("+OK", "SET", "gone"+tag, "v", "PX", "1")
	kit.Until(c.T.(*testing.T), "a key expires", func() bool {
		n, _ := c.Do("EXISTS", "gone"+tag).Int()
		return n == 0
	})
}

// playTimes waits for the ops that the server makes by itself after brokerOps: fields that expire,
// and a delayed entry that arrives. It also prepares a hash for them.
func playTimes(c *kit.Client, tag string) {
	c.T.Helper()
	c.Want("*1[:1]", "HPEXPIRE", "lapsed"+tag, "1", "FIELDS", "1", "f")
	kit.Until(c.T.(*testing.T), "a field expires and a delayed entry arrives", func() bool {
		fields, _ := c.Do("HLEN", "lapsed"+tag).Int()
		entries, _ := c.Do("XLEN", "due"+tag).Int()
		return fields == 1 && entries == 1
	})
	c.Want("*1[:1]", "SPEXPIRE", "timed"+tag, "1", "MEMBERS", "1", "a")
	c.Play("XGROUP CREATE codes{t} g 0 MKSTREAM EXPIRED DLQ DLQ old{t}\nXADD codes{t} TTL 1ms * f v", tag)
	kit.Until(c.T.(*testing.T), "a member and an entry expire", func() bool {
		members, _ := c.Do("SCARD", "timed"+tag).Int()
		letters, _ := c.Do("XLEN", "old"+tag).Int()
		return members == 1 && letters == 1
	})
	c.Want("+OK", "HIMPORT", "PREPARE", "set", "f", "g")
	c.Want("+OK", "HIMPORT", "SET", "imported"+tag, "set", "v", "w")
}

// pack makes an archive of the files in a directory, without spare segments and locks. The zeros at
// the end of a segment take no room.
func pack(t *testing.T, file, dir string) {
	t.Helper()
	var packed bytes.Buffer
	z, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(z)
	err = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == "lock" || strings.HasSuffix(d.Name(), ".tmp") {
			return err
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(b)), ModTime: time.Unix(0, 0)}); err != nil {
			return err
		}
		_, err = w.Write(b)
		return err
	})
	for _, err := range []error{err, w.Close(), z.Close(), os.WriteFile(file, packed.Bytes(), 0o644)} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// unpack extracts an archive made by pack.
func unpack(t *testing.T, file, dir string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, h.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(r)
		if err == nil {
			err = os.WriteFile(path, b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
