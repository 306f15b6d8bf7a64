package streams

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Figures has the measured figures of one stream.
type Figures struct {
	Entries, Delayed int64
	Added            int64 // entries added since the stream was created, as in XINFO STREAM
	SizeBytes        int64 // memory of the stream with its groups
	DiskBytes        int64 // uncompressed size of the entries in bundles
	TraceBytes       int64 // size of the history
	First            stream.ID
	Counters         stream.Counters
	Groups           []GroupFigures
}

// GroupFigures has the measured figures of a group.
type GroupFigures struct {
	Name      string
	Consumers int
	Lag       int64 // -1: not known, as in Redis
	Pending   int64
	Retries   int64 // pending entries that wait to be delivered again
	Nacked    int64 // pending entries that were given back and have no consumer
	Stuck     int64 // retries whose dead letters no stream can take
	OldestMS  int64 // delivery time of the oldest entry that a consumer owns; 0: none
	Counters  groups.Counters
	Paused    bool
	// WaitingMS is the time in the id of the oldest unread entry, if entries that consumers own can
	// keep a key of the group waiting. It is 0 otherwise, and in a paused group.
	WaitingMS int64
	Timings   *Timings
	RunningMS int64 // age of the oldest delivery with a receipt; 0: there is none
	Failing   bool  // nearly all recent deliveries have failed

	Unread     int64               // as in XQUEUES
	Ready      int64               // entries that wait for a worker, see readyIn
	ReadyAgeMS int64               // how long the oldest of them has waited; 0: not known
	Has        [len(Troubles)]bool // which of Troubles hold; the first item means nothing
	DLQ        string              // the stream with the group's dead letters; "": it has none
}

// figuresOf measures a group of o. It leaves out OldestMS, and the fields from WaitingMS on.
func figuresOf(o *machine.Object, g *groups.Group) GroupFigures {
	lag, known := groupLag(o.Stream, g)
	if !known {
		lag = -1
	}
	return GroupFigures{
		Name:      string(g.Name()),
		Consumers: g.NumConsumers(),
		Lag:       lag,
		Pending:   g.NumPending(),
		Retries:   g.NumRetries(),
		Stuck:     g.NumStuck(),
		Nacked:    g.NumNacked(),
		Counters:  o.Groups.Counted(g),
		Paused:    paused(g),
	}
}

// maxBriefGroups bounds how many groups of a stream metrics look at, because other clients
// wait meanwhile.
const maxBriefGroups = 10_000

// Measure returns the figures of a stream and of the groups with the largest lag, at most
// maxGroups of them. ok is false if the stream does not exist.
func Measure(m *machine.Machine, db int, key string, maxGroups int, nowMS int64) (f Figures, ok bool) {
	m.AsOf(nowMS)
	o := m.Lookup(db, []byte(key))
	if o == nil || o.Type() != machine.TypeStream {
		return f, false
	}
	s := o.Stream
	f = Figures{
		Entries:    s.Len(),
		Delayed:    s.NumDelayed(),
		Added:      s.EntriesAdded(),
		SizeBytes:  m.RestingBytes(o),
		First:      s.FirstID(),
		Counters:   s.Counted(),
		DiskBytes:  s.DiskBytes(),
		TraceBytes: s.History().DataBytes(),
	}
	for _, g := range maxBehind(o, maxGroups) {
		group := measureGroup(m, db, o, g)
		group.Timings = lookAtTimings(m, db, []byte(key), g.Name())
		group.OldestMS, _ = g.OldestHeld()
		group.Failing = group.Timings.outcomes.failing(nowMS)
		if ms := g.OldestReceiptMS(); ms != 0 {
			group.RunningMS = max(nowMS-ms, 0)
		}
		if r := g.Rules(); r != nil && !r.Paused && (r.Flow.Order || r.Flow.KeyPending > 0) {
			oldest := maxID(g.LastID(), s.FirstID())
			machine.ReadIfLoaded.Read(s, func() { oldest, _ = g.OldestUnread(s) })
			group.WaitingMS = timeOf(oldest)
		}
		f.Groups = append(f.Groups, group)
	}
	return f, true
}

// measureGroup is figuresOf with the fields from Unread on.
func measureGroup(m *machine.Machine, db int, o *machine.Object, g *groups.Group) GroupFigures {
	b := loadedBacklog(o.Stream, g)
	q := measureQueue(m, db, o, g, &b)
	ready := readyIn(m, g, &b)
	f := q.group
	f.Unread = b.Unread
	f.Ready = ready.count
	f.ReadyAgeMS = max(m.AsOfMS()-ready.sinceMS, 0)
	b.DeadLetters = q.dead
	f.Has = troublesOf(&b, q.oldestMS)
	f.Has[len(Troubles)-1] = q.onHold
	if q.dead > 0 {
		f.DLQ = q.rules.DeadLetterKey(o.Key())
	}
	return f
}

// maxBehind returns the count groups of o with the most unread entries and retries, in the order of
// their names.
func maxBehind(o *machine.Object, count int) []*groups.Group {
	type behind struct {
		g   *groups.Group
		lag int64
	}
	var all []behind
	o.Groups.Ascend(func(g *groups.Group) bool {
		b := loadedBacklog(o.Stream, g)
		all = append(all, behind{g, b.Unread + b.Retries})
		return len(all) < maxBriefGroups
	})
	if len(all) > count {
		slices.SortStableFunc(all, func(a, b behind) int { return cmp.Compare(b.lag, a.lag) })
		all = all[:count]
		slices.SortFunc(all, func(a, b behind) int { return bytes.Compare(a.g.Name(), b.g.Name()) })
	}
	list := make([]*groups.Group, len(all))
	for i := range all {
		list[i] = all[i].g
	}
	return list
}

// Figures about many streams must not fail because of one block, and metrics do not wait for the
// disk. So the next functions return an estimate if a block is missing.

// groupBacklog is Group.Backlog.
func groupBacklog(s *stream.Stream, g *groups.Group) (b groups.Backlog, exact bool) {
	if !s.Bundled() {
		return g.Backlog(s), true
	}
	if exact = machine.ReadIfPossible.Read(s, func() { b = g.Backlog(s) }); !exact {
		b = g.RoughBacklog(s)
	}
	return b, exact
}

// loadedBacklog is groupBacklog for callers that never repeat their work with the missing blocks.
func loadedBacklog(s *stream.Stream, g *groups.Group) groups.Backlog {
	if !s.Bundled() {
		return g.Backlog(s)
	}
	if _, skips := s.Source().(machine.Reader); !skips {
		return g.RoughBacklog(s)
	}
	b, exact := groupBacklog(s, g)
	if !exact {
		if lag, known := groupLag(s, g); known { // the counters are closer than whole bundles
			b.Unread = min(b.Unread, lag)
		}
	}
	return b
}

// groupLag is Group.Lag.
func groupLag(s *stream.Stream, g *groups.Group) (lag int64, known bool) {
	if !s.Bundled() {
		return g.Lag(s)
	}
	if !machine.ReadIfPossible.Read(s, func() { lag, known = g.Lag(s) }) {
		return g.RoughBacklog(s).Lag, true
	}
	return lag, known
}
