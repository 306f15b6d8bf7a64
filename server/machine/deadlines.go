package machine

import "github.com/streamd/streamd/internal/btrees"

// deadlines finds the keys that expire. It has one item per bucket of the table, not per key. An
// item contains the bucket and a lower bound for the deadlines of its keys. So about twenty keys
// share an item, and the item can stay when a key's deadline is postponed or removed. When an
// item's time has come, table.expired checks all keys of the bucket, and table.relist schedules the
// bucket for its next deadline.
type deadlines struct {
	keys    int                     // number of keys that expire
	buckets *btrees.Tree[dueBucket] // soonest first; nil if no key has had a deadline
}

// dueBucket is an item of deadlines: a bucket and its dueMS.
type dueBucket struct {
	ms  int64
	low uint64 // smallest hash that can be in the bucket
}

func (d *deadlines) set(x dueBucket) {
	if d.buckets == nil {
		less := func(a, b dueBucket) bool { return a.ms < b.ms || a.ms == b.ms && a.low < b.low }
		d.buckets = btrees.New(less)
	}
	btrees.Of(d.buckets).Set(x)
}

// next returns a time before which no key expires. ok is false if no key has a deadline.
func (d *deadlines) next() (ms int64, ok bool) {
	if d.keys == 0 {
		return 0, false
	}
	first, ok := btrees.Of(d.buckets).Min() // there is none if all those keys are on hold
	return first.ms, ok
}

// low returns the smallest hash that can be in b. hash is any hash in b.
func (b *bucket) low(hash uint64) uint64 { return hash &^ (1<<(64-b.depth) - 1) }

// list schedules b in t.due for the time ms, or removes it from t.due if ms is 0. hash is any hash
// in b.
func (t *table) list(b *bucket, hash uint64, ms int64) {
	if b.dueMS == ms {
		return
	}
	if b.dueMS != 0 {
		btrees.Of(t.due.buckets).Delete(dueBucket{b.dueMS, b.low(hash)})
	}
	b.dueMS = ms
	if ms != 0 {
		t.due.set(dueBucket{ms, b.low(hash)})
	}
}

// expires notes that a key expires at ms.
func (t *table) expires(hash uint64, ms int64) {
	t.due.keys++
	if b := t.bucket(hash); b.dueMS == 0 || ms < b.dueMS {
		t.list(b, hash, ms)
	}
}

// expired visits the keys whose deadline has passed at nowMS. It stops at the end of a bucket once
// it has visited limit keys or checked limit buckets. It returns one hash for each bucket that it
// checked. Call relist with each hash after the keys are deleted.
func (t *table) expired(nowMS int64, limit int, skip func(key string) bool, visit func(ms int64, key string)) (looked []uint64) {
	if t.due.keys == 0 {
		return nil
	}
	n := 0
	btrees.Of(t.due.buckets).Scan(func(x dueBucket) bool {
		if x.ms > nowMS || n >= limit || len(looked) == limit {
			return false
		}
		looked = append(looked, x.low)
		t.bucket(x.low).eachDeadline(func(ms int64, key string) {
			if ms <= nowMS && !skip(key) {
				n++
				visit(ms, key)
			}
		})
		return true
	})
	return looked
}

// relist schedules the bucket of hash for the earliest deadline of its keys, apart from those to
// skip.
func (t *table) relist(hash uint64, skip func(key string) bool) {
	b, first := t.bucket(hash), int64(0)
	b.eachDeadline(func(ms int64, key string) {
		if (first == 0 || ms < first) && !skip(key) {
			first = ms
		}
	})
	t.list(b, hash, first)
}

// eachDeadline visits the keys of b that expire.
func (b *bucket) eachDeadline(visit func(ms int64, key string)) {
	for _, e := range b.entries {
		if e.o.deadlineMS != 0 {
			visit(e.o.deadlineMS, e.o.key)
		}
	}
	for i := range b.packed {
		if ms := b.packed[i].deadlineMS(); ms != 0 {
			visit(ms, b.packed[i].key())
		}
	}
}
