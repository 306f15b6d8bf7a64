package backups

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// diarist sends transactions, and notes their times. Number n adds the entry n-1 to two streams.
type diarist struct {
	keys     [2]string
	writes   []timedWrite
	answered atomic.Int64
}

type timedWrite struct{ sentMS, answeredMS int64 }

func (d *diarist) write(ctx context.Context, c redis.UniversalClient) {
	tx := c.TxPipeline()
	for _, key := range d.keys {
		tx.XAdd(ctx, &redis.XAddArgs{Stream: key, ID: fmt.Sprint(len(d.writes), "-1"), Values: []string{"f", "v"}})
	}
	w := timedWrite{time.Now().UnixMilli(), math.MaxInt64}
	if _, err := tx.Exec(ctx); err == nil {
		w.answeredMS = time.Now().UnixMilli()
		d.answered.Add(1)
	}
	d.writes = append(d.writes, w)
}

func (d *diarist) check(t *testing.T, m *machine.Machine, ms int64) {
	for n, w := range d.writes {
		var has [2]bool
		for i, key := range d.keys {
			o := m.StreamAt(0, []byte(key))
			has[i] = o != nil && o.Stream.Has(stream.ID{MS: uint64(n), Seq: 1})
		}
		if has[0] != has[1] || has[0] && w.sentMS >= ms || !has[0] && w.answeredMS < ms {
			t.Fatalf("at %d, %q have write %d, %+v: %v", ms, d.keys, n, w, has)
		}
	}
}

// stateAt restores a moment, and reads the directory.
func stateAt(t *testing.T, target string, ms int64) *machine.Machine {
	t.Helper()
	dir, m := suite.ShortDir(t), machine.New(16)
	defer func() { _ = os.RemoveAll(dir) }()
	kit.WantRun(t, 0, "has the state", "restore", target, dir, "--until", fmt.Sprint(ms))
	snapshots, err := filepath.Glob(dir + "/*.snap")
	if err != nil || len(snapshots) != 1 {
		t.Fatal(err, snapshots)
	}
	file := kit.Must[*aof.SnapshotReader](t)(aof.OpenSnapshot(aof.OS(), snapshots[0]))
	if err := cmp.Or(m.Restore(file), file.Close()); err != nil {
		t.Fatal(err)
	}
	return m
}

// checkMoments writes to each quarter of the slots while faults happen, and restores 100 moments.
func checkMoments(t *testing.T, target string, c redis.UniversalClient, faults ...func()) {
	defer func() { _ = c.Close() }()
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	fromMS, all := kit.Uploaded(t, target), []*diarist(nil)
	for _, tag := range []string{"{a}", "{b}", "{c}", "{d}"} {
		d := &diarist{keys: [2]string{tag + "1", tag + "2"}}
		all = append(all, d)
		writing.Go(func() {
			for ; ctx.Err() == nil; kit.Pause(ctx, 10*time.Millisecond) {
				d.write(ctx, c)
			}
		})
	}
	for _, fault := range append(faults, stop) {
		for _, d := range all {
			want := d.answered.Load() + 4
			kit.Until(t, "answers", func() bool { return d.answered.Load() >= want })
		}
		fault()
	}
	writing.Wait()
	toMS, r := kit.Uploaded(t, target), rand.New(rand.NewPCG(1, 2))
	for i := range 100 {
		ms := fromMS + r.Int64N(toMS-fromMS)
		writes := all[r.IntN(len(all))].writes
		if i%2 == 0 { // right at a write
			ms = min(max(writes[r.IntN(len(writes))].sentMS+r.Int64N(3), fromMS), toMS)
		}
		m := stateAt(t, target, ms)
		for _, d := range all {
			d.check(t, m, ms)
		}
	}
	kit.WantRun(t, 0, "no damage", "backup", "verify", target)
}

func TestMomentsOfServer(t *testing.T) {
	suite.Long(t, "restores 100 times")
	t.Parallel()
	target, args := kit.Continuous(t)
	p := kit.StartTCP(t, kit.Binary, args...)
	kill := func() { p.Restart() }
	checkMoments(t, target, redis.NewClient(&redis.Options{Addr: p.Addr}), kill, kill, kill, kill)
}

