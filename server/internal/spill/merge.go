package spill

import (
	"cmp"
	"slices"
	"time"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

// mergeAhead is how long before they fall due overlapping bundles are merged. Until then many of
// their entries are cancelled, which needs no read.
const mergeAhead = time.Hour

// mergePlan finds the bundles of delayed entries that are worth merging. A scan passes it those of
// one stream, in the order of their first entries.
type mergePlan struct {
	shard  *shard.Shard
	object *machine.Object

	// loose has small or half empty bundles that fit into one, and their size.
	loose    []stream.BundleInfo
	bytes    int64
	wasteful bool // one of them is worth a rewrite by itself
	// overlapping has the other bundles that reach to the first entry of the latest one.
	overlapping []stream.BundleInfo
}

// considerDelayed looks at the next bundle of a stream's delayed entries.
func (r *rewrites) considerDelayed(sh *shard.Shard, o *machine.Object, b stream.BundleInfo) {
	p := &r.merging
	if p.object != o {
		r.endLoose()
		*p = mergePlan{shard: sh, object: o}
	}
	lasts := int64(b.Last.MS) >= r.nowMS+r.rules.sparseAfter.Milliseconds() // else it soon goes by itself
	sparse := 2*b.DataBytes <= b.StoredBytes
	if r.starved && b.DataBytes <= b.StoredBytes/16*15 { // it cannot go by itself while its entries wait for space
		lasts = true
		sparse = true
	}
	switch {
	case r.damaged[b.Name]:
		if b.DataBytes < b.StoredBytes { // the damaged blocks may contain only deleted entries
			r.queueMerge([]stream.BundleInfo{b}, true)
		}
	case lasts && (sparse || b.StoredBytes < r.rules.smallBytes):
		if len(p.loose) == maxJoined || p.bytes+b.DataBytes > r.rules.bundleBytes {
			r.endLoose()
		}
		p.loose = append(p.loose, b)
		p.bytes += b.DataBytes
		p.wasteful = p.wasteful || sparse
	case int64(b.First.MS) < r.nowMS+mergeAhead.Milliseconds():
		r.boundOverlap(b)
	}
}

func (r *rewrites) endLoose() {
	p := &r.merging
	if p.wasteful || len(p.loose) >= r.rules.joinCount {
		r.queueMerge(p.loose, p.wasteful)
	}
	p.loose = nil
	p.bytes = 0
	p.wasteful = false
}

// boundOverlap merges half of the overlapping bundles once there are too many. It takes the widest,
// which have been merged least. So an entry is rewritten once for each such reduction by a factor of
// maxOverlap/2.
func (r *rewrites) boundOverlap(b stream.BundleInfo) {
	p := &r.merging
	p.overlapping = slices.DeleteFunc(p.overlapping, func(x stream.BundleInfo) bool { return x.Last.Less(b.First) })
	p.overlapping = append(p.overlapping, b)
	if len(p.overlapping) <= r.rules.maxOverlap {
		return
	}
	slices.SortFunc(p.overlapping, func(a, b stream.BundleInfo) int {
		return cmp.Or(cmp.Compare(a.Last.MS-a.First.MS, b.Last.MS-b.First.MS), a.First.Compare(b.First))
	})
	narrow := len(p.overlapping) / 2
	r.queueMerge(slices.Clone(p.overlapping[narrow:]), false)
	p.overlapping = p.overlapping[:narrow]
}

func (r *rewrites) queueMerge(list []stream.BundleInfo, wasteful bool) {
	p := &r.merging
	if db, ok := p.shard.Machine.DatabaseOf(p.object); ok {
		u := run{shard: p.shard, db: db, key: p.object.Key(), merged: list, wasteful: wasteful}
		u.size.count = len(list)
		r.queue = append(r.queue, u)
	}
}

// mergeOp completes the op for the next step of a merge, and returns the bundles that are left.
func (u *run) mergeOp(op *machine.Op, maxBytes int64) (left []stream.BundleInfo) {
	m := u.shard.Machine
	if u.db >= m.Databases() || m.HoldOf(u.db, op.Key) != nil {
		return nil
	}
	o := m.StreamAt(u.db, op.Key)
	if o == nil {
		return nil
	}
	for _, was := range u.merged {
		if b, ok := o.Stream.CurrentDelayedBundle(was); ok {
			left = append(left, b)
			op.IDs = append(op.IDs, b.First)
		}
	}
	op.Flags = machine.BundleDelayed
	op.N[machine.BundleMostBytes] = maxBytes
	return left
}

// stepMerge proposes the next op of a merge. It reports whether the op has to wait for its blocks,
// and whether the merge is over.
func (s *Spiller) stepMerge(u *run) (waits, over bool) {
	op := &s.op
	u.merged = u.mergeOp(op, s.rules.bundleBytes)
	if len(u.merged) == 0 || !s.roomToMerge() {
		return false, true
	}
	pending := s.store.PendingBytes()
	if !s.host.Rewrite(u.shard, op) {
		return true, false
	}
	s.unseen += max(s.store.PendingBytes()-pending, 0)
	u.begun = true
	s.rewrites.next = s.host.Age() + rewriteEvery
	o := u.shard.Machine.StreamAt(u.db, op.Key)
	if o == nil {
		return false, true
	}
	gone, moved := u.progress(o.Stream)
	s.store.Evict(gone)
	return false, !moved || len(gone) == len(u.merged)
}

// progress returns the bundles that the last op of a merge has emptied, and reports whether it has
// moved any entry. It has not if a block is damaged, or if it has made one of the bundles again.
func (u *run) progress(s *stream.Stream) (gone []stream.BundleName, moved bool) {
	for _, was := range u.merged {
		b, stays := s.CurrentDelayedBundle(was)
		if !stays {
			gone = append(gone, was.Name)
		}
		moved = moved || b.Entries != was.Entries
	}
	return gone, moved
}
