package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
)

// The body of a group's snapshot begins with what Raft has to know of it; the state follows. docs/internals/format/cluster.md shows the same
// bytes.
//
//	0        4         6          8       16     24              32        34
//	┌────────┬─────────┬──────────┬───────┬──────┬───────────────┬─────────┬──────────┐
//	│ length │ version │ reserved │ index │ term │ configuration │ members │ member…  │
//	│  u32   │   u16   │  u16, 0  │  u64  │ u64  │  index, u64   │   u16   │          │
//	└────────┴─────────┴──────────┴───────┴──────┴───────────────┴─────────┴──────────┘
//
// A member is its suffrage (u8: 0 voter, 1 learner), then id and address, each a length (u16) and its bytes. length is that of all of
// this, and the state has the rest of the body.
const (
	metaHeader  = 34
	metaVersion = 1
	maxMeta     = 1 << 20
)

func encodeMeta(m *raft.SnapshotMeta) ([]byte, error) {
	if m.Version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("snapshot of version %d, this store keeps version %d", m.Version, raft.SnapshotVersionMax)
	}
	if m.Index == 0 || m.Term == 0 {
		return nil, fmt.Errorf("snapshot of index %d, term %d", m.Index, m.Term)
	}
	if len(m.Configuration.Servers) > math.MaxUint16 {
		return nil, fmt.Errorf("snapshot with %d members", len(m.Configuration.Servers))
	}
	le := binary.LittleEndian
	b := make([]byte, metaHeader)
	le.PutUint16(b[4:], metaVersion)
	le.PutUint64(b[8:], m.Index)
	le.PutUint64(b[16:], m.Term)
	le.PutUint64(b[24:], m.ConfigurationIndex)
	le.PutUint16(b[32:], uint16(len(m.Configuration.Servers)))
	for _, server := range m.Configuration.Servers {
		if server.Suffrage != raft.Voter && server.Suffrage != raft.Nonvoter {
			return nil, fmt.Errorf("snapshot with a member of suffrage %d", server.Suffrage)
		}
		b = append(b, uint8(server.Suffrage))
		for _, text := range []string{string(server.ID), string(server.Address)} {
			if len(text) > math.MaxUint16 {
				return nil, fmt.Errorf("snapshot with a member whose id or address has %d bytes", len(text))
			}
			b = append(le.AppendUint16(b, uint16(len(text))), text...)
		}
	}
	if len(b) > maxMeta {
		return nil, fmt.Errorf("snapshot with %d bytes of members, the limit is %d", len(b), maxMeta)
	}
	le.PutUint32(b, uint32(len(b)))
	return b, nil
}

// readMeta reads the beginning of a body. Size is that of the state.
func readMeta(r *aof.SnapshotReader) (*raft.SnapshotMeta, error) {
	info := r.Info()
	head := make([]byte, 4)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, shortMeta(info.Name, err)
	}
	size := binary.LittleEndian.Uint32(head)
	if size < metaHeader || size > maxMeta {
		return nil, metaDamage(info.Name, fmt.Sprintf("head of %d bytes", size))
	}
	b := append(head, make([]byte, size-4)...)
	if _, err := io.ReadFull(r, b[4:]); err != nil {
		return nil, shortMeta(info.Name, err)
	}
	m, err := decodeMeta(b, info.Name)
	if err != nil {
		return nil, err
	}
	if m.Index != info.Index || m.Term != info.Term {
		return nil, metaDamage(info.Name, fmt.Sprintf("index %d, term %d, in a file of index %d, term %d", m.Index, m.Term, info.Index, info.Term))
	}
	body, err := r.BodySize()
	if err != nil {
		return nil, err
	}
	if m.Size = body - int64(size); m.Size < 0 {
		return nil, metaDamage(info.Name, "head longer than the body")
	}
	return m, nil
}

// ReadHead reads what comes before the state in a snapshot of a group: what Raft has to know of it, and the position of the state. The rest of the
// body is the state, and Size is how long that is.
func ReadHead(r *aof.SnapshotReader) (*raft.SnapshotMeta, Position, error) {
	meta, err := readMeta(r)
	if err != nil {
		return nil, Position{}, err
	}
	at, err := ReadPosition(r)
	if err != nil {
		return nil, Position{}, err
	}
	meta.Size -= positionSize
	return meta, at, nil
}

func decodeMeta(b []byte, name string) (*raft.SnapshotMeta, error) {
	le := binary.LittleEndian
	if v := le.Uint16(b[4:]); v > metaVersion {
		return nil, fmt.Errorf("%s: %w (format %d, this one knows %d)", name, aof.ErrVersion, v, metaVersion)
	}
	if le.Uint16(b[4:]) != metaVersion || le.Uint16(b[6:]) != 0 {
		return nil, metaDamage(name, "impossible version")
	}
	m := &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, Index: le.Uint64(b[8:]), Term: le.Uint64(b[16:]), ConfigurationIndex: le.Uint64(b[24:]),
	}
	rest := b[metaHeader:]
	for range le.Uint16(b[32:]) {
		if len(rest) == 0 || rest[0] > uint8(raft.Nonvoter) {
			return nil, metaDamage(name, "bad member")
		}
		server := raft.Server{Suffrage: raft.ServerSuffrage(rest[0])}
		id, after, ok := cutText(rest[1:])
		address, after, ok2 := cutText(after)
		if !ok || !ok2 {
			return nil, metaDamage(name, "bad member")
		}
		server.ID, server.Address = raft.ServerID(id), raft.ServerAddress(address)
		m.Configuration.Servers = append(m.Configuration.Servers, server)
		rest = after
	}
	if len(rest) > 0 {
		return nil, metaDamage(name, "bytes after the last member")
	}
	return m, nil
}

// cutText returns the text at the beginning of b and what follows it.
func cutText(b []byte) (text string, rest []byte, ok bool) {
	if len(b) < 2 {
		return "", nil, false
	}
	n := int(binary.LittleEndian.Uint16(b))
	if len(b) < 2+n {
		return "", nil, false
	}
	return string(b[2 : 2+n]), b[2+n:], true
}

func metaDamage(name, reason string) error {
	return &aof.DamageError{File: name, Reason: "what it says of the group: " + reason}
}

func shortMeta(name string, err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return metaDamage(name, "the body ends inside of it")
	}
	return err
}
