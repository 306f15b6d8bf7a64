package migration

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// sources returns the servers that tests follow: the installed Redis, and those whose paths stand
// in FOLLOW_SOURCES, with colons between them.
func sources(t *testing.T) []string {
	return append(filepath.SplitList(os.Getenv("FOLLOW_SOURCES")), kit.Tool(t, "redis-server"))
}

// eachSource runs a test with each source, which listens on a TCP port.
func eachSource(t *testing.T, f func(t *testing.T, source *kit.Process)) {
	for _, path := range sources(t) {
		t.Run(filepath.Base(path), func(t *testing.T) { f(t, kit.StartSource(t, path)) })
	}
}

// sameKeys compares all keys of two servers.
func sameKeys(t *testing.T, source, follower *kit.Client) {
	t.Helper()
	for db := range 3 {
		both := [2]*kit.Client{source, follower}
		var keys [2][]string
		for i, c := range both {
			c.Do("SELECT", fmt.Sprint(db))
			keys[i] = textsIn(c.Do("KEYS", "*"))
		}
		if !slices.Equal(keys[0], keys[1]) {
			t.Fatalf("database %d: the source has %.500q, the follower %.500q", db, keys[0], keys[1])
		}
		for _, key := range keys[0] {
			var states [2]string
			for i, c := range both {
				states[i] = stateOf(c, key)
			}
			if states[0] != states[1] {
				t.Errorf("database %d, %q:\nsource   %.1500s\nfollower %.1500s", db, key, states[0], states[1])
			}
		}
	}
	source.Do("SELECT", "0")
	follower.Do("SELECT", "0")
}

func textsIn(v resp.Value) (texts []string) {
	for _, e := range v.Elems {
		texts = append(texts, string(e.Text))
	}
	slices.Sort(texts)
	return texts
}

// stateOf describes a key with all that Redis and streamd tell alike.
func stateOf(c *kit.Client, key string) string {
	kind := string(c.Do("TYPE", key).Text)
	out := []string{kind, c.Do("PEXPIRETIME", key).String()}
	switch kind {
	case "string":
		return fmt.Sprint(out, c.Do("GET", key))
	case "list":
		return fmt.Sprint(out, c.Do("LRANGE", key, "0", "-1"))
	case "zset":
		return fmt.Sprint(out, c.Do("ZRANGE", key, "0", "-1", "WITHSCORES"))
	case "set":
		return fmt.Sprint(out, textsIn(c.Do("SMEMBERS", key)))
	case "hash":
		for _, f := range textsIn(c.Do("HKEYS", key)) {
			out = append(out, f, c.Do("HGET", key, f).String())
			if at := c.Do("HPEXPIRETIME", key, "FIELDS", "1", f); at.Err() == nil && at.String() != "*1[:-1]" { // since Redis 7.4
				out = append(out, at.String())
			}
		}
		return fmt.Sprint(out)
	}
	field := func(of []resp.Value, name string) string {
		for i := 0; i+1 < len(of); i += 2 {
			if string(of[i].Text) == name {
				return name + "=" + of[i+1].String()
			}
		}
		return name + "?"
	}
	info := c.Do("XINFO", "STREAM", key).Elems
	for _, name := range []string{"length", "last-generated-id", "max-deleted-entry-id", "entries-added", "recorded-first-entry-id"} {
		out = append(out, field(info, name))
	}
	out = append(out, c.Do("XRANGE", key, "-", "+").String())
	for _, g := range c.Do("XINFO", "GROUPS", key).Elems {
		name := field(g.Elems, "name")
		for _, of := range []string{"consumers", "pending", "last-delivered-id", "entries-read"} {
			name += " " + field(g.Elems, of)
		}
		group := ""
		for i := 0; i+1 < len(g.Elems); i += 2 {
			if string(g.Elems[i].Text) == "name" {
				group = string(g.Elems[i+1].Text)
			}
		}
		out = append(out, name)
		for _, k := range c.Do("XINFO", "CONSUMERS", key, group).Elems {
			out = append(out, field(k.Elems, "name"), field(k.Elems, "pending"))
		}
		for _, p := range c.Do("XPENDING", key, group, "-", "+", "1000").Elems {
			out = append(out, fmt.Sprint(p.Elems[0], p.Elems[1], p.Elems[3])) // without the idle time
		}
	}
	return strings.Join(out, " ")
}

