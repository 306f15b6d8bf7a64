package streams

import (
	"cmp"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// An entry is ready if it is unread, if its retry is due, or if it was given back for a claim. A
// paused group has no ready entries. Order and limits are not considered, so the entries behind a
// blocked key are ready.

// maxCountedRetries bounds the due retries of a group that are counted one by one. If there are
// more, all retries of the group count as due.
const maxCountedRetries = 1000

// readyEntries describes the ready entries of a group.
type readyEntries struct {
	count   int64
	sinceMS int64 // when the oldest one became ready; machine.Never: none has a time
	untilMS int64 // when the next retry falls due
}

// add counts n entries that have been ready since sinceMS, which is 0 if it is not known.
func (r *readyEntries) add(n, sinceMS int64) {
	r.count += n
	if n > 0 && sinceMS > 0 {
		r.sinceMS = min(r.sinceMS, sinceMS)
	}
}

// readyIn measures the group g, whose backlog is b.
func readyIn(m *machine.Machine, g *groups.Group, b *groups.Backlog) readyEntries {
	r := readyEntries{sinceMS: machine.Never, untilMS: machine.Never}
	if b.Paused {
		return r
	}
	r.add(b.Unread, timeOf(b.OldestUnread))
	r.add(g.NumNacked(), timeOf(b.Oldest))
	retries := g.NumRetries() - g.NumStuck()
	if retries == 0 {
		return r
	}
	dues := g.Dues()
	for n := int64(0); n < retries && dues.Next(); n++ {
		m.Spend(1)
		p := dues.Pending()
		if p.SinceMS > m.AsOfMS() {
			r.untilMS = p.SinceMS
			break
		}
		if n == maxCountedRetries {
			r.count += retries - n
			break
		}
		r.add(1, cmp.Or(p.SinceMS, timeOf(p.ID))) // a returned entry has no due time
	}
	return r
}

// lateAfterMS returns how long an entry may wait before its group is in trouble.
func lateAfterMS(b *groups.Backlog) int64 {
	if b.Consumers == 0 {
		return unattendedMS
	}
	return lateMS
}

// summaryClock compares times with the time of a walk, and remembers when an answer will change.
type summaryClock struct{ nowMS, untilMS int64 }

// reached reports whether atMS has come.
func (c *summaryClock) reached(atMS int64) bool {
	if atMS > c.nowMS {
		c.untilMS = min(c.untilMS, atMS)
	}
	return atMS <= c.nowMS
}

// groupTotals returns what a group adds to the totals of all streams.
func groupTotals(b *groups.Backlog, r readyEntries, clock *summaryClock) machine.StreamTotals {
	t := machine.StreamTotals{Lag: b.Unread, Pending: b.Pending, Ready: r.count}
	if b.Paused {
		t.Paused = 1
		return t
	}
	clock.untilMS = min(clock.untilMS, r.untilMS)
	if r.sinceMS != machine.Never && clock.reached(r.sinceMS+lateAfterMS(b)) {
		t.Stalled = 1
	}
	if addedMS := timeOf(b.Oldest); addedMS > 0 && b.Unread+b.Pending > 0 && clock.reached(addedMS+lateAfterMS(b)) {
		t.Late = 1
	}
	return t
}

// sketchTotals is groupTotals for all groups of a packed stream. ok is false if the sketch does not
// say enough.
func sketchTotals(s *machine.Sketch, clock *summaryClock) (t machine.StreamTotals, ok bool) {
	if s.Alike == 0 {
		return t, s.Left == 0 && s.Later == 0
	}
	t = machine.StreamTotals{Lag: s.Lag, Pending: s.Pending, Ready: s.Alike * s.Lag}
	if s.Later > 0 && clock.reached(s.LaterMS) {
		t.Late = s.Alike
		if s.Lag > 0 {
			t.Stalled = s.Alike
		}
	}
	return t, true
}

// countAlike returns machine.Sketch.Alike.
func countAlike(backlogs []groups.Backlog) (n int64) {
	var last *groups.Backlog
	for i := range backlogs {
		b := &backlogs[i]
		switch outlook := outlookOf(b); {
		case outlook.Trouble > 0 || b.Retries > 0 || b.Unread > 0 && b.Pending > 0:
			return 0
		case workLeft(b) == 0:
			continue
		case last != nil && (b.Unread != last.Unread || outlook != outlookOf(last)):
			return 0
		}
		last = b
		n++
	}
	return n
}
