package spill

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

const (
	mergeNowMS = 1_000_000
	minuteMS   = 60_000
	dayMS      = 24 * 60 * minuteMS
)

// mergeRules make a bundle of about 40 of the rig's entries.
var mergeRules = rules{bundleBytes: 4 << 10, smallBytes: 512, joinCount: 3, sparseAfter: time.Minute, maxOverlap: 4}

// mergeRig is the host of a Spiller. It has one stream, and applies each op at once.
type mergeRig struct {
	Host
	t       *testing.T
	spiller *Spiller
	shard   *shard.Shard
	random  *rand.Rand
	ops     int
}

func newMergeRig(t *testing.T) *mergeRig {
	files := crashfs.New()
	if err := files.MkdirAll("data"); err != nil {
		t.Fatal(err)
	}
	store, err := bundles.Open(files, "data", bundles.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	r := &mergeRig{t: t, shard: &shard.Shard{Machine: machine.New(1)}, random: rand.New(rand.NewPCG(1, 0))}
	r.spiller = New(r, Options{Store: store, Disk: ampleDisk{}})
	r.spiller.rules = &mergeRules
	return r
}

type ampleDisk struct{ Disk }

func (ampleDisk) Scarce() bool   { return false }
func (ampleDisk) Own() room.Disk { return room.Disk{} }

func (*mergeRig) Age() time.Duration { return 0 }

func (r *mergeRig) Rewrite(_ *shard.Shard, op *machine.Op) bool {
	r.ops++
	if r.ops > 2000 {
		r.t.Fatal("the merges never end")
	}
	r.apply(op.Logged)
	return true
}

func (r *mergeRig) apply(logged machine.Logged) {
	logged.Key = []byte("s")
	logged.AtMS = mergeNowMS
	r.shard.Machine.Apply(&machine.Op{Logged: logged}, nil)
}

func (r *mergeRig) object() *machine.Object { return r.shard.Machine.StreamAt(0, []byte("s")) }

func (r *mergeRig) ids() []stream.ID {
	return slices.Collect(r.object().Stream.DelayedIDs(stream.MinID))
}

func (r *mergeRig) bundles() []stream.BundleInfo {
	return slices.Collect(r.object().Stream.DelayedBundles(stream.MinID))
}

// addBundle makes a bundle of entries whose delays are scattered over a range.
func (r *mergeRig) addBundle(entries int, fromMS, spanMS int64) {
	for range entries {
		add := machine.Logged{Kind: machine.XAdd, Flags: machine.AddAutoID | machine.AddDelay, IDs: []stream.ID{{}}}
		add.Args = [][]byte{[]byte("f"), []byte(strings.Repeat("x", 90))}
		add.N[machine.AddDueMS] = fromMS + r.random.Int64N(spanMS)
		r.apply(add)
	}
	move := machine.Logged{Kind: machine.StreamBundle, Flags: machine.BundleDelayed, IDs: []stream.ID{{}}}
	move.N[machine.BundleMostBytes] = 1 << 20
	r.apply(move)
}

// scan queues the merges that a scan finds.
func (r *mergeRig) scan() {
	plan := &r.spiller.rewrites
	plan.begin(&mergeRules, 0, mergeNowMS, nil)
	for _, b := range r.bundles() {
		plan.considerDelayed(r.shard, r.object(), b)
	}
	plan.finish()
}

// merge carries out the queue, and reports whether it had a merge.
func (r *mergeRig) merge() (some bool) {
	s := r.spiller
	for i := range s.rewrites.queue {
		for over := false; !over; {
			s.op.Reset()
			s.op.Kind = machine.StreamRewrite
			s.op.Key = []byte("s")
			_, over = s.stepMerge(&s.rewrites.queue[i])
		}
		some = true
	}
	s.rewrites.queue = nil
	return some
}

// overlap returns the largest number of bundles whose ranges contain one id.
func (r *mergeRig) overlap() (most int) {
	for _, at := range r.bundles() {
		apart := func(b stream.BundleInfo) bool { return at.First.Less(b.First) || b.Last.Less(at.First) }
		most = max(most, len(slices.DeleteFunc(r.bundles(), apart)))
	}
	return most
}

func TestMerges(t *testing.T) {
	for _, c := range []struct {
		name                           string
		bundles, entries, keptOfTen    int
		fromMS, spanMS                 int64
		merges                         bool
		maxBundles, maxOverlap, maxOps int
	}{
		{"overlapping, but due in days", 20, 36, 10, dayMS, dayMS, false, 20, 20, 0},
		{"a few overlap", 4, 36, 10, minuteMS, 30 * minuteMS, false, 4, 4, 0},
		{"many overlap", 60, 36, 10, minuteMS, 30 * minuteMS, true, 66, 4, 300},
		{"two small ones", 2, 3, 10, dayMS, dayMS, false, 2, 2, 0},
		{"many small ones", 30, 3, 10, dayMS, dayMS, true, 4, 4, 4},
		{"many small ones, due soon", 200, 2, 10, 2 * minuteMS, 30 * minuteMS, true, 16, 4, 60},
		{"small ones that go by themselves", 4, 3, 10, 1000, 1000, false, 4, 4, 0},
		{"mostly live", 10, 36, 8, dayMS, dayMS, false, 10, 10, 0},
		{"mostly cancelled", 30, 36, 1, dayMS, dayMS, true, 4, 4, 4},
		{"one is mostly cancelled", 1, 36, 3, dayMS, dayMS, true, 1, 1, 1},
		{"mostly cancelled, and about to go", 1, 36, 3, 1000, 1000, false, 1, 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newMergeRig(t)
			for range c.bundles {
				r.addBundle(c.entries, c.fromMS, c.spanMS)
			}
			for _, id := range r.ids() {
				if int(id.Seq%10) >= c.keptOfTen {
					r.apply(machine.Logged{Kind: machine.XDel, IDs: []stream.ID{id}})
				}
			}
			want := r.ids()
			for busy := true; busy; busy = r.merge() {
				r.scan()
			}
			if (r.ops > 0) != c.merges || r.ops > c.maxOps || len(r.bundles()) > c.maxBundles || r.overlap() > c.maxOverlap {
				t.Errorf("%d ops leave %d bundles, of which %d overlap", r.ops, len(r.bundles()), r.overlap())
			}
			if !slices.Equal(r.ids(), want) {
				t.Error("the entries have changed")
			}
		})
	}
}

// The rewrite of a single bundle without deleted entries gives the same bundle.
func TestMergeEndsWithoutItsPartners(t *testing.T) {
	r := newMergeRig(t)
	for range 3 {
		r.addBundle(1, dayMS, dayMS)
	}
	r.scan()
	r.apply(machine.Logged{Kind: machine.XDel, IDs: r.ids()[1:]})
	if !r.merge() || r.ops > 1 {
		t.Errorf("%d ops", r.ops)
	}
}
