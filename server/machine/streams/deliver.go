package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// allowance is what COUNT, MAXCOUNT and MAXSIZE leave of a reply over several keys. Bytes are those of the entries in RESP2
// whoever reads, so that replay, which writes no reply, stops at the same entry.
type allowance struct {
	perKey  int64 // COUNT
	key     int64 // entries left for this key
	entries int64 // entries left in all
	bytes   int64 // bytes left; meaningful with bySize
	bySize  bool
	full    bool // a cap over all keys was reached: the keys that follow are left out
	any     bool // an entry was let in; MAXSIZE never keeps out the first
}

// newAllowance reads COUNT, MAXCOUNT and MAXSIZE from op; what is not positive is no limit.
func newAllowance(op *machine.Op) allowance {
	orNone := func(n int64) int64 {
		if n <= 0 {
			return math.MaxInt64
		}
		return n
	}
	return allowance{perKey: orNone(op.N[machine.ReadCount]), entries: orNone(op.N[machine.ReadMaxCount]), bytes: op.N[machine.ReadMaxBytes], bySize: op.N[machine.ReadMaxBytes] > 0}
}

// nextKey begins the next key; false: it is to be left out.
func (a *allowance) nextKey() bool {
	a.key = a.perKey
	return !a.full
}

// more tells whether an entry more may be looked at for this key.
func (a *allowance) more() bool { return a.key > 0 && !a.full }

// admit lets in an entry of size bytes (which is looked at only with MAXSIZE), or declares the reply full.
func (a *allowance) admit(size int64) bool {
	if a.bySize {
		if a.any && size > a.bytes {
			a.full = true
			return false
		}
		a.bytes -= size
	}
	a.any = true
	a.key--
	a.entries--
	a.full = a.entries == 0
	return true
}

// left is how many entries may follow, if their bytes do not matter.
func (a *allowance) left() int64 { return min(a.key, a.entries) }

// grant lets in n entries, which are at most left.
func (a *allowance) grant(n int64) int64 {
	a.key -= n
	a.entries -= n
	a.full = a.entries == 0
	return n
}

// admitEntry is admit for the entry under c and extra bytes.
func (a *allowance) admitEntry(c *stream.Cursor, extra int64) bool {
	if a.bySize {
		return a.admit(int64(c.EntrySize()) + extra)
	}
	return a.admit(0)
}

// applyXReadGroup delivers to one consumer, key by key. Nothing happens if any key fails.
func applyXReadGroup(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if err := checkXReadGroup(m, op); err != nil {
		return machine.Refuse(w, err)
	}
	d, minIdle := delivery{op: op, w: w, room: newAllowance(op)}, op.N[machine.ReadClaimMS]
	if m.MayAbort() {
		defer d.wantRest(m)
	}
	if op.Flags&machine.ReadReceipts != 0 {
		d.form.receipt = newReceipt(m, op)
	}
	start := w.Len()
	top, served := w.Begin(), 0
	for i, key := range op.Args {
		o, _ := lookupStream(m, op.DB, key)
		if kept := op.Narrowed; kept != nil {
			if d.skips(o, op.IDs[i], minIdle) {
				continue
			}
			kept.Keys = append(kept.Keys, key)
			kept.IDs = append(kept.IDs, op.IDs[i])
		}
		d.at, d.s, d.sets, d.g = i, o.Stream, o.Groups, changeGroup(m, o, op.Group)
		if expireAll(m, op, key, o) {
			d.changed, d.loud = true, true
		}
		d.life = lifeIn(m, op, key, o, d.g)
		consumers := d.g.NumConsumers()
		c, touched := seen(m, op, key, d.g)
		d.to, d.changed, d.loud = c, d.changed || touched, d.loud || d.g.NumConsumers() > consumers
		isNew := op.IDs[i] == stream.MaxID
		if !isNew {
			minIdle = -1 // a history id turns CLAIM off for the keys that follow
		}
		if !d.room.nextKey() {
			continue
		}
		before := w.Len()
		head, n := beginKey(w, key, d.room.left()), 0
		if isNew {
			n = d.news(minIdle)
			d.changed = !d.g.Filters() && d.s.FreeNamesUpTo(d.g.LastID()) || d.changed
		} else {
			n = d.history(op.IDs[i])
		}
		if n == 0 && (isNew || d.room.full) {
			w.Rewind(before)
			continue
		}
		w.End(head, n)
		served++
	}
	if op.Narrowed != nil {
		op.Args, op.IDs = op.Narrowed.Keys, op.Narrowed.IDs
	}
	if served == 0 {
		w.Rewind(start)
		return machine.Empty | d.result()
	}
	endKeys(w, top, served)
	return d.result()
}

