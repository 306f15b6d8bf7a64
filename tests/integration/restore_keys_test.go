package integration

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// runLines runs commands whose words have no spaces, and returns their replies. None may fail.
func (c *client) runLines(lines ...string) (replies string) {
	c.t.Helper()
	for _, line := range lines {
		v := c.do(strings.Fields(line)...)
		if v.Err() != nil {
			c.t.Fatalf("%.200s: %v", line, v.Err())
		}
		replies += v.String() + "\n"
	}
	return replies
}

func (p *process) backedUp() (target string) {
	target = filepath.Join(suite.ShortDir(p.t), "target")
	wantRun(p.t, 0, "is complete", "backup", target, "--addr", p.addr)
	return target
}

// makeRichQueue gives a stream some of all that it can have.
func (c *client) makeRichQueue(key string) {
	c.runLines(strings.Split(strings.ReplaceAll(`XGROUP CREATE § g 0 MKSTREAM VISIBILITY 1h MAXDELIVER 5 KEYFIELD k KEYORDER yes
		XCFGSET § MAXLEN 1000 IDMP-DURATION 86400
		XTOTAL SET § sum WINDOW 365d SUM n
		XSCHEDULE SET § yearly CRON @yearly * n 0
		XADD § IDMP producer one * k a n 1
		XADD § TTL 1d * k a n 2
		XADD § * k b n 3
		XREADGROUP GROUP g worker STREAMS § >
		XADD § UNIQUE name DELAY 1d * n 4
		PEXPIREAT § 9999999999999
		BLESS SET § NO-EVICT`, "§", key), "\n")...)
}

func (c *client) richQueue(key string) string {
	return c.runLines(strings.Split(strings.ReplaceAll("XRANGE § - +,XPENDING § g,XINFO GROUPS §,XGROUP CFGGET § g,XPOLICY EXPLAIN §,"+
		"XDELAYED §,XSCHEDULE LIST §,XTOTAL NOW § sum,PEXPIRETIME §,BLESS GET §,"+
		"XADD § IDMP producer one * k a n 1,XADD § UNIQUE name DELAY 1d * n 4", "§", key), ",")...)
}

func TestRestoreKeys(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary)
	c, large := p.client(), strings.Repeat("0123456789", 100_000)
	c.runLines("DEBUG BUNDLES TINY", "XPOLICY SET short MATCH q:* MAXLEN 2")
	c.makeRichQueue("q:small")
	c.makeRichQueue("q:large")
	for i := range 5 {
		c.runLines("XADD q:large * k a n 1 data "+large, fmt.Sprint("RPUSH q:list ", i, large))
	}
	c.runLines("SET other 1", "SELECT 3", "HSET q:hash f v", "HPEXPIREAT q:hash 9999999999999 FIELDS 1 f", "SELECT 0")
	view := func() string {
		return c.richQueue("q:small") + c.richQueue("q:large") +
			c.runLines("LRANGE q:list 0 -1", "TTL q:list", "SELECT 3", "HPEXPIRETIME q:hash FIELDS 1 f", "SELECT 0")
	}
	want, args := view(), []string{"restore", p.backedUp(), "--to", p.addr, "--match", "q:*"}
	c.runLines("FLUSHALL", "SET q:large new")
	wantRun(t, 1, `nothing was changed.*"q:large".*--replace`, append(args, "--merge")...)
	c.want(":1", "DBSIZE")
	wantRun(t, 0, "restored 3 keys; skipped 1", append(args, "--skip-existing")...)
	c.want(`"new"`, "GET", "q:large")
	wantRun(t, 0, "restored 3 keys\n", append(args, "--replace", "--db", "0")...)
	c.want(":3", "DBSIZE")
	if got := view(); got != want {
		t.Errorf("restored:\n%s\nwant:\n%s", strings.ReplaceAll(got, large, ""), strings.ReplaceAll(want, large, ""))
	}
	p.reloadsAlike()
	wantRun(t, 1, "no key matches 'none'", append(args[:5], "none")...)
}

func (p *process) reloadsAlike() {
	p.t.Helper()
	c := p.client()
	c.runLines("DEBUG BUNDLES NORMAL", "MULTI", "DEBUG DIGEST", "DEBUG RELOAD", "DEBUG DIGEST") // no timed work between
	if v := c.do("EXEC").Elems; len(v) != 3 || v[1].Err() != nil || v[0].String() != v[2].String() {
		p.t.Fatalf("a snapshot has another state:\n%s", p.log)
	}
}

// workOff reads and acknowledges all that a group of q delivers, and returns the last values.
func (c *client) workOff(group string) (values string) {
	for {
		v := c.do("XREADGROUP", "GROUP", group, "w", "COUNT", "1", "STREAMS", "q", ">")
		if len(v.Elems) == 0 {
			return values
		}
		e := v.Elems[0].Elems[1].Elems[0].Elems
		values += string(e[1].Elems[len(e[1].Elems)-1].Text)
		c.want(":1", "XACK", "q", group, string(e[0].Text))
	}
}

