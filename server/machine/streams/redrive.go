package streams

import (
	"bytes"
	"math"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func wordsXRedrive(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	if op.Flags&machine.RedriveTo != 0 {
		w.Bytes([]byte("TO"), op.Destination())
	}
	w.Option("COUNT", op.N[machine.RedriveCount], 0)
	if len(op.IDs) > 0 {
		w.Add("IDS")
		w.Int(int64(len(op.IDs)))
		w.IDs(op.IDs...)
	}
}

// maxRedriven bounds how many dead letters one XREDRIVE without COUNT and IDS takes. The reply says
// how many it took.
const maxRedriven = 100_000

// maxTaken returns the maximum number of dead letters that op takes if it names no ids.
func maxTaken(op *machine.Op) int64 {
	if op.N[machine.RedriveCount] > 0 {
		return op.N[machine.RedriveCount]
	}
	return maxRedriven
}

// applyXRedrive returns dead letters to the groups that they come from, or with TO adds them to
// another stream for all its groups. Dead letters that cannot be moved stay in their stream.
func applyXRedrive(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err == nil {
		err = op.Err
	}
	if err == nil && op.Flags&machine.RedriveTo != 0 && string(op.Destination()) == string(op.Key) {
		err = resp.ErrSameObject
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	// The log entry names the ids, because nodes of 0.2.0 would otherwise take the first entries.
	if (op.Known > 0 || chooses(op)) && len(op.IDs) == 0 {
		chosen := chooseLetters(m, op, o, stream.MinID, maxTaken(op), math.MaxInt64)
		if chosen.err != nil {
			return machine.Refuse(w, chosen.err)
		}
		nameLetters(op, chosen.ids)
	}
	moved := moveLetters(m, op, o)
	if moved > 0 {
		entriesDeleted(m, op)
	}
	w.Int(moved)
	return changedIf(moved > 0)
}

// moveLetters moves the dead letters of o that op selects, and returns their number. If op is not
// logged yet, moveLetters rewrites it to name exactly these letters. op.Numbers then lists the
// letters that needed a new entry to stay in order.
func moveLetters(m *machine.Machine, op *machine.Op, o *machine.Object) int64 {
	ids, decides := redriveIDs(m, op, o), op.Known > 0
	if op.UseLevel4() {
		ids = inOriginalOrder(o, ids)
	}
	if decides {
		op.Numbers = nil
	}
	moved := ids[:0]
	for _, id := range ids {
		find := finder{s: o.Stream}
		if !find.find(id) {
			continue
		}
		letter, at := letterToMove(op, find.c.Fields(nil)), int64(len(moved))
		if decides {
			if !canGo(m, op, o, letter, &find.c) {
				continue
			}
			planMove(m, op, letter, &find.c, at)
		}
		_, anew := slices.BinarySearch(op.Numbers, at)
		if op.Flags&machine.RedriveTo != 0 && !redriveTo(m, op, letter) ||
			op.Flags&machine.RedriveTo == 0 && redriveBack(m, op, o, letter, anew).IsZero() {
			continue
		}
		removeLetter(m, o, id, letter)
		moved = append(moved, id)
	}
	if decides && len(moved) > 0 {
		op.IDs = moved
	}
	return int64(len(moved))
}

// removeLetter deletes a dead letter that was moved.
func removeLetter(m *machine.Machine, o *machine.Object, id stream.ID, letter deadLetter) {
	m.WillChange(o)
	noteRedriven(m, o, id, letter)
	deleteEntry(m, o, id, stream.Deleted)
	o.Groups.Drop(id) // groups that read the dead letters no longer have it pending
}

// planMove decides whether the movable dead letter under c keeps its id. at is the number of
// letters that op has moved so far.
func planMove(m *machine.Machine, op *machine.Op, letter deadLetter, c *stream.Cursor, at int64) {
	if op.Flags&machine.RedriveTo != 0 || !op.UseLevel4() {
		return
	}
	if line := lineOf(m, op, letter, c); line.renewed {
		op.Numbers = append(op.Numbers, at)
	} else {
		line.renewed = !hasOriginal(m.StreamAt(op.DB, letter.stream), letter)
	}
}

// redriveIDs returns the ids of the dead letters that op is about.
func redriveIDs(m *machine.Machine, op *machine.Op, o *machine.Object) (ids []stream.ID) {
	if len(op.IDs) > 0 {
		ids = slices.Clone(op.IDs)
		slices.SortFunc(ids, stream.ID.Compare)
		return slices.Compact(ids)
	}
	for c, limit := o.Stream.Scan(stream.MinID, stream.MaxID), maxTaken(op); int64(len(ids)) < limit && c.Next(); {
		ids = append(ids, c.ID())
	}
	return ids
}

// redriveTo adds a dead letter, or any other entry, to the stream that op names.
func redriveTo(m *machine.Machine, op *machine.Op, letter deadLetter) bool {
	to := m.Unexpired(op, op.Destination())
	if to != nil && to.Type() != machine.TypeStream || len(letter.fields) == 0 {
		return false
	}
	idMS := op.AtMS
	if to != nil && producerOwnsIDs(op, to, to.Stream.LastID()) {
		idMS = 0
	}
	return addAt(m, op, op.Destination(), to, letter.fields, lasting(streamRules(m, to, op.Destination())), idMS)
}

// lasts reports whether o has the entry id, and the entry has no deadline and has not expired.
func lasts(o *machine.Object, id stream.ID) bool {
	_, expires := deadlineOf(o, id)
	return !expires && !o.Stream.IsExpired(id) && o.Stream.Has(id)
}

// hasOriginal reports whether a dead letter can go back as the entry of o that has its id. Another
// message may have that id, if the stream was made anew. Its fields differ then, or it may still
// wait for its own delivery.
func hasOriginal(o *machine.Object, letter deadLetter) bool {
	find := finder{s: o.Stream}
	return lasts(o, letter.id) && find.find(letter.id) && !o.Groups.Get(letter.group).Needs(letter.id) &&
		slices.EqualFunc(find.c.Fields(nil), letter.fields, bytes.Equal)
}

// redriveBack makes a dead letter in the stream `from` pending again in its original group. It is
// due at once and counts as never delivered. If the original entry is gone or has a TTL, or if anew
// is true, a new entry is added, and `>` skips it in every group. redriveBack returns the id of the
// pending entry, or 0-0 if the letter cannot go back.
func redriveBack(m *machine.Machine, op *machine.Op, from *machine.Object, letter deadLetter, anew bool) stream.ID {
	if letter.stream == nil {
		return stream.ID{}
	}
	o := m.Unexpired(op, letter.stream)
	if o == nil || o == from || o.Type() != machine.TypeStream || o.Groups.Get(letter.group) == nil {
		return stream.ID{}
	}
	m.WillChange(o)
	if op.UseLevel4() {
		asked(m, o, o.Groups.Get(letter.group)) // an idle group would not keep the entry
		anew = anew || !hasOriginal(o, letter)
	}
	id := letter.id
	if anew || !lasts(o, id) {
		if o.Stream.LastID() == stream.MaxID || !storable(letter.fields) {
			return stream.ID{}
		}
		id = reappend(m, op, o, letter)
	}
	noteRedriven(m, o, letter.id, letter)
	l := lifeIn(m, op, letter.stream, o, o.Groups.Get(letter.group))
	l.requeue(id, 0)
	if anew { // trim only now, so that the limits see that the group needs the entry
		trimAdded(m, op, letter.stream, o, nil)
	}
	l.announceRetry()
	m.Changed(op.DB, letter.stream, machine.Ready)
	return id
}

// reappend adds the message of a dead letter to o, for no group, and returns its id. Totals and
// filters have seen the original.
func reappend(m *machine.Machine, op *machine.Op, o *machine.Object, letter deadLetter) stream.ID {
	id := appendLetter(m, op, o, letter)
	setTerms(o, id, lasting(o.Rules), op.AtMS)
	m.Event(op.DB, 't', "xadd", letter.stream)
	if !op.UseLevel4() {
		trimAdded(m, op, letter.stream, o, nil)
	}
	passOver(m, o, id)
	if id != letter.id || !op.UseLevel4() {
		noteRedriven(m, o, id, letter)
	}
	return id
}

// passOver makes sure that `>` delivers id, the newest entry of o, to no group.
func passOver(m *machine.Machine, o *machine.Object, id stream.ID) {
	var names [][]byte
	o.Groups.Ascend(func(g *groups.Group) bool {
		names = append(names, g.Name())
		return true
	})
	for _, name := range names {
		g := o.Groups.Get(name)
		if from, ok := g.LastID().Next(); ok && g.Flow() == nil {
			if next := o.Stream.Scan(from, stream.MaxID); next.Next() && next.ID() == id {
				g.Advance(o.Stream, id) // the group has read all entries before
				continue
			}
		}
		g.PassOver(id)
	}
}
