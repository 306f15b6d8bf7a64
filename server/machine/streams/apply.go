package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Limits of one entry: the total bytes of its fields and values, and their number. Each field and
// value needs some extra bytes in memory, so the limit on their number keeps the entry within the
// size that a stream accepts.
const (
	maxEntryBytes  = 1 << 30
	maxEntryFields = 1 << 24
)

// applyXAdd appends, then trims. It resolves `*` and `ms-*` to an id, using the op's time and the
// stream's last id.
func applyXAdd(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil && op.Flags&machine.AddNoMkStream != 0 {
		w.Null()
		return 0
	}
	var iid []byte
	if op.Flags&(machine.AddIdmp|machine.AddIdmpAuto) != 0 {
		iid = idempotentID(op)
		if repeated(m, o, op, iid, w) {
			return machine.Changed
		}
	}
	rules := streamRules(m, o, op.Key)
	var a addition
	extended := rules != nil || hasOwnOptions(op)
	if extended {
		keepReferences(op, rules)
		switch err := a.read(o, rules, op); {
		case err != nil:
			return machine.Refuse(w, err)
		case a.keeps:
			return a.keep(m, o, op, iid, w)
		case a.dueMS > op.ClockMS():
			return a.delay(m, o, op, iid, w)
		}
	}
	var id stream.ID
	if o != nil {
		id, err = nextID(o.Stream, op)
	} else {
		id, err = nextID(stream.New(), op)
	}
	if err == nil && !storable(op.Args) {
		err = resp.ErrEntryTooLarge
	}
	if err == nil && rules != nil && o != nil && !op.HasRoom {
		err = overflow(m, o, op.Args, a.replacedID())
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil || extended || iid != nil {
		o = beginAdd(m, o, op, iid, id, true)
	} else if !m.WillAppend(o, id, op.Args) {
		m.WillChange(o)
		o.Stream.Idmp().Expire(op.ClockMS())
	}
	appendChecked(m, op, o, id, op.Args)
	if o.Groups.Ruled() {
		noteProducer(op, o, id)
	}
	if o.Stream.Totals() != nil {
		addToTotals(m, o, op.Args, countsFrom(op))
	}
	if extended && (rules != nil || a.terms != (stream.Terms{})) {
		setTerms(o, id, a.terms, op.ClockMS())
		a.removeReplaced(m, op, o)
	}
	entryAdded(m, op, op.Key, o, op)
	answerID(m, w, id)
	return machine.Changed
}

// countsFrom returns the earliest time at which the entry of an XADD counts in totals.
func countsFrom(op *machine.Op) int64 {
	if op.Flags&machine.AddAutoID != 0 {
		return op.AtMS // the time of the id, even if timeOf does not take it for a time
	}
	return op.ClockMS()
}

// beginAdd prepares o for adding the entry id, once the XADD can no longer fail. It records the
// idempotent id, if there is one. It creates the stream if o is nil. appends is false if the entry
// is delayed, or is there already.
func beginAdd(m *machine.Machine, o *machine.Object, op *machine.Op, iid []byte, id stream.ID, appends bool) *machine.Object {
	if o == nil {
		o = m.CreateStream(op.DB, op.Key)
	} else {
		m.WillChange(o)
	}
	o.Stream.Idmp().Expire(op.ClockMS())
	if iid != nil {
		o.Stream.Idmp().Put(op.Producer(), tokenOf(op, iid, id, appends))
	}
	return o
}

// appendChecked appends a validated entry to o. The caller has called WillChange. Next it calls
// setTerms if the entry may have any, and then entryAdded.
func appendChecked(m *machine.Machine, at *machine.Op, o *machine.Object, id stream.ID, fields [][]byte) {
	if err := o.Stream.AppendPacked(id, fields, at.Packed(), m.NodeLimits()); err != nil {
		panic("machine: append of a checked entry: " + err.Error())
	}
	if o.Stream.History() != nil {
		note(m, o, stream.Added, id)
	}
	forgetNewest(m, o)
	if !o.NamesNoField {
		countFields(m, at.DB, o, fields)
	}
}

// entryAdded shows the new entry of o, the stream at key, to filters and observers, and trims o.
// The op `at` supplies the database and the time. The op `trim` supplies the trim options of an
// XADD or XTRIM, and is nil if there are none.
func entryAdded(m *machine.Machine, at *machine.Op, key []byte, o *machine.Object, trim *machine.Op) {
	m.Event(at.DB, 't', "xadd", key)
	if o.Groups.Filters() {
		sift(m, at, key, o)
	}
	trimAdded(m, at, key, o, trim)
}

// trimAdded is the part of entryAdded that follows the filters.
func trimAdded(m *machine.Machine, at *machine.Op, key []byte, o *machine.Object, trim *machine.Op) {
	if trim != nil && trim.Flags&(machine.TrimMaxLen|machine.TrimMinID) != 0 && trimStream(m, at, o, trim) > 0 {
		m.Event(at.DB, 't', "xtrim", key)
	}
	if o.Rules != nil {
		retainAdded(m, at, key, o, o.Stream.LastID())
	}
	if o.Groups.Flows() {
		o.Groups.WatchBacklogs(o.Stream, at.ClockMS())
	}
	m.Changed(at.DB, key, machine.Dirty|machine.Ready)
}

// idempotentID returns the id that identifies an XADD among those of its producer.
func idempotentID(op *machine.Op) []byte {
	if op.Flags&machine.AddIdmpAuto != 0 {
		return stream.AutoIdentity(nil, op.Args)
	}
	return op.IdempotentID()
}

// repeated reports whether an XADD is a duplicate of an earlier one. If so, it answers with the id
// of the original entry and counts the duplicate. It adds no entry.
func repeated(m *machine.Machine, o *machine.Object, op *machine.Op, iid []byte, w *resp.Writer) bool {
	if o == nil {
		return false
	}
	idmp := o.Stream.Idmp()
	token, known := idmp.Find(op.Producer(), iid)
	duration, _ := idmp.Config()
	if !known || expired(token, op.ClockMS()-duration*1000) {
		return false
	}
	m.WillChange(o)
	idmp = o.Stream.Idmp()
	idmp.Expire(op.ClockMS())
	idmp.CountDuplicate()
	answerID(m, w, token.ID)
	return true
}

// expired reports whether an idempotent id is no longer valid at cutoffMS.
func expired(token stream.Recorded, cutoffMS int64) bool {
	return cutoffMS >= 0 && token.SinceMS() <= uint64(cutoffMS)
}

// nextID returns the id of the entry that op appends to s.
func nextID(s *stream.Stream, op *machine.Op) (id stream.ID, err error) {
	if s.LastID() == stream.MaxID {
		return id, resp.ErrIDExhausted
	}
	ok := true
	switch {
	case op.Flags&machine.AddAutoID != 0:
		id, ok = s.AutoID(uint64(op.AtMS))
	case op.Flags&machine.AddAutoSeq != 0:
		id, ok = s.AutoSeq(op.IDs[0].MS)
	default:
		id = op.IDs[0]
	}
	if !ok || !s.LastID().Less(id) {
		return id, resp.ErrIDTooSmall
	}
	return id, nil
}

// storable reports whether an entry of these fields is within the limits.
func storable(fields [][]byte) bool {
	var n int64
	for _, f := range fields {
		n += int64(len(f))
	}
	return n <= maxEntryBytes && len(fields) <= maxEntryFields
}

// Bounds of the work that `~` without LIMIT may do, in entries.
const (
	trimLimitNodes     = 100 // times stream-node-max-entries
	trimLimitNoNodes   = 10000
	trimLimitAtMost    = 1000000
	trimLimitUnlimited = 0
)

// trimLimit returns the LIMIT of op, or the default if op has none.
func trimLimit(m *machine.Machine, op *machine.Op) int64 {
	per := m.NodeLimits().NodeMaxEntries
	switch {
	case op.Flags&machine.TrimApprox == 0:
		return trimLimitUnlimited
	case op.Flags&machine.TrimLimit != 0:
		return op.N[machine.TrimAtMost]
	case per <= 0:
		return trimLimitNoNodes
	case per > trimLimitAtMost/trimLimitNodes:
		return trimLimitAtMost
	}
	return per * trimLimitNodes
}

// trimStream removes what XADD or XTRIM ask for; MINID is the last of op.IDs. It calls WillChange
// only if there may be something to remove. `at` is the op that gets logged.
func trimStream(m *machine.Machine, at *machine.Op, o *machine.Object, op *machine.Op) int64 {
	t := stream.Trim{MaxLen: op.N[machine.TrimLength], Approx: op.Flags&machine.TrimApprox != 0, Limit: trimLimit(m, op)}
	if op.Flags&machine.TrimMinID != 0 {
		t.ByMinID, t.MinID = true, op.IDs[len(op.IDs)-1]
	}
	switch references(o, op) {
	case policy.Acked:
		t.Keep, t.KeptFrom = func(id stream.ID) bool { return needed(o, id) }, o.Groups.UnreadFrom()
		if o.Rules != nil && o.Rules.GroupIdleMS > 0 {
			t.KeptFrom, _ = readTo(o).Next()
			t.Removed = o.Groups.Gone // an idle group may need the entry
		}
	case policy.DelRef:
		t.Removed = o.Groups.Drop
	}
	if !o.Stream.MayTrim(&t) {
		return 0
	}
	m.WillChange(o)
	if acked := t.Keep != nil; o.Stream.Bundled() && (acked || t.Removed != nil) {
		t.ByBlock, t.NextPending = t.Limit == 0 && at.UseLevel5(), o.Groups.NextPending
		t.Unasked = func(first, last stream.ID) bool { return releaseBundle(m, o, first, last, acked) }
	}
	if at.Kind == machine.XTrim {
		return trimEntries(m, o, t)
	}
	return trimCountingUnread(m, at, o, t)
}

// references returns how trimming by XADD or XTRIM treats entries that groups refer to. An option
// of op overrides the stream's TRIMMODE.
func references(o *machine.Object, op *machine.Op) policy.References {
	switch {
	case op.Flags&machine.RefAcked != 0:
		return policy.Acked
	case op.Flags&machine.RefDelete != 0:
		return policy.DelRef
	case o.Rules != nil && op.Flags&machine.RefKeep == 0:
		return o.Rules.TrimMode
	}
	return policy.KeepRef
}

// keepReferences sets the logged flag RefKeep if an XADD or XTRIM has KEEPREF and the stream has a
// different TRIMMODE.
func keepReferences(op *machine.Op, rules *policy.StreamRules) {
	if op.KeepRef && rules != nil && rules.TrimMode != policy.KeepRef {
		op.Flags |= machine.RefKeep
	}
}

func applyXTrim(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	keepReferences(op, o.Rules)
	removed := trimStream(m, op, o, op)
	if removed > 0 {
		m.Event(op.DB, 't', "xtrim", op.Key)
		m.Changed(op.DB, op.Key, trimmed(o))
	}
	w.Int(removed)
	return changedIf(removed > 0)
}

func applyXDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err == nil && o != nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	var removed, cancelled int64
	plans := plannerFor(m, op, o)
	for _, id := range op.IDs {
		if deleteEntry(m, o, id, stream.Deleted) {
			removed++
		} else if plans.cancel(id) {
			note(m, o, stream.Deleted, id)
			cancelled++
		}
	}
	if removed > 0 {
		entriesDeleted(m, op)
	} else if cancelled > 0 {
		m.Changed(op.DB, op.Key, machine.Dirty)
	}
	w.Int(removed + cancelled)
	return changedIf(removed+cancelled > 0)
}