// replicated are commands that a source sends on in another form, or that leave something special.
// A server that does not know one answers an error, and has nothing to send on.
const replicated = `
SET text v
SET short v PX 100000
SET text w KEEPTTL
APPEND text more
SETRANGE text 2 xyz
INCRBY number 5
INCRBYFLOAT number 1.25
GETEX short PERSIST
GETEX short EX 5000
GETDEL number
MSET a 1 b 2 c 3
SETBIT bits 100 1
BITFIELD bits SET u8 16 200
BITOP NOT tib bits
PFADD visitors a b c d
PFMERGE all visitors
PFCOUNT all x
EXPIRE a 1000
EXPIRE a 2000 GT
PERSIST a
PEXPIRE b 1
RPUSH list a b c d e f
LMPOP 1 list LEFT COUNT 2
LINSERT list BEFORE e x
BLMOVE list other LEFT RIGHT 1
LTRIM list 0 1
SADD set a b c d e f g h
SPOP set
SPOP set 3
SMOVE set set2 a
SINTERSTORE set3 set set
ZADD scores 1 a 2.5 b 3 c 4 d
ZINCRBY scores 0.1 a
BZPOPMIN scores 1
ZMPOP 1 scores MAX
ZRANGESTORE best scores 0 -1
GEOADD places 13.361389 38.115556 Palermo 15.087269 37.502669 Catania
GEOSEARCHSTORE near places FROMMEMBER Palermo BYRADIUS 300 km
HSET hash f 1 g 2 h 3 i 4
HINCRBYFLOAT hash f 0.5
HINCRBY hash g 7
HDEL hash h
HPEXPIRE hash 100000 FIELDS 1 g
HPEXPIRE hash 200000 GT FIELDS 1 g
HPERSIST hash FIELDS 1 i
HSETEX hash EX 1000 FIELDS 1 j 5
HGETEX hash PERSIST FIELDS 1 j
HGETDEL hash FIELDS 1 i
SORT list ALPHA STORE sorted
COPY list copied
RENAME copied renamed
MOVE renamed 2
OBJECT FREQ text
XADD s 1-1 f v
XADD s 2-* f v
XADD s * f v g w
XADD s 99999999999999-1 f v
XADD s 99999999999999-2 f v
XADD s 99999999999999-3 f v
XADD s 99999999999999-4 f v
XADD s 99999999999999-5 f v
XADD s NOMKSTREAM * f v
XADD none NOMKSTREAM * f v
XDEL s 99999999999999-2
XGROUP CREATE s g 0
XGROUP CREATE s h $ ENTRIESREAD 3
XGROUP CREATE fresh g $ MKSTREAM
XREADGROUP GROUP g ann COUNT 3 STREAMS s >
XREADGROUP GROUP g bob COUNT 2 STREAMS s >
XREADGROUP GROUP g bob NOACK COUNT 1 STREAMS s >
XREADGROUP GROUP g eve NOACK COUNT 1 STREAMS s >
XREADGROUP GROUP g bob STREAMS s 0
XCLAIM s g eve 0 1-1 2-0 RETRYCOUNT 9
XCLAIM s g eve 0 1-1 JUSTID
XACK s g 2-0
XDEL s 1-1
XCLAIM s g zoe 0 1-1
XAUTOCLAIM s g zoe 0 0 COUNT 10
XGROUP CREATECONSUMER s g idle
XGROUP DELCONSUMER s g idle
XGROUP SETID s h 99999999999999-3
XGROUP SETID s h 0 ENTRIESREAD 0
XADD s MAXLEN ~ 1 * f v
XADD s MAXLEN ~ 1 LIMIT 10 * f v
XADD s MAXLEN = 4 * f v
XTRIM s MINID ~ 99999999999999-4
XTRIM s MAXLEN 3
XSETID s 99999999999999-99 ENTRIESADDED 50 MAXDELETEDID 99999999999999-50
XGROUP CREATE s gone 0
XGROUP DESTROY s gone
XDELEX s DELREF IDS 1 99999999999999-5
XACKDEL s g IDS 1 99999999999999-6
MULTI
INCR a
XADD s * in transaction
LPUSH list first
EXEC
MULTI
INCR a
EXEC
EVAL redis.call('INCR','a');redis.call('XADD','s','*','by','script') 0
SELECT 1
SET in1 v
XADD s1 * f v
SELECT 2
SET in2 v
SWAPDB 1 2
SELECT 0
UNLINK c
PUBLISH news hello
FUNCTION LOAD #!lua name=l redis.register_function('f',function()return 1 end)
`

