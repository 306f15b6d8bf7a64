package uploader

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"math"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

const defaultInterval = 10 * time.Second

// meter counts the requests that a bucket would get.
type meter struct {
	objects.Store
	writes, reads atomic.Int64 // S3 bills a listing as a write
	headListings  atomic.Int64
	keeps         atomic.Bool // it refuses deletions
}

func (m *meter) Put(ctx context.Context, name string, data []byte) error {
	m.reads.Add(1) // the bucket's store looks for the object first
	m.writes.Add(1)
	return m.Store.Put(ctx, name, data)
}

func (m *meter) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	m.reads.Add(1)
	return m.Store.Open(ctx, name, offset)
}

func (m *meter) Delete(ctx context.Context, name string) error {
	if m.keeps.Load() {
		return errAway
	}
	return m.Store.Delete(ctx, name)
}

func (m *meter) List(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	return m.ListAfter(ctx, prefix, "")
}

func (m *meter) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[objects.Info, error] {
	m.writes.Add(1)
	if strings.HasPrefix(prefix, "history/now/") || strings.HasPrefix("history/now/", prefix) {
		m.headListings.Add(1)
	}
	return m.Store.ListAfter(ctx, prefix, after)
}

// trio is three nodes whose uploaders run by themselves, in fake time.
type trio struct {
	t      *testing.T
	target *meter
	shards []*trioShard
	nodes  [3]*Uploader
	level  atomic.Int64
}

type trioShard struct {
	*rig
	group  uint16
	slots  slots.Set
	leader atomic.Int64
	saving sync.Mutex // guards the state
}

type trioNode struct {
	*trio
	number int64
}

type replica struct {
	*trioShard
	node int64
}

func (trioNode) Cluster() string  { return "trio" }
func (trioNode) Alone() bool      { return false }
func (n trioNode) Level() int     { return int(n.level.Load()) }
func (trioNode) FreeBytes() int64 { return math.MaxInt64 }

func (n trioNode) Logs() (logs []Log) {
	for _, sh := range n.shards {
		logs = append(logs, replica{sh, n.number})
	}
	return logs
}

func (r replica) Group() uint16 { return r.group }
func (r replica) Leads() bool   { return r.leader.Load() == r.node }

func (r replica) Snapshot(ctx context.Context) (Snapshot, error) {
	r.saving.Lock()
	defer r.saving.Unlock()
	s, err := r.rig.Snapshot(ctx)
	s.Slots = r.slots
	return s, err
}

func withTrio(t *testing.T, shards int, level int64, test func(*trio)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		c := &trio{t: t, target: &meter{Store: w.Store}}
		c.level.Store(level)
		for at := range shards {
			each := slots.Count / shards
			sh := &trioShard{rig: startRig(t, w, crashfs.New()), group: uint16(at + 1)}
			sh.slots = slots.Set{{First: at * each, Last: (at+1)*each - 1}}
			sh.leader.Store(int64(at % len(c.nodes)))
			c.shards = append(c.shards, sh)
			c.write(at)
		}
		for at := range c.nodes {
			fs := crashfs.New()
			c.nodes[at] = Open(Options{
				Host: trioNode{c, int64(at)}, Target: c.target, FS: fs, Dir: "/data", Origin: &OriginFile{FS: fs, Dir: "/data"},
				Interval: defaultInterval, Keep: 7 * 24 * time.Hour, Clock: time.Now, Logger: slog.New(slog.DiscardHandler),
			})
			c.nodes[at].Start()
			defer c.nodes[at].Close()
		}
		c.run(9*defaultInterval + defaultInterval/2)
		test(c)
	})
}

