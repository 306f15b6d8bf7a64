package backups

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// An idle shard has no object but its head that tells how far it reaches.
func TestRestoreWithoutHead(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	u := newUploads(t)
	p := kit.StartRestored(t, backedUp(kit.StartTCP(t, kit.Binary)), "--cluster", "--shards", "2")
	p.Restart(u.settings()...)
	u.await(p)
	for _, key := range []string{"b", "a"} { // of the first shard, then of the second
		p.Eventually("OK", "SET", key, "1")
		u.await(p)
	}
	p.Stop()
	heads, _ := filepath.Glob(u.dir + "/history/now/1-1-*.head")
	for _, harm := range []func(string) error{func(file string) error { return os.Truncate(file, 9) }, os.Remove} {
		for _, head := range heads {
			if err := harm(head); err != nil {
				t.Fatal(err)
			}
		}
		kit.WantRun(t, 1, `1-1-\S+head is`, "backup", "verify", u.dir)
		whole := kit.WantRun(t, 1, `1-1-\S+head is .*--until (\S+)`, "restore", u.dir, suite.ShortDir(t))[1]
		kit.WantRun(t, 0, "has the state", "restore", u.dir, suite.ShortDir(t), "--until", whole)
		dir := suite.ShortDir(t)
		kit.WantRun(t, 0, "head is", "restore", u.dir, dir, "--allow-damage")
		kit.StartRestored(t, dir).Client().Want(":2", "DBSIZE")
	}
	if err := errors.Join(os.RemoveAll(u.dir+"/history/now"), os.Remove(u.dir+"/streamd-backup")); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "head is missing", "backup", "verify", u.dir)
	kit.WantRun(t, 1, "head is missing.*--each-shard", "restore", u.dir, suite.ShortDir(t))
	kit.WantRun(t, 0, "restored 2 keys", "restore", u.dir, suite.ShortDir(t), "--each-shard")
}

func TestRestoreEachShardAcrossASplit(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	u := newUploads(t)
	p := kit.StartRestored(t, backedUp(kit.StartTCP(t, kit.Binary)), "--cluster")
	p.Restart(u.settings()...)
	p.Eventually("OK", "SET", "b", "1")
	p.Client().RunLines("SET a 1") // it moves to the child
	u.await(p)
	files := func(pattern string) []string {
		return kit.Must[[]string](t)(filepath.Glob(u.dir + "/history/1/" + pattern))
	}
	before := len(files("1/*.changes"))
	p.Eventually("OK", "CLUSTER", "SLOTRULES", "ON")
	c := p.Client()
	kit.Until(t, "a split", func() bool { return c.Do("CLUSTER", "SPLIT", "8192", "16383").Err() == nil })
	p.Eventually("OK", "SET", "{a}new", "1")
	p.Eventually("OK", "SET", "{b}new", "1")
	kit.Until(t, "the child's snapshot", func() bool { return len(files("2/*.base")) > 0 })
	u.await(p)
	p.Stop()
	for keys, lost := range map[int][]string{4: files("2/*.state"), 3: files("1/*.changes")[before:]} {
		rename := func(from, to string) {
			for _, file := range lost {
				if err := os.Rename(file+from, file+to); err != nil {
					t.Fatal(err)
				}
			}
		}
		rename("", ".lost")
		kit.WantRun(t, 0, fmt.Sprintf("2 shards.*restored %d keys", keys), "restore", u.dir, suite.ShortDir(t), "--each-shard", "--cluster")
		rename(".lost", "")
	}
}

// twoSnapshots deletes q1 before the gap of a restore, and q2 after it.
func twoSnapshots(t *testing.T) *uploads {
	u := newUploads(t)
	p := kit.StartTCP(t, kit.Binary, u.settings()...)
	for _, key := range []string{"q1", "q2"} {
		if key == "q2" {
			p = kit.StartRestored(t, u.dir)
			p.Restart(u.settings()...)
		}
		p.Eventually("OK", "XBACKUP", "TAKEOVER")
		u.await(p)
		p.Client().RunLines("XADD " + key + " * f v")
		u.await(p)
		p.Client().RunLines("DEL " + key)
		u.await(p)
		p.Kill()
	}
	return u
}

func TestRestoreFindsAllDeletions(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	u, p := twoSnapshots(t), kit.StartTCP(t, kit.Binary)
	args := []string{"restore", u.dir, "--to", p.Addr, "--deleted", "--merge", "--until", fmt.Sprint(u.history().NewestMS())}
	kit.WantRun(t, 1, "'typo'", append(args, "--match", "q2", "--match", "typo")...)
	kit.WantRun(t, 1, "the backup ends at", append(args, "--match", "q2", "--until", "2200-01-01 00:00")...)
	p.Client().Want(":0", "DBSIZE")
	before := kit.WantRun(t, 1, `'q1' may lie in the gap.*--until (\S+)`, append(args, "--match", "q1", "--match", "q2")...)[1]
	kit.WantRun(t, 0, "restored 1 key", append(args, "--match", "q1", "--until", before)...)
	kit.WantRun(t, 0, "ended at the gap.*restored 1 key", append(args, "--match", "q*")...)
	p.Client().Want(":1", "XLEN", "q2")
	kit.WantRun(t, 1, "no key matches 'typo'", "restore", backedUp(p), "--to", p.Addr, "--replace", "--match", "q2", "--match", "typo")
}

func TestRestoredMomentFollowsNoRedis(t *testing.T) {
	suite.Long(t, "starts a Redis")
	t.Parallel()
	u, source, dir := newUploads(t), kit.StartSource(t, kit.Tool(t, "redis-server")), suite.ShortDir(t)
	p := kit.StartTCP(t, kit.Binary, u.settings()...)
	u.await(p)
	source.Client().RunLines("XADD q 1 f v", "XADD q 2 f v")
	p.Client().RunLines("XPOLICY SET short MATCH q MAXLEN 2")
	p.Client().Want("+OK", source.ReplicaOf()...)
	kit.CaughtUp(t, source.Client(), p.Client())
	moment := nextMS()
	source.Client().RunLines("DEL q")
	u.await(p)
	kit.WantRun(t, 0, "the server followed", "restore", u.dir, dir, "--until", fmt.Sprint(moment))
	restored := kit.StartRestored(t, dir)
	restored.Client().RunLines("XADD q 3 f v")
	restored.Eventually(":2", "XLEN", "q")
}
