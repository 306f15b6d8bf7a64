package groups

import (
	"slices"
	"unsafe"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// extension has the parts of a group that Redis does not have. A group gets one when it first needs
// it.
type extension struct {
	options  policy.Values
	rules    *policy.GroupRules // options in force, which are not part of the state; see Rules
	counters Counters
	askedMS  int64       // when entries were last asked for without a consumer; see SetAskedMS
	idleMS   int64       // when the group last became idle, 0: never; see SetIdle
	began    stream.ID   // where the group begins for retention; see Began
	start    stream.ID   // where the group began to read; see Start
	restarts []restart   // in the order of the calls of Restart
	passed   []stream.ID // ids of PassOver that are above Group.last, in order
	retries  int64       // number of retries
	returned int64       // number of retries that are due at ReturnedMS
	stuck    int64       // number of stuck retries
	flow     *groupFlow  // nil: entries go in the order of their ids
	failures *failures   // nil: no pending entry has an error

	receipts *btrees.Tree[receiptItem] // nil: no reader has asked for any

	passes    int64  // how many of Set.passes a group with a filter has seen
	viewEpoch uint64 // the epoch in which Set.present made this view

	// tallyFrom has, for each tally, the number of the first entry that it has counted for the
	// group. 0 means that the group is not in the tally.
	tallyFrom [tallies]int64
}

// extensionBytes estimates the memory of an extension without slices and options.
const extensionBytes = int64(unsafe.Sizeof(extension{}))

// extend returns the extension of the group. It makes one if there is none.
func (g *Group) extend() *extension {
	if g.ext == nil {
		g.ext = new(extension)
		g.charge(extensionBytes)
	}
	return g.ext
}

// copy returns a copy that shares no memory that can change.
func (x *extension) copy() *extension {
	c := *x
	c.restarts, c.passed = slices.Clone(x.restarts), slices.Clone(x.passed)
	if x.flow != nil {
		f, state := *x.flow, *x.flow.State // Copy writes to the State, and an image may read x
		f.State, c.flow = state.Copy(), &f
	}
	if x.failures != nil {
		c.failures = &failures{btrees.Copy(x.failures.byID), x.failures.sizeBytes}
	}
	if x.receipts != nil {
		c.receipts = btrees.Copy(x.receipts)
	}
	return &c
}

// sizeBytes estimates the memory of x.
func (x *extension) sizeBytes() int64 {
	n := extensionBytes + x.options.SizeBytes() + restartBytes*int64(len(x.restarts)) + idBytes*int64(len(x.passed))
	if x.flow != nil {
		n += x.flow.sizeBytes
	}
	if x.failures != nil {
		n += x.failures.sizeBytes
	}
	return n + receiptBytes*int64(x.numReceipts())
}

// Counters count what a group has done by itself.
type Counters struct {
	Retried     int64 // entries that `>` delivered again
	Timeouts    int64 // deliveries that failed because VISIBILITY was over
	DeadLetters int64
	Lost        int64 // pending entries without data, and unread entries that GROUPIDLE gave up
	Expired     int64 // entries that expired while they were unread or waited for a retry
	Filtered    int64 // entries that did not match the filter
}

// Options returns the options set on the group itself.
func (g *Group) Options() policy.Values {
	if g.ext == nil {
		return policy.Values{}
	}
	return g.ext.options
}

// SetOptions replaces the options set on the group itself.
func (g *Group) SetOptions(v policy.Values) {
	g.mustOwn()
	if g.ext == nil && v.Len() == 0 {
		return
	}
	x := g.extend()
	g.charge(v.SizeBytes() - x.options.SizeBytes())
	x.options = v
}

// Rules returns the rules in force for the group, nil if there are none. They are not part of the
// state: the owner of the policies sets them. Copies of the group have them, too.
func (g *Group) Rules() *policy.GroupRules {
	if g.ext == nil {
		return nil
	}
	return g.ext.rules
}

// SetRules sets the rules in force.
func (g *Group) SetRules(r *policy.GroupRules) {
	g.mustOwn()
	if g.ext != nil || r != nil {
		x := g.extend()
		g.home.countRules(x.rules, -1)
		g.home.countRules(r, 1)
		x.rules, x.passes = r, g.home.passes.n
		g.home.noteFilter(g, g.Filters())
	}
}

// countRules counts the rules of a group that are added (n = 1) or removed (n = -1).
func (x *Set) countRules(r *policy.GroupRules, n int32) {
	if r == nil {
		return
	}
	x.ruled += n
	if r.Retry {
		x.retrying += n
	}
	if r.WatchesConsumers() {
		x.watching += n
	}
}

// Counted returns the current counters, without the entries that Set.Expire and Set.LoseIdle have
// counted for many groups at once. Set.Counted includes them.
func (g *Group) Counted() Counters {
	if g.ext == nil {
		return Counters{}
	}
	return g.ext.counters
}

// Counters returns the counters for changing them, which only the owner of the group may do.
func (g *Group) Counters() *Counters {
	if g.ext == nil && (g.epoch != g.home.epoch || g.home.frozen) {
		return new(Counters)
	}
	return &g.extend().counters
}

// idBytes is the size of a stream.ID.
const idBytes = 16

// PassOver excludes id, which is above LastID, from delivery by `>`.
func (g *Group) PassOver(id stream.ID) {
	g.mustOwn()
	if !g.last.Less(id) || g.PassesOver(id) {
		return
	}
	x := g.extend()
	i, _ := slices.BinarySearchFunc(x.passed, id, stream.ID.Compare)
	x.passed = slices.Insert(x.passed, i, id)
	g.charge(idBytes)
}

// PassesOver reports whether id is excluded from delivery by `>`.
func (g *Group) PassesOver(id stream.ID) bool {
	if g.ext == nil {
		return false
	}
	_, found := slices.BinarySearchFunc(g.ext.passed, id, stream.ID.Compare)
	return found
}

// PassesAbove reports whether the group passes over an id above this one.
func (g *Group) PassesAbove(id stream.ID) bool {
	return g.PassesAny() && id.Less(g.ext.passed[len(g.ext.passed)-1])
}

// PassNoneAbove undoes PassOver for the ids above id.
func (g *Group) PassNoneAbove(id stream.ID) {
	for g.PassesAbove(id) {
		g.mustOwn()
		g.ext.passed = g.ext.passed[:len(g.ext.passed)-1]
		g.charge(-idBytes)
	}
}

// PassesAny reports whether any id is excluded.
func (g *Group) PassesAny() bool { return g.ext != nil && len(g.ext.passed) > 0 }

// forgetPassed removes the ids up to LastID from the ids that PassOver has excluded.
func (g *Group) forgetPassed() {
	x := g.ext
	n := 0
	for n < len(x.passed) && !g.last.Less(x.passed[n]) {
		n++
	}
	if n > 0 {
		x.passed = slices.Delete(x.passed, 0, n)
		g.charge(-idBytes * int64(n))
	}
}
