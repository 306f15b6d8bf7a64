package streams

import (
	"cmp"
	"maps"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// XTRACE reports what a stream and its groups know about one entry. Each row of the reply has five
// elements: a time in Unix ms, an event or state, a group, a consumer, and the number of
// deliveries. For an event, the time is when it happened. For a state, the time is when the state
// will end. A time of 0 means that the time is unknown, or that the state has no scheduled end.
//
// With TRACE the recorded events come first (history.go). The rows that follow add what the events
// do not tell.

// Events and states of XTRACE.
const (
	traceAdded      = "added"
	traceDelivered  = "delivered"   // the consumer has held the entry since that time
	traceNack       = "nack"        // given back; some consumer has to claim it
	traceDeadLetter = "dead-letter" // a moved-to row follows this row

	traceMovedTo   = "moved-to"   // the group and consumer columns have the new stream and id
	traceMovedFrom = "moved-from" // the group and consumer columns have the original stream and id
	traceError     = "error"      // the consumer column has the text of XNACK ERROR
	traceDelayed   = "delayed"
	traceExpires   = "expires"
	traceExpired   = "expired" // the entry stays only while it is pending
	traceUnread    = "unread"
	traceRetry     = "retry"
	traceStuck     = "dead-letter-waiting"
	traceSkipped   = "skipped"  // the group began after the entry, or the entry is for another group
	traceAcked     = "acked"    // the group has read the entry, which is no longer pending
	traceFiltered  = "filtered" // the entry does not match the group's filter
	traceRemoved   = "deleted"
	traceUnclear   = "unknown"
	traceNever     = "never"

	// Reasons why XREDRIVE skips a dead letter.
	traceNoStream = "stream-gone"
	traceNoGroup  = "group-gone"
	traceNoRoom   = "no-room"
	traceUpgrade  = "needs-upgrade"
	traceRefused  = "not-taken" // the stream has no ids left, or is the dead-letter stream itself
)

// found is what the pieces of a query have found so far.
type found struct {
	letters letterSearch    // XTRACE
	events  eventSearch     // XTRACE
	queues  topQueues       // XQUEUES with COUNT
	ranking machine.Ranking // XQUEUES
}

// figuresBytes is about how much memory a queueFigures takes, with its groups.Counters.
const figuresBytes = 160

// SizeBytes returns about how much memory the queues take.
func (f *found) SizeBytes() int { return figuresBytes * len(f.queues) }

// foundBy returns what the pieces before op have found. whole is true if op is an undivided query.
func foundBy(op *machine.Op) (f *found, whole bool) {
	if op.Found == nil {
		return &found{}, true
	}
	return op.Found.(*found), false
}

// findMore returns what the earlier pieces have found. The next piece adds to it.
func findMore(p *machine.Pieces) *found {
	if p.Piece.Found == nil {
		p.Piece.Found = &found{}
	}
	return p.Piece.Found.(*found)
}

// letterSearch looks for the dead letters of one entry in the streams where they may be.
type letterSearch struct {
	begun bool
	keys  []string  // streams that remain to be searched
	from  stream.ID // where to continue in keys[0]
	left  int64     // how many entries may still be looked at
	cut   bool      // incomplete search: too many entries, or a stream the client may not read
	found []tracedLetter
}

// maxLetters is the maximum number of dead letters that one search examines. Each takes a tenth of
// a microsecond.
const maxLetters = 100_000

// tracedLetter is a dead letter of the entry that is traced.
type tracedLetter struct {
	key             string // key of the dead-letter stream
	id              stream.ID
	group, consumer string
	failure         string
	atMS, count     int64
}

// skewMS is how much older than its original entry a dead letter may appear to be. A client that
// chooses its own ids may use a clock that is ahead.
const skewMS = 24 * 3600 * 1000

// lettersFrom returns the smallest id that a dead letter of the entry id can have. A dead letter is
// never older than its entry, apart from skewMS.
func lettersFrom(id stream.ID) stream.ID {
	if id.MS < firstTimeMS || id.MS > lastTimeMS {
		return stream.MinID
	}
	return stream.ID{MS: id.MS - skewMS}
}

// begin finds the streams that may have dead letters of the entry id of o. These are the
// dead-letter streams of the groups that have produced dead letters and no longer need the entry.
// If the entry is gone, begin also adds the default dead-letter stream, because a group that no
// longer exists may have put the entry there.
func (s *letterSearch) begin(m *machine.Machine, o *machine.Object, id stream.ID) {
	s.begun, s.from, s.left = true, lettersFrom(id), maxLetters
	seen := map[string]bool{o.Key(): true}
	add := func(key string) {
		switch {
		case seen[key]:
		case !mayRead(m, []byte(key)):
			s.cut = true
		default:
			s.keys = append(s.keys, key)
		}
		seen[key] = true
	}
	here := o.Stream.Has(id)
	if !here && (o.Stream.IsDelayed(id) || o.Stream.Fate(id) == stream.Never) {
		return
	}
	o.Groups.Ascend(func(g *groups.Group) bool {
		if r := g.Rules(); r != nil && r.DeadLetters != "" && g.Counted().DeadLetters > 0 && !g.Needs(id) {
			add(r.DeadLetterKey(o.Key()))
		}
		return true
	})
	if !here {
		add(policy.DeadLetterKey(policy.DeadLetters.Row().Default, o.Key()))
	}
}

// count returns how many dead letters are left to look at.
func (s *letterSearch) count(m *machine.Machine, db int) (n int64) {
	from := s.from
	for _, key := range s.keys {
		if o := m.StreamAt(db, []byte(key)); o != nil {
			n += o.Stream.Count(from, stream.MaxID)
		}
	}
	return n
}

// look continues the search and examines up to limit entries.
func (s *letterSearch) look(m *machine.Machine, op *machine.Op, limit int64) {
	var fields [][]byte
	for ; len(s.keys) > 0; s.keys, s.from = s.keys[1:], lettersFrom(op.IDs[0]) {
		o := m.StreamAt(op.DB, []byte(s.keys[0]))
		if o == nil {
			continue
		}
		for c := o.Stream.Scan(s.from, stream.MaxID); c.Next(); limit-- {
			switch {
			case s.left == 0:
				s.keys, s.cut = nil, true
				return
			case limit == 0:
				s.from = c.ID()
				return
			}
			s.left--
			fields = c.Fields(fields[:0])
			letter := readDeadLetter(fields)
			if letter.id != op.IDs[0] || string(letter.stream) != string(op.Key) {
				continue
			}
			tail := fields[len(letter.fields):]
			consumer, _ := field.Get(tail, deadConsumer)
			s.found = append(s.found, tracedLetter{
				key: s.keys[0], id: c.ID(), group: string(letter.group), consumer: string(consumer), atMS: numberOf(tail, deadAt), count: numberOf(tail, deadDeliveries),
				failure: string(letter.failure),
			})
		}
	}
}

// numberOf returns the number in a field, 0 if there is none.
func numberOf(fields [][]byte, name string) int64 {
	text, _ := field.Get(fields, name)
	n, _ := resp.ParseInt(text)
	return n
}

// has reports whether a dead letter of the group was found.
func (s *letterSearch) has(group []byte) bool {
	for i := range s.found {
		if s.found[i].group == string(group) {
			return true
		}
	}
	return false
}

// traceWriter writes the rows of an XTRACE.
type traceWriter struct {
	w *resp.Writer
	n int

	told    map[[2]string]bool // events and their groups that the history has
	removed bool               // the history says how the entry was removed
	revived bool               // after the removal, an event suggests that the entry will be delivered
	whole   bool               // the history has all events since the entry was added

	// finished has the groups that have events, and whether the last one ended the group's work.
	finished map[string]bool
}

// events writes the recorded events of the entry id.
func (t *traceWriter) events(id stream.ID, search *eventSearch) {
	if len(search.events) == 0 {
		return
	}
	t.told, t.removed = map[[2]string]bool{{traceAdded}: true}, search.removed
	t.whole = search.events[0].Event == stream.Added && len(search.events) < maxEvents
	t.finished = map[string]bool{}
	if search.events[0].Event != stream.Added {
		t.write(timeOf(id), traceAdded, "", "", 0)
	}
	gone := false
	for i := range search.events {
		r := &search.events[i]
		t.write(r.MS, eventWords[r.Event], string(r.Group), string(r.Consumer), r.Deliveries)
		t.told[[2]string{eventWords[r.Event], string(r.Group)}] = true
		switch r.Event {
		case stream.Added:
		case stream.Delivered, stream.Claimed:
			t.told[[2]string{traceDelivered, string(r.Group)}] = true
			t.finished[string(r.Group)] = false
		case stream.TimedOut, stream.Nacked, stream.Redriven:
			t.finished[string(r.Group)] = false
			t.revived = gone
		case stream.Acked, stream.Filtered, stream.Buried:
			t.finished[string(r.Group)] = true
		default: // the entry has expired or is gone, so a row must say which consumers still hold it
			gone = gone || r.Event != stream.Expired
			t.revived = false
			maps.DeleteFunc(t.told, func(row [2]string, _ bool) bool { return row[0] == traceDelivered })
		}
	}
}

// row writes a row, unless the history has told the same.
func (t *traceWriter) row(ms int64, event, group, consumer string, deliveries int64) {
	if !t.told[[2]string{event, group}] {
		t.write(ms, event, group, consumer, deliveries)
	}
}

// failure writes the last error that a worker of the group has reported, if there is one.
func (t *traceWriter) failure(group []byte, text string) {
	if text != "" {
		t.write(0, traceError, string(group), text, 0)
	}
}

func (t *traceWriter) write(ms int64, event, group, consumer string, deliveries int64) {
	t.n++
	t.w.Array(5)
	t.w.Int(ms)
	t.w.BulkString(event)
	t.w.BulkString(group)
	t.w.BulkString(consumer)
	t.w.Int(deliveries)
}

// lastTimeMS is the largest ms part of an id that is treated as a timestamp. Larger values are in
// microseconds, or are not times at all.
const lastTimeMS = 100 * firstTimeMS

// timeOf returns the timestamp in an id, or 0 if the id is not a timestamp.
func timeOf(id stream.ID) int64 {
	if id.MS < firstTimeMS || id.MS > lastTimeMS {
		return 0
	}
	return int64(id.MS)
}

// queryXTrace answers XTRACE. If op is a piece with TracePieceLetters, it only searches that many
// more dead letters and a chunk of the history, and writes no rows.
func queryXTrace(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := infoStream(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	found, _ := foundBy(op)
	search := &found.letters
	if !search.begun {
		search.begin(m, o, op.IDs[0])
		found.events.begin(o, op.IDs[0], m.AsOfMS())
	}
	if op.N[machine.TracePieceLetters] > 0 {
		found.events.look(1)
		search.look(m, op, op.N[machine.TracePieceLetters])
		w.Array(0)
		return 0
	}
	search.look(m, op, machine.Never)
	found.events.look(found.events.Left())
	mark := w.Begin()
	t := traceWriter{w: w}
	t.events(op.IDs[0], &found.events)
	t.entry(m, op, o, op.IDs[0], search)
	t.wayBack(m, op, o)
	o.Groups.Ascend(func(g *groups.Group) bool {
		t.group(m, o, g, op.IDs[0], search)
		t.failure(g.Name(), g.LastError(op.IDs[0]))
		return true
	})
	w.End(mark, t.n)
	return 0
}

// entry writes the rows that say what became of the entry itself.
func (t *traceWriter) entry(m *machine.Machine, op *machine.Op, o *machine.Object, id stream.ID, search *letterSearch) {
	s := o.Stream
	find := finder{s: s}
	switch {
	case find.find(id):
		t.row(timeOf(id), traceAdded, "", "", 0)
		ms, expires := deadlineOf(o, id)
		if ttl, spared := ttlOf(m, o, id); spared && !besideOlder(op) {
			ms, expires = max(ms, timeOf(id)+ttl), expires && ttl > 0
		}
		if expires {
			t.row(ms, traceExpires, "", "", 0)
		} else if s.IsExpired(id) {
			t.row(0, traceExpired, "", "", 0)
		}
		fields := find.c.Fields(nil)
		if letter := readDeadLetter(fields); letter.stream != nil {
			tail := fields[len(letter.fields):]
			t.row(numberOf(tail, deadAt), traceMovedFrom, string(letter.stream), letter.id.String(), numberOf(tail, deadDeliveries))
			t.failure(letter.group, string(letter.failure))
		}
	case s.IsDelayed(id):
		t.row(int64(id.MS), traceDelayed, "", "", 0)
	case t.revived:
		t.write(0, traceRemoved, "", "", 0)
	case len(search.found) > 0, t.removed: // the other rows say enough
	case search.cut && s.Fate(id) != stream.Never:
		t.row(0, traceUnclear, "", "", 0)
	case pendingAnywhere(o, id): // a rewrite of its bundle may have left no other trace
		t.row(0, traceRemoved, "", "", 0)
	default:
		t.row(0, map[stream.Fate]string{stream.Never: traceNever, stream.Removed: traceRemoved, stream.Unclear: traceUnclear}[s.Fate(id)], "", "", 0)
	}
	for i := range search.found {
		l := &search.found[i]
		t.row(l.atMS, traceDeadLetter, l.group, l.consumer, l.count)
		t.row(l.atMS, traceMovedTo, l.key, l.id.String(), 0)
		t.failure([]byte(l.group), l.failure)
	}
}

// wayBack writes a row with the reason if the entry is a dead letter that XREDRIVE cannot move
// back. It writes the row only if the client may read the entry's original stream.
func (t *traceWriter) wayBack(m *machine.Machine, op *machine.Op, o *machine.Object) {
	find := finder{s: o.Stream}
	if !find.find(op.IDs[0]) {
		return
	}
	letter := readDeadLetter(find.c.Fields(nil))
	if letter.stream == nil || !mayRead(m, letter.stream) {
		return
	}
	if why := whyStays(m, op, o, letter, false); why != "" {
		t.row(0, why, string(letter.stream), string(letter.group), 0)
	}
}

// pendingAnywhere reports whether some group of o has the id among its pending entries.
func pendingAnywhere(o *machine.Object, id stream.ID) (pending bool) {
	o.Groups.Ascend(func(g *groups.Group) bool {
		_, pending = g.Get(id)
		return !pending
	})
	return pending
}

// group writes the state of the entry in the group g.
func (t *traceWriter) group(m *machine.Machine, o *machine.Object, g *groups.Group, id stream.ID, search *letterSearch) {
	name := string(g.Name())
	p, pending := g.Get(id)
	owner := string(ownerName(p))
	finished, recorded := t.finished[name]
	switch {
	case !o.Stream.Has(id) && (!pending || !isHeld(&p)): // no retry will deliver it
	case pending && p.Stuck != 0:
		t.row(p.SinceMS, traceStuck, name, owner, p.Count)
	case pending && p.Retry:
		t.row(p.SinceMS, traceRetry, name, owner, p.Count)
	case pending && p.Owner != nil:
		t.row(cmp.Or(g.Receipt(p.ID).AtMS, p.SinceMS), traceDelivered, name, owner, p.Count)
	case pending && g.Rules() != nil && g.Rules().VisibilityMS > 0:
		t.row(0, traceRetry, name, "", p.Count) // at once
	case pending:
		t.row(0, traceNack, name, "", p.Count)
	case o.Stream.IsExpired(id):
	case g.Unread(id):
		t.row(0, traceUnread, name, "", 0)
	case finished, search.has(g.Name()):
	case g.PassesOver(id), !g.Start().Less(id), !g.Began().Less(id):
		t.row(0, traceSkipped, name, "", 0)
	case recorded: // the entry was dropped with its consumer, or redriven under a new id
		t.row(0, traceUnclear, name, "", 0)
	case unwanted(m, o, g, id):
		t.row(0, traceFiltered, name, "", 0)
	case t.whole: // XGROUP SETID has moved the group past the entry
		t.row(0, traceSkipped, name, "", 0)
	case search.cut && g.Counted().DeadLetters > 0, mayNotHaveRead(o.Stream, g):
		t.row(0, traceUnclear, name, "", 0)
	default:
		t.row(0, traceAcked, name, "", 0)
	}
}

// mayNotHaveRead reports whether a command has set the last id of g, and nothing shows that a
// consumer has ever read. The command was XGROUP SETID, or an XGROUP CREATE that recorded no start.
// The group may have skipped its entries, or consumers that are deleted by now have finished them.
func mayNotHaveRead(s *stream.Stream, g *groups.Group) bool {
	// Reads leave entries-read unknown too, after a deletion or a start behind entries. But a read of
	// the newest entry always sets it.
	uncounted := (!s.MaxDeletedID().IsZero() || !g.Start().IsZero()) && g.LastID().Less(s.LastID())
	read := g.EntriesRead() >= 0 || uncounted || g.Flow() != nil || g.NumPending() > 0
	g.Ascend(func(c *groups.Consumer) bool {
		read = read || c.ActiveMS > 0
		return !read
	})
	return !read
}

// manyLetters reports whether an XTRACE has to look for the entry among many dead letters, or
// in a long history.
func manyLetters(m *machine.Machine, op *machine.Op, limit int64) bool {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil {
		return false
	}
	var search found
	search.letters.begin(m, o, op.IDs[0])
	search.events.begin(o, op.IDs[0], m.AsOfMS())
	return search.letters.count(m, op.DB) > limit || search.events.Left() > 2
}

// nextLetters makes a piece that searches more dead letters. When the search is complete, it makes
// the last piece, which writes the reply.
func nextLetters(p *machine.Pieces, _ *machine.Machine, _ int64) bool {
	search := findMore(p)
	p.Piece.N[machine.TracePieceLetters] = p.Size
	if search.letters.begun && len(search.letters.keys) == 0 && search.events.Left() == 0 {
		p.Piece.N[machine.TracePieceLetters], p.Ended = 0, true
	}
	return true
}

// answerTrace writes the reply of a divided XTRACE. If there are no rows, the stream was deleted
// meanwhile, and the reply is an error.
func answerTrace(p *machine.Pieces, w *resp.Writer) machine.Result {
	if p.N == 0 {
		return machine.Refuse(w, resp.ErrNoSuchKey)
	}
	return machine.AnswerList(p, w)
}
