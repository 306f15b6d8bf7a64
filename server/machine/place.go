package machine

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// A stream of any size is imported under two temporary keys: a stream with its entries, and a
// string with an rdb.EncodeWhole payload that contains the rest. Place joins them.

var placeRow = OpSpec{
	Name: "XIMPORT PLACE", Apply: (*Machine).applyPlace, Words: wordsPlace, Since: 4,
	Fits: func(op *Op) bool {
		return len(op.Args) == 2 && op.N[DeadlineMS] >= 0 && (len(op.IDs) == 0 || len(op.IDs) == 1 && op.Flags&RestoreReplace == 0)
	},
	Fields: OpFields{Key: "key", Args: "the keys of the entries and of the rest", IDs: "id of MERGE", N0: "deadline in Unix ms (0 none)"},
	Flags:  []OpFlag{{RestoreReplace, "REPLACE"}},
}

const errPartsDiffer resp.Error = "ERR the entries and the rest are not of the same stream"

func wordsPlace(op *Op, w *Words) {
	w.Bytes(op.Key)
	w.Bytes(op.Args...)
	w.Int(op.N[DeadlineMS])
	w.Flag(op, RestoreReplace, "REPLACE")
	if len(op.IDs) > 0 {
		w.Add("MERGE")
		w.IDs(op.IDs...)
	}
}

func (m *Machine) applyPlace(op *Op, w *resp.Writer) Result {
	old, entries, rest := m.Lookup(op.DB, op.Key), m.Lookup(op.DB, op.Args[0]), m.Lookup(op.DB, op.Args[1])
	merges := old != nil && len(op.IDs) > 0
	switch {
	case entries == nil || rest == nil:
		return Refuse(w, resp.ErrNoSuchKey)
	case old == entries || old == rest:
		return Refuse(w, resp.ErrSameObject)
	case entries.kind != TypeStream || rest.kind != TypeString || merges && old.kind != TypeStream:
		return Refuse(w, resp.ErrWrongType)
	case old != nil && !merges && op.Flags&RestoreReplace == 0:
		return Refuse(w, errBusyKey)
	}
	if merges {
		readSeam(old.Stream, entries.Stream.LastID())
		readPositions(old.Stream, old.Groups)
	}
	v, err := rdb.DecodeWhole(rest.Text())
	if err != nil {
		return Refuse(w, notRestored(op.Key, err))
	}
	if v.Stream.Len() > 0 || v.Stream.LastID() != entries.Stream.LastID() || v.Stream.EntriesAdded() != entries.Stream.EntriesAdded() {
		return Refuse(w, errPartsDiffer)
	}
	m.WillChange(entries) // cloning marks the shared parts, which is a change
	v.Stream.TakeEntries(entries.Stream)
	switch {
	case merges:
		readPositions(v.Stream, v.Groups)
		readTwins(old.Stream, v.Stream)
		if err := streams().Merge(m, old, &v, op.IDs[0]); err != nil {
			return Refuse(w, err)
		}
		if walk := m.disk.walk; walk != nil {
			walk.streams = append(walk.streams, old) // the walk may have passed it
		}
		m.Event(op.DB, 'g', "restore", op.Key)
		m.Changed(op.DB, op.Key, old.came())
	case op.N[DeadlineMS] != 0 && op.N[DeadlineMS] <= op.AtMS:
		m.Lapse(op, old)
	default:
		m.placeRestored(op, &Object{kind: TypeStream, StreamBody: streams().Load(&v, &m.params)}, old, true)
	}
	m.Delete(op.DB, op.Args[0], entries)
	m.Delete(op.DB, op.Args[1], rest)
	w.OK()
	return Changed
}

// An attempt restarts for each missing block. So a merge reads its blocks before its long steps.

// readSeam reads the bundle with the first entry above an id.
func readSeam(s *stream.Stream, above stream.ID) {
	from, _ := above.Next()
	for b := range s.Bundles(from) {
		for c := s.Scan(from, b.Last); c.Next(); {
		}
		break
	}
}

// readPositions reads the blocks that contain the last-delivered-ids of the groups.
func readPositions(s *stream.Stream, all *groups.Set) {
	for _, mode := range []ReadMode{ReadIfPossible, ReadAlways} {
		all.Ascend(func(g *groups.Group) bool {
			mode.Read(s, func() { s.Count(stream.MinID, g.LastID()) })
			return true
		})
	}
}

// readTwins reads the entries of s, delayed or not, that have the id of a delayed entry of older.
func readTwins(s, older *stream.Stream) {
	last := s.LastIDOnDisk()
	var missed func()
	for id := range older.DelayedIDs(stream.MinID) {
		if last.Less(id) {
			break
		}
		read := func() {
			if s.DelayedFields(id) == nil {
				s.Has(id)
			}
		}
		if !ReadIfPossible.Read(s, read) {
			missed = read
		}
	}
	if missed != nil {
		missed() // ends the attempt
	}
}
