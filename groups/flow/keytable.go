package flow

import (
	"cmp"
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// keyNumber is the index of a key's record. Numbers begin at pageKeys, and are not part of the
// state.
type keyNumber uint32

// record is the state of a key that has unread or pending entries.
type record struct {
	key Key
	// Turn, with KEYTURNS, is the tick at which the key appeared, or with servedBit at which it was
	// last served.
	turn       uint64
	head, tail uint64 // positions of the key's first and last unread entry; 0: none
	waiting    uint32 // unread entries
	held       uint32
	chain      keyNumber // next record in the same bucket; 0: none
}

// keyTable contains the records of the keys, and finds them by linear hashing: the table grows and
// shrinks by one bucket at a time.
type keyTable struct {
	pages   []*keyPage                      // by number / pageKeys; nil: no record of the page is used
	roomy   btrees.Map[keyNumber, struct{}] // pages that are nil or not full
	buckets []*bucketPage
	n       int    // number of records
	size    uint64 // number of buckets
	used    int    // pages that are not nil
	epoch   uint64
}

type keyPage struct {
	epoch   uint64
	used    uint32 // has a bit for each record in use
	records [pageKeys]record
}

type bucketPage struct {
	epoch uint64
	first [pageBuckets]keyNumber
}

// The pages fit sizes that Go allocates without waste.
const (
	pageKeys        = 31
	keyPageBytes    = 1536
	pageBuckets     = 62
	bucketPageBytes = 256
)

// bucketSeed keeps clients from choosing keys that share a bucket. It affects only the layout.
var bucketSeed = maphash.MakeSeed()

func (t *keyTable) copy() keyTable {
	c := *t
	c.pages, c.buckets, c.roomy = slices.Clone(t.pages), slices.Clone(t.buckets), *btrees.CopyMap(&t.roomy)
	c.epoch++
	return c
}

func (t *keyTable) sizeBytes() int64 {
	return int64(keyPageBytes*t.used + bucketPageBytes*len(t.buckets) + 8*(cap(t.pages)+cap(t.buckets)))
}

// get returns a record for reading.
func (t *keyTable) get(n keyNumber) *record { return &t.pages[n/pageKeys].records[n%pageKeys] }

// own returns a record for writing.
func (t *keyTable) own(n keyNumber) *record { return &t.ownPage(n / pageKeys).records[n%pageKeys] }

// ownPage returns a page for writing. It makes the page if it is nil.
func (t *keyTable) ownPage(number keyNumber) *keyPage {
	p := t.pages[number]
	if p != nil && p.epoch == t.epoch {
		return p
	}
	c := new(keyPage)
	if p != nil {
		*c = *p
	} else {
		t.used++
	}
	c.epoch, t.pages[number] = t.epoch, c
	return c
}

// bucketOf returns the bucket of a key.
func (t *keyTable) bucketOf(key Key) uint64 {
	mask := uint64(1)<<bits.Len64(t.size) - 1
	b := maphash.Comparable(bucketSeed, key) & mask
	if b >= t.size {
		b &= mask >> 1
	}
	return b
}

// ownBucket returns the first record of a bucket for writing.
func (t *keyTable) ownBucket(b uint64) *keyNumber {
	p := t.buckets[b/pageBuckets]
	if p.epoch != t.epoch {
		p = &bucketPage{t.epoch, p.first}
		t.buckets[b/pageBuckets] = p
	}
	return &p.first[b%pageBuckets]
}

// find returns the number of a key, 0 if it has no record.
func (t *keyTable) find(key Key) keyNumber {
	if t.n == 0 {
		return 0
	}
	b := t.bucketOf(key)
	n := t.buckets[b/pageBuckets].first[b%pageBuckets]
	for n != 0 && t.get(n).key != key {
		n = t.get(n).chain
	}
	return n
}

// file inserts the records of a chain into their buckets.
func (t *keyTable) file(n keyNumber) {
	for n != 0 {
		k := t.own(n)
		first := t.ownBucket(t.bucketOf(k.key))
		n, k.chain, *first = k.chain, *first, n
	}
}

// takeBucket empties a bucket and returns its chain.
func (t *keyTable) takeBucket(b uint64) (chain keyNumber) {
	first := t.ownBucket(b)
	chain, *first = *first, 0
	return chain
}

// grow adds a bucket, which takes over some records of an older one.
func (t *keyTable) grow() {
	if t.size%pageBuckets == 0 {
		t.buckets = append(t.buckets, &bucketPage{epoch: t.epoch})
	}
	t.size++
	if t.size > 1 {
		added := t.size - 1
		t.file(t.takeBucket(added &^ (1 << (bits.Len64(added) - 1))))
	}
}

// shrink undoes grow.
func (t *keyTable) shrink() {
	chain := t.takeBucket(t.size - 1)
	t.size--
	if t.size%pageBuckets == 0 {
		t.buckets = slices.Delete(t.buckets, len(t.buckets)-1, len(t.buckets))
	}
	t.file(chain)
}

// add makes a record for a key that has none.
func (t *keyTable) add(key Key) (keyNumber, *record) {
	t.n++
	if t.size < 2*uint64(t.n) {
		t.grow()
		t.grow()
	}
	number, _, ok := btrees.MapOf(&t.roomy).Min()
	if !ok {
		number = keyNumber(max(len(t.pages), 1))
		t.pages = append(t.pages, make([]*keyPage, int(number)+1-len(t.pages))...)
		btrees.MapOf(&t.roomy).Set(number, struct{}{})
	}
	p := t.ownPage(number)
	i := bits.TrailingZeros32(^p.used)
	p.used |= 1 << i
	if p.used == 1<<pageKeys-1 {
		btrees.MapOf(&t.roomy).Delete(number)
	}
	n := number*pageKeys + keyNumber(i)
	p.records[i] = record{key: key}
	t.file(n)
	return n, &p.records[i]
}

// keptPages is how many empty pages stay while the table has records. Busy groups would make them
// again at once.
const keptPages = 32

// remove removes a record.
func (t *keyTable) remove(n keyNumber) {
	number := n / pageKeys
	p := t.ownPage(number)
	k := &p.records[n%pageKeys]
	link := t.ownBucket(t.bucketOf(k.key))
	for *link != n {
		link = &t.own(*link).chain
	}
	*link = k.chain
	if p.used == 1<<pageKeys-1 {
		btrees.MapOf(&t.roomy).Set(number, struct{}{})
	}
	p.used &^= 1 << (n % pageKeys)
	if p.used == 0 && number > keptPages {
		t.pages[number] = nil
		t.used--
	}
	for t.n--; t.size > 4*uint64(t.n+keptPages*pageKeys); {
		t.shrink()
	}
	if t.n == 0 && t.used > 1 { // idle groups must not keep a drained server full
		*t = keyTable{epoch: t.epoch}
	}
}

// each visits the records in no particular order.
func (t *keyTable) each(visit func(keyNumber, *record)) {
	for number, p := range t.pages {
		for i := 0; p != nil && i < pageKeys; i++ {
			if p.used&(1<<i) != 0 {
				visit(keyNumber(number*pageKeys+i), &p.records[i])
			}
		}
	}
}

// eachInOrder visits the records in the order of their keys.
func (t *keyTable) eachInOrder(visit func(keyNumber, *record)) {
	type item struct {
		key Key
		n   keyNumber
	}
	items := make([]item, 0, t.n)
	t.each(func(n keyNumber, k *record) { items = append(items, item{k.key, n}) })
	slices.SortFunc(items, func(a, b item) int { return cmp.Compare(a.key, b.key) })
	for _, it := range items {
		visit(it.n, t.get(it.n))
	}
}
