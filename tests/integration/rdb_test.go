package integration

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// fetchRDB runs redis-cli with --rdb or --functions-rdb, and returns the file, alone in a directory.
func (p *process) fetchRDB(flag string) string {
	path := filepath.Join(suite.ShortDir(p.t), "dump.rdb")
	if out, err := command(p.t, tool(p.t, "redis-cli"), "-u", "redis://"+p.addr, flag, path).CombinedOutput(); err != nil {
		p.t.Fatalf("%v: %s\n%s", err, out, p.log)
	}
	return path
}

// startBeside starts a server that loads an RDB file.
func startBeside(t *testing.T, file string) *process {
	p := startTCP(t, binary, "--dir", filepath.Dir(file))
	p.eventually(":", "DBSIZE")
	return p
}

func wantSameAnswers(t *testing.T, from, to *process, lines ...string) {
	t.Helper()
	a, b := from.client(), to.client()
	for _, line := range lines {
		words := strings.Fields(line)
		if want, got := a.do(words...), b.do(words...); want.Err() != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %.600s, want %.600s", line, got.String(), want.String())
		}
	}
}

// eachRedisWith loads an RDB file into the sources that are new enough, and into the servers whose
// paths stand in RDB_LOADERS.
func eachRedisWith(t *testing.T, file string, check func(*process)) {
	for _, path := range append(filepath.SplitList(os.Getenv("RDB_LOADERS")), sources(t)...) {
		if regexp.MustCompile(` v=([2-6]|7\.0)\.`).MatchString(runTool(t, "", path, "--version")) {
			continue
		}
		p := newProcess(t, path)
		p.args = []string{"--port", "0", "--unixsocket", p.sock, "--dir", filepath.Dir(file), "--save", "", "--sanitize-dump-payload", "yes"}
		p.launch()
		p.eventually(":", "DBSIZE")
		check(p)
	}
}

func TestRDBFile(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary)
	p.addBundled(1, 20)
	c := p.client()
	c.want(`"l"`, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('one', function() return 1 end)")
	c.each("XPOLICY SET p MATCH jobs GROUP g* VISIBILITY 1h KEYFIELD k", "XADD late DELAY 1d UNIQUE u * f v",
		"XSCHEDULE SET cron daily EVERY 300d * f v", "XADD limited TTL 1d * f v", "XCFGSET limited MAXLEN 5",
		"XADD jobs 1 k a", "XADD jobs 2 k a", "XADD jobs 3 k b", "XADD jobs 4 k c", "XGROUP CREATE jobs g 0 MAXDELIVER 4",
		"XREADGROUP GROUP g ann STREAMS jobs >", "XACK jobs g 3", "XNACK jobs g FAIL IDS 1 4",
		"XGROUP CREATE jobs plain 0", "XREADGROUP GROUP plain bob STREAMS jobs >", "XNACK jobs plain FAIL IDS 1 2",
		"XADD sums IDMP p i * f 1", "XTOTAL SET sums n WINDOW 1h", "XDEL s 7", "SET k v EX 100000", "BLESS SET k NO-EVICT",
		"RPUSH list a 1", "SADD numbers 1 2", "SADD set a b", "SEXPIRE set 100000 MEMBERS 1 b", "ZADD z 1.5 a",
		"HSET h a 1 b 2", "HEXPIRE h 100000 FIELDS 1 b", "SELECT 3", "SET other 12")
	plain := []string{"DBSIZE", "FCALL one 0", "XRANGE s - +", "XRANGE jobs - +", "GET k", "PEXPIRETIME k", "LRANGE list 0 -1",
		"SMEMBERS numbers", "SCARD set", "ZRANGE z 0 -1 WITHSCORES", "HMGET h a b", "SELECT 3", "GET other"}

	file := p.fetchRDB("--rdb")
	eachRedisWith(t, file, func(redis *process) {
		wantSameAnswers(t, p, redis, plain...)
		redis.eventually(`["streamd-returned", "1"]`, "XPENDING", "jobs", "plain")
	})
	imported := startTCP(t, binary)
	wantRun(t, 0, "copied 13 keys", "import", file, "--to", imported.addr)
	wantSameAnswers(t, p, imported, "DEBUG DIGEST-VALUE jobs") // a start would prolong its VISIBILITY
	started := startBeside(t, file)
	started.restart()
	for _, to := range []*process{imported, started} {
		wantSameAnswers(t, p, to, plain...)
		wantSameAnswers(t, p, to, "XPOLICY LIST", "BLESS GET k", "HPEXPIRETIME h FIELDS 2 a b", "SPEXPIRETIME set MEMBERS 2 a b",
			"DEBUG DIGEST-VALUE late cron limited sums", "XPENDING jobs g", "XPENDING jobs plain", "XINFO GROUPS jobs")
	}

	functions := startBeside(t, p.fetchRDB("--functions-rdb")).client()
	functions.want(":1", "FCALL", "one", "0")
	functions.want(":0", "DBSIZE")

	if whole := c.do("SYNC").Text; !strings.HasPrefix(string(whole), "REDIS0011") {
		t.Errorf("SYNC without a mark gives %.40q", whole)
	}
	c.wantHangUp()
}