// applyXDelEx deletes entries, taking the references of groups into account. If an option is
// invalid, op.IDs is empty, and op.Err is answered even if the key is missing. If an id is invalid,
// op.IDs has as many ids as the command announced, and op.Err is answered only if the key exists.
func applyXDelEx(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err == nil && (o != nil || len(op.IDs) == 0) {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.IDs))
	if o == nil {
		for range op.IDs {
			w.Int(deleteAbsent)
		}
		return 0
	}
	m.WillChange(o)
	removed, dropped := false, false
	for _, id := range op.IDs {
		if op.Flags&machine.RefAcked != 0 && needed(o, id) {
			w.Int(deleteKept)
			continue
		}
		if op.Flags&machine.RefDelete != 0 && o.Groups.Pending(id) {
			o.Groups.Drop(id)
			dropped = true
		}
		if deleteEntry(m, o, id, stream.Deleted) {
			removed = true
			w.Int(deleteDone)
		} else {
			w.Int(deleteAbsent)
		}
	}
	if removed {
		entriesDeleted(m, op)
	}
	return changedIf(removed || dropped)
}

// existingStream returns the stream at op's key, or an error if the key does not exist.
func existingStream(m *machine.Machine, op *machine.Op) (*machine.Object, error) {
	o, err := lookupStream(m, op.DB, op.Key)
	if err == nil && o == nil {
		err = resp.ErrNoSuchKey
	}
	return o, err
}