// checkXReadGroup returns the error of the first key that has one.
func checkXReadGroup(m *machine.Machine, op *machine.Op) error {
	for i, key := range op.Args {
		_, g, err := lookupGroup(m, op.DB, key, op.Group)
		switch {
		case err != nil:
			return err
		case g == nil:
			return noGroupRead(key, op.Group)
		case op.Err != nil && i == op.ErrAt:
			return op.Err
		}
	}
	return op.Err
}

// beginKey begins what XREAD and XREADGROUP answer for one key: a pair in RESP2, a map's key and value in RESP3.
// It will most likely have so many entries.
func beginKey(w *resp.Writer, key []byte, entries int64) resp.Mark {
	if w != nil && !w.RESP3 {
		w.Array(2)
	}
	w.Bulk(key)
	return w.BeginLike(entries)
}

// endKeys ends the reply over all keys.
func endKeys(w *resp.Writer, top resp.Mark, keys int) {
	if w != nil && w.RESP3 {
		w.EndMap(top, keys)
	} else {
		w.End(top, keys)
	}
}

// delivery is an XREADGROUP under way, serving one key after the other. The allowance is part of it and not pointed to:
// so all of it stays on the stack.
type delivery struct {
	op      *machine.Op
	w       *resp.Writer
	room    allowance
	form    entryForm // of the entries of `>`
	changed bool      // something changed so far
	loud    bool      // more than times and delivery counts

	// Of the key being served.
	at      int // its index in op
	s       *stream.Stream
	sets    *groups.Set
	g       *groups.Group // until sets is frozen
	to      *groups.Consumer
	life    lifeOf
	copies  bool     // see deletesWhileReading
	timings *Timings // nil: the group is not timed
}

// result tells what the op did to the state.
func (d *delivery) result() machine.Result {
	if d.changed && !d.loud {
		return machine.Changed | machine.Quiet
	}
	return changedIf(d.changed)
}

// news serves `>` from the group's supply. minIdle is that of CLAIM, negative without.
func (d *delivery) news(minIdle int64) (n int) {
	from := supplyOf(d.g, minIdle)
	d.copies = deletesWhileReading(d.life.o, d.g)
	d.form.claimed, d.timings = minIdle >= 0, d.life.timings()
	if from.retries {
		n = d.again()
	}
	if from.overdue {
		n += d.overdue(minIdle)
	}
	if from.flow {
		n += d.dealt()
		from = supplyOf(d.g, minIdle) // a flow that is switched off ends when it has caught up
	}
	if from.fresh {
		n += d.fresh()
	}
	return n
}

// fresh delivers entries beyond the group's last-delivered id.
func (d *delivery) fresh() int {
	from, ok := d.g.LastID().Next()
	if !ok {
		return 0
	}
	n, extra, noAck := 0, int64(0), d.op.Flags&machine.ReadNoAck != 0
	plain := d.form.plain()
	if !plain {
		extra = d.form.extraSize(0, 0)
	}
	passes, traces := d.passes(from), d.life.traces()
	var rest *entryRest               // what is delivered without being written
	c := d.s.Scan(from, stream.MaxID) // before the loop, which would copy it each time round
	for d.room.more() && c.Next() {
		id := c.ID()
		if passes && d.passOver(id) {
			continue
		}
		if !d.room.admitEntry(&c, extra) {
			break
		}
		d.g.Advance(d.s, id)
		if !noAck {
			d.g.Put(id, d.to, d.op.AtMS, 1)
			d.issue(id)
		}
		if d.timings != nil {
			d.timings.delivered(id, d.op.AtMS)
		}
		if traces {
			d.note(id, 1)
		}
		n++
		if rest != nil {
			rest.left++
			continue
		}
		if !plain || passes || c.InBundle() {
			appendDelivered(d.w, &c, &d.form, 0, 0)
		} else {
			appendEntry(d.w, &c)
		}
		if d.w.Full() && !passes {
			rest = &entryRest{c: c, form: d.form}
			rest.c.Detach()
		}
	}
	if rest != nil && rest.left > 0 {
		d.w.PutOff(rest)
	}
	if n > 0 {
		d.changed, d.loud = true, true
		if !noAck {
			d.to.ActiveMS = d.op.AtMS
		} else if d.life.o.Rules != nil {
			d.life.leaveUnread(from, d.g.LastID())
		}
	}
	return n
}

