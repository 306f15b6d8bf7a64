package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// An idle shard has no object but its head that tells how far it reaches.
func TestRestoreWithoutHead(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	u := newUploads(t)
	p := startRestored(t, startTCP(t, binary).backedUp(), "--cluster", "--shards", "2")
	p.restart(u.settings()...)
	u.await(p)
	for _, key := range []string{"b", "a"} { // of the first shard, then of the second
		p.eventually("OK", "SET", key, "1")
		u.await(p)
	}
	p.stop()
	heads, _ := filepath.Glob(u.dir + "/history/now/1-1-*.head")
	for _, harm := range []func(string) error{func(file string) error { return os.Truncate(file, 9) }, os.Remove} {
		for _, head := range heads {
			if err := harm(head); err != nil {
				t.Fatal(err)
			}
		}
		wantRun(t, 1, `1-1-\S+head is`, "backup", "verify", u.dir)
		whole := wantRun(t, 1, `1-1-\S+head is .*--until (\S+)`, "restore", u.dir, suite.ShortDir(t))[1]
		wantRun(t, 0, "has the state", "restore", u.dir, suite.ShortDir(t), "--until", whole)
		dir := suite.ShortDir(t)
		wantRun(t, 0, "head is", "restore", u.dir, dir, "--allow-damage")
		startRestored(t, dir).client().want(":2", "DBSIZE")
	}
	if err := errors.Join(os.RemoveAll(u.dir+"/history/now"), os.Remove(u.dir+"/streamd-backup")); err != nil {
		t.Fatal(err)
	}
	wantRun(t, 1, "head is missing", "backup", "verify", u.dir)
	wantRun(t, 1, "head is missing.*--each-shard", "restore", u.dir, suite.ShortDir(t))
	wantRun(t, 0, "restored 2 keys", "restore", u.dir, suite.ShortDir(t), "--each-shard")
}

func TestRestoreEachShardAcrossASplit(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	u := newUploads(t)
	p := startRestored(t, startTCP(t, binary).backedUp(), "--cluster")
	p.restart(u.settings()...)
	p.eventually("OK", "SET", "b", "1")
	p.client().runLines("SET a 1") // it moves to the child
	u.await(p)
	files := func(pattern string) []string {
		return must[[]string](t)(filepath.Glob(u.dir + "/history/1/" + pattern))
	}
	before := len(files("1/*.changes"))
	p.eventually("OK", "CLUSTER", "SLOTRULES", "ON")
	c := p.client()
	until(t, "a split", func() bool { return c.do("CLUSTER", "SPLIT", "8192", "16383").Err() == nil })
	p.eventually("OK", "SET", "{a}new", "1")
	p.eventually("OK", "SET", "{b}new", "1")
	until(t, "the child's snapshot", func() bool { return len(files("2/*.base")) > 0 })
	u.await(p)
	p.stop()
	for keys, lost := range map[int][]string{4: files("2/*.state"), 3: files("1/*.changes")[before:]} {
		rename := func(from, to string) {
			for _, file := range lost {
				if err := os.Rename(file+from, file+to); err != nil {
					t.Fatal(err)
				}
			}
		}
		rename("", ".lost")
		wantRun(t, 0, fmt.Sprintf("2 shards.*restored %d keys", keys), "restore", u.dir, suite.ShortDir(t), "--each-shard", "--cluster")
		rename(".lost", "")
	}
}

// twoSnapshots deletes q1 before the gap of a restore, and q2 after it.
func twoSnapshots(t *testing.T) *uploads {
	u := newUploads(t)
	p := startTCP(t, binary, u.settings()...)
	for _, key := range []string{"q1", "q2"} {
		if key == "q2" {
			p = startRestored(t, u.dir)
			p.restart(u.settings()...)
		}
		p.eventually("OK", "XBACKUP", "TAKEOVER")
		u.await(p)
		p.client().runLines("XADD " + key + " * f v")
		u.await(p)
		p.client().runLines("DEL " + key)
		u.await(p)
		p.kill()
	}
	return u
}

func TestRestoreFindsAllDeletions(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	u, p := twoSnapshots(t), startTCP(t, binary)
	args := []string{"restore", u.dir, "--to", p.addr, "--deleted", "--merge", "--until", fmt.Sprint(u.history().NewestMS())}
	wantRun(t, 1, "'typo'", append(args, "--match", "q2", "--match", "typo")...)
	wantRun(t, 1, "the backup ends at", append(args, "--match", "q2", "--until", "2200-01-01 00:00")...)
	p.client().want(":0", "DBSIZE")
	before := wantRun(t, 1, `'q1' may lie in the gap.*--until (\S+)`, append(args, "--match", "q1", "--match", "q2")...)[1]
	wantRun(t, 0, "restored 1 key", append(args, "--match", "q1", "--until", before)...)
	wantRun(t, 0, "ended at the gap.*restored 1 key", append(args, "--match", "q*")...)
	p.client().want(":1", "XLEN", "q2")
	wantRun(t, 1, "no key matches 'typo'", "restore", p.backedUp(), "--to", p.addr, "--replace", "--match", "q2", "--match", "typo")
}

func TestRestoredMomentFollowsNoRedis(t *testing.T) {
	suite.Long(t, "starts a Redis")
	t.Parallel()
	u, source, dir := newUploads(t), startSource(t, tool(t, "redis-server")), suite.ShortDir(t)
	p := startTCP(t, binary, u.settings()...)
	u.await(p)
	source.client().runLines("XADD q 1 f v", "XADD q 2 f v")
	p.client().runLines("XPOLICY SET short MATCH q MAXLEN 2")
	p.client().want("+OK", source.replicaof()...)
	caughtUp(t, source.client(), p.client())
	moment := nextMS()
	source.client().runLines("DEL q")
	u.await(p)
	wantRun(t, 0, "the server followed", "restore", u.dir, dir, "--until", fmt.Sprint(moment))
	restored := startRestored(t, dir)
	restored.client().runLines("XADD q 3 f v")
	restored.eventually(":2", "XLEN", "q")
}
