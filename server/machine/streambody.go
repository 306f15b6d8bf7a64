package machine

import (
	"iter"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/policy"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// StreamBody is the value of a stream. The keyspace has it, and not package streams, because it
// packs idle streams (smallstream.go) and brings changes for all streams to each of them
// (rollout.go).
type StreamBody struct {
	Stream *stream.Stream
	Groups *groups.Set
	Rules  *policy.StreamRules // in force; nil: none. StreamSpec.Govern sets it
	seen   uint32              // the newest change for all streams that has reached it (rollout.go). It is no part of the state
	// Rejected counts XADDs that OVERFLOW REJECT refused here since StreamDue counted them. It is
	// no part of the state.
	Rejected int64
	DueMS    int64 // its item in the due queue, 0 none

	first groups.Set // what Groups is at first
}

// newStreamBody returns one without groups, and with no stream yet.
func newStreamBody() *StreamBody {
	b := &StreamBody{}
	b.Groups = &b.first
	return b
}

// StreamSpec is the row of the type stream: its ops and queries, and the functions that the
// keyspace calls.
type StreamSpec struct {
	Ops     map[Kind]OpSpec
	Queries map[Kind]QuerySpec

	Dump func(*stream.Stream, *groups.Set, *Params) ([]byte, error) // returns the payload of DUMP
	Load func(*rdb.Value, *Params) *StreamBody                      // makes a value from a payload of DUMP
	Join func(*Machine, *Object, *rdb.Value) error                  // adds the entries and groups of a payload to a stream

	// Parts returns payloads that Join makes a stream of again. It returns nil if there can be
	// none.
	Parts func(*stream.Stream, *groups.Set, *Params) iter.Seq[[]byte]
	// Govern computes the rules in force for a stream and its groups from their own options and the
	// policies. It reports whether readers may get more entries than before.
	Govern func(*Machine, *Object) (more bool)
	// Due returns when something of a stream falls due next, or an earlier time. The work that was
	// due at nowMS has been done.
	Due func(o *Object, nowMS int64) int64
	// Awaits reports whether it makes a difference to a stream that the server answers nobody for a
	// while.
	Awaits func(*Object) bool
	// Resume extends what goes on in a stream by awayMS, the time up to nowMS during which the
	// server answered nobody.
	Resume func(o *Object, nowMS, awayMS int64)
	// Servable reports whether an XREAD or XREADGROUP would answer something now.
	Servable func(*Machine, *Op) bool
}

// streams returns the row of the type stream.
func streams() *StreamSpec { return valueTypes[TypeStream].stream }

// Row returns the row of the type, for Register.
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

// WalkStreams visits the streams among some count keys of a database. It returns from where to go
// on, 0 at the end. Packed streams come without their values. visit must not change the keyspace.
func (m *Machine) WalkStreams(db int, from uint64, count int, visit func(key string)) (next uint64) {
	return m.dbs[db].keys.walk(from, count, func(o *Object) {
		if o.kind == TypeStream && m.live(o) {
			visit(o.key)
		}
	})
}

// ReadStreams is WalkStreams with the values, which visit must not change.
func (m *Machine) ReadStreams(db int, from uint64, count int, visit func(*Object)) (next uint64) {
	return m.dbs[db].keys.visit(from, count, func(at *bucket, i int) {
		if o := at.head(i); o.kind == TypeStream && m.live(o) {
			visit(at.object(i))
		}
	})
}

func (o *Object) streamWeight() int64 {
	n := o.Stream.Len()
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