func (c *trio) run(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// write changes a shard just before the present moment.
func (c *trio) write(at int) {
	sh := c.shards[at]
	sh.saving.Lock()
	defer sh.saving.Unlock()
	sh.nowMS.Store(time.Now().UnixMilli() - 5)
	sh.write()
}

// wantCurrent checks that the last round can be restored, and that all nodes know it.
func (c *trio) wantCurrent() *backup.History {
	c.t.Helper()
	h, want := c.shards[0].history(), time.Now().Truncate(defaultInterval).UnixMilli()
	for at, u := range c.nodes {
		if s := u.Status(); s.Err != nil || s.NewestMS < want {
			c.t.Fatalf("node %d at %d: %+v", at, want, s)
		}
	}
	plan, err := h.Plan(want)
	c.shards[0].must(err)
	for at, sh := range c.shards {
		if digest, err := sh.replay(plan.Tracks[at]); err != nil || digest != sh.state.Digest() {
			c.t.Fatalf("shard %d has the wrong state: %v", at, err)
		}
	}
	return h
}

func TestIdleClusterCost(t *testing.T) {
	const period, month = 2 * checkEvery, 30 * 24 * time.Hour
	const perWrite, perRead, bar = 5e-6, 0.4e-6, 34.0 / 4 // dollars at Amazon S3
	withTrio(t, 16, idleLevel, func(c *trio) {
		writes, reads := c.target.writes.Load(), c.target.reads.Load()
		c.run(period)
		writes, reads = c.target.writes.Load()-writes, c.target.reads.Load()-reads
		dollars := (float64(writes)*perWrite + float64(reads)*perRead) * float64(month/period)
		t.Logf("%d writes and listings and %d reads in %v: $%.2f a month", writes, reads, period, dollars)
		if dollars > bar {
			t.Fail()
		}
		c.wantCurrent()
	})
}

// A listing of the heads is the request whose cost grows with the age of a target.
func TestRoundsAndFailoversListNoHeads(t *testing.T) {
	for seed := range uint64(2) {
		withTrio(t, 8, idleLevel, func(c *trio) {
			random, listings := rand.New(rand.NewPCG(seed, 0)), c.target.headListings.Load()
			c.target.keeps.Store(seed%2 == 1)
			for range 35 {
				if random.IntN(2) == 0 {
					c.write(random.IntN(len(c.shards)))
				}
				if random.IntN(2) == 0 { // the leader of the first shard lists for expiry
					c.shards[1+random.IntN(len(c.shards)-1)].leader.Store(random.Int64N(3))
				}
				c.run(defaultInterval)
				if h := c.wantCurrent(); len(h.Spans()) != 1 || len(h.Faults()) > 0 {
					c.t.Fatalf("seed %d: spans %v, faults %v", seed, h.Spans(), h.Faults())
				}
			}
			listings = c.target.headListings.Load() - listings
			if listings > 0 {
				c.t.Errorf("seed %d: %d listings", seed, listings)
			}
		})
	}
}

// A shard without a leader keeps the time that the head of another shard has recorded for it.
func TestIdleTimeOutlastsItsWriter(t *testing.T) {
	withTrio(t, 4, idleLevel, func(c *trio) {
		want := c.wantCurrent().NewestMS()
		c.shards[0].leader.Store(1)
		c.shards[3].leader.Store(-1)
		c.run(3 * defaultInterval)
		if got := c.shards[0].history().NewestMS(); got != want || c.nodes[2].Status().NewestMS != want {
			c.t.Errorf("the newest moment is %d, want %d", got, want)
		}
	})
}

func TestOlderNodesCanReadAllHeads(t *testing.T) {
	withTrio(t, 4, idleLevel-1, func(c *trio) {
		newer := func() (n int) {
			c.wantCurrent()
			for _, name := range c.shards[0].objects() {
				text := string(c.shards[0].disk.ReadFile("/target/" + name))
				if path.Ext(name) == ".head" && !strings.HasPrefix(text, "streamd-history 1 ") {
					n++
				}
			}
			return n
		}
		before := newer()
		c.level.Store(idleLevel)
		c.run(defaultInterval)
		if before != 0 || newer() != 1 {
			c.t.Errorf("%d heads have a newer version before the level rises, and %d after", before, newer())
		}
	})
}

func TestClusterMakesUpForLosses(t *testing.T) {
	for _, lost := range []string{"history/now/1-4-", "history/now/", "history/1/2/"} {
		withTrio(t, 4, idleLevel, func(c *trio) {
			r := c.shards[0]
			for _, name := range r.objects() {
				if strings.HasPrefix(name, lost) {
					r.must(r.Delete(c.t.Context(), name))
				}
			}
			c.run(checkEvery + time.Minute)
			if eras := c.wantCurrent().Eras(); len(eras) != 2 {
				c.t.Errorf("without %s: eras %v", lost, eras)
			}
		})
	}
}
