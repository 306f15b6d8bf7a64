package streams

import (
	"cmp"
	"maps"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Reasons why the next entry of a key waits, as XGROUP KEYS shows them.
const (
	waitsHeld     = "held"
	waitsRate     = "rate"
	waitsRetry    = "retry"
	waitsConsumer = "consumer"
	waitsPaused   = "paused"
)

// untilActed is the time that XGROUP KEYS shows if waiting alone does not help.
const untilActed = -1

// keyRow sums up the entries of one key in a group.
type keyRow struct {
	key     flow.Key
	oldest  stream.ID // the key's oldest entry, from which its name is read
	held    int64
	unread  int64
	back    int64 // pending entries that no consumer owns
	firstMS int64 // when the unowned entry with the lowest id is due, or flow.Never
	soonMS  int64 // when the first unowned entry is due, or flow.Never
}

func (r *keyRow) waiting() int64 { return r.unread + r.back }

// keyCensus counts the entries of a group by key. It only reads, so it can work on images.
type keyCensus struct {
	s     *stream.Stream
	g     *groups.Group
	rules policy.GroupRules
	nowMS int64
	limit int      // maximum number of rows in the reply
	only  flow.Key // with KEY: the key to show; else NoKey

	keys flow.KeyReader
	rows map[flow.Key]*keyRow
	held int64 // entries of all keys that consumers own
}

func newKeyCensus(s *stream.Stream, g *groups.Group, op *machine.Op, nowMS int64) *keyCensus {
	c := &keyCensus{s: s, g: g, nowMS: nowMS, limit: int(op.N[machine.ShowCount]), rows: map[flow.Key]*keyRow{}}
	if g.Rules() != nil {
		c.rules = *g.Rules()
	}
	c.keys.Path = c.rules.KeyPath
	if len(op.Args) > 0 {
		c.only = flow.KeyOf(op.Args[0])
	}
	return c
}

// queryXGroupKeys lists the keys of a group, with what their next entries wait for.
func queryXGroupKeys(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := readGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	newKeyCensus(o.Stream, g, op, m.AsOfMS()).answer()(w)
	return 0
}

// longXGroupKeys is the LongSpec.Aside of XGROUP KEYS.
func longXGroupKeys(m *machine.Machine, op *machine.Op) func() func(*resp.Writer) {
	o, g, _ := lookupGroup(m, op.DB, op.Key, op.Group)
	if g == nil || g.NumPending()+g.NumUnread(o.Stream) <= machine.MostAtOnce {
		return nil
	}
	return newKeyCensus(o.Stream.Freeze(), o.Groups.Freeze().Get(op.Group), op, m.AsOfMS()).answer
}

// answer counts, and returns the function that writes the reply.
func (c *keyCensus) answer() func(*resp.Writer) {
	c.countPending()
	c.countUnread()
	rows := slices.SortedFunc(maps.Values(c.rows), func(a, b *keyRow) int {
		return cmp.Or(cmp.Compare(b.waiting(), a.waiting()), cmp.Compare(b.held, a.held), a.oldest.Compare(b.oldest))
	})
	type line struct {
		name          []byte // nil: the entries have no key
		held, waiting int64
		ms            int64
		reason        string
	}
	lines := make([]line, min(len(rows), c.limit))
	for i := range lines {
		r := rows[i]
		ms, reason := c.nextWait(r)
		lines[i] = line{c.nameOf(r), r.held, r.waiting(), ms, reason}
	}
	return func(w *resp.Writer) {
		w.Array(len(lines))
		for _, l := range lines {
			w.Array(5)
			if l.name == nil {
				w.Null()
			} else {
				w.Bulk(l.name)
			}
			w.Int(l.held)
			w.Int(l.waiting)
			w.Int(l.ms)
			w.BulkString(l.reason)
		}
	}
}

// maxNameBytes is the length at which XGROUP KEYS cuts a key.
const maxNameBytes = 1024

func (c *keyCensus) nameOf(r *keyRow) []byte {
	at := c.s.Scan(r.oldest, r.oldest)
	if r.key <= flow.OnlyKey || !at.Next() {
		return nil
	}
	name, _, _ := c.keys.Name(&at)
	return append([]byte{}, name[:min(len(name), maxNameBytes)]...)
}

// keyOf returns the key of the entry under a cursor, which is not used without KEYFIELD.
func (c *keyCensus) keyOf(at *stream.Cursor) flow.Key {
	switch {
	case c.keys.Path.Text != "":
		key, _ := c.keys.Key(at)
		return key
	case c.rules.Flow.Order:
		return flow.OnlyKey
	}
	return flow.NoKey
}

// row returns the row of a key that has the entry id. It returns nil if the key is not shown.
func (c *keyCensus) row(key flow.Key, id stream.ID) *keyRow {
	if c.only != flow.NoKey && key != c.only {
		return nil
	}
	r := c.rows[key]
	if r == nil {
		r = &keyRow{key: key, oldest: id, firstMS: flow.Never, soonMS: flow.Never}
		c.rows[key] = r
	}
	r.oldest = minID(r.oldest, id)
	return r
}

func (c *keyCensus) addUnread(key flow.Key, n int64, first stream.ID) {
	if r := c.row(key, first); r != nil {
		r.unread += n
	}
}

func (c *keyCensus) countPending() {
	find, rules := finder{s: c.s}, c.rules.Flow
	rules.Retries = c.rules.VisibilityMS > 0 // also if the group has no flow
	for at := c.g.Pendings(stream.MinID); at.Next(); {
		id := at.Pending().ID
		if !find.find(id) {
			continue
		}
		status, _ := c.g.Status(id, &rules)
		if status.Stage == flow.Held {
			c.held++
		}
		switch r := c.row(c.keyOf(&find.c), id); {
		case r == nil:
		case status.Stage == flow.Held:
			r.held++
		case status.Stage == flow.Parked:
			r.back++
		default:
			r.back++
			if r.back == 1 {
				r.firstMS = status.DueMS
			}
			r.soonMS = min(r.soonMS, status.DueMS)
		}
	}
}

// countUnread counts the unread entries by key. It uses the flow's counts where they exist, and
// reads the other entries.
func (c *keyCensus) countUnread() {
	from, any := c.g.OldestUnread(c.s)
	if !any {
		return
	}
	if c.keys.Path.Text == "" {
		c.addUnread(c.keyOf(nil), c.g.NumUnread(c.s), from)
		return
	}
	if f := c.g.Flow(); f != nil && f.Rules().KeyField != "" && !f.NeedsSweep(c.g.SweepTo(c.s)) {
		f.EachWaiting(c.addUnread)
		if from, any = f.Unlinked(); !any {
			from, any = f.Looked().Next()
		}
	}
	for at := c.s.Scan(from, stream.MaxID); any && at.Next(); {
		if c.g.Unread(at.ID()) && !c.s.IsExpired(at.ID()) {
			c.addUnread(c.keyOf(&at), 1, at.ID())
		}
	}
}

// nextWait returns how long the next entry of a key has to wait, and why.
func (c *keyCensus) nextWait(r *keyRow) (ms int64, reason string) {
	f, rules := c.g.Flow(), &c.rules.Flow
	dueMS := c.nowMS
	if rules.Order && r.key != flow.NoKey && r.back > 0 {
		dueMS = r.firstMS
	} else if r.unread == 0 {
		dueMS = r.soonMS
	}
	maxHeld, rateMS := int64(0), int64(0)
	if f != nil {
		maxHeld, rateMS = f.MostHeld(r.key), f.RateWaitMS(r.key, c.nowMS)
	}
	lapseMS, single := c.g.LapseMS()
	switch {
	case r.waiting() == 0:
		return 0, ""
	case c.rules.Paused:
		return untilActed, waitsPaused
	case maxHeld > 0 && r.held >= maxHeld, rules.MaxPending > 0 && c.held >= rules.MaxPending:
		return untilActed, waitsHeld
	case dueMS == flow.Never:
		return untilActed, waitsRetry
	case dueMS-c.nowMS > rateMS:
		return dueMS - c.nowMS, waitsRetry
	case rateMS > 0:
		return rateMS, waitsRate
	case single:
		return max(lapseMS-c.nowMS, 0), waitsConsumer
	case c.g.NumConsumers() == 0:
		return untilActed, waitsConsumer
	}
	return 0, ""
}
