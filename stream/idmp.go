package stream

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/streamd/streamd/internal/btrees"
)

// Defaults of stream-idmp-duration and stream-idmp-maxsize, and their bounds.
const (
	defaultIdmpSeconds = 100
	defaultIdmpMaxSize = 100

	MaxIdmpSeconds = 86400
	MaxIdmpSize    = 10000
)

// producerBytes and iidBytes estimate the memory of a producer and of one of its iids.
const (
	producerBytes = 256
	iidBytes      = 96
)

// Idempotency remembers which iid of which producer made which entry. An iid is forgotten when its producer holds too many,
// oldest insertion first, or when it expires, which is counted from Recorded.SinceMS.
type Idempotency struct {
	seconds    int32 // idmp-duration
	maxSize    int32 // idmp-maxsize
	added      int64 // iids-added
	duplicates int64 // iids-duplicates
	iids       int64
	dated      int64 // iids that have a time of their own
	memory     int64
	epoch      uint64

	byPID *btrees.Tree[pidItem]   // by pid; nil until one is known
	byAge *btrees.Tree[*producer] // the same, by oldest, then pid: who expires first
}

// producer is the iids of one pid. Invariant: it has at least one while it is in the trees.
type producer struct {
	pid    []byte
	epoch  uint64
	recs   []Recorded     // recs[head:], in insertion order
	head   int            //
	base   int            // insertion number of recs[0]
	at     map[string]int // iid to insertion number; see lineageShift
	oldest uint64         // smallest SinceMS
	sorted bool           // iids were inserted in the order of their times, as XADD does
	shared bool           // an older copy may read the array of recs, so it is only appended to
}

// The high bits of an epoch count the forks that have led to a copy. The stream that made a producer
// keeps its map and the end of its array after a fork, because images and savepoints seldom need
// them. A copy must touch neither.
const lineageShift = 32

func (x *Idempotency) made(p *producer) bool { return p.epoch>>lineageShift == x.epoch>>lineageShift }

// Recorded is an iid and the entry that it made.
type Recorded struct {
	IID string
	ID  ID
	// AtMS is the time of the XADD, if the entry is delayed or was there before; otherwise 0.
	AtMS uint64
}

// SinceMS returns the time from which idmp-duration counts.
func (r Recorded) SinceMS() uint64 { return cmp.Or(r.AtMS, r.ID.MS) }

// pidItem is a producer beside its key, so that a search needs no producer.
type pidItem struct {
	pid []byte
	*producer
}

func byPID(a, b pidItem) bool { return bytes.Compare(a.pid, b.pid) < 0 }

func byAge(a, b *producer) bool {
	return a.oldest < b.oldest || a.oldest == b.oldest && bytes.Compare(a.pid, b.pid) < 0
}

func newIdempotency() Idempotency {
	return Idempotency{seconds: defaultIdmpSeconds, maxSize: defaultIdmpMaxSize}
}

func (x *Idempotency) fork() Idempotency {
	x.epoch++
	c := *x
	c.epoch += 1 << lineageShift
	if x.byPID != nil {
		c.byPID, c.byAge = btrees.Copy(x.byPID), btrees.Copy(x.byAge)
	}
	return c
}

// Config returns idmp-duration in seconds and idmp-maxsize.
func (x *Idempotency) Config() (seconds, maxSize int64) { return int64(x.seconds), int64(x.maxSize) }

// SetConfig sets idmp-duration and idmp-maxsize. If that changes one of them, all producers are forgotten.
func (x *Idempotency) SetConfig(seconds, maxSize int64) {
	if seconds == int64(x.seconds) && maxSize == int64(x.maxSize) {
		return
	}
	x.seconds, x.maxSize = int32(min(seconds, math.MaxInt32)), int32(min(maxSize, math.MaxInt32))
	x.byPID, x.byAge, x.iids, x.memory = nil, nil, 0, 0
	x.dated = 0
}

// Added is the lifetime number of iids recorded.
func (x *Idempotency) Added() int64 { return x.added }

// Duplicates is the lifetime number of duplicates counted.
func (x *Idempotency) Duplicates() int64 { return x.duplicates }

// Fresh tells whether nothing was ever recorded, counted or configured.
func (x *Idempotency) Fresh() bool {
	return x.added == 0 && x.duplicates == 0 && x.seconds == defaultIdmpSeconds && x.maxSize == defaultIdmpMaxSize
}

// SetTotals overwrites Added and Duplicates.
func (x *Idempotency) SetTotals(added, duplicates int64) { x.added, x.duplicates = added, duplicates }

