package backups

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func backedUp(p *kit.Process) (target string) {
	target = filepath.Join(suite.ShortDir(p.T), "target")
	kit.WantRun(p.T, 0, "is complete", "backup", target, "--addr", p.Addr)
	return target
}

// makeRichQueue gives a stream some of all that it can have.
func makeRichQueue(c *kit.Client, key string) {
	c.RunLines(strings.Split(strings.ReplaceAll(`XGROUP CREATE § g 0 MKSTREAM VISIBILITY 1h MAXDELIVER 5 KEYFIELD k KEYORDER yes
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

func richQueue(c *kit.Client, key string) string {
	return c.RunLines(strings.Split(strings.ReplaceAll("XRANGE § - +,XPENDING § g,XINFO GROUPS §,XGROUP CFGGET § g,XPOLICY EXPLAIN §,"+
		"XDELAYED §,XSCHEDULE LIST §,XTOTAL NOW § sum,PEXPIRETIME §,BLESS GET §,"+
		"XADD § IDMP producer one * k a n 1,XADD § UNIQUE name DELAY 1d * n 4", "§", key), ",")...)
}

func TestRestoreKeys(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c, large := p.Client(), strings.Repeat("0123456789", 100_000)
	c.RunLines("DEBUG BUNDLES TINY", "XPOLICY SET short MATCH q:* MAXLEN 2")
	makeRichQueue(c, "q:small")
	makeRichQueue(c, "q:large")
	for i := range 5 {
		c.RunLines("XADD q:large * k a n 1 data "+large, fmt.Sprint("RPUSH q:list ", i, large))
	}
	c.RunLines("SET other 1", "SELECT 3", "HSET q:hash f v", "HPEXPIREAT q:hash 9999999999999 FIELDS 1 f", "SELECT 0")
	view := func() string {
		return richQueue(c, "q:small") + richQueue(c, "q:large") +
			c.RunLines("LRANGE q:list 0 -1", "TTL q:list", "SELECT 3", "HPEXPIRETIME q:hash FIELDS 1 f", "SELECT 0")
	}
	want, args := view(), []string{"restore", backedUp(p), "--to", p.Addr, "--match", "q:*"}
	c.RunLines("FLUSHALL", "SET q:large new")
	kit.WantRun(t, 1, `nothing was changed.*"q:large".*--replace`, append(args, "--merge")...)
	c.Want(":1", "DBSIZE")
	kit.WantRun(t, 0, "restored 3 keys; skipped 1", append(args, "--skip-existing")...)
	c.Want(`"new"`, "GET", "q:large")
	kit.WantRun(t, 0, "restored 3 keys\n", append(args, "--replace", "--db", "0")...)
	c.Want(":3", "DBSIZE")
	if got := view(); got != want {
		t.Errorf("restored:\n%s\nwant:\n%s", strings.ReplaceAll(got, large, ""), strings.ReplaceAll(want, large, ""))
	}
	reloadsAlike(p)
	kit.WantRun(t, 1, "no key matches 'none'", append(args[:5], "none")...)
}

func reloadsAlike(p *kit.Process) {
	p.T.Helper()
	c := p.Client()
	c.RunLines("DEBUG BUNDLES NORMAL", "MULTI", "DEBUG DIGEST", "DEBUG RELOAD", "DEBUG DIGEST") // no timed work between
	if v := c.Do("EXEC").Elems; len(v) != 3 || v[1].Err() != nil || v[0].String() != v[2].String() {
		p.T.Fatalf("a snapshot has another state:\n%s", p.Log)
	}
}

// workOff reads and acknowledges all that a group of q delivers, and returns the last values.
func workOff(c *kit.Client, group string) (values string) {
	for {
		v := c.Do("XREADGROUP", "GROUP", group, "w", "COUNT", "1", "STREAMS", "q", ">")
		if len(v.Elems) == 0 {
			return values
		}
		e := v.Elems[0].Elems[1].Elems[0].Elems
		values += string(e[1].Elems[len(e[1].Elems)-1].Text)
		c.Want(":1", "XACK", "q", group, string(e[0].Text))
	}
}

func TestRestoreMerges(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	add := func(from, to int) {
		for n := from; n <= to; n++ {
			c.RunLines(fmt.Sprintf("XADD q %d k %d n %[1]d", n, n%2))
		}
	}
	c.RunLines("XGROUP CREATE q plain 0 MKSTREAM", "XGROUP CREATE q away 0 KEYFIELD k KEYORDER yes",
		"XGROUP CREATE q odd 0 FILTER .k==1", "XGROUP CREATE q ordered 0 KEYFIELD k KEYORDER yes")
	c.RunLines("XCFGSET q DELETEACKED yes")
	add(1, 5)
	c.RunLines("XREADGROUP GROUP plain old COUNT 2 STREAMS q >", "XACK q plain 1",
		"XREADGROUP GROUP away old STREAMS q >", "XACK q away 2", "XREADGROUP GROUP away old STREAMS q >", "XACK q away 1 4")
	makeRichQueue(c, "rich")
	rich := []string{
		"XSCHEDULE LIST rich",
		"XTOTAL NOW rich sum",
		"XREADGROUP GROUP g worker STREAMS rich 0",
		"XPOLICY EXPLAIN rich g",
		"XPOLICY EXPLAIN rich",
		"XADD rich IDMP producer one * k a n 1",
		"XADD rich UNIQUE name DELAY 1d * n 4",
	}
	want, args := c.RunLines(rich...), []string{"restore", backedUp(p), "--to", p.Addr, "--match", "*", "--merge"}

	for _, mode := range []string{"NORMAL", "TINY"} {
		c.RunLines("DEL q rich", "DEBUG BUNDLES "+mode, "XADD rich DELAY 2d * n 9", "XGROUP CREATE rich g 0")
		add(6, 7)
		c.RunLines("XGROUP CREATE q plain $", "XGROUP CREATE q odd $", "XGROUP CREATE q ordered 0 KEYFIELD k KEYORDER yes")
		add(8, 8)
		if got := workOff(c, "plain") + workOff(c, "ordered"); got != "8678" {
			t.Fatal(got)
		}
		add(9, 9)
		kit.WantRun(t, 1, "nothing was changed.*--merge", args[:6]...)
		kit.WantRun(t, 0, "restored 2 keys, 2 by a merge", args...)
		reloadsAlike(p)
		for group, want := range map[string]string{"plain": "345679", "away": "356789", "odd": "13579", "ordered": "123459"} {
			if got := workOff(c, group); got != want {
				t.Errorf("%s: %s gets %s, want %s", mode, group, got, want)
			}
		}
		c.Want(":1", "XACK", "q", "plain", "2")
		p.Eventually(":0", "XLEN", "q")
		if got := c.RunLines(rich...); got != want || len(c.Do("XDELAYED", "rich").Elems) != 3 {
			t.Errorf("%s: merged:\n%s\nwant:\n%s", mode, got, want)
		}
	}

	// A stream that was only trimmed gets nothing twice. One that has used the old ids again stays.
	c.RunLines("XTRIM rich MAXLEN 1", "DEL q", "XADD q 1 another entry")
	kit.WantRun(t, 1, `merged "rich".*"q": a merge would lose the new entry 1-0`, args...)
	p.Restart()
	c = p.Client()
	if got := c.RunLines("XLEN q", "XLEN rich", "DBSIZE"); got != ":1\n:3\n:2\n" || len(c.Do("XDELAYED", "rich").Elems) != 3 {
		t.Errorf("after the second merge: %s", got)
	}
}

func TestRestoreWithOtherShards(t *testing.T) {
	suite.Long(t, "starts two clusters")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c, keys := p.Client(), strings.Fields("a b c d e f")
	c.RunLines("DEBUG BUNDLES TINY", "XPOLICY SET all MATCH * MAXAGE 100d",
		"XGROUP CREATE far g 0 MKSTREAM DLQ away", "SELECT 1", "SET k v", "SELECT 0")
	c.Want(`"l"`, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('one', function() return 1 end)")
	for _, key := range keys {
		makeRichQueue(c, key)
	}
	view := func(c *kit.Client) (text string) {
		for _, key := range keys {
			text += richQueue(c, key) + c.RunLines("FCALL one 1 "+key)
		}
		return text + c.RunLines("XPOLICY LIST")
	}
	dir, far := suite.ShortDir(t), backedUp(p)
	kit.WantRun(t, 1, "database 1 has keys.*the DLQ of group 'g' of 'far'", "restore", far, dir, "--cluster", "--shards", "2")
	kit.WantRun(t, 1, "has not finished", "--port", "0", "--unixsocket", suite.ShortDir(t)+"/s", "--dir", dir)
	kit.WantRun(t, 0, "with 1 shard;", "restore", far, dir, "--cluster")
	c.RunLines("DEL far", "SELECT 1", "DEL k", "SELECT 0")

	want := view(c)
	for _, how := range [][]string{{"--cluster", "--shards", "5"}, {"--cluster", "--shards", "2"}, nil} {
		p = kit.StartRestored(t, backedUp(p), how...)
		if how != nil {
			p.Restart("--cluster-shards", "7")
			kit.Until(t, "a warning", func() bool { return strings.Contains(p.Log.String(), "cluster-shards is ignored") })
			p.Eventually(":6", "DBSIZE")
			kit.Until(t, "the feature level", func() bool { return p.ClusterStatus(t).Level >= 4 })
			kit.WantRun(t, 1, `restored 1 key.*"far": .*slot`, "restore", far,
				"--to", p.Addr, "--match", "far", "--match", "a", "--replace")
		}
		if got := view(p.Client()); got != want {
			t.Fatalf("with %q:\n%s\nwant:\n%s", how, got, want)
		}
	}
}

func TestRestoreKeysThroughFailover(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	p, c := kit.StartTCP(t, kit.Binary), kit.StartTrio(t, kit.Binary)
	from := p.Client()
	makeRichQueue(from, "q")
	for range 12 {
		from.Do("XADD", "q", "*", "k", "a", "n", "1", "data", strings.Repeat("v", 1<<20))
	}
	leader := c.Leader()
	command := suite.Start(t, exec.CommandContext(t.Context(), kit.Binary, "restore", backedUp(p), "--match", "q", "--to", leader.Addr))
	watcher := leader.Client()
	kit.Until(t, "the first part", func() bool { return watcher.Do("DBSIZE").String() != ":0" })
	leader.Restart()
	if err := command.Wait(); err != nil {
		t.Fatal(err, command.Log)
	}
	c.Whole()
	c.Same()
	if richQueue(c.Leader().Client(), "q") != richQueue(from, "q") {
		t.Error("the restored stream differs")
	}
}
