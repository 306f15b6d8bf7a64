package groups

import (
	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/stream"
)

// The number of steps of an op decides how far a flow gets, so replicas must agree on these
// constants. A step takes a few tenths of a microsecond.
const (
	// FlowSteps is how many steps one op spends on entries that it does not deliver.
	FlowSteps = 2048
	// fewSteps replaces FlowSteps for readers while CatchUp works through a long backlog.
	fewSteps = 64
	// loadedPerStep is how many bytes of a bundled entry count as a step, so that the blocks of one
	// op fit into the memory.
	loadedPerStep = 8 << 10
	// lookEveryMS is how often CatchUp looks at more of a long backlog.
	lookEveryMS = 2
	// maxWatched is the largest number of groups for which WatchBacklogs does its work.
	maxWatched = 64
)

// Dealer delivers the entries of a group that has a flow:
//
//	d.Begin(g, s, consumer, nowMS)
//	for d.Next() {
//		use(d.Entry())
//		d.Deliver(count, true)
//	}
//	changed := d.End()
//
// Instead of calling Deliver, the caller may stop, or change the entry if it is a retry.
type Dealer struct {
	// Op is the current op, or nil. If Op.Corrects is true, calculations with many digits count as
	// steps. End clears the field.
	Op interface{ Corrects() bool }
	// Level is the current op too, or nil. Unlike Op it is also set during Sift, and the caller
	// clears it.
	Level Level5

	g       *Group
	f       *groupFlow
	s       *stream.Stream
	to      *Consumer // nil: the consumer gets nothing
	nowMS   int64
	steps   int // steps left
	changed bool

	choice flow.Choice
	entry  *stream.Cursor // cursor on the chosen entry
	found  stream.Cursor  // cursor on the entry of the last seek
	ahead  stream.Cursor  // cursor on the entry Looked, if scanning is set
	keys   flow.KeyReader

	scanning bool
	sifting  bool // Sift is under way
	swept    bool // the flow has forgotten trimmed entries
	bounded  bool // the flow's index has reached its limit

	seeker   stream.Seeker // finds the entries of the next turns
	expected int64         // see Expect

	filter    *filter.Filter // nil: the group gets all entries
	matcher   filter.Matcher
	filtered  []stream.ID // see TakeFiltered
	searching bool        // see Searching

	newest stream.Cursor // cursor on the new entry during SiftAll
	memo   *field.Memo   // parsed fields of the new entry
	passed [1]stream.ID  // id of the new entry

	spent int // see TakeSteps
}

// Begin prepares deliveries to the consumer c.
func (d *Dealer) Begin(g *Group, s *stream.Stream, c *Consumer, nowMS int64) {
	d.begin(g, s, nowMS, FlowSteps)
	f, active := d.f, g.Active()
	if active != nil && active != c {
		return
	}
	if active == nil && f.Rules().SingleMS > 0 {
		g.takeOver(f, c, nowMS)
		d.changed = true
	}
	if !d.prepare() {
		return
	}
	d.to = c
	if f.lookAtMS != 0 && !f.lazy() && d.filter == nil {
		d.spent -= max(d.steps-fewSteps, 0)
		d.steps = min(d.steps, fewSteps)
	}
	if f.Rules().Turns && !d.hasEnough() {
		d.lookAhead() // any entry may belong to the key whose turn it is
	}
}

func (d *Dealer) begin(g *Group, s *stream.Stream, nowMS int64, steps int) {
	g.mustOwn()
	d.g, d.f, d.s, d.to, d.nowMS, d.steps = g, g.flowing(), s, nil, nowMS, steps
	d.spent += steps // End subtracts the unused steps
	d.changed, d.scanning, d.keys.Path = false, false, field.Path{Text: d.f.Rules().KeyField}
	d.swept, d.bounded = false, false
	d.Expect(0)
	d.filter = nil
	if g.Rules() != nil {
		d.filter = g.Rules().Filter
		if parsed := g.Rules().KeyPath; parsed.Text == d.keys.Path.Text {
			d.keys.Path = parsed
		}
	}
}

