package groups

import (
	"math"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// FewGroups is the largest number of groups for which a set uses no index. Scanning so few groups
// is as fast as an index, and takes no memory. Only tests change it.
var FewGroups = 16

// index finds the relevant groups among very many: those that need an entry, or have something to
// do at a given time. A set builds the index on first use. After a Clone or Freeze only one of the
// two copies keeps the index. The index is not part of the state.
//
// mustOwn marks a group that is about to change as touched. The group gets its new place in the
// index when another group is touched or the index is used.
type index struct {
	nowMS   int64 // the latest time for which the index was used
	places  map[string]*indexEntry
	touched *Group
	at      *indexEntry // index entry of the touched group
	freed   *Group      // see Set.TakeFreedGroup

	read  *btrees.Tree[readItem] // all groups, ordered by how far they have read; idle ones come last
	due   *btrees.Tree[timeItem] // groups with work to do, by a lower bound for its due time
	asked *btrees.Tree[timeItem] // all groups, by a lower bound for when they go idle; nil: unused
	watch map[string]bool        // watched groups that may have something to do before their due time

	idleMS int64

	spans  [concerns]*spans // an element is nil until its concern is first queried
	sorted uint16           // has a bit for each of spans that is not nil
	steps  int              // see Set.TakeSteps

	router *router // nil: no filter has needed it

	placing groupWalk // the walk with which Prepare adds groups to places
	asking  groupWalk // the walk with which Prepare adds groups to asked

	// pending maps an id to the number of groups that have it pending; nil: not needed. Two lists
	// name the groups that it leaves out: `uncounted` has the groups that are not counted yet, and
	// `large` has the groups with too many pending entries to count.
	pending          map[stream.ID]int32
	uncounted, large []string
}

// indexEntry is the index's data about a group.
type indexEntry struct {
	route *route // nil: the group is not in index.router

	name    string
	last    stream.ID
	idle    bool
	watched bool
	simple  bool   // see Group.simple
	stale   uint16 // has a bit for each of index.spans in which the group is out of date
	counted bool   // the group's pending entries are in index.pending
	dueMS   int64  // key of the group's item in index.due; noTime: there is none
	askedMS int64  // key of the group's item in index.asked
}

type readItem struct {
	idle bool
	last stream.ID
	name string
}

func readLess(a, b readItem) bool {
	if a.idle != b.idle {
		return b.idle
	}
	if c := a.last.Compare(b.last); c != 0 {
		return c < 0
	}
	return a.name < b.name
}

type timeItem struct {
	ms   int64
	name string
}

func timeLess(a, b timeItem) bool { return a.ms < b.ms || a.ms == b.ms && a.name < b.name }

// noTime means that nothing falls due.
const noTime = math.MaxInt64

// indexed returns the complete index. It returns nil if there are few groups, or if they belong to
// an image.
func (x *Set) indexed() *index {
	if x.frozen {
		return nil
	}
	if btrees.MapOf(&x.groups).Len() <= FewGroups {
		x.index = nil
		return nil
	}
	ix := x.index
	if ix == nil {
		ix = newIndex(x)
		x.index = ix
	}
	ix.addGroups(x, math.MaxInt)
	ix.settle()
	return ix
}

// groupWalk is a walk over all groups in several steps. Groups may be added and removed in between.
type groupWalk struct {
	running bool
	next    string // name of the first group of the next step
}

// step visits at most count groups, and returns how many it visited.
func (s *groupWalk) step(x *Set, count int, visit func(*Group)) (n int) {
	if !s.running {
		return 0
	}
	s.running = false
	btrees.MapOf(&x.groups).Ascend(s.next, func(name string, g *Group) bool {
		if n == count {
			s.running, s.next = true, name
			return false
		}
		n++
		visit(x.present(g))
		return true
	})
	return n
}

// slowGroups is the largest number of groups whose index is made in one step, which takes some
// milliseconds. Only tests change it.
var slowGroups = 1000

// Prepare builds the index of a very large set in steps. Each call adds about count groups. It
// reports whether there is more to do. Without Prepare, the first use of the index builds the whole
// index. idleMS is the value for later calls of Disregard, 0 if there will be none.
func (x *Set) Prepare(idleMS int64, count int) (more bool) {
	if btrees.MapOf(&x.groups).Len() <= max(FewGroups, slowGroups) || x.frozen {
		return false
	}
	if x.index == nil {
		x.index = emptyIndex()
		x.index.placing.running = true
	}
	ix := x.index
	ix.settle()
	count -= ix.addGroups(x, count)
	if ix.placing.running || idleMS == 0 {
		return ix.placing.running
	}
	if ix.asked == nil || ix.idleMS != idleMS {
		ix.asked, ix.idleMS, ix.asking = btrees.New(timeLess), idleMS, groupWalk{running: true}
	}
	ix.ask(x, count)
	return ix.asking.running
}

// unprepared reports whether Prepare has more to do.
func (x *Set) unprepared(idleMS int64) bool {
	if btrees.MapOf(&x.groups).Len() <= max(FewGroups, slowGroups) || x.frozen {
		return false
	}
	ix := x.index
	return ix == nil || ix.placing.running || idleMS > 0 && (ix.asked == nil || ix.idleMS != idleMS || ix.asking.running)
}

// addGroups adds up to count more groups to the map ix.places. It does nothing once Prepare has
// finished building that map.
func (ix *index) addGroups(x *Set, count int) int {
	return ix.placing.step(x, count, func(g *Group) {
		if ix.places[text(g.name)] == nil { // else the group was added when it changed
			ix.add(g)
		}
	})
}

// ask adds at most count groups to the tree ix.asked, if Prepare is still building that tree.
func (ix *index) ask(x *Set, count int) {
	ix.asking.step(x, count, func(g *Group) {
		p := ix.places[text(g.name)]
		btrees.Of(ix.asked).Delete(timeItem{p.askedMS, p.name}) // new groups are in asked already
		p.askedMS = x.askedBound(g, ix.idleMS)
		btrees.Of(ix.asked).Set(timeItem{p.askedMS, p.name})
	})
}

func emptyIndex() *index {
	return &index{places: map[string]*indexEntry{}, read: btrees.New(readLess), due: btrees.New(timeLess), watch: map[string]bool{}}
}

// newIndex makes the complete index. No command runs meanwhile, so the trees are built from sorted
// items, which is quicker.
func newIndex(x *Set) *index {
	n := btrees.MapOf(&x.groups).Len()
	ix := emptyIndex()
	ix.places = make(map[string]*indexEntry, n)
	places, read, due := make([]indexEntry, 0, n), make([]readItem, 0, n), []timeItem(nil)
	x.scan(func(name string, g *Group) bool {
		places = append(places, indexEntry{
			name:    name,
			last:    g.last,
			idle:    g.Idle(),
			watched: g.watched(),
			simple:  g.simple(),
			dueMS:   g.Due(0),
		})
		p := &places[len(places)-1]
		ix.places[name] = p
		read = append(read, readItem{p.idle, p.last, name})
		if p.dueMS != noTime {
			due = append(due, timeItem{p.dueMS, name})
		}
		if p.watched {
			ix.watch[name] = true
		}
		return true
	})
	load(ix.read, read, readLess)
	load(ix.due, due, timeLess)
	return ix
}

func load[T any](to *btrees.Tree[T], items []T, less func(a, b T) bool) {
	slices.SortFunc(items, func(a, b T) int {
		if less(a, b) {
			return -1
		}
		return 1 // all items differ
	})
	for _, item := range items {
		btrees.Of(to).Load(item)
	}
}

// watched reports whether the group has to be checked whenever anything is due.
func (g *Group) watched() bool {
	return g.NumStuck() > 0 || g.Rules() != nil && g.Rules().ConsumerTTLMS > 0
}

// simple reports whether only timeouts and retries can fall due in the group.
func (g *Group) simple() bool { return g.flowing() == nil && !g.watched() }

// restsUntil reports whether a watched group has no stuck entry, and loses no consumer before ms
// unless it changes.
func (g *Group) restsUntil(ms int64) bool {
	return g.NumStuck() == 0 && len(g.Stale(ms-g.Rules().ConsumerTTLMS-1)) == 0
}

// indexBytes estimates the memory of a group in the index.
const indexBytes = 256

// add adds a new group to the index.
func (ix *index) add(g *Group) {
	p := &indexEntry{name: string(g.name), last: g.last, idle: g.Idle(), dueMS: noTime, counted: ix.pending != nil && g.pending == 0}
	ix.places[p.name] = p
	btrees.Of(ix.read).Set(readItem{p.idle, p.last, p.name})
	if ix.asked != nil {
		btrees.Of(ix.asked).Set(timeItem{0, p.name})
	}
	if ix.pending != nil && !p.counted {
		ix.uncounted = append(ix.uncounted, p.name)
	}
	ix.update(p, g, false)
}

// touch notes that g is about to change.
func (ix *index) touch(g *Group) {
	ix.settle()
	if ix.placing.running && ix.places[text(g.name)] == nil {
		ix.add(g)
	}
	ix.touched, ix.at = g, ix.places[text(g.name)]
}

// settle updates the index entry of the group that has changed.
func (ix *index) settle() {
	if ix.touched != nil {
		ix.update(ix.at, ix.touched, false)
		ix.touched, ix.at = nil, nil
	}
}

// update updates the index entry of a group. Unless exact is true, the due time may stay too early,
// because an unnecessary check costs less than moving the item with each change.
func (ix *index) update(p *indexEntry, g *Group, exact bool) {
	ix.outdate(p)
	p.simple = g.simple()
	due := g.Due(ix.nowMS)
	ix.router.wake(p)
	ix.moveInRead(p, g.Idle(), g.last)
	if watched := g.watched() && (!exact || !g.restsUntil(due)); watched != p.watched {
		p.watched = watched
		if watched {
			ix.watch[p.name] = true
		} else {
			delete(ix.watch, p.name)
		}
	}
	if due < p.dueMS || exact && due != p.dueMS {
		btrees.Of(ix.due).Delete(timeItem{p.dueMS, p.name})
		p.dueMS = due
		if due != noTime {
			btrees.Of(ix.due).Set(timeItem{due, p.name})
		}
	}
}

// moveInRead moves a group to its current position in ix.read.
func (ix *index) moveInRead(p *indexEntry, idle bool, last stream.ID) {
	if idle != p.idle || last != p.last {
		btrees.Of(ix.read).Delete(readItem{p.idle, p.last, p.name})
		p.idle, p.last = idle, last
		btrees.Of(ix.read).Set(readItem{p.idle, p.last, p.name})
	}
}

// remove removes a group from the index.
func (ix *index) remove(g *Group) {
	ix.settle()
	p := ix.places[text(g.name)]
	if p == nil { // Prepare has not added it yet
		return
	}
	ix.outdate(p)
	delete(ix.places, p.name)
	delete(ix.watch, p.name)
	btrees.Of(ix.read).Delete(readItem{p.idle, p.last, p.name})
	btrees.Of(ix.due).Delete(timeItem{p.dueMS, p.name})
	if ix.asked != nil {
		btrees.Of(ix.asked).Delete(timeItem{p.askedMS, p.name})
	}
	switch {
	case ix.pending == nil:
	case !p.counted:
		gone := func(name string) bool { return name == p.name }
		ix.uncounted, ix.large = slices.DeleteFunc(ix.uncounted, gone), slices.DeleteFunc(ix.large, gone)
	case g.pending > largeGroup:
		ix.pending = nil // counting the other groups again takes less time
		for _, other := range ix.places {
			other.counted = false
		}
	default:
		for at := g.Pendings(stream.MinID); at.Next(); {
			ix.count(at.Pending().ID, -1)
		}
	}
}

const (
	// largeGroup is the number of pending entries above which a group is not counted, because that
	// would take too long in one step.
	largeGroup = 50_000
	// countedAtOnce is how many pending entries are counted during one call of isPending.
	countedAtOnce = 5000
)

// count adds n to the number of counted groups that have id pending. n is 1 when the entry becomes
// pending in a group, and -1 when it stops being pending.
func (ix *index) count(id stream.ID, n int32) {
	n += ix.pending[id]
	if n == 0 {
		delete(ix.pending, id)
	} else {
		ix.pending[id] = n
	}
}

// changePending counts a change of the touched group.
func (ix *index) changePending(id stream.ID, n int32) {
	if ix.pending != nil && ix.at.counted {
		ix.count(id, n)
	}
}

// isPending reports whether any group has id pending.
func (ix *index) isPending(x *Set, id stream.ID) bool {
	if ix.pending == nil {
		ix.pending, ix.uncounted, ix.large = map[stream.ID]int32{}, btrees.MapOf(&x.groups).Keys(), nil
	}
	for left := int64(countedAtOnce); left > 0 && len(ix.uncounted) > 0; left-- {
		last := len(ix.uncounted) - 1
		name := ix.uncounted[last]
		ix.uncounted = ix.uncounted[:last]
		g := x.named(name)
		if g.pending > largeGroup {
			ix.large = append(ix.large, name)
			continue
		}
		for at := g.Pendings(stream.MinID); at.Next(); left-- {
			ix.count(at.Pending().ID, 1)
		}
		ix.places[name].counted = true
	}
	held := func(name string) bool {
		g := x.named(name)
		return g.holds(id)
	}
	return ix.pending[id] > 0 || slices.ContainsFunc(ix.large, held) || slices.ContainsFunc(ix.uncounted, held)
}

// eachRead visits either the idle groups or the others, ordered by how far they have read, until
// visit returns false.
func (ix *index) eachRead(x *Set, idle bool, visit func(*Group) bool) {
	btrees.Of(ix.read).Ascend(readItem{idle: idle}, func(at readItem) bool {
		if at.idle != idle {
			return false
		}
		ix.steps++
		return visit(x.named(at.name))
	})
}

// lowest returns how far all idle groups, or all others, have read. It returns stream.MaxID if
// there are none.
func (ix *index) lowest(idle bool) stream.ID {
	lowest := ix.router.lowestAtHead(idle)
	btrees.Of(ix.read).Ascend(readItem{idle: idle}, func(at readItem) bool {
		if at.idle == idle && at.last.Less(lowest) {
			lowest = at.last
		}
		return false
	})
	return lowest
}
