package store

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
)

// A record of a group in the shared log: the payload of a frame (aof.FrameGroup), which has the group's number and the entry's term
// in its header. docs/internals/format/cluster.md shows the same bytes.
//
//	0      1      2          4        8       16         24
//	┌──────┬──────┬──────────┬────────┬───────┬──────────┬────────────┬───────┐
//	│ kind │ type │ reserved │ length │ index │ appended │ extensions │ data… │
//	│  u8  │  u8  │  u16, 0  │  u32   │  u64  │ i64, ns  │   length   │       │
//	└──────┴──────┴──────────┴────────┴───────┴──────────┴────────────┴───────┘
const (
	recordHeader = 24

	// recordEntry is an entry of the group's log. It takes the place of all entries with its index or a higher one that come before
	// it in the file.
	//
	// So nothing need be written when Raft cuts off the end of a log, in favour of the entries of another leader. Should the node
	// crash before the first of them is stored, it comes back with what it had: as if the leader's message had never arrived.
	// Nobody was told that the old entries were gone, and that a node has them is no promise of anything.
	recordEntry = 1
	// recordTrim says that the entries below index, of those before it in the file, are gone. Without it they would come back after a
	// restart, which Raft does not expect of entries that a snapshot from another node replaced: they may be of a history that
	// never was.
	recordTrim = 2

	// recordCopy is an entry that was in the log already, written again so that the segment it was in can be dropped. It takes the
	// place of that one and of no other.
	recordCopy = 3

	// trimAll is the index of a trim that leaves no entry, not even what was cut off at the end.
	trimAll = 1<<64 - 1
)

// record is a decoded record.
type record struct {
	kind uint8
	log  raft.Log // Data and Extensions refer to the payload
}

// putRecordHeader writes the head of the record of an entry.
func putRecordHeader(b []byte, l *raft.Log) {
	clear(b[:recordHeader])
	b[0], b[1] = recordEntry, uint8(l.Type)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(l.Extensions)))
	binary.LittleEndian.PutUint64(b[8:], l.Index)
	if !l.AppendedAt.IsZero() {
		binary.LittleEndian.PutUint64(b[16:], uint64(l.AppendedAt.UnixNano()))
	}
}

func putTrim(b []byte, below uint64) {
	clear(b[:recordHeader])
	b[0] = recordTrim
	binary.LittleEndian.PutUint64(b[8:], below)
}

func decodeRecord(h *aof.Header, b []byte) (record, error) {
	if len(b) < recordHeader {
		return record{}, fmt.Errorf("record of %d bytes, less than its head", len(b))
	}
	extensions := int64(binary.LittleEndian.Uint32(b[4:]))
	r := record{kind: b[0], log: raft.Log{Index: binary.LittleEndian.Uint64(b[8:]), Term: h.Term, Type: raft.LogType(b[1])}}
	entry := r.kind == recordEntry || r.kind == recordCopy
	switch {
	case !entry && r.kind != recordTrim:
		return record{}, fmt.Errorf("record of kind %d: %w", r.kind, aof.ErrVersion)
	case binary.LittleEndian.Uint16(b[2:]) != 0:
		return record{}, fmt.Errorf("record with reserved bytes % x", b[2:4])
	case r.kind == recordTrim && (len(b) != recordHeader || b[1] != 0 || h.Term != 0 || extensions != 0 || binary.LittleEndian.Uint64(b[16:]) != 0):
		return record{}, fmt.Errorf("trim with more than an index")
	case r.kind == recordTrim && r.log.Index == 0, entry && (r.log.Index == 0 || r.log.Index == trimAll):
		return record{}, fmt.Errorf("record with index %d", r.log.Index)
	case entry && h.Term == 0:
		return record{}, fmt.Errorf("entry %d without a term", r.log.Index)
	case extensions > int64(len(b)-recordHeader):
		return record{}, fmt.Errorf("record of %d bytes with extensions of %d", len(b), extensions)
	}
	if at := int64(binary.LittleEndian.Uint64(b[16:])); at != 0 {
		r.log.AppendedAt = time.Unix(0, at)
	}
	rest := b[recordHeader:]
	if extensions > 0 {
		r.log.Extensions = rest[:extensions:extensions]
	}
	if int64(len(rest)) > extensions {
		r.log.Data = rest[extensions:]
	}
	return r, nil
}
