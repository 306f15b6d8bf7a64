package migration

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

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// fetchRDB runs redis-cli with --rdb or --functions-rdb, and returns the file, alone in a
// directory.
func fetchRDB(p *kit.Process, flag string) string {
	path := filepath.Join(suite.ShortDir(p.T), "dump.rdb")
	if out, err := kit.Command(p.T, kit.Tool(p.T, "redis-cli"), "-u", "redis://"+p.Addr, flag, path).CombinedOutput(); err != nil {
		p.T.Fatalf("%v: %s\n%s", err, out, p.Log)
	}
	return path
}

// startBeside starts a server that loads an RDB file.
func startBeside(t *testing.T, file string) *kit.Process {
	p := kit.StartTCP(t, kit.Binary, "--dir", filepath.Dir(file))
	p.Eventually(":", "DBSIZE")
	return p
}

func wantSameAnswers(t *testing.T, from, to *kit.Process, lines ...string) {
	t.Helper()
	a, b := from.Client(), to.Client()
	for _, line := range lines {
		words := strings.Fields(line)
		if want, got := a.Do(words...), b.Do(words...); want.Err() != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %.600s, want %.600s", line, got.String(), want.String())
		}
	}
}

// eachRedisWith loads an RDB file into the sources that are new enough, and into the servers whose
// paths stand in RDB_LOADERS.
func eachRedisWith(t *testing.T, file string, check func(*kit.Process)) {
	for _, path := range append(filepath.SplitList(os.Getenv("RDB_LOADERS")), sources(t)...) {
		if regexp.MustCompile(` v=([2-6]|7\.0)\.`).MatchString(kit.RunTool(t, "", path, "--version")) {
			continue
		}
		p := kit.NewProcess(t, path)
		p.Args = []string{
			"--port", "0", "--unixsocket", p.Sock, "--dir", filepath.Dir(file),
			"--save", "", "--sanitize-dump-payload", "yes",
		}
		p.Launch()
		p.Eventually(":", "DBSIZE")
		check(p)
	}
}