func applyXSetID(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := existingStream(m, op)
	if err == nil {
		err = checkXSetID(o.Stream, op)
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	m.Event(op.DB, 't', "xsetid", op.Key)
	w.OK()
	s := o.Stream
	last, deleted, added := op.IDs[0], s.MaxDeletedID(), s.EntriesAdded()
	if op.Flags&machine.SetIDMaxDeleted != 0 && !op.IDs[1].IsZero() {
		deleted = op.IDs[1]
	}
	if op.N[machine.EntriesAdded] >= 0 {
		added = op.N[machine.EntriesAdded]
	}
	if last == s.LastID() && deleted == s.MaxDeletedID() && added == s.EntriesAdded() {
		return 0
	}
	m.WillChange(o)
	back := last.Less(s.LastID())
	if o.Stream.SetID(last, deleted, added); back {
		o.Groups.Update(func(g *groups.Group) {
			if g.PassesAbove(last) && op.UseLevel4() { // a new entry may get the id of a redriven one
				g.PassNoneAbove(last)
			}
		})
		revive(o)
	}
	return machine.Changed
}

// Errors of XSETID.
const (
	errSetIDBelowDeleted resp.Error = "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"
	errSetIDBelowTop     resp.Error = "ERR The ID specified in XSETID is smaller than the target stream top item"
	errSetIDAdded        resp.Error = "ERR The entries_added specified in XSETID is smaller than the target stream length"
)

func checkXSetID(s *stream.Stream, op *machine.Op) error {
	switch {
	case op.IDs[0].Less(s.MaxDeletedID()):
		return errSetIDBelowDeleted
	case op.IDs[0].Less(s.LastEntryID()):
		return errSetIDBelowTop
	case op.N[machine.EntriesAdded] >= 0 && op.N[machine.EntriesAdded] < s.Len():
		return errSetIDAdded
	}
	return nil
}

func applyXCfgSet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := existingStream(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.OK()
	duration, maxSize := o.Stream.Idmp().Config()
	wantDuration, wantMaxSize := duration, maxSize
	if op.N[machine.IdmpDurationS] > 0 {
		wantDuration = op.N[machine.IdmpDurationS]
	}
	if op.N[machine.IdmpMaxSize] > 0 {
		wantMaxSize = op.N[machine.IdmpMaxSize]
	}
	options := changeOptions(op, o.Stream.Options())
	optioned := !options.Equal(o.Stream.Options())
	if wantDuration == duration && wantMaxSize == maxSize && !optioned {
		return 0
	}
	m.WillChange(o)
	o.Stream.Idmp().SetConfig(wantDuration, wantMaxSize)
	if optioned {
		o.Stream.SetOptions(options)
		governStream(m, o)
	}
	return machine.Changed
}

// Errors of XIDMPRECORD.
const (
	errIdmpNoEntry resp.Error = "ERR No such message in stream"
	errIdmpOtherID resp.Error = "ERR IID already exists for this producer with a different stream ID"
)

// applyXIdmpRecord restores one idempotent id. An expired id still counts as known until the next
// XADD or StreamDue removes it.
func applyXIdmpRecord(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := existingStream(m, op)
	if err == nil && !o.Stream.Has(op.IDs[0]) {
		err = errIdmpNoEntry
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	switch id, known := o.Stream.Idmp().Lookup(op.Producer(), op.IdempotentID()); {
	case known && id != op.IDs[0]:
		return machine.Refuse(w, errIdmpOtherID)
	case known:
		w.OK()
		return 0
	}
	m.WillChange(o)
	o.Stream.Idmp().Record(op.Producer(), op.IdempotentID(), op.IDs[0])
	w.OK()
	return machine.Changed
}