func TestLargeRDBFile(t *testing.T) {
	suite.Long(t, "it has values of several parts")
	t.Parallel()
	p := startTCP(t, plainBinary)
	c := p.client()
	c.each("XPOLICY SET short MATCH * MAXLEN 10", "XGROUP CREATE s g 0 MKSTREAM", "XCFGSET s MAXLEN 0")
	c.want(":1", "EVAL", `for i = 1, 600 do
		local text = string.rep('x', 9000) .. i
		redis.call('XADD', 's', i, 'f', text)
		redis.call('XADD', 'late', 'DELAY', '1d', '*', 'f', text)
		redis.call('HSET', 'h', i, text)
		redis.call('SET', i, text:sub(-3000))
	end return 1`, "0")
	c.each("XREADGROUP GROUP g ann COUNT 9 STREAMS s >", "HEXPIRE h 100000 FIELDS 1 300", "EXPIRE s 100000", "BLESS SET s NO-EVICT")
	plain := []string{"DBSIZE", "XRANGE s - +", "XPENDING s g", "PEXPIRETIME s", "HLEN h", "HGET h 600", "GET 600"}

	file := p.fetchRDB("--rdb")
	eachRedisWith(t, file, func(redis *process) { wantSameAnswers(t, p, redis, plain...) })
	imported := startTCP(t, plainBinary)
	wantRun(t, 0, "copied 603 keys", "import", file, "--to", imported.addr)
	for _, to := range []*process{imported, startBeside(t, file)} {
		wantSameAnswers(t, p, to, append(plain, "XPOLICY EXPLAIN s", "BLESS GET s", "DEBUG DIGEST-VALUE late", "HPEXPIRETIME h FIELDS 2 299 300")...)
	}

	// Clients that do not read keep their moment, and hold up neither writes nor snapshots.
	var slow [4]*client
	for i := range slow {
		slow[i] = p.client()
		slow[i].each("REPLCONF capa eof")
		slow[i].send("SYNC")
		if _, err := io.ReadFull(slow[i].conn, make([]byte, len("$EOF:\r\n")+40)); err != nil {
			t.Fatal(err)
		}
	}
	c.wantText("being sent already", "SYNC")
	c.each("FLUSHALL", "XBACKUP BEGIN")
	_ = slow[1].conn.Close()
	p.inLog("the client has left")
	_ = slow[0].conn.SetDeadline(time.Now().Add(patience))
	data, err := io.ReadAll(slow[0].conn)
	if file = filepath.Join(suite.ShortDir(t), "dump.rdb"); err == nil {
		err = os.WriteFile(file, data, 0o600) // with the mark, as from redis-cli --rdb -
	}
	if err != nil {
		t.Fatal(err)
	}
	wantSameAnswers(t, imported, startBeside(t, file), plain...)
	p.stop()
}

func TestFilesOfCluster(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	c := startNodes(t, binary, "--cluster-shards", "3", "--cluster-forward", "yes")
	first := c.nodes[0]
	first.eventually("+OK", "CLUSTER", "REBALANCE")
	c.spread(3)
	first.eventually("+OK", "XPOLICY", "SET", "p", "MATCH", "*", "MAXLEN", "5")
	for i := range 10 {
		first.eventually("+OK", "SET", fmt.Sprint(i), "v")
	}
	p := c.nodes[1]
	p.eventually("MAXLEN", "XPOLICY", "LIST")
	loaded := startBeside(t, p.fetchRDB("--rdb"))
	loaded.client().want(":10", "DBSIZE")
	wantSameAnswers(t, p, loaded, "XPOLICY LIST")

	single := startTCP(t, binary)
	single.client().each("XPOLICY SET q MATCH late MAXLEN 7", "XADD late DELAY 1d * f "+strings.Repeat("v", 1<<20))
	wantRun(t, 0, "copied 1 key", "import", single.fetchRDB("--rdb"), "--to", first.addr)
	first.eventually(`"delayed", :1`, "XCFGGET", "late")
	first.eventually(`"7"`, "XPOLICY", "LIST")
	runTool(t, "", "redis-cli", "--cluster", "backup", first.addr, suite.ShortDir(t))

	file := filepath.Join(suite.ShortDir(t), "piped")
	data, err := command(t, binary, "cluster", "backup", "-", "--addr", first.addr).Output()
	if err == nil {
		err = os.WriteFile(file, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	wantRun(t, 0, "", "restore", file, suite.ShortDir(t), "--cluster")
	wantRun(t, 1, "streamd restore", "import", file, "--to", first.addr)
}
