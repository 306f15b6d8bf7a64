package groups

import (
	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// A group with options for order, turns, limits or rates has a flow.State, which knows its unread
// entries and decides which entry goes next. Such a group may read entries ahead of LastID. If the
// options are switched off, the group keeps the State until LastID has caught up.

// groupFlow is the flow.State of a group, with the fields that the group adds to it.
type groupFlow struct {
	*flow.State

	active []byte // name of the consumer that gets all entries with SINGLE; nil: none yet
	lapsed bool   // the active consumer has been silent for too long

	lookAtMS int64 // when CatchUp indexes more of a long backlog; 0: never; see lazy
	sweeping bool  // CatchUp has more removed entries to forget

	// settled caches the last search for an entry between LastID and the oldest unread entry: it
	// has those two ids. It is not part of the state.
	settled span

	sizeBytes int64 // the flow's part of Group.sizeBytes
}

// flowing returns the flow of the group, nil if it has none.
func (g *Group) flowing() *groupFlow {
	if g.ext == nil {
		return nil
	}
	return g.ext.flow
}

// Flow returns the state of the group's flow for reading, nil if the group has none. A group with a
// flow delivers through a Dealer.
func (g *Group) Flow() *flow.State {
	if f := g.flowing(); f != nil {
		return f.State
	}
	return nil
}

// Flows reports whether any group has a flow.
func (x *Set) Flows() bool { return x.flows > 0 }

// HighestRead returns the highest id that a group with a flow has read.
func (x *Set) HighestRead() (id stream.ID) {
	if ix := x.indexed(); ix != nil {
		btrees.Of(ix.ranges(x, readByFlow)).Reverse(func(at spanItem) bool {
			id, ix.steps = higher(id, x.named(at.name).flowing().Highest()), ix.steps+1
			return id.Less(at.to)
		})
		return id
	}
	x.Ascend(func(g *Group) bool {
		if f := g.flowing(); f != nil {
			id = higher(id, f.Highest())
		}
		return true
	})
	return id
}

// TakeFreed reports whether a change since the last call may have unblocked an entry that a flow
// had kept waiting.
func (x *Set) TakeFreed() bool {
	if !x.freed {
		return false
	}
	x.freed = false
	return true
}

// TakeFreedGroup follows a TakeFreed that has reported true. It returns the only group with such an
// entry, or nil if there may be several.
func (x *Set) TakeFreedGroup() (g *Group) {
	if x.index != nil {
		g, x.index.freed = x.index.freed, nil
	}
	return g
}

func (g *Group) noteFreed() {
	switch x := g.home; {
	case x.index == nil:
	case !x.freed:
		x.index.freed = g
	case x.index.freed != g:
		x.index.freed = nil
	}
	g.home.freed = true
}

// flowChanged must be called after each change of the flow f.
func (g *Group) flowChanged(f *groupFlow) {
	size := f.SizeBytes() + int64(len(f.active))
	g.charge(size - f.sizeBytes)
	f.sizeBytes = size
	if f.TakeFreed() || f.lazy() { // any change may make room in a full index
		g.noteFreed()
	}
}

// Regulate makes the flow of the group follow the rules in force. s is the group's stream.
func (g *Group) Regulate(s *stream.Stream, nowMS int64) {
	var want policy.Flow
	if r := g.Rules(); r != nil {
		want = r.Flow
	}
	f := g.flowing()
	if f == nil && !want.On() || f != nil && *f.Rules() == want {
		return
	}
	g.mustOwn()
	if f == nil {
		f = &groupFlow{State: flow.New(g.last)}
		g.extend().flow = f
		g.home.flows++
	}
	f.SetRules(want)
	if want.SingleMS == 0 {
		f.active, f.lapsed = nil, false
	}
	g.restarted(f)
	f.lookAtMS, f.sweeping = 0, false
	g.LookSoon(s, nowMS)
	if g.settleReads(s) {
		f.lookAtMS = nowMS // CatchUp or SettleLeftovers calls settle later
		g.noteLeftover()
	} else {
		g.settle(s)
	}
}

// restarted is called when f may have forgotten the keys of the pending entries.
func (g *Group) restarted(f *groupFlow) {
	f.settled = (span{})
	if f.lazy() {
		f.lookAtMS = 0
	}
	if g.pending == 0 {
		f.SetTrackFrom(stream.ID{}, false)
	}
	g.flowChanged(f)
}

// Reread makes the flow read the keys of all entries again, because the stream or the pending
// entries have changed without its knowledge. The stream may reuse ids that it had before.
func (g *Group) Reread(s *stream.Stream) {
	f := g.flowing()
	if f == nil {
		return
	}
	g.mustOwn()
	f.Restart()
	readTo, goneTo := g.SweepTo(s)
	f.Sweep(readTo, goneTo, 1)
	if s.LastID().Less(f.Looked()) {
		f.LookFrom(higher(g.last, s.LastID()))
	}
	g.restarted(f)
}

func higher(a, b stream.ID) stream.ID {
	if a.Less(b) {
		return b
	}
	return a
}

// SkipTo moves LastID forward to id. Entries above id that the group has read stay read.
func (g *Group) SkipTo(id stream.ID) {
	f := g.flowing()
	g.moveLast(id)
	if f != nil {
		f.LookFrom(higher(f.Looked(), id))
	}
}

// SweepTo returns the arguments for flow.State.Sweep.
func (g *Group) SweepTo(s *stream.Stream) (readTo, goneTo stream.ID) {
	goneTo = stream.MaxID
	if s.Len() > 0 {
		goneTo, _ = s.FirstID().Prev()
	}
	return higher(g.last, goneTo), goneTo
}

// settle moves LastID to the entry before the oldest unread one. It removes a flow that is no
// longer needed, and reports whether anything has changed.
func (g *Group) settle(s *stream.Stream) (changed bool) {
	g.mustOwn()
	f := g.flowing()
	last := f.readTo(s, g.last)
	if changed = g.last.Less(last); changed {
		g.moveLast(last)
		g.entriesRead = -1 // Read computes it when it is needed
	}
	g.flowChanged(f)
	if f.Rules().On() || g.last.Less(f.Highest()) {
		return changed
	}
	if g.entriesRead == -1 {
		g.entriesRead = g.Read(s)
	}
	g.charge(-f.sizeBytes)
	g.ext.flow = nil
	g.home.flows--
	return true
}

// readTo returns how far a last-delivered-id may move without passing an unread entry.
func (f *groupFlow) readTo(s *stream.Stream, last stream.ID) stream.ID {
	switch oldest, ok := f.Oldest(); {
	case !ok:
		return f.Looked()
	case f.Highest().Less(oldest):
		return f.Highest()
	default:
		return f.entryBefore(s, span{last, oldest})
	}
}

// entryBefore returns the last entry of s between two ids, or else the lower id.
func (f *groupFlow) entryBefore(s *stream.Stream, between span) stream.ID {
	if between != f.settled {
		below, _ := between.to.Prev()
		if c := s.ScanReverse(between.from, below); c.Next() {
			between.from = c.ID()
		}
		f.settled = between
	}
	return between.from
}

// Unread reports whether `>` has yet to deliver the entry id, if the stream has it.
func (g *Group) Unread(id stream.ID) bool {
	return g.last.Less(id) && (g.ext == nil || !g.PassesOver(id) && !g.ReadAhead(id))
}

// ReadAhead reports whether the group has read the entry id although it is above LastID.
func (g *Group) ReadAhead(id stream.ID) bool {
	f := g.flowing()
	return f != nil && g.last.Less(id) && !f.Unread(id) && !g.PassesOver(id)
}

// NumUnread counts the entries of s that `>` has yet to deliver.
func (g *Group) NumUnread(s *stream.Stream) (n int64) {
	looked := g.last
	if f := g.flowing(); f != nil {
		readTo, _ := g.SweepTo(s)
		looked, n = f.Looked(), f.CountAbove(readTo)
	}
	n += countAbove(s, looked) - s.NumExpiredAbove(looked)
	if !g.PassesAny() {
		return n
	}
	for _, id := range g.ext.passed {
		if looked.Less(id) && s.Has(id) && !s.IsExpired(id) {
			n--
		}
	}
	return n
}

func countAbove(s *stream.Stream, id stream.ID) int64 {
	if !id.Less(s.LastEntryID()) {
		return 0
	}
	from, _ := id.Next()
	return s.Count(from, stream.MaxID)
}

// OldestUnread returns the first entry of s that the group has not read.
func (g *Group) OldestUnread(s *stream.Stream) (id stream.ID, ok bool) {
	from, more := g.last.Next()
	if f := g.flowing(); f != nil {
		if oldest, waits := f.Oldest(); waits {
			from = higher(from, oldest)
		} else {
			from, more = f.Looked().Next()
		}
	}
	if c := s.Scan(from, stream.MaxID); more && c.Next() {
		return c.ID(), true
	}
	return id, false
}

// Read returns the entries-read of XINFO, -1 if it is unknown.
func (g *Group) Read(s *stream.Stream) int64 {
	if g.flowing() == nil && !s.Thinned() {
		return g.entriesRead
	}
	return max(s.EntriesAdded()-g.NumUnread(s), 0)
}

// Gone tells the flows of the groups that the entry id was removed from the middle of the stream.
// They notice by themselves that the oldest entries were trimmed.
func (x *Set) Gone(id stream.ID) {
	x.tellFlows(id, (*Group).Needs)
	if x.verifies && x.Pending(id) {
		x.Unverify(id)
	}
}

// Withhold tells the flows of the groups that have not read the entry id that it has expired.
func (x *Set) Withhold(id stream.ID) { x.tellFlows(id, (*Group).Unread) }

// tellFlows removes the entry id from the flows of the groups that it concerns.
func (x *Set) tellFlows(id stream.ID, concerns func(*Group, stream.ID) bool) {
	if x.flows == 0 || !x.Referenced(id) {
		return
	}
	x.find(listedIn, id, func(g *Group, id stream.ID) bool { return g.flowing() != nil && concerns(g, id) })
	x.updateFound(func(g *Group) {
		g.mustOwn()
		g.ext.flow.Gone(id)
		g.flowChanged(g.ext.flow)
	})
}

// statusOf returns what a pending entry waits for in a flow with the given options.
func statusOf(e *entry, rules *policy.Flow) flow.Status {
	switch {
	case e.isNacked() && rules.Retries:
		return flow.Status{Stage: flow.Asleep}
	case e.kind == retry && !e.isStuck() && (rules.Retries || rules.SingleMS > 0 || e.since == ReturnedMS):
		return flow.Status{Stage: flow.Asleep, DueMS: e.since}
	case e.isNacked() || e.kind == retry:
		return flow.Status{Stage: flow.Parked}
	}
	return flow.Status{Stage: flow.Held}
}

// Status returns what the pending entry id waits for in a flow with the given options. ok is false
// if the entry is not pending.
func (g *Group) Status(id stream.ID, rules *policy.Flow) (status flow.Status, ok bool) {
	seg, i, found := g.locate(id)
	if !found {
		return status, false
	}
	e := seg.load(i)
	return statusOf(&e, rules), true
}

// update writes e like put, and tells the flow.
func (g *Group) update(e *entry) {
	g.put(e)
	if f := g.flowing(); f != nil {
		f.Update(e.id, statusOf(e, f.Rules()))
		g.flowChanged(f)
	}
}

// CountDelivery adds a delivery of the pending entry id to the rates. A Dealer counts its own
// deliveries.
func (g *Group) CountDelivery(id stream.ID, nowMS int64) {
	if f := g.flowing(); f != nil {
		g.mustOwn()
		f.Count(id, nowMS)
		g.flowChanged(f)
	}
}
