package spill

import (
	"slices"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

const (
	// rewriteEvery leaves most of the time to clients, because a rewrite takes about a millisecond.
	rewriteEvery = 5 * time.Millisecond
	// maxJoined bounds the files that one rewrite reads.
	maxJoined = 64
)

// rewrites finds the bundles that are worth rewriting. A scan passes it all bundles in order.
type rewrites struct {
	queue []run
	next  time.Duration // uptime from which queue[0] may be proposed

	rules   *rules
	uptime  time.Duration // uptime at which the scan began
	nowMS   int64         // the time then
	damaged map[bundles.Name]bool
	starved bool // see reserve
	merging mergePlan
	open    run // the run that ends with the last bundle of the scan so far
	// sparse maps each half-empty bundle to the uptime at which it was first seen with its present
	// number of entries. before is the same map from the previous scan.
	sparse, before map[version]time.Duration
}

// version is a bundle with a certain number of live entries.
type version struct {
	name    bundles.Name
	entries int64
}

// run is a series of neighbouring bundles that may become one.
type run struct {
	shard       *shard.Shard
	object      *machine.Object // nil in the queue, which must not keep a deleted stream alive
	db          int
	key         string
	first, last stream.ID
	size        runSize
	wasteful    bool // one of the bundles is worth a rewrite by itself

	// A merge of bundles of delayed entries has these instead of a range. It may take several ops.
	merged []stream.BundleInfo
	begun  bool
}

type runSize struct {
	count                int
	entries, storedBytes int64
}

func (n *runSize) add(b stream.BundleInfo) {
	n.count, n.entries, n.storedBytes = n.count+1, n.entries+b.Entries, n.storedBytes+b.StoredBytes
}

// takes reports whether a run of this size has room for b.
func (n *runSize) takes(b stream.BundleInfo, by *rules) bool {
	return n.count < maxJoined && n.entries+b.Entries <= stream.MostBundleEntries && n.storedBytes+b.StoredBytes <= by.bundleBytes/2
}

func (r *rewrites) begin(by *rules, uptime time.Duration, nowMS int64, damage []*bundles.DamageError) {
	var begun []run // a merge that is given up would leave its bundles half empty
	if len(r.queue) > 0 && r.queue[0].begun {
		begun = append(begun, r.queue[0])
	}
	*r = rewrites{
		queue: begun, next: r.next, rules: by, uptime: uptime, nowMS: nowMS, before: r.sparse,
		sparse: map[version]time.Duration{}, damaged: map[bundles.Name]bool{},
	}
	for _, d := range damage {
		r.damaged[d.Name] = true
	}
}

// consider looks at the next bundle of a stream.
func (r *rewrites) consider(sh *shard.Shard, o *machine.Object, b stream.BundleInfo) {
	damaged, wasteful := r.damaged[b.Name], r.staysSparse(b)
	smallBytes := r.rules.smallBytes
	// With MAXBYTES, only the tiny bundles that a lack of memory has caused are joined. The oldest
	// bundle is left to trims, which will empty it.
	if countsBytes(o) {
		smallBytes, wasteful = r.rules.minNormalBytes/2, wasteful && b.First != o.Stream.FirstID()
	}
	if damaged {
		wasteful = b.DataBytes < b.StoredBytes // the damaged blocks may contain only deleted entries
	}
	joins := !damaged && (wasteful || b.StoredBytes < smallBytes)
	if n := r.open.size; !joins || r.open.object != o || !n.takes(b, r.rules) {
		r.end()
	}
	if !joins && !wasteful {
		return
	}
	if r.open.object == nil {
		r.open = run{shard: sh, object: o, first: b.First}
	}
	r.open.last, r.open.wasteful = b.Last, r.open.wasteful || wasteful
	r.open.size.add(b)
	if !joins {
		r.end()
	}
}

// staysSparse reports whether b is half empty and has not changed for sparseAfter.
func (r *rewrites) staysSparse(b stream.BundleInfo) bool {
	if 2*b.DataBytes > b.StoredBytes {
		return false
	}
	v := version{b.Name, b.Entries}
	since, seen := r.before[v]
	if !seen {
		since = r.uptime
	}
	r.sparse[v] = since
	return r.uptime-since >= r.rules.sparseAfter
}

// end closes the open run, and queues it if it is worth a rewrite.
func (r *rewrites) end() {
	open := r.open
	r.open = (run{})
	if !open.wasteful && open.size.count < r.rules.joinCount {
		return
	}
	if db, ok := open.shard.Machine.DatabaseOf(open.object); ok {
		open.db, open.key, open.object = db, open.object.Key(), nil
		r.queue = append(r.queue, open)
	}
}

// finish ends a scan. The next one may replace the queue before it is done, so the runs that free
// disk space come first, and then those that save the most files.
func (r *rewrites) finish() {
	r.end()
	r.endLoose()
	r.merging = mergePlan{}
	gain := func(u run) int {
		if u.begun {
			return maxJoined + 2
		}
		if u.wasteful {
			return maxJoined + 1
		}
		return u.size.count
	}
	slices.SortStableFunc(r.queue, func(a, b run) int { return gain(b) - gain(a) })
}

// current returns the bundles of a run, and reports whether they are still as the scan saw them.
func (u *run) current() (names []bundles.Name, same bool) {
	m, key := u.shard.Machine, []byte(u.key)
	if u.db >= m.Databases() || m.HoldOf(u.db, key) != nil {
		return nil, false
	}
	var now runSize
	if o := m.StreamAt(u.db, key); o != nil {
		for b := range o.Stream.Bundles(u.first) {
			if u.last.Less(b.First) || now.count > u.size.count {
				break
			}
			now.add(b)
			names = append(names, b.Name)
		}
	}
	return names, now == u.size
}

// stepRewrites proposes the next rewrite of the queue.
func (s *Spiller) stepRewrites() {
	r := &s.rewrites
	// Rewrites may use a part of the reserve, because they free more than they write.
	for len(r.queue) > 0 && !s.options.Disk.Scarce() && s.writerHasRoom(true) {
		if wait := r.next - s.host.Age(); wait > 0 && !s.rules.eager {
			s.reschedule(wait)
			return
		}
		u, op := &r.queue[0], &s.op
		op.Reset()
		op.Kind, op.DB, op.Key = machine.StreamRewrite, u.db, []byte(u.key)
		waits, over := false, true
		switch {
		case !u.shard.MayBundle():
		case u.merged != nil:
			waits, over = s.stepMerge(u)
		default:
			waits = s.stepRun(u)
		}
		if waits {
			s.reschedule(Poll)
			return
		}
		if over {
			r.queue[0] = run{}
			r.queue = r.queue[1:]
		}
	}
}

// stepRun completes and proposes s.op. It reports whether the op has to wait for its blocks.
func (s *Spiller) stepRun(u *run) (waits bool) {
	replaced, same := u.current()
	if !same {
		return false
	}
	s.op.IDs = append(s.op.IDs, u.first, u.last)
	if !s.host.Rewrite(u.shard, &s.op) {
		return true
	}
	s.store.Evict(replaced)
	s.rewrites.next = s.host.Age() + rewriteEvery
	return false
}