// overdue takes over entries that have been pending for minIdle, in delivery order. Entries whose data is gone stay pending.
func (d *delivery) overdue(minIdle int64) int {
	if first, _ := d.g.FirstPending(); d.s.Len() == 0 || first.Less(d.s.FirstID()) {
		// A trim may have left millions without data. DataSince is a cache, so no op relies on it.
		kept := d.g.Pendings(d.s.FirstID())
		kept.SkipIdle(overdueSince(d.op.AtMS, minIdle))
		if d.s.Len() == 0 || !kept.Next() {
			return 0
		}
	}
	n, find := 0, finder{s: d.s}
	d.g.ByIdle(overdueSince(d.op.AtMS, minIdle), func(p groups.Pending) bool {
		if !d.room.more() {
			return false
		}
		if !find.find(p.ID) || d.life.waits(&p) {
			return true
		}
		if d.spent(&p, &find) {
			return true
		}
		if !d.write(&find.c, max(d.op.AtMS-p.SinceMS, 0), p.Count) {
			return false
		}
		d.g.Put(p.ID, d.to, d.op.AtMS, oneMore(p.Count))
		d.issue(p.ID)
		d.g.CountDelivery(p.ID, d.op.AtMS)
		d.life.note(stream.Claimed, &groups.Pending{ID: p.ID, Owner: d.to, Count: oneMore(p.Count)})
		n++
		return true
	})
	if n > 0 {
		d.changed, d.loud = true, true
		d.to.ActiveMS = d.op.AtMS
	}
	return n
}

// overdueSince returns the latest delivery time that is minIdle ago. It is never below 0, so NACKed entries (time 0) always
// qualify.
func overdueSince(nowMS, minIdle int64) int64 { return max(nowMS-minIdle, 0) }

// intSize is the length of n, which is not negative, as a RESP integer.
func intSize(n int64) int64 {
	size := int64(len(":0\r\n"))
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// history serves the consumer's own pending entries after the given id, counting a delivery for each that still has data.
func (d *delivery) history(after stream.ID) int {
	from, ok := after.Next()
	if !ok {
		return 0
	}
	n, find := 0, finder{s: d.s}
	var rest historyRest // what is not written
	at, ruled := d.g.PendingsOf(d.to, from), d.life.rules != nil
	for d.room.more() && at.Next() {
		p := at.Pending()
		there := find.live(p.ID)
		if ruled && there && (d.life.waits(&p) || d.spent(&p, &find)) {
			continue
		}
		if there && !d.room.admitEntry(&find.c, 0) || !there && !d.room.admit(goneSize(p.ID)) {
			break
		}
		n++
		switch {
		case rest.left > 0 || d.w.Full() && !ruled: // a list that leaves some out needs their ids
			if rest.left++; rest.left == 1 {
				from = p.ID
			}
		case there:
			appendDelivered(d.w, &find.c, &entryForm{}, 0, 0)
		case openRun(d.w) != nil:
			openRun(d.w).add(p.ID, goneIdleMS, 0)
		default:
			appendGone(d.w, p.ID)
		}
		if there {
			d.g.Put(p.ID, d.to, d.op.AtMS, oneMore(p.Count))
			d.g.CountDelivery(p.ID, d.op.AtMS)
			d.life.note(stream.Delivered, &groups.Pending{ID: p.ID, Owner: d.to, Count: oneMore(p.Count)})
			d.changed = true
		}
		scratchOf(d.life.m).lastRead = p.ID
	}
	if rest.left > 0 {
		g := d.sets.Freeze().Get(d.g.Name())
		rest.at, rest.find = g.PendingsOf(g.Consumer(d.to.Name()), from), finder{s: d.s.Freeze()}
		later := rest // only what is put off goes to the heap
		d.w.PutOff(&later)
	}
	return n
}

// appendGone writes a pending entry without data.
func appendGone(w *resp.Writer, id stream.ID) {
	w.Array(2)
	appendID(w, id)
	w.NullArray()
}

// goneSize is what appendGone writes in RESP2.
func goneSize(id stream.ID) int64 {
	var scratch [64]byte
	return int64(len("*2\r\n") + len(id.AppendRESP(scratch[:0])) + len("*-1\r\n"))
}