// prepare brings the flow up to date with the stream, the pending entries and the time. It reports
// whether it has got far enough for deliveries.
func (d *Dealer) prepare() bool {
	f := d.f
	if readTo, goneTo := d.g.SweepTo(d.s); f.sweeping || f.NeedsSweep(readTo, goneTo) {
		d.steps, d.changed = f.Sweep(readTo, goneTo, d.steps), true
		f.sweeping, d.swept = f.NeedsSweep(readTo, goneTo), true
	}
	if !f.Tracks() {
		d.track()
	}
	if f.NeedsWake(d.nowMS) {
		d.steps, d.changed = f.Wake(d.nowMS, d.steps), true
	}
	return !f.sweeping && f.Tracks()
}

// track reads the keys of pending entries that the flow does not know.
func (d *Dealer) track() {
	f := d.f
	d.changed = true
	for d.steps > 0 {
		id, ok := f.Untracked()
		if !ok {
			break
		}
		d.trackOne(id)
	}
	from, tracking := f.TrackFrom()
	if !tracking {
		return
	}
	for at := d.g.Pendings(from); at.Next(); {
		if d.steps <= 0 {
			f.SetTrackFrom(at.Pending().ID, true)
			return
		}
		d.trackOne(at.Pending().ID)
	}
	f.SetTrackFrom(from, false)
}

// trackOne tells the flow the key of a pending entry. It gives up a retry whose data is gone.
func (d *Dealer) trackOne(id stream.ID) {
	status, _ := d.g.Status(id, d.f.Rules())
	d.steps--
	if d.seek(id) {
		key, steps := d.keyOf(&d.found)
		d.f.Track(id, key, status)
		d.steps -= steps
	} else if status.Stage == flow.Asleep {
		d.g.Ack(id)
		d.g.Counters().Lost++
	}
}

// seek puts d.found on the entry id, and reports whether the stream has that entry.
func (d *Dealer) seek(id stream.ID) bool {
	d.seeker.Start(&d.found, d.s, id)
	return d.found.Next()
}

func (d *Dealer) keyOf(c *stream.Cursor) (key flow.Key, steps int) {
	if d.keys.Path.Text != "" {
		d.keys.Memo = d.memoOf(c)
		key, steps = d.keys.Key(c)
	} else {
		key, steps = d.f.soleKey(), 1
	}
	if c.InBundle() {
		steps += c.PackedBytes() / loadedPerStep
	}
	return key, steps
}

// soleKey returns the key of all entries if the flow has no KEYFIELD.
func (f *groupFlow) soleKey() flow.Key {
	if f.Rules().Order {
		return flow.OnlyKey
	}
	return flow.NoKey
}

// link links the first unread entry whose key is not known. It reports whether there was one.
func (d *Dealer) link() bool {
	id, ok := d.f.Unlinked()
	if !ok {
		return false
	}
	steps := 1
	if !d.seek(id) {
		d.f.Gone(id)
	} else if d.wants(&d.found) {
		var key flow.Key
		key, steps = d.keyOf(&d.found)
		d.f.Link(key)
	}
	d.steps, d.changed = d.steps-steps, true
	return true
}

// advance puts d.ahead on the next entry of the stream that is for this group. It returns false at
// the end of the stream, or if the steps are used up.
func (d *Dealer) advance() bool {
	if !d.scanning {
		if !d.f.Looked().Less(d.s.LastEntryID()) {
			return false
		}
		from, _ := d.f.Looked().Next()
		d.ahead, d.scanning = d.s.Scan(from, stream.MaxID), true
	}
	for d.steps > 0 && d.ahead.Next() {
		if id := d.ahead.ID(); d.g.PassesOver(id) || d.s.IsExpired(id) {
			d.f.LookFrom(id)
			d.steps, d.changed = d.steps-1, true
		} else if d.wants(&d.ahead) {
			return true
		}
	}
	return false
}

// lookAhead indexes the keys of unread entries, until the steps are used up or the index is at its
// limit. It checks the limit only after it has indexed an entry, because the router skips the other
// entries without calling it.
func (d *Dealer) lookAhead() {
	for d.steps > 0 && d.link() {
		if d.hasEnough() {
			return
		}
	}
	for d.steps > 0 && d.advance() {
		key, steps := d.keyOf(&d.ahead)
		d.f.Add(d.ahead.ID(), key)
		d.steps -= steps
		d.changed = true
		if d.hasEnough() {
			return
		}
	}
}

// Expect tells the Dealer, after Begin, how many entries the caller wants at most. It changes no
// result.
func (d *Dealer) Expect(entries int64) {
	d.expected = entries
	d.seeker.Reset()
}

// minScattered is the number of unread entries above which they are unlikely to be in the CPU
// cache.
const minScattered = 10_000

