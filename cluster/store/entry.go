package store

import (
	"encoding/binary"
	"fmt"
)

// The log entries of a shard's group have this form, little-endian.
// docs/internals/format/cluster.md shows the same bytes.
//
//	0         1      2          8          16     24     32
//	┌─────────┬──────┬──────────┬──────────┬──────┬──────┬─────┐
//	│ version │ kind │ reserved │ proposer │ prev │ last │ ops │
//	│   u8    │  u8  │  6 × 0   │   u64    │ u64  │ u64  │ …   │
//	└─────────┴──────┴──────────┴──────────┴──────┴──────┴─────┘
//
// A leader carries out ops before they are in the log. So an entry counts only if it continues the
// state for which its ops were made. An entry's `prev` repeats the `last` of the previous entry.
// Each replica compares an entry's `prev` and `proposer` with the `last` and `proposer` of the
// newest entry that counted. If they differ, the replica skips the entry.
//
// This matters when a leader loses the leadership and wins it back at once. Raft may then have lost
// one of the leader's entries, but accept the next. Skipping that next entry keeps its ops from
// being applied to the wrong state.
const (
	// EntryHeader is how many bytes come before the ops.
	EntryHeader  = 32
	entryVersion = 1

	// EntryStart is the kind of the entry that begins a leader's term. It has no ops, and it always
	// counts.
	EntryStart = 1
	// EntryFrames is the kind of an entry with ops.
	EntryFrames = 2
	// EntrySplit is the kind of an entry that divides the shard: see SplitOps.
	EntrySplit = 3
)

// Entry is the content of one log entry of a group.
type Entry struct {
	Kind uint8 // EntryStart, EntryFrames or EntrySplit
	// Proposer is a random number that names the process that proposed the entry. Each process
	// makes one when it starts.
	Proposer uint64
	Prev     uint64 // field Last of the previous entry
	Last     uint64 // the proposer's sequence number of the newest frame in this entry
	Ops      []byte // DecodeEntry returns the ops alone; Encode expects EntryHeader bytes of room before them
}

// Encode writes the header into the room before the ops, and returns header and ops.
func (e *Entry) Encode() []byte {
	b := e.Ops
	if b == nil {
		b = make([]byte, EntryHeader)
	}
	clear(b[:8])
	b[0], b[1] = entryVersion, e.Kind
	binary.LittleEndian.PutUint64(b[8:], e.Proposer)
	binary.LittleEndian.PutUint64(b[16:], e.Prev)
	binary.LittleEndian.PutUint64(b[24:], e.Last)
	return b
}

// DecodeEntry decodes the entry in b. Its Ops share the memory of b.
func DecodeEntry(b []byte) (Entry, error) {
	if len(b) < EntryHeader {
		return Entry{}, fmt.Errorf("log entry of %d bytes, less than its header", len(b))
	}
	if b[0] != entryVersion {
		return Entry{}, fmt.Errorf("log entry of version %d, this node knows %d: it must be upgraded before it can go on",
			b[0], entryVersion)
	}
	e := Entry{Kind: b[1], Ops: b[EntryHeader:]}
	for _, zero := range b[2:8] {
		if zero != 0 {
			return Entry{}, fmt.Errorf("log entry with reserved bytes % x", b[2:8])
		}
	}
	e.Proposer = binary.LittleEndian.Uint64(b[8:])
	e.Prev = binary.LittleEndian.Uint64(b[16:])
	e.Last = binary.LittleEndian.Uint64(b[24:])
	switch {
	case e.Kind < EntryStart || e.Kind > EntrySplit:
		return Entry{}, fmt.Errorf("log entry of kind %d, which this node does not know", e.Kind)
	case e.Kind == EntryStart && len(e.Ops) > 0, e.Kind != EntryStart && len(e.Ops) == 0:
		return Entry{}, fmt.Errorf("log entry of kind %d with %d bytes of ops", e.Kind, len(e.Ops))
	case e.Last <= e.Prev && e.Kind != EntryStart:
		return Entry{}, fmt.Errorf("log entry from %d to %d", e.Prev, e.Last)
	}
	return e, nil
}

// Chain identifies the newest entry that was not skipped. After the same log entry, every replica
// has the same chain.
type Chain struct{ Proposer, Last uint64 }

// Counts reports whether e continues the chain. If it does, e becomes the newest entry of the
// chain; if not, every replica skips it.
func (c *Chain) Counts(e *Entry) bool {
	if e.Kind != EntryStart && (e.Proposer != c.Proposer || e.Prev != c.Last) {
		return false
	}
	c.Proposer, c.Last = e.Proposer, e.Last
	return true
}
