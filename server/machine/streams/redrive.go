package streams

import (
	"fmt"
	"math"
	"slices"

	"github.com/streamd/streamd/field"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func wordsXRedrive(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	if op.Flags&machine.RedriveTo != 0 {
		w.Bytes([]byte("TO"), op.Group)
	}
	w.Option("COUNT", op.N[0], 0)
	if len(op.IDs) > 0 {
		w.Add("IDS")
		w.Int(int64(len(op.IDs)))
		w.IDs(op.IDs...)
	}
}

// redriveMost bounds how many dead letters one XREDRIVE without COUNT and IDS takes. The reply says
// how many it took.
const redriveMost = 100_000

// mostTaken returns how many dead letters op takes at most if it has no ids.
func mostTaken(op *machine.Op) int64 {
	if op.N[0] > 0 {
		return op.N[0]
	}
	return redriveMost
}

// applyXRedrive returns dead letters to the groups that they come from, or with TO adds them to
// another stream for all its groups. Dead letters that cannot be moved stay in their stream.
func applyXRedrive(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err == nil {
		err = op.Err
	}
	if err == nil && op.Flags&machine.RedriveTo != 0 && string(op.Group) == string(op.Key) {
		err = resp.ErrSameObject
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	// The log names the ids, because nodes of 0.2.0 would take the first entries instead.
	if (op.Known > 0 || chooses(op)) && len(op.IDs) == 0 {
		chosen := chooseLetters(m, op, o, stream.MinID, mostTaken(op), math.MaxInt64)
		if chosen.err != nil {
			return machine.Refuse(w, chosen.err)
		}
		nameLetters(op, chosen.ids)
	}
	moved := int64(0)
	for _, id := range redriveIDs(m, op, o) {
		find := finder{s: o.Stream}
		if !find.find(id) {
			continue
		}
		letter := readDeadLetter(find.c.Fields(nil))
		if op.Flags&machine.RedriveTo != 0 && !redriveTo(m, op, letter) || op.Flags&machine.RedriveTo == 0 && !redriveBack(m, op, o, letter) {
			continue
		}
		m.WillChange(o)
		noteRedriven(m, o, id, letter)
		deleteEntry(m, o, id, stream.Deleted)
		o.Groups.Drop(id) // a group that reads the dead letters has no more to do with this one
		moved++
	}
	if moved > 0 {
		entriesDeleted(m, op)
	}
	w.Int(moved)
	return changedIf(moved > 0)
}

// redriveIDs returns the ids of the dead letters that op is about.
func redriveIDs(m *machine.Machine, op *machine.Op, o *machine.Object) (ids []stream.ID) {
	if len(op.IDs) > 0 {
		ids = slices.Clone(op.IDs)
		slices.SortFunc(ids, stream.ID.Compare)
		return slices.Compact(ids)
	}
	for c, most := o.Stream.Scan(stream.MinID, stream.MaxID), mostTaken(op); int64(len(ids)) < most && c.Next(); {
		ids = append(ids, c.ID())
	}
	return ids
}

// nameLetters limits an XREDRIVE to the dead letters with these ids. Without ids it takes none.
func nameLetters(op *machine.Op, ids []stream.ID) {
	op.Args, op.Filter = nil, nil
	if op.N[0], op.IDs = 0, append(op.IDs[:0], ids...); len(ids) == 0 {
		op.IDs = append(op.IDs, stream.MinID) // no entry has this id
	}
}

// chosenLetters has dead letters that an XREDRIVE can take.
type chosenLetters struct {
	ids   []stream.ID
	any   bool      // at least one dead letter was found
	stays bool      // a dead letter cannot be moved; the server's log reports it
	next  stream.ID // id from which to go on
	ended bool      // all entries were looked at
	err   error     // all entries were looked at, and none is a dead letter
}

// chooseLetters finds entries of o that an XREDRIVE can take, at most `most` of them. It begins at
// the id `from` and looks at no more than `look` entries. The state does not change.
func chooseLetters(m *machine.Machine, op *machine.Op, o *machine.Object, from stream.ID, most, look int64) (chosen chosenLetters) {
	c := o.Stream.Scan(from, stream.MaxID)
	for chosen.next = from; ; look-- {
		if int64(len(chosen.ids)) >= most || look <= 0 {
			return chosen
		}
		if !c.Next() {
			break
		}
		letter := readDeadLetter(c.Fields(nil))
		chosen.any = chosen.any || letter.stream != nil
		if op.Filter != nil {
			look -= int64(op.Filter.Steps(c.PackedBytes()) / stepsPerItem)
		}
		switch {
		case !isChosen(m, op, &c):
		case canGo(m, op, o, letter):
			chosen.ids = append(chosen.ids, c.ID())
		case letter.stream != nil && op.Flags&machine.RedriveTo == 0 && !chosen.stays:
			chosen.stays = true
			trouble(m, op.Key, fmt.Sprintf("dead letters stay, the first is %v: '%s' is no stream with a group '%s' that can take it", c.ID(), letter.stream, letter.group))
		}
		chosen.next, _ = c.ID().Next()
	}
	if chosen.ended = true; from == stream.MinID {
		chosen.err = lacksLetters(o, op, chosen.any)
	}
	return chosen
}

// lacksLetters returns the error for an XREDRIVE of a stream that has entries, but no dead letters.
func lacksLetters(o *machine.Object, op *machine.Op, any bool) error {
	if any || o.Stream.Len() == 0 || op.Flags&machine.RedriveTo != 0 {
		return nil
	}
	return noLetters([]byte(o.Key()))
}

func noLetters(key []byte) resp.Error {
	return resp.Error(fmt.Sprintf("ERR '%.128s' has entries, but no dead letters: name the DLQ of a group, as XGROUP CFGGET shows it", key)).Safe()
}

// canGo reports whether XREDRIVE can move a dead letter out of the stream `from`.
func canGo(m *machine.Machine, op *machine.Op, from *machine.Object, letter deadLetter) bool {
	if op.Flags&machine.RedriveTo == 0 {
		return letter.stream != nil && whyStays(m, op.DB, from, letter) == ""
	}
	o := m.UnexpiredAt(op.DB, op.Group, m.AtMS())
	return o == nil || o.Type() == machine.TypeStream && o.Stream.LastID() != stream.MaxID
}

// whyStays returns why a dead letter in the stream `from` cannot go back, in the words of XTRACE.
// It returns "" if it can.
func whyStays(m *machine.Machine, db int, from *machine.Object, letter deadLetter) string {
	switch o := m.UnexpiredAt(db, letter.stream, max(m.AtMS(), m.AsOfMS())); {
	case o == nil || o.Type() != machine.TypeStream:
		return traceNoStream
	case o != from && o.Groups.Get(letter.group) == nil:
		return traceNoGroup
	case o == from || !lasts(o, letter.id) && (o.Stream.LastID() == stream.MaxID || !storable(letter.fields)):
		return traceRefused
	}
	return ""
}

// deadLetter is an entry of a dead-letter stream.
type deadLetter struct {
	fields        [][]byte // fields of the original entry
	stream, group []byte   // where the entry was pending; nil: not a dead letter
	id            stream.ID
}

// readDeadLetter splits the fields that bury has put together. If the entry is not a dead letter,
// the result's stream field is nil.
func readDeadLetter(fields [][]byte) deadLetter {
	own := len(fields) - 2*deadFields
	if own < 0 || string(fields[own]) != deadStream {
		return deadLetter{fields: fields}
	}
	letter := deadLetter{fields: fields[:own], stream: fields[own+1]}
	letter.group, _ = field.Get(fields[own:], deadGroup)
	text, _ := field.Get(fields[own:], deadID)
	id, ok := stream.ParseID(text, 0)
	if !ok || letter.group == nil {
		return deadLetter{fields: fields}
	}
	letter.id = id
	return letter
}

// redriveTo adds a dead letter, or any other entry, to the stream that op names.
func redriveTo(m *machine.Machine, op *machine.Op, letter deadLetter) bool {
	to := m.Unexpired(op, op.Group)
	if to != nil && to.Type() != machine.TypeStream || len(letter.fields) == 0 {
		return false
	}
	return addNow(m, op, op.Group, to, letter.fields, lasting(streamRules(m, to, op.Group)))
}

// lasts reports whether o has the entry id, and the entry never expires.
func lasts(o *machine.Object, id stream.ID) bool {
	_, expires := deadlineOf(o, id)
	return !expires && !o.Stream.IsExpired(id) && o.Stream.Has(id)
}

// redriveBack makes a dead letter in the stream `from` pending again in its original group. It is
// due at once and counts as never delivered. If the original entry is gone or has a TTL, a new
// entry is added, and `>` skips it in every group.
func redriveBack(m *machine.Machine, op *machine.Op, from *machine.Object, letter deadLetter) bool {
	if letter.stream == nil {
		return false
	}
	o := m.Unexpired(op, letter.stream)
	if o == nil || o == from || o.Type() != machine.TypeStream || o.Groups.Get(letter.group) == nil {
		return false
	}
	m.WillChange(o)
	id := letter.id
	if !lasts(o, id) {
		if appendNow(m, op, letter.stream, o, letter.fields, lasting(o.Rules)) == nil {
			return false
		}
		m.Event(op.DB, 't', "xadd", letter.stream) // totals and filters have seen the original
		trimAdded(m, op, letter.stream, o, nil)
		id = o.Stream.LastID()
		passOver(m, o, id)
		noteRedriven(m, o, id, letter)
	}
	noteRedriven(m, o, letter.id, letter)
	g := o.Groups.Get(letter.group)
	if r := g.Rules(); r != nil && r.VisibilityMS > 0 {
		g.PutRetry(id, nil, op.AtMS, 0)
	} else {
		g.Nack(id, 0)
	}
	m.Changed(op.DB, letter.stream, machine.Ready)
	return true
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

// queryXGroupDue lists the entries of a group that are to be delivered again, ordered by due time.
// Each has its id, last consumer, number of deliveries, and the ms until it is due.
func queryXGroupDue(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	nowMS := m.AsOfMS()
	o, g, err := readGroup(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	left, room := g.NumRetries(), math.MaxInt
	if op.N[0] > 0 {
		left = min(left, op.N[0])
	}
	w.Array(int(left))
	if set, image := steadyGroups(o, w, left); image {
		g, room = set.Get(op.Group), w.Room()
	}
	rest := dueRest{g.Dues(), left, nowMS}
	if rest.Append(w, room) {
		later := rest // a copy, so that short replies need nothing from the heap
		w.PutOff(&later)
	}
	return 0
}

// appendDue writes an entry that is to be delivered again.
func appendDue(w *resp.Writer, p groups.Pending, nowMS int64) {
	w.Array(4)
	appendID(w, p.ID)
	w.Bulk(ownerName(p))
	w.Int(p.Count)
	if p.Stuck != 0 {
		w.Int(-1) // stuck until a stream can take its dead letter
	} else {
		w.Int(max(p.SinceMS-nowMS, 0))
	}
}