// seekTurns finds the entries of the next turns together, if they are scattered over a backlog.
func (d *Dealer) seekTurns() {
	if d.to == nil || !d.f.Rules().Turns || d.f.NumListed() < minScattered || !d.f.HasRoom() {
		d.expected = 0
		return
	}
	var buf [stream.SeekerIDs]stream.ID
	ids := d.f.NextTurns(buf[:min(d.expected, stream.SeekerIDs)])
	d.expected -= max(int64(len(ids)), 1)
	d.seeker.Find(d.s, ids)
}

// Next finds the next entry to deliver, and reports whether there is one.
func (d *Dealer) Next() bool {
	if d.expected > 1 && d.seeker.Left() == 0 {
		d.seekTurns()
	}
	for d.to != nil && d.f.HasRoom() && d.choose() {
		if d.choice.Retry {
			d.scanning = false // the caller may make it a dead letter, which changes the stream
			d.Expect(0)
			return true
		}
		// After XGROUP SETID an unread entry may be pending. With VISIBILITY it comes again anyway.
		if r := d.g.Rules(); r == nil || r.VisibilityMS == 0 || !d.g.holds(d.choice.ID) {
			return true
		}
		d.f.Skip(d.choice)
		d.changed = true
	}
	return false
}

// choose sets d.choice and d.entry. It examines further entries only while none can be delivered.
func (d *Dealer) choose() bool {
	for f := d.f; ; {
		var ok bool
		if d.choice, ok = f.Next(); ok {
			d.entry = &d.found
			if d.seek(d.choice.ID) {
				return true
			}
			f.Gone(d.choice.ID)
			d.changed = true
			continue
		}
		if d.steps <= 0 || !f.Rules().On() || f.Rules().Turns && !d.bounded || d.isFull() {
			return false
		}
		if f.Rules().Turns { // all indexed keys have had their turns
			d.bounded = false
			d.lookAhead()
			continue
		}
		if d.link() {
			continue
		}
		if !d.advance() {
			return false
		}
		key, steps := d.keyOf(&d.ahead)
		if d.choice, ok = f.Admit(d.ahead.ID(), key); ok || !f.looksAhead() {
			d.entry = &d.ahead
			return ok // without keys, no later entry can be delivered either
		}
		f.Add(d.ahead.ID(), key)
		d.steps, d.changed = d.steps-steps, true
	}
}

// Entry returns a cursor that stands on the entry that Next has found.
func (d *Dealer) Entry() *stream.Cursor { return d.entry }

// Retry returns the entry that Next has found, if it is pending and to be delivered again.
func (d *Dealer) Retry() (p Pending, ok bool) {
	if !d.choice.Retry {
		return p, false
	}
	return d.g.Get(d.choice.ID)
}

// Deliver delivers the entry that Next has found, as its count-th delivery. If held is false, the
// entry does not become pending; the caller acknowledges a retry.
func (d *Dealer) Deliver(count int64, held bool) {
	d.g.mustOwn()
	d.f.Deliver(d.choice, d.nowMS, held)
	d.changed = true
	if held {
		e := d.g.deliver(d.choice.ID, d.to, d.nowMS, count)
		d.g.put(&e)
	}
}

// End ends the deliveries, and reports whether the group has changed.
func (d *Dealer) End() (changed bool) {
	d.scheduleLook()
	d.searching = d.filter != nil && d.to != nil && d.steps <= 0 && d.f.HasRoom() && d.f.unseen(d.s)
	changed = d.changed
	if d.sifting && d.g.lagsOnDisk(d.s) && !d.settlesOnDisk() {
		d.g.flowChanged(d.f)
	} else if d.g.settle(d.s) {
		changed = true
	}
	d.sifting, d.Op, d.spent = false, nil, d.spent-d.steps
	d.seeker.Reset()
	d.g, d.f, d.s, d.to, d.found, d.ahead = nil, nil, nil, nil, stream.Cursor{}, stream.Cursor{}
	return changed
}

// looksAhead reports whether the flow examines unread entries even if the first one has to wait.
func (f *groupFlow) looksAhead() bool { return f.Rules().KeyField != "" || f.Rules().Filter != "" }

// unseen reports whether s has unread entries whose keys the flow does not know.
func (f *groupFlow) unseen(s *stream.Stream) bool {
	return f.NumUnlinked() > 0 || f.Looked().Less(s.LastEntryID())
}

