package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/internal/totals"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// NOGROUP has three texts, by command family.

func noGroup(key, group []byte) resp.Error {
	return resp.Error("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(group) + "'")
}

func noGroupRead(key, group []byte) resp.Error {
	return noGroup(key, group) + " in XREADGROUP with GROUP option"
}

func noGroupNamed(key, group []byte) resp.Error {
	return resp.Error("NOGROUP No such consumer group '" + string(group) + "' for key name '" + string(key) + "'")
}

// lookupStream returns the stream at key, nil if the key does not exist. The error is
// resp.ErrWrongType if the value has another type.
func lookupStream(m *machine.Machine, db int, key []byte) (*machine.Object, error) {
	o := m.Lookup(db, key)
	if o == nil {
		return nil, nil
	}
	if o.Type() != machine.TypeStream {
		return nil, resp.ErrWrongType
	}
	m.Touch(o)
	return o, nil
}

// readStream is lookupStream for commands that read: a missing key raises keymiss.
func readStream(m *machine.Machine, db int, key []byte) (*machine.Object, error) {
	o, err := lookupStream(m, db, key)
	if o == nil && err == nil {
		m.Miss(db, key)
	}
	return o, err
}

// lookupGroup finds the stream and its group. A missing key or group is (nil, nil, nil), a key of another type an error.
func lookupGroup(m *machine.Machine, db int, key, name []byte) (*machine.Object, *groups.Group, error) {
	o, err := lookupStream(m, db, key)
	if err != nil || o == nil {
		return nil, nil, err
	}
	g := o.Groups.Get(name)
	if g == nil {
		return nil, nil, nil
	}
	return o, g, nil
}

// changeGroup prepares o for a change and returns the group as it is after that.
func changeGroup(m *machine.Machine, o *machine.Object, name []byte) *groups.Group {
	m.WillChange(o)
	return o.Groups.Get(name)
}

// groupToChange is what the commands begin with that refuse a missing group: the group, prepared for a change, or the error of
// the state or else of the arguments.
func groupToChange(m *machine.Machine, op *machine.Op) (*machine.Object, *groups.Group, error) {
	o, g, err := lookupGroup(m, op.DB, op.Key, op.Group)
	switch {
	case err != nil:
		return nil, nil, err
	case g == nil:
		return nil, nil, noGroup(op.Key, op.Group)
	case op.Err != nil:
		return nil, nil, op.Err
	}
	return o, changeGroup(m, o, op.Group), nil
}

// seen finds or creates the consumer and notes the attempt; changed tells whether that changed anything.
func seen(m *machine.Machine, op *machine.Op, key []byte, g *groups.Group) (c *groups.Consumer, changed bool) {
	c = g.Consumer(op.Consumer)
	if c == nil {
		c = g.AddConsumer(op.Consumer, op.AtMS)
		m.Event(op.DB, 't', "xgroup-createconsumer", key)
		return c, true
	}
	if c.SeenMS == op.AtMS {
		return c, false
	}
	g.See(c, op.AtMS)
	return c, true
}

// finder looks up entries of a stream by ids that mostly ascend: runs of neighbours, also of deleted ones, cost one seek.
type finder struct {
	s    *stream.Stream
	c    stream.Cursor
	from stream.ID // nothing is between it and c
	open bool      // c stands on an entry; if not, nothing is behind from either
	used bool
}

// find puts f.c on the entry id and tells whether there is one.
func (f *finder) find(id stream.ID) bool {
	if f.s.Bundled() && !f.s.LastBundledID().Less(id) { // a neighbour may be in another block
		f.used, f.c = false, stream.Cursor{}
		f.c.Start(f.s, id, id)
		return f.c.Next()
	}
	if f.used && !id.Less(f.from) {
		if f.open && f.c.ID().Less(id) { // the next one, most of the time
			f.from = id
			if f.open = f.c.Next(); f.open && f.c.ID().Less(id) {
				return f.seek(id)
			}
		}
		return f.open && f.c.ID() == id
	}
	return f.seek(id)
}

// live is find for an entry that has not expired.
func (f *finder) live(id stream.ID) bool { return f.find(id) && !f.s.IsExpired(id) }

func (f *finder) seek(id stream.ID) bool {
	f.from, f.c, f.used = id, f.s.Scan(id, stream.MaxID), true
	f.open = f.c.Next()
	return f.open && f.c.ID() == id
}

// largeEntry is the size of an entry from which its values may be written later than the rest.
const largeEntry = 64 << 10

// appendEntry writes the entry under the cursor.
func appendEntry(w *resp.Writer, c *stream.Cursor) {
	switch {
	case w == nil:
	case isLarge(w, c):
		w.Array(2)
		appendID(w, c.ID())
		appendLargeFields(w, c)
	default:
		w.Buf = c.AppendEntry(w.Buf)
	}
}

// isLarge reports whether w may write the values of the entry under c later. Smaller entries
// count as large if the reply is full or its pieces are small.
func isLarge(w *resp.Writer, c *stream.Cursor) bool {
	size := c.PackedBytes()
	return size >= minCopied && w.Piece > 0 && (size >= largeEntry || (size >= 2*w.Piece || w.Full()) && !c.InBundle())
}

// appendLargeFields writes the fields under c. It does not copy long values if the reply is long.
func appendLargeFields(w *resp.Writer, c *stream.Cursor) {
	fields, later := c.Fields(nil), false
	w.Array(len(fields))
	for _, text := range fields {
		later = w.BulkLater(text) || later
	}
	if later { // the bytes stay as they are
		kept := *c
		kept.Detach()
	}
}

// appendID writes id as a bulk string.
func appendID(w *resp.Writer, id stream.ID) {
	if w != nil {
		w.Buf = id.AppendRESP(w.Buf)
	}
}

// answerID is appendID for ids of which one mostly has the time of the one before.
func answerID(m *machine.Machine, w *resp.Writer, id stream.ID) {
	if w != nil {
		w.Buf = scratchOf(m).idText.AppendRESP(w.Buf, id)
	}
}

// scratch is room that ops and queries use again. It is no part of the state.
type scratch struct {
	idText   stream.IDText
	auto     autoClaim
	dealer   groups.Dealer
	lastRead stream.ID   // the last that XPENDING, or XREADGROUP with an id, has listed: Pieces goes on behind it
	noteBuf  []byte      // of delayed
	trimOp   machine.Op  // of promote
	expiring []stream.ID // of expire

	// An op may add a dead letter to another stream while it uses dealer, so sift has its own.
	sifter      groups.Dealer
	unwanted    []stream.ID // of sift
	searching   bool        // the last XREADGROUP has left entries that a filter has not examined
	matcher     filter.Matcher
	resultOp    machine.Op // of XACKADD
	fields      field.List // of addToTotals
	totalReader totals.Reader
	views       [][]byte // of originOf

	newest   newestEntry
	rates    rateTable
	timings  timingTable
	censuses censusTable
	early    EarlyDeletions
}

func scratchOf(m *machine.Machine) *scratch {
	if s, ok := m.Scratch.(*scratch); ok {
		return s
	}
	s := &scratch{}
	m.Scratch = s
	return s
}