func TestRestoreMerges(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary)
	c := p.client()
	add := func(from, to int) {
		for n := from; n <= to; n++ {
			c.runLines(fmt.Sprintf("XADD q %d k %d n %[1]d", n, n%2))
		}
	}
	c.runLines("XGROUP CREATE q plain 0 MKSTREAM", "XGROUP CREATE q away 0 KEYFIELD k KEYORDER yes",
		"XGROUP CREATE q odd 0 FILTER .k==1", "XGROUP CREATE q ordered 0 KEYFIELD k KEYORDER yes")
	c.runLines("XCFGSET q DELETEACKED yes")
	add(1, 5)
	c.runLines("XREADGROUP GROUP plain old COUNT 2 STREAMS q >", "XACK q plain 1",
		"XREADGROUP GROUP away old STREAMS q >", "XACK q away 2", "XREADGROUP GROUP away old STREAMS q >", "XACK q away 1 4")
	c.makeRichQueue("rich")
	rich := []string{"XSCHEDULE LIST rich", "XTOTAL NOW rich sum", "XREADGROUP GROUP g worker STREAMS rich 0", "XPOLICY EXPLAIN rich g", "XPOLICY EXPLAIN rich",
		"XADD rich IDMP producer one * k a n 1", "XADD rich UNIQUE name DELAY 1d * n 4"}
	want, args := c.runLines(rich...), []string{"restore", p.backedUp(), "--to", p.addr, "--match", "*", "--merge"}

	for _, mode := range []string{"NORMAL", "TINY"} {
		c.runLines("DEL q rich", "DEBUG BUNDLES "+mode, "XADD rich DELAY 2d * n 9", "XGROUP CREATE rich g 0")
		add(6, 7)
		c.runLines("XGROUP CREATE q plain $", "XGROUP CREATE q odd $", "XGROUP CREATE q ordered 0 KEYFIELD k KEYORDER yes")
		add(8, 8)
		if got := c.workOff("plain") + c.workOff("ordered"); got != "8678" {
			t.Fatal(got)
		}
		add(9, 9)
		wantRun(t, 1, "nothing was changed.*--merge", args[:6]...)
		wantRun(t, 0, "restored 2 keys, 2 by a merge", args...)
		p.reloadsAlike()
		for group, want := range map[string]string{"plain": "345679", "away": "356789", "odd": "13579", "ordered": "123459"} {
			if got := c.workOff(group); got != want {
				t.Errorf("%s: %s gets %s, want %s", mode, group, got, want)
			}
		}
		c.want(":1", "XACK", "q", "plain", "2")
		p.eventually(":0", "XLEN", "q")
		if got := c.runLines(rich...); got != want || len(c.do("XDELAYED", "rich").Elems) != 3 {
			t.Errorf("%s: merged:\n%s\nwant:\n%s", mode, got, want)
		}
	}

	// A stream that was only trimmed gets nothing twice. One that has used the old ids again stays.
	c.runLines("XTRIM rich MAXLEN 1", "DEL q", "XADD q 1 another entry")
	wantRun(t, 1, `merged "rich".*"q": a merge would lose the new entry 1-0`, args...)
	p.restart()
	c = p.client()
	if got := c.runLines("XLEN q", "XLEN rich", "DBSIZE"); got != ":1\n:3\n:2\n" || len(c.do("XDELAYED", "rich").Elems) != 3 {
		t.Errorf("after the second merge: %s", got)
	}
}

func TestRestoreWithOtherShards(t *testing.T) {
	suite.Long(t, "starts two clusters")
	t.Parallel()
	p := startTCP(t, binary)
	c, keys := p.client(), strings.Fields("a b c d e f")
	c.runLines("DEBUG BUNDLES TINY", "XPOLICY SET all MATCH * MAXAGE 100d", "XGROUP CREATE far g 0 MKSTREAM DLQ away", "SELECT 1", "SET k v", "SELECT 0")
	c.want(`"l"`, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('one', function() return 1 end)")
	for _, key := range keys {
		c.makeRichQueue(key)
	}
	view := func(c *client) (text string) {
		for _, key := range keys {
			text += c.richQueue(key) + c.runLines("FCALL one 1 "+key)
		}
		return text + c.runLines("XPOLICY LIST")
	}
	dir, far := suite.ShortDir(t), p.backedUp()
	wantRun(t, 1, "database 1 has keys.*the DLQ of group 'g' of 'far'", "restore", far, dir, "--cluster", "--shards", "2")
	wantRun(t, 1, "has not finished", "--port", "0", "--unixsocket", suite.ShortDir(t)+"/s", "--dir", dir)
	wantRun(t, 0, "with 1 shard;", "restore", far, dir, "--cluster")
	c.runLines("DEL far", "SELECT 1", "DEL k", "SELECT 0")

	want := view(c)
	for _, how := range [][]string{{"--cluster", "--shards", "5"}, {"--cluster", "--shards", "2"}, nil} {
		if p = startRestored(t, p.backedUp(), how...); how != nil {
			p.restart("--cluster-shards", "7")
			until(t, "a warning", func() bool { return strings.Contains(p.log.String(), "cluster-shards is ignored") })
			p.eventually(":6", "DBSIZE")
			until(t, "the feature level", func() bool { return p.clusterStatus(t).Level >= 4 })
			wantRun(t, 1, `restored 1 key.*"far": .*slot`, "restore", far, "--to", p.addr, "--match", "far", "--match", "a", "--replace")
		}
		if got := view(p.client()); got != want {
			t.Fatalf("with %q:\n%s\nwant:\n%s", how, got, want)
		}
	}
}

func TestRestoreKeysThroughFailover(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	p, c := startTCP(t, binary), startTrio(t, binary)
	from := p.client()
	from.makeRichQueue("q")
	for range 12 {
		from.do("XADD", "q", "*", "k", "a", "n", "1", "data", strings.Repeat("v", 1<<20))
	}
	leader := c.leader()
	command := suite.Start(t, exec.CommandContext(t.Context(), binary, "restore", p.backedUp(), "--match", "q", "--to", leader.addr))
	watcher := leader.client()
	until(t, "the first part", func() bool { return watcher.do("DBSIZE").String() != ":0" })
	leader.restart()
	if err := command.Wait(); err != nil {
		t.Fatal(err, command.Log)
	}
	c.whole()
	if c.same(); c.leader().client().richQueue("q") != from.richQueue("q") {
		t.Error("the restored stream differs")
	}
}