func TestRDBFile(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	p.AddBundled(1, 20)
	c := p.Client()
	c.Want(`"l"`, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('one', function() return 1 end)")
	doEach(c, "XPOLICY SET p MATCH jobs GROUP g* VISIBILITY 1h KEYFIELD k", "XADD late DELAY 1d UNIQUE u * f v",
		"XSCHEDULE SET cron daily EVERY 300d * f v", "XADD limited TTL 1d * f v", "XCFGSET limited MAXLEN 5",
		"XADD jobs 1 k a", "XADD jobs 2 k a", "XADD jobs 3 k b", "XADD jobs 4 k c", "XGROUP CREATE jobs g 0 MAXDELIVER 4",
		"XREADGROUP GROUP g ann STREAMS jobs >", "XACK jobs g 3", "XNACK jobs g FAIL IDS 1 4",
		"XGROUP CREATE jobs plain 0", "XREADGROUP GROUP plain bob STREAMS jobs >", "XNACK jobs plain FAIL IDS 1 2",
		"XADD sums IDMP p i * f 1", "XTOTAL SET sums n WINDOW 1h", "XDEL s 7", "SET k v EX 100000", "BLESS SET k NO-EVICT",
		"RPUSH list a 1", "SADD numbers 1 2", "SADD set a b", "SEXPIRE set 100000 MEMBERS 1 b", "ZADD z 1.5 a",
		"HSET h a 1 b 2", "HEXPIRE h 100000 FIELDS 1 b", "SELECT 3", "SET other 12")
	plain := []string{"DBSIZE", "FCALL one 0", "XRANGE s - +", "XRANGE jobs - +", "GET k", "PEXPIRETIME k", "LRANGE list 0 -1",
		"SMEMBERS numbers", "SCARD set", "ZRANGE z 0 -1 WITHSCORES", "HMGET h a b", "SELECT 3", "GET other"}

	file := fetchRDB(p, "--rdb")
	eachRedisWith(t, file, func(redis *kit.Process) {
		wantSameAnswers(t, p, redis, plain...)
		redis.Eventually(`["streamd-returned", "1"]`, "XPENDING", "jobs", "plain")
	})
	imported := kit.StartTCP(t, kit.Binary)
	kit.WantRun(t, 0, "copied 13 keys", "import", file, "--to", imported.Addr)
	wantSameAnswers(t, p, imported, "DEBUG DIGEST-VALUE jobs") // a start would prolong its VISIBILITY
	started := startBeside(t, file)
	started.Restart()
	for _, to := range []*kit.Process{imported, started} {
		wantSameAnswers(t, p, to, plain...)
		wantSameAnswers(t, p, to, "XPOLICY LIST", "BLESS GET k", "HPEXPIRETIME h FIELDS 2 a b", "SPEXPIRETIME set MEMBERS 2 a b",
			"DEBUG DIGEST-VALUE late cron limited sums", "XPENDING jobs g", "XPENDING jobs plain", "XINFO GROUPS jobs")
	}

	functions := startBeside(t, fetchRDB(p, "--functions-rdb")).Client()
	functions.Want(":1", "FCALL", "one", "0")
	functions.Want(":0", "DBSIZE")

	if whole := c.Do("SYNC").Text; !strings.HasPrefix(string(whole), "REDIS0011") {
		t.Errorf("SYNC without a mark gives %.40q", whole)
	}
	c.WantHangUp()
}

func TestLargeRDBFile(t *testing.T) {
	suite.Long(t, "it has values of several parts")
	t.Parallel()
	p := kit.StartTCP(t, kit.PlainBinary)
	c := p.Client()
	doEach(c, "XPOLICY SET short MATCH * MAXLEN 10", "XGROUP CREATE s g 0 MKSTREAM", "XCFGSET s MAXLEN 0")
	c.Want(":1", "EVAL", `for i = 1, 600 do
		local text = string.rep('x', 9000) .. i
		redis.call('XADD', 's', i, 'f', text)
		redis.call('XADD', 'late', 'DELAY', '1d', '*', 'f', text)
		redis.call('HSET', 'h', i, text)
		redis.call('SET', i, text:sub(-3000))
	end return 1`, "0")
	doEach(c, "XREADGROUP GROUP g ann COUNT 9 STREAMS s >", "HEXPIRE h 100000 FIELDS 1 300", "EXPIRE s 100000", "BLESS SET s NO-EVICT")
	plain := []string{"DBSIZE", "XRANGE s - +", "XPENDING s g", "PEXPIRETIME s", "HLEN h", "HGET h 600", "GET 600"}

	file := fetchRDB(p, "--rdb")
	eachRedisWith(t, file, func(redis *kit.Process) { wantSameAnswers(t, p, redis, plain...) })
	imported := kit.StartTCP(t, kit.PlainBinary)
	kit.WantRun(t, 0, "copied 603 keys", "import", file, "--to", imported.Addr)
	for _, to := range []*kit.Process{imported, startBeside(t, file)} {
		wantSameAnswers(t, p, to, append(plain, "XPOLICY EXPLAIN s", "BLESS GET s",
			"DEBUG DIGEST-VALUE late", "HPEXPIRETIME h FIELDS 2 299 300")...)
	}

	// Clients that do not read keep their moment, and hold up neither writes nor snapshots.
	var slow [4]*kit.Client
	for i := range slow {
		slow[i] = p.Client()
		doEach(slow[i], "REPLCONF capa eof")
		slow[i].Send("SYNC")
		if _, err := io.ReadFull(slow[i].Conn, make([]byte, len("$EOF:\r\n")+40)); err != nil {
			t.Fatal(err)
		}
	}
	c.WantText("being sent already", "SYNC")
	doEach(c, "FLUSHALL", "XBACKUP BEGIN")
	_ = slow[1].Conn.Close()
	p.InLog("the client has left")
	_ = slow[0].Conn.SetDeadline(time.Now().Add(kit.Patience))
	data, err := io.ReadAll(slow[0].Conn)
	file = filepath.Join(suite.ShortDir(t), "dump.rdb")
	if err == nil {
		err = os.WriteFile(file, data, 0o600) // with the mark, as from redis-cli --rdb -
	}
	if err != nil {
		t.Fatal(err)
	}
	wantSameAnswers(t, imported, startBeside(t, file), plain...)
	p.Stop()
}

func TestFilesOfCluster(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3", "--cluster-forward", "yes")
	first := c.Nodes[0]
	first.Eventually("+OK", "CLUSTER", "REBALANCE")
	c.Spread(3)
	first.Eventually("+OK", "XPOLICY", "SET", "p", "MATCH", "*", "MAXLEN", "5")
	for i := range 10 {
		first.Eventually("+OK", "SET", fmt.Sprint(i), "v")
	}
	p := c.Nodes[1]
	p.Eventually("MAXLEN", "XPOLICY", "LIST")
	loaded := startBeside(t, fetchRDB(p, "--rdb"))
	loaded.Client().Want(":10", "DBSIZE")
	wantSameAnswers(t, p, loaded, "XPOLICY LIST")

	single := kit.StartTCP(t, kit.Binary)
	doEach(single.Client(), "XPOLICY SET q MATCH late MAXLEN 7", "XADD late DELAY 1d * f "+strings.Repeat("v", 1<<20))
	kit.WantRun(t, 0, "copied 1 key", "import", fetchRDB(single, "--rdb"), "--to", first.Addr)
	first.Eventually(`"delayed", :1`, "XCFGGET", "late")
	first.Eventually(`"7"`, "XPOLICY", "LIST")
	kit.RunTool(t, "", "redis-cli", "--cluster", "backup", first.Addr, suite.ShortDir(t))

	file := filepath.Join(suite.ShortDir(t), "piped")
	data, err := kit.Command(t, kit.Binary, "cluster", "backup", "-", "--addr", first.Addr).Output()
	if err == nil {
		err = os.WriteFile(file, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 0, "", "restore", file, suite.ShortDir(t), "--cluster")
	kit.WantRun(t, 1, "streamd restore", "import", file, "--to", first.Addr)
}