// TestFollow: a follower has what its source has, from the snapshot and by commands, and after
// either of them was killed.
func TestFollow(t *testing.T) {
	t.Parallel()
	eachSource(t, func(t *testing.T, source *kit.Process) {
		from := source.Client()
		play := func() {
			for _, line := range strings.Split(strings.TrimSpace(replicated), "\n") {
				words := strings.Fields(line)
				if words[0] == "EVAL" || words[0] == "FUNCTION" {
					words = strings.SplitN(line, " ", 3)
					if words[0] == "EVAL" {
						words = []string{"EVAL", strings.TrimSuffix(words[1]+" "+words[2], " 0"), "0"}
					}
				}
				from.Do(words...)
			}
		}
		play()
		follower := kit.StartTCP(t, kit.Binary)
		to := follower.Client()
		to.Want("+OK", source.ReplicaOf()...)
		kit.CaughtUp(t, from, to)
		sameKeys(t, from, to)
		from.Do("FLUSHALL")
		play()
		kit.CaughtUp(t, from, to)
		sameKeys(t, from, to)
		to.Want("-READONLY You can't write against a read only replica.", "SET", "k", "v")
		play()
		follower.Restart()
		to = follower.Client()
		play()
		kit.CaughtUp(t, from, to)
		sameKeys(t, from, to)
		if strings.Count(follower.Log.String(), "finished loading the snapshot of the source") > 0 {
			t.Error("the follower took a new snapshot after its restart:\n", follower.Log)
		}
		to.Want("+OK", "REPLICAOF", "NO", "ONE")
		sameKeys(t, from, to)
		to.Want("+OK", "SET", "k", "v")
		to.Want(`*3["master", :0, *0[]]`, "ROLE")
		if got := to.Do(source.ReplicaOf()...).String(); !strings.HasSuffix(got, "keys, which would be lost: FLUSHALL first") {
			t.Error(got)
		}
	})
}

// TestFollowKilled kills the follower and the source while clients write.
func TestFollowKilled(t *testing.T) {
	suite.Long(t, "it starts servers again and again")
	t.Parallel()
	eachSource(t, func(t *testing.T, source *kit.Process) {
		follower := kit.StartTCP(t, kit.Binary)
		to := follower.Client()
		to.Want("+OK", source.ReplicaOf()...)
		for round := range 6 {
			var stop atomic.Bool
			written := make(chan int)
			go func() {
				c, n := source.Client(), 0
				defer func() { written <- n }()
				for ; !stop.Load(); n++ {
					c.Send("INCR", "n")
					c.Send("RPUSH", "list", fmt.Sprint(round, n))
					c.Send("XADD", "s", "MAXLEN", "~", "1000", "*", "n", fmt.Sprint(n))
					c.Send("MULTI")
					c.Send("INCR", "a")
					c.Send("INCR", "b")
					c.Send("EXEC")
					for range 7 {
						c.Read()
					}
				}
			}()
			kit.Until(t, "some writes arrive", func() bool {
				n, _ := to.Do("GET", "n").Int()
				return n > int64(500*(round+1))
			})
			follower.Restart()
			to = follower.Client()
			stop.Store(true)
			<-written
			if round == 3 {
				source.Restart()
			}
			from := source.Client()
			kit.CaughtUp(t, from, to)
			sameKeys(t, from, to)
		}
	})
}

// TestFirstStart: a server takes over what a Redis has left in its directory, once, and changes
// none of its files.
func TestFirstStart(t *testing.T) {
	suite.Long(t, "it starts servers again and again")
	t.Parallel()
	for _, logs := range []string{"yes", "no"} {
		eachSource(t, func(t *testing.T, source *kit.Process) {
			from := source.Client()
			from.Do("CONFIG", "SET", "appendonly", logs)
			for i := range 5000 {
				from.Send("SET", fmt.Sprint("k", i), "v")
				from.Send("XADD", "s", "*", "n", fmt.Sprint(i))
			}
			for range 10_000 {
				from.Read()
			}
			from.Do("XGROUP", "CREATE", "s", "g", "0")
			from.Do("XREADGROUP", "GROUP", "g", "ann", "COUNT", "10", "STREAMS", "s", ">")
			from.Do("XGROUP", "SETID", "s", "g", "0", "ENTRIESREAD", "0") // Redis 7.0 does not log how many were read
			if logs == "no" {
				from.Want("+OK", "SAVE")
			}
			before := filesIn(t, source.Dir)
			p := &kit.Process{T: t, Path: kit.Binary, Dir: source.Dir, Sock: filepath.Join(suite.ShortDir(t), "s")}
			p.Args = []string{
				"--port", "0", "--unixsocket", p.Sock, "--dir", source.Dir,
				"--enable-debug-command", "yes", "--appendonly", logs, "--save", "1 1",
			}
			p.Launch()
			sameKeys(t, from, p.Client())
			source.Kill()
			for name, text := range before {
				if now, err := os.ReadFile(name); err != nil || string(now) != text {
					t.Errorf("%s has changed, or is gone: %v", name, err)
				}
			}
			p.Client().Want("+OK", "SET", "ours", "v")
			p.Stop()
			p.Start()
			p.Client().Want(`"v"`, "GET", "ours")
			if strings.Contains(p.Log.String(), "files of a Redis") {
				t.Error("the files were loaded again:\n", p.Log)
			}
		})
	}
}

// filesIn returns the files below a directory.
func filesIn(t *testing.T, dir string) map[string]string {
	texts := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			text, err := os.ReadFile(path)
			texts[path] = string(text)
			return err
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}