// Each calls visit for every producer in bytewise order of the pids, with its iids as they were recorded, which are for reading only.
func (x *Idempotency) Each(visit func(pid []byte, iids []Recorded)) {
	if x.byPID == nil {
		return
	}
	btrees.Of(x.byPID).Scan(func(p pidItem) bool {
		visit(p.pid, p.recs[p.head:])
		return true
	})
}

// CountDuplicate counts an XADD answered from memory.
func (x *Idempotency) CountDuplicate() { x.duplicates++ }

// Producers is the number of producers with an iid.
func (x *Idempotency) Producers() int {
	if x.byPID == nil {
		return 0
	}
	return btrees.Of(x.byPID).Len()
}

// Iids is the number of iids of all producers.
func (x *Idempotency) Iids() int64 { return x.iids }

// Tracked counts the producers and the iids that Expire(nowMS) would leave.
func (x *Idempotency) Tracked(nowMS int64) (producers int, iids int64) {
	producers, iids = x.Producers(), x.iids
	cutoff := nowMS - int64(x.seconds)*1000
	if cutoff < 0 || x.byAge == nil {
		return producers, iids
	}
	btrees.Of(x.byAge).Scan(func(p *producer) bool {
		if p.oldest > uint64(cutoff) {
			return false
		}
		gone := p.expired(uint64(cutoff))
		if iids -= int64(gone); gone == len(p.recs)-p.head {
			producers--
		}
		return true
	})
	return producers, iids
}

// Lookup returns the id recorded for an iid. Call Expire first: what should have expired may still be found.
func (x *Idempotency) Lookup(pid, iid []byte) (ID, bool) {
	r, ok := x.Find(pid, iid)
	return r.ID, ok
}

// Find is like Lookup, but returns the whole record.
func (x *Idempotency) Find(pid, iid []byte) (Recorded, bool) {
	p := x.producer(pid)
	if p == nil {
		return Recorded{}, false
	}
	if !x.made(p) {
		for _, r := range slices.Backward(p.recs[p.head:]) {
			if r.IID == string(iid) {
				return r, true
			}
		}
		return Recorded{}, false
	}
	n, ok := p.at[string(iid)]
	if !ok {
		return Recorded{}, false
	}
	return p.recs[n-p.base], true
}

// Record remembers an iid that Lookup does not find, and forgets the producer's oldest if it holds too many.
func (x *Idempotency) Record(pid, iid []byte, id ID) { x.Put(pid, Recorded{IID: string(iid), ID: id}) }

// Put is like Record, but takes a whole record.
func (x *Idempotency) Put(pid []byte, r Recorded) {
	if x.byPID == nil {
		x.byPID = btrees.New(byPID)
		x.byAge = btrees.New(byAge)
	}
	p := x.producer(pid)
	fresh := p == nil
	if fresh {
		p = &producer{pid: bytes.Clone(pid), epoch: x.epoch, at: map[string]int{}, oldest: r.SinceMS(), sorted: true}
		x.memory += producerBytes + int64(len(pid))
		btrees.Of(x.byPID).Set(pidItem{p.pid, p})
	} else {
		p = x.own(p)
	}
	before := p.oldest
	p.sorted = p.sorted && (fresh || r.SinceMS() >= p.recs[len(p.recs)-1].SinceMS())
	p.at[r.IID] = p.base + len(p.recs)
	p.recs = append(p.recs, r)
	x.added++
	x.iids++
	if r.AtMS != 0 {
		x.dated++
	}
	x.memory += iidBytes + int64(len(r.IID))
	oldest := min(p.oldest, r.SinceMS())
	for len(p.recs)-p.head > int(x.maxSize) {
		x.forgetHead(p)
		oldest = p.oldestMS()
	}
	if fresh || oldest != before {
		btrees.Of(x.byAge).Delete(p)
		p.oldest = oldest
		btrees.Of(x.byAge).Set(p)
	}
}

// Expire forgets the iids whose SinceMS is at most nowMS less the duration.
func (x *Idempotency) Expire(nowMS int64) {
	if x.byAge != nil {
		x.ExpireSome(nowMS, math.MaxInt64)
	}
}

// NextExpiry returns the first time at which Expire forgets an iid, math.MaxInt64 if there is none.
func (x *Idempotency) NextExpiry() int64 {
	if x.iids == 0 {
		return math.MaxInt64
	}
	p, _ := btrees.Of(x.byAge).Min()
	durationMS := int64(x.seconds) * 1000
	return int64(min(p.oldest, uint64(math.MaxInt64-durationMS))) + durationMS
}