// due returns when CatchUp has something to do, math.MaxInt64 if it has nothing.
func (f *groupFlow) due() int64 {
	switch {
	case f.sweeping || !f.Tracks():
		return 1 // at once, before any command on the stream
	case f.lookAtMS != 0:
		return min(f.lookAtMS, f.Due())
	}
	return f.Due()
}

// CatchUp does the work of a group's flow that is due at nowMS, in at most about *steps steps. It
// subtracts the steps that it took, and reports whether the group has changed.
func (d *Dealer) CatchUp(g *Group, s *stream.Stream, nowMS int64, steps *int) (changed bool) {
	f := g.flowing()
	if f == nil || f.due() > nowMS {
		return false
	}
	d.begin(g, s, nowMS, *steps)
	ready := d.steps > 0 && d.prepare()
	if f.lookAtMS != 0 && f.lookAtMS <= nowMS {
		if ready && f.looksAhead() {
			d.lookAhead()
		}
		f.lookAtMS, d.changed = 0, true // End sets it again if there is more to index
	}
	*steps = d.steps
	g.noteFreed()
	return d.End()
}

// LookSoon makes CatchUp read the keys of the unread entries of s, if the group has keys and one op
// could not read them all. A group with a filter looks at them at once.
func (g *Group) LookSoon(s *stream.Stream, nowMS int64) {
	f := g.flowing()
	if f == nil || !f.looksAhead() {
		return
	}
	if f.lazy() && !s.Bundled() {
		g.mustOwn()
		f.lookAtMS = 0
	}
	if f.lookAtMS != 0 {
		return
	}
	if f.Rules().Filter != "" && f.unseen(s) {
		g.mustOwn()
		f.lookAtMS = nowMS
	} else if s.Len() >= FlowSteps/2 && f.NumUnlinked()+maxAbove(s, f.Looked()) >= FlowSteps/2 {
		g.mustOwn()
		f.lookAtMS = nowMS + lookEveryMS
	}
}

// WatchBacklogs is called after each append to s. Now and then it calls LookSoon, so that a reader
// finds the keys known even if nobody has read for long.
func (x *Set) WatchBacklogs(s *stream.Stream, nowMS int64) {
	if s.EntriesAdded()%(FlowSteps/2) == 0 && x.Len() <= maxWatched {
		x.updateSome(func(g *Group) bool { return g.flowing() != nil }, func(g *Group) { g.LookSoon(s, nowMS) })
	}
}

// Offers reports whether a Dealer may have an entry for a consumer. After true, the Dealer delivers
// an entry or makes progress. After false, Set.TakeFreed becomes true when an existing entry
// becomes deliverable. It does not do so for an entry that is appended later.
func (g *Group) Offers(s *stream.Stream, consumer []byte, nowMS int64) bool {
	f := g.flowing()
	if active := g.Active(); active != nil && string(active.name) != string(consumer) || f.sweeping {
		return false
	}
	if _, tracking := f.TrackFrom(); tracking {
		return false
	}
	if f.lapsed && string(f.active) != string(consumer) && g.Consumer(f.active).pending > 0 {
		return true
	}
	if !f.Tracks() || f.NeedsSweep(g.SweepTo(s)) || !f.Full() && f.NeedsWake(nowMS) {
		return true
	}
	if !f.HasRoom() {
		return false
	}
	if _, ok := f.Next(); ok || !f.unseen(s) {
		return ok
	}
	if f.looksAhead() {
		return f.lookAtMS == 0 || f.lazy() && (!f.IndexFull() || !s.Bundled())
	}
	_, ok := f.Admit(stream.ID{}, f.soleKey())
	return ok || f.NumUnlinked() > 0
}

// FlowIsBehind reports whether a read may have work to do in the flow, even if Offers is false.
func (g *Group) FlowIsBehind(s *stream.Stream, nowMS int64) bool {
	f := g.flowing()
	return f != nil && (f.due() <= nowMS || !f.Rules().On() || f.looksAhead() && f.unseen(s) ||
		g.last.Less(f.readTo(s, g.last)))
}

// flowDue returns when the flow of g has something to do, or a lower bound for that time.
func (g *Group) flowDue(nowMS int64) int64 {
	f := g.flowing()
	if ms, active := g.LapseMS(); active { // a blocked reader counts as seen at timed work
		return min(f.due(), ms, nowMS+max(f.Rules().SingleMS/StaleChecks, 1))
	}
	return f.due()
}