func TestMomentsOfCluster(t *testing.T) {
	suite.VeryLong(t, "TestMomentsOfServer restores as many moments")
	t.Parallel()
	target, args := kit.Continuous(t)
	c := kit.StartNodes(t, kit.Binary, append(args, "--cluster-shards", "3")...)
	c.Spread(3)
	kill := func(n int) func() { return func() { c.Nodes[n].Restart() } }
	split := func() {
		client := c.Nodes[0].Client()
		kit.Until(t, "a split", func() bool { return client.Do("CLUSTER", "SPLIT", "15000", "16383").Err() == nil })
	}
	checkMoments(t, target, redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[0].Addr}}),
		kill(0), split, kill(1), kill(2))
	kit.WantRun(t, 0, "with 4 shards", "restore", target, suite.ShortDir(t), "--cluster")
	kit.WantRun(t, 0, "restored 8 keys", "restore", target, "--match", "*", "--merge", "--to", c.Nodes[0].Addr)
}

func TestRestoreFromDamagedHistory(t *testing.T) {
	t.Parallel()
	target, args := kit.Continuous(t)
	p, dir := kit.StartTCP(t, kit.Binary, args...), suite.ShortDir(t)
	kit.Uploaded(t, target)
	p.AddBundled(1, 20)
	want := allOfS(p)
	kit.Uploaded(t, target)
	p.Client().RunLines("DEL s")
	kit.Uploaded(t, target)
	p.Kill()
	kit.WantRun(t, 0, "any moment", "backup", "list", target)
	kit.WantRun(t, 1, "before the oldest moment", "restore", target, dir, "--until", "1d ago")

	changes, _ := filepath.Glob(target + "/history/*/*/*.changes")
	bad := changes[len(changes)-1]
	if err := os.Truncate(bad, 10); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "damage: .*"+filepath.Base(bad), "backup", "verify", target)
	whole := kit.WantRun(t, 1, filepath.Base(bad)+`.*--until (\S+)`, "restore", target, dir)[1]
	kit.WantRun(t, 1, "has not finished", "--port", "0", "--unixsocket", suite.ShortDir(t)+"/s", "--dir", dir)
	if err := os.Remove(bad); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "damage: .*"+filepath.Base(bad), "backup", "list", target)
	kit.WantRun(t, 0, "has the state of .* at "+regexp.QuoteMeta(whole), "restore", target, dir, "--until", whole)
	if got := allOfS(kit.StartRestored(t, dir)); got != want {
		t.Errorf("the whole moment has %.100s", got)
	}
}

// The producer and the worker never stop, and the command is the one in the manual.
func TestDeletedQueueComesBack(t *testing.T) {
	suite.Long(t, "waits for an upload")
	t.Parallel()
	manual, err := os.ReadFile("../../../docs/restore.md")
	if err != nil {
		t.Fatal(err)
	}
	target, args := kit.Continuous(t)
	p := kit.StartTCP(t, kit.Binary, args...)
	line := regexp.MustCompile(`restore /backup/orders .*--deleted.*--to `).Find(manual)
	command := exec.CommandContext(t.Context(), kit.Binary,
		strings.Fields(strings.Replace(string(line), "/backup/orders", target, 1)+p.Addr)...)
	kit.Uploaded(t, target)

	c, sent, done := p.Client(), 0, map[string]int{}
	work := func() (more bool) {
		v := c.Do("XREADGROUP", "GROUP", "g", "w", "COUNT", "1", "STREAMS", "orders", ">")
		if v.Err() != nil {
			c.RunLines("XGROUP CREATE orders g $ MKSTREAM")
		} else if len(v.Elems) > 0 {
			e := v.Elems[0].Elems[1].Elems[0].Elems
			done[e[1].String()]++
			c.Want(":1", "XACK", "orders", "g", string(e[0].Text))
		}
		return !v.IsNull()
	}
	load := func(rounds int) {
		for range rounds {
			c.RunLines(fmt.Sprint("XADD orders * n ", sent), fmt.Sprint("XADD orders * n ", sent+1))
			sent += 2
			work()
		}
	}
	work()
	load(50)
	sent += 2 // both get the same millisecond, so the new stream uses an id again
	c.RunLines("MULTI", "XADD orders * n before", "DEL orders", "XADD orders * n after", "EXEC")
	load(50)
	var out []byte
	running, ended := context.WithCancel(t.Context())
	go func() {
		defer ended()
		out, err = command.CombinedOutput()
	}()
	for ; running.Err() == nil; kit.Pause(running, 5*time.Millisecond) {
		load(1)
	}
	for work() {
	}
	if err != nil || len(done) != sent {
		t.Errorf("%d of %d messages were done: %v, %s", len(done), sent, err, out)
	}
	for message, times := range done {
		if times > 1 {
			t.Errorf("%s was done %d times", message, times)
		}
	}
}