// Dated reports whether an iid has an AtMS, which releases before 0.6.0 cannot read.
func (x *Idempotency) Dated() bool { return x.dated > 0 }

// ExpireSome is like Expire, but stops after the producer with which it has forgotten limit iids.
func (x *Idempotency) ExpireSome(nowMS, limit int64) {
	cutoff := nowMS - int64(x.seconds)*1000
	if cutoff < 0 || x.byAge == nil {
		return
	}
	for before := x.iids; before-x.iids < limit; {
		p, ok := btrees.Of(x.byAge).Min()
		if !ok || p.oldest > uint64(cutoff) {
			return
		}
		p = x.own(p)
		btrees.Of(x.byAge).Delete(p)
		x.expire(p, uint64(cutoff))
		if p.head == len(p.recs) {
			btrees.Of(x.byPID).Delete(pidItem{pid: p.pid})
			x.memory -= producerBytes + int64(len(p.pid))
			continue
		}
		p.oldest = p.oldestMS()
		btrees.Of(x.byAge).Set(p)
	}
}

// expire forgets the iids of one producer up to cutoff.
func (x *Idempotency) expire(p *producer, cutoff uint64) {
	if p.sorted {
		for p.head < len(p.recs) && p.recs[p.head].SinceMS() <= cutoff {
			x.forgetHead(p)
		}
		return
	}
	if p.shared {
		p.unshare()
	}
	kept := p.recs[:0]
	for _, r := range p.recs[p.head:] {
		if r.SinceMS() <= cutoff {
			x.forget(p, r)
		} else {
			kept = append(kept, r)
		}
	}
	clear(p.recs[len(kept):])
	p.recs, p.head, p.base = kept, 0, 0
	for i, r := range kept {
		p.at[r.IID] = i
	}
}

// expired counts the iids that expire would forget.
func (p *producer) expired(cutoff uint64) int {
	held := p.recs[p.head:]
	if p.sorted {
		return sort.Search(len(held), func(i int) bool { return held[i].SinceMS() > cutoff })
	}
	n := 0
	for _, r := range held {
		if r.SinceMS() <= cutoff {
			n++
		}
	}
	return n
}

func (x *Idempotency) forgetHead(p *producer) {
	x.forget(p, p.recs[p.head])
	p.head++
	if p.shared {
		if p.head > len(p.recs)/forgottenShare {
			p.unshare()
		}
		return
	}
	p.recs[p.head-1] = Recorded{}
	if p.head > len(p.recs)/2 && p.head > 16 {
		n := copy(p.recs, p.recs[p.head:])
		clear(p.recs[n:])
		p.recs = p.recs[:n]
		p.base += p.head
		p.head = 0
	}
}

// At most 1/forgottenShare of a shared array are forgotten iids, whose texts it keeps in memory.
const forgottenShare = 8

// unshare moves the iids into an array that p alone uses.
func (p *producer) unshare() {
	held := p.recs[p.head:]
	p.recs = append(make([]Recorded, 0, len(held)+2*len(held)/forgottenShare), held...)
	p.base += p.head
	p.head = 0
	p.shared = false
}

func (x *Idempotency) forget(p *producer, r Recorded) {
	delete(p.at, r.IID)
	if r.AtMS != 0 {
		x.dated--
	}
	x.iids--
	x.memory -= iidBytes + int64(len(r.IID))
}

// oldestMS looks up the smallest SinceMS of the producer's iids.
func (p *producer) oldestMS() uint64 {
	oldest := p.recs[p.head].SinceMS()
	if !p.sorted {
		for _, r := range p.recs[p.head:] {
			oldest = min(oldest, r.SinceMS())
		}
	}
	return oldest
}

func (x *Idempotency) producer(pid []byte) *producer {
	if x.byPID == nil {
		return nil
	}
	at, _ := btrees.Of(x.byPID).Get(pidItem{pid: pid})
	return at.producer
}

// own returns the producer for writing.
func (x *Idempotency) own(p *producer) *producer {
	if p.epoch == x.epoch {
		return p
	}
	c := *p
	c.epoch = x.epoch
	c.shared = true
	if !x.made(p) {
		c.unshare()
		c.at = make(map[string]int, len(c.recs))
		for i, r := range c.recs {
			c.at[r.IID] = c.base + i
		}
	}
	btrees.Of(x.byPID).Set(pidItem{c.pid, &c})
	btrees.Of(x.byAge).Set(&c)
	return &c
}
