package machine

import (
	"iter"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// StreamBody is the value of a stream. It is defined here and not in package streams, because the
// keyspace packs idle streams (smallstream.go) and rolls out changes to all streams (rollout.go).
type StreamBody struct {
	Stream *stream.Stream
	Groups *groups.Set
	Rules  *policy.StreamRules // rules in force, set by StreamSpec.Govern; nil: none
	seen   uint32              // newest change applied (rollout.go); not part of the state
	// schedules is the stream's part of dueQueue.schedules.
	schedules int32
	// Rejected counts the XADDs that OVERFLOW REJECT refused on this node and that StreamDue has
	// not yet added to the stream's counter. It is not part of the state.
	Rejected int64
	DueMS    int64 // time of the stream's item in the due queue; 0: not queued
	// Expiring reports whether the last StreamDue has left expired entries for the next one.
	// Blocked readers wait until then, because a read would expire all of them at once. It is not
	// part of the state.
	Expiring bool
	// Surveyed reports whether the machine counts the fields that the options and totals name now,
	// and NamesNoField whether they are known to name none. Both are not part of the state.
	Surveyed, NamesNoField bool
	// summed reports whether a valid summary may include the stream (summaries.go).
	summed bool
	// spare reports whether the stream is known to be in dueQueue.spare.
	spare bool
	// DueSteps is the work for each entry of the last StreamDue; 0: unknown. Backlog is nil if that
	// op has left nothing undone. Both are not part of the state.
	DueSteps uint16
	Backlog  *Backlog
	// large is the index in largeStreams.list plus 1; 0: the stream is not listed.
	large int32

	first groups.Set // the set that Groups points to initially
}

// newStreamBody returns a StreamBody with no groups and a nil Stream.
func newStreamBody() *StreamBody {
	b := &StreamBody{}
	b.Groups = &b.first
	return b
}

// StreamSpec describes the stream type: its ops and queries, and the functions that the keyspace
// calls.
type StreamSpec struct {
	Ops     map[Kind]OpSpec
	Queries map[Kind]QuerySpec

	Dump func(*stream.Stream, *groups.Set, *Params) ([]byte, error) // returns the payload of DUMP
	Load func(*rdb.Value, *Params) *StreamBody                      // makes a value from a payload of DUMP
	Join func(*Machine, *Object, *rdb.Value) error                  // adds the entries and groups of a payload to a stream

	// Parts splits a stream into payloads that Join reassembles. It returns nil if the stream
	// cannot be dumped.
	Parts func(*stream.Stream, *groups.Set, *Params) iter.Seq[[]byte]
	// Merge makes a stream begin with an older one. It refuses if that would replace entries above
	// sameTo.
	Merge func(m *Machine, o *Object, older *rdb.Value, sameTo stream.ID) error
	// Govern computes the rules in force for a stream and its groups from their own options and the
	// policies. It reports whether readers may get more entries than before.
	Govern func(*Machine, *Object) (more bool)
	// Refit makes the groups of a stream fit their rules, after the stream has come from a server
	// that may have had other policies.
	Refit func(*Machine, *Object)
	// Due returns when a stream next has work due, or an earlier time. It assumes that the work due
	// at nowMS has been done.
	Due func(o *Object, nowMS int64) int64
	// Awaits reports whether downtime of the server would affect a stream.
	Awaits func(*Object) bool
	// Resume extends a stream's running timeouts by awayMS, the length of a downtime that ended at
	// nowMS.
	Resume func(o *Object, nowMS, awayMS int64)
	// Servable reports whether an XREAD or XREADGROUP would answer something now.
	Servable func(*Machine, *Op) bool
	// Needs is Machine.NeedsOf for an op that writes.
	Needs func(m *Machine, op *Op, nowMS int64) Needs
	// Aborted resets the room that an op was using when it was aborted.
	Aborted func(*Machine)
	// Sketch returns the sketch of a stream with the given number of entries and these groups.
	Sketch func(entries int64, backlogs []groups.Backlog) Sketch
}

// streams returns the registered StreamSpec.
func streams() *StreamSpec { return valueTypes[TypeStream].stream }

// Row returns the TypeSpec to pass to Register.
func (s *StreamSpec) Row() TypeSpec {
	return TypeSpec{
		number:   TypeStream,
		name:     "stream",
		awaited:  true,
		stream:   s,
		ops:      s.Ops,
		queries:  s.Queries,
		encoding: func(*Object) string { return "stream" },
		weight:   (*Object).streamWeight,
		freeze:   func(o *Object, f *Frozen) { f.stream, f.groups = o.Stream.Freeze(), o.Groups.Freeze() },
		clone: func(from, to *Object) {
			to.StreamBody = &StreamBody{Stream: from.Stream.Clone(), Groups: from.Groups.Clone()}
		},
		unpack: unpackStream,
		write:  (*objectWriter).stream,
		read:   (*snapshotReader).streamBody,
		dump:   func(f *Frozen, p *Params) ([]byte, error) { return s.Dump(f.stream, f.groups, p) },
		load:   func(o *Object, v *rdb.Value, p *Params) { o.StreamBody = s.Load(v, p) },
		join:   s.Join,
		parts:  func(f *Frozen, p *Params) iter.Seq[[]byte] { return s.Parts(f.stream, f.groups, p) },
		note:   noteStream,
	}
}

// CreateStream makes a new empty stream at key, which does not exist.
func (m *Machine) CreateStream(db int, key []byte) *Object {
	o := &Object{key: string(key), kind: TypeStream, StreamBody: newStreamBody()}
	o.Stream = stream.New()
	o.Stream.Idmp().SetConfig(m.params.IdmpDuration, m.params.IdmpMaxsize)
	m.insert(db, o)
	m.Event(db, 'n', "new", key)
	return o
}

// NodeLimits returns the sizes of the nodes by which streams are trimmed, as in Redis.
func (m *Machine) NodeLimits() stream.Limits {
	return stream.Limits{NodeMaxBytes: m.params.NodeMaxBytes, NodeMaxEntries: m.params.NodeMaxEntries}
}

// StreamAt returns the stream at key, even if it has expired. It returns nil if there is none. It
// does not count as a use of the key.
func (m *Machine) StreamAt(db int, key []byte) *Object {
	if o := m.Find(db, key); o != nil && o.kind == TypeStream {
		return o
	}
	return nil
}

// Rejected returns how many XADDs to the stream at key were refused and are not in its counter yet.
func (m *Machine) Rejected(db int, key []byte) int64 {
	if o := m.StreamAt(db, key); o != nil {
		return o.Rejected
	}
	return 0
}

// WalkStreams visits the keys of the streams among about count keys, and returns the next cursor as
// SCAN does. The streams may have expired. visit must not change the keyspace.
func (m *Machine) WalkStreams(db int, from uint64, count int, visit func(key string)) (next uint64) {
	return m.dbs[db].keys.visit(from, count, func(at *bucket, i int) {
		m.Spend(1)
		if i < len(at.entries) {
			if o := at.entries[i].o; o.kind == TypeStream {
				visit(o.key)
			}
		} else if p := &at.packed[i-len(at.entries)]; p.kind() == TypeStream {
			visit(p.key())
		}
	})
}

// ReadStreams is like WalkStreams for all streams that have not expired, with their values. visit
// must not change them.
func (m *Machine) ReadStreams(db int, from uint64, count int, visit func(*Object)) (next uint64) {
	return m.dbs[db].keys.visit(from, count, func(at *bucket, i int) {
		if o := at.head(i); o.kind == TypeStream && m.live(o) {
			m.Spend(unpackSteps)
			visit(at.object(i))
		}
	})
}

func (o *Object) streamWeight() int64 {
	n := o.Stream.Len() + o.Stream.AllDiskBytes()>>10 // a KiB on disk counts as an entry
	o.Groups.Ascend(func(g *groups.Group) bool {
		n += g.NumPending()
		return true
	})
	return n
}

func noteStream(t *trace, o *Object, group []byte) {
	t.noteID(o.Stream.LastID())
	t.note(uint64(o.Stream.Len()))
	t.note(uint64(o.Stream.EntriesAdded()))
	if g := o.Groups.Get(group); g != nil {
		t.note(uint64(g.NumPending()))
		t.noteID(g.LastID())
		t.note(uint64(g.EntriesRead()))
	}
}

func (t *trace) noteID(id stream.ID) {
	t.note(id.MS)
	t.note(id.Seq)
}
