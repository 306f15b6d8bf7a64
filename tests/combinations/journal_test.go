package combinations

import (
	"bytes"
	"io"
	"slices"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/machine"
)

// store is the journal of one shard. Each frame is durable at once.
type store struct {
	snapshot []byte
	frames   [][]byte // since the snapshot
	written  uint64

	replica *machine.Machine // never restarts, and serves no client
	unsent  [][]byte         // frames that the replica lacks
}

func (s *store) Append(frame []byte) (uint64, error) {
	ops := bytes.Clone(frame[journal.HeaderSize:])
	s.frames, s.unsent = append(s.frames, ops), append(s.unsent, ops)
	s.written++
	return s.written, nil
}

func (s *store) Confirm() uint64            { return s.written }
func (s *store) Written() uint64            { return s.written }
func (s *store) Synced() uint64             { return s.written }
func (s *store) Applying() uint64           { return s.written }
func (*store) Settled(uint64) (bool, error) { return true, nil }
func (*store) Request()                     {}
func (*store) DelayedFsyncs() int64         { return 0 }
func (*store) Ready() error                 { return nil }
func (*store) Flush() error                 { return nil }
func (*store) Err() error                   { return nil }
func (*store) Close() error                 { return nil }
func (*store) Clean() bool                  { return true }
func (*store) Snapshot() error              { return nil }
func (*store) LogBytes() int64              { return 0 }
func (*store) SnapshotBytes() int64         { return 0 }
func (*store) Copies(uint64) int64          { return 0 }
func (*store) IndexOf(index uint64) uint64  { return index }

// load reads the snapshot and the log, as a start does.
func (s *store) load(restore func(io.Reader) error, replay func([]byte) error) {
	if s.snapshot != nil {
		must("a snapshot cannot be read", restore(bytes.NewReader(s.snapshot)))
	}
	for _, ops := range s.frames {
		must("the log cannot be replayed", replay(ops))
	}
}

// replicate gives the new frames of s to its replica, which knows only ops up to the node's level.
func (n *node) replicate(s *store) {
	for _, ops := range s.unsent {
		for rest := ops; len(rest) > 0; {
			var op machine.Op
			var err error
			rest, err = machine.DecodeOp(rest, &op)
			must("an op cannot be decoded", err)
			if op.Level() > n.level {
				fail("an op exceeds the feature level", "kind %v has level %d", op.Kind, op.Level())
			}
			if op.Flags&machine.BundleDelayed != 0 && (op.Kind == machine.StreamBundle || op.Kind == machine.StreamRewrite) {
				delayedOps[op.Kind]++
			}
			if at := (dbKey{op.DB, string(op.Key)}); op.Kind == machine.StreamDue && !slices.Contains(n.timed, at) {
				n.timed = append(n.timed, at)
			}
		}
		must("the log cannot be replayed", s.replica.Replay(ops))
	}
	s.unsent = nil
}

// checkReplicas compares each shard with its replica.
func (n *node) checkReplicas() {
	for at, s := range n.stores {
		if s.replica.Digest() != n.machines[at].Digest() {
			fail("the replica differs from the live state", "in shard %d", at)
		}
	}
}

// snapshot replaces the log of each shard by a snapshot, which must give the live state.
func (n *node) snapshot() {
	for at, s := range n.stores {
		image, err := n.ex.Replica(at).Freeze(func() {})
		must("a snapshot cannot be written", err)
		var out bytes.Buffer
		must("a snapshot cannot be written", image.Write(&out))
		image.Release()
		s.snapshot, s.frames = out.Bytes(), nil
		restored := n.newMachine()
		s.load(restored.Restore, restored.Replay)
		if restored.Digest() != n.machines[at].Digest() {
			fail("a snapshot differs from the live state", "in shard %d", at)
		}
	}
}

// versions are those of the parts of a snapshot.
type versions struct{ state, stream, groups byte }

// readable has the newest versions that the programs of a feature level read
// (docs/internals/format).
var readable = map[int]versions{1: {1, 2, 1}, 2: {3, 3, 2}, 3: {4, 4, 4}, 4: {7, 5, 5}, 5: {7, 5, 5}, 6: {7, 6, 5}, 7: {7, 6, 6}}

// checkVersions checks that the programs of the feature level can read the last snapshot, and the
// streams of v.
func (n *node) checkVersions(v view) {
	if n.level == machine.NewestLevel {
		return
	}
	var has versions
	for _, s := range n.stores {
		has.state = max(has.state, s.snapshot[len("STRMSNAP")])
		for at := range v {
			if o := s.replica.StreamAt(at.db, []byte(at.key)); o != nil {
				has.stream = max(has.stream, o.Stream.Encode(nil)[8]) // after a length and a checksum
				has.groups = max(has.groups, o.Groups.Encode(nil)[0])
			}
		}
	}
	if most := readable[n.level]; has.state > most.state || has.stream > most.stream || has.groups > most.groups {
		fail("a snapshot exceeds the feature level", "it has %+v, and level %d reads %+v", has, n.level, most)
	}
}
