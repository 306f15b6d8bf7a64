package groups

import (
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// Backlog has the figures by which lists of queues sort a group.
type Backlog struct {
	Lag, Unread, Pending int64     // Lag is 0 if it is not known
	Oldest               stream.ID // oldest unread or pending entry; zero if there is none
	OldestUnread         stream.ID // zero if there is none
	Retries              int64     // pending entries that no consumer holds
	Consumers            int
	DeadLetters          int64 // how many the group has ever made; 0 if it has no DLQ now
	Paused, Stuck        bool
	FiltersAll           bool // see Group.FiltersAll
	NoRetries            bool // the group expects retries, but only a claim delivers an entry again
}

// Backlog measures the group, whose stream is s.
func (g *Group) Backlog(s *stream.Stream) Backlog {
	b := Backlog{Unread: g.NumUnread(s)}
	b.FiltersAll = g.FiltersAll(s)
	b.Lag, _ = g.Lag(s)
	b.Oldest, _ = g.OldestUnread(s)
	return g.completed(b)
}

// RoughBacklog is Backlog without reading bundles. It counts the whole bundle that contains the
// group's position as unread.
func (g *Group) RoughBacklog(s *stream.Stream) (b Backlog) {
	looked, oldest := g.last, g.last
	if f := g.flowing(); f != nil {
		readTo, _ := g.SweepTo(s)
		looked, b.Unread = f.Looked(), f.CountAbove(readTo)
		oldest, _ = f.Oldest()
	}
	b.Unread += maxAbove(s, looked)
	if b.Unread > 0 {
		b.Lag, b.Oldest = b.Unread, higher(higher(oldest, g.last), s.FirstID())
	}
	return g.completed(b)
}

// minFilteredAll is how many entries a filter must have rejected, without any match, before that
// looks like a mistake.
const minFilteredAll = 5

// FiltersAll reports whether the counters show that the group's filter has rejected every entry
// since the group began. If entries were removed before the group's start, the counters cannot show
// that.
func (g *Group) FiltersAll(s *stream.Stream) bool {
	rejected, offered := g.Counted().Filtered, s.EntriesAdded()
	if !g.Filters() || rejected < minFilteredAll || g.pending > 0 {
		return false
	}
	if rejected < offered && !g.Start().IsZero() && !s.Bundled() {
		offered -= s.Count(stream.MinID, g.Start())
	}
	return rejected == offered
}

// completed adds the figures that do not depend on the stream.
func (g *Group) completed(b Backlog) Backlog {
	b.Consumers, b.Stuck = g.NumConsumers(), g.NumStuck() > 0
	b.OldestUnread = b.Oldest
	b.Retries = g.NumRetries() + g.NumNacked()
	first, _ := g.FirstPending()
	b.setPending(g.NumPending(), first)
	_, backoff := g.Options().Get(policy.Backoff)
	b.NoRetries = backoff || g.NumNacked() > 0
	if r := g.Rules(); r != nil {
		b.NoRetries = r.VisibilityMS == 0 && (b.NoRetries || r.MaxDeliver > 0)
		b.Paused = r.Paused
		if r.DeadLetters != "" {
			b.DeadLetters = g.Counted().DeadLetters
		}
	}
	return b
}

func (b *Backlog) setPending(n int64, first stream.ID) {
	b.Pending = n
	if n > 0 && (b.Oldest == stream.ID{} || first.Less(b.Oldest)) {
		b.Oldest = first
	}
}

// PlainReader measures encoded groups without decoding them to a Set. It reuses its memory.
type PlainReader struct {
	group Group // has only a position
	list  []Backlog
}

// Backlogs returns the backlog of each group in src, whose stream is s. The list is valid until the
// next call. ok is the result of Plain.
func (r *PlainReader) Backlogs(src []byte, s *stream.Stream) (list []Backlog, ok bool) {
	r.list = r.list[:0]
	ok = eachPlain(src, func(g plainGroup) {
		r.group.last, r.group.entriesRead = g.last, g.entriesRead
		b := r.group.Backlog(s)
		b.Consumers = g.consumers
		b.setPending(g.pending, g.firstPending)
		r.list = append(r.list, b)
	})
	return r.list, ok
}
