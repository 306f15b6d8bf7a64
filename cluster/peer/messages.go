package peer

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// The payloads of Raft's requests and answers. Numbers are little-endian and of fixed size; names are a u16 length and bytes.
//
//	header          u8 flags, u8 protocol version, [name id, name address unless flagSelf]
//	AppendEntries   header, [name leader unless flagLeader], u64 term, previous index, previous term, commit index, u32 count,
//	                entries: u64 index, u64 term, u8 type, i64 seconds, u32 nanoseconds, u32 data length, u32 extension length,
//	                data, extension
//	answer          header, u64 term, u64 last index, u8 bits (1 success, 2 no backoff)
//	RequestVote     header, [name candidate unless flagLeader], u64 term, last index, last term, u8 transfer
//	answer          header, u64 term, u8 granted, name peers
//	RequestPreVote  header, u64 term, last index, last term; answer: header, u64 term, u8 granted
//	TimeoutNow      header; answer: header
//	InstallSnapshot header, [name leader unless flagLeader], u8 version, u64 term, last index, last term, configuration index,
//	                size, u32 configuration length, configuration, u32 peers length, peers; answer: header, u64 term, u8 success
//
// A node names itself in nearly every message, as id and as address; a flag says so instead, since the connection is known to
// be that node's.
const (
	flagSelf   = 1 // id and address in the header are the sender's node id
	flagLeader = 2 // so is the leader or candidate

	entryHeadBytes = 8 + 8 + 1 + 8 + 4 + 4 + 4
	// maxEntriesPerFrame bounds what a count can make the receiver allocate beside the payload itself.
	maxEntriesPerFrame = 1 << 16

	bitSuccess   = 1
	bitNoBackoff = 2
)

type wireWriter struct {
	b    []byte
	self string

	borrows bool       // large entries go to texts instead of b
	texts   []borrowed // in the order of their offsets
}

func (w *wireWriter) u8(v uint8)   { w.b = append(w.b, v) }
func (w *wireWriter) u32(v uint32) { w.b = binary.LittleEndian.AppendUint32(w.b, v) }
func (w *wireWriter) u64(v uint64) { w.b = binary.LittleEndian.AppendUint64(w.b, v) }

func (w *wireWriter) name(v []byte) {
	w.b = binary.LittleEndian.AppendUint16(w.b, uint16(len(v)))
	w.b = append(w.b, v...)
}

func (w *wireWriter) bytes(v []byte) {
	w.u32(uint32(len(v)))
	w.b = append(w.b, v...)
}

func (w *wireWriter) bool(v bool) {
	if v {
		w.u8(1)
	} else {
		w.u8(0)
	}
}

// header writes the common part. leader is nil for messages without one.
func (w *wireWriter) header(h *raft.RPCHeader, leader []byte) {
	var flags uint8
	if string(h.ID) == w.self && string(h.Addr) == w.self {
		flags |= flagSelf
	}
	if string(leader) == w.self {
		flags |= flagLeader
	}
	w.u8(flags)
	w.u8(uint8(h.ProtocolVersion))
	if flags&flagSelf == 0 {
		w.name(h.ID)
		w.name(h.Addr)
	}
}

func (w *wireWriter) leader(leader []byte) {
	if string(leader) != w.self {
		w.name(leader)
	}
}

// encode appends the payload of a request or an answer.
func (w *wireWriter) encode(message any) {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		w.appendRequest(m)
	case *raft.AppendEntriesResponse:
		w.header(&m.RPCHeader, nil)
		w.u64(m.Term)
		w.u64(m.LastLog)
		var bits uint8
		if m.Success {
			bits |= bitSuccess
		}
		if m.NoRetryBackoff {
			bits |= bitNoBackoff
		}
		w.u8(bits)
	case *raft.RequestVoteRequest:
		w.header(&m.RPCHeader, m.Candidate)
		w.leader(m.Candidate)
		w.u64(m.Term)
		w.u64(m.LastLogIndex)
		w.u64(m.LastLogTerm)
		w.bool(m.LeadershipTransfer)
	case *raft.RequestVoteResponse:
		w.header(&m.RPCHeader, nil)
		w.u64(m.Term)
		w.bool(m.Granted)
		w.name(m.Peers)
	case *raft.RequestPreVoteRequest:
		w.header(&m.RPCHeader, nil)
		w.u64(m.Term)
		w.u64(m.LastLogIndex)
		w.u64(m.LastLogTerm)
	case *raft.RequestPreVoteResponse:
		w.header(&m.RPCHeader, nil)
		w.u64(m.Term)
		w.bool(m.Granted)
	case *raft.TimeoutNowRequest:
		w.header(&m.RPCHeader, nil)
	case *raft.TimeoutNowResponse:
		w.header(&m.RPCHeader, nil)
	case *raft.InstallSnapshotRequest:
		w.snapshotRequest(m)
	case *raft.InstallSnapshotResponse:
		w.header(&m.RPCHeader, nil)
		w.u64(m.Term)
		w.bool(m.Success)
	case nil:
	case *termMessage:
		w.u64(m.term)
	case *bytesMessage:
		w.b = append(w.b, m.b...)
	default:
		panic(fmt.Sprintf("cluster: no encoding for %T", message))
	}
}

func (w *wireWriter) appendRequest(m *raft.AppendEntriesRequest) {
	w.header(&m.RPCHeader, m.Leader)
	w.leader(m.Leader)
	w.u64(m.Term)
	w.u64(m.PrevLogEntry)
	w.u64(m.PrevLogTerm)
	w.u64(m.LeaderCommitIndex)
	w.u32(uint32(len(m.Entries)))
	for _, e := range m.Entries {
		w.u64(e.Index)
		w.u64(e.Term)
		w.u8(uint8(e.Type))
		w.u64(uint64(e.AppendedAt.Unix()))
		w.u32(uint32(e.AppendedAt.Nanosecond()))
		w.u32(uint32(len(e.Data)))
		w.u32(uint32(len(e.Extensions)))
		if w.borrows && len(e.Data) > keepBufferBytes {
			w.texts = append(w.texts, borrowed{len(w.b), e.Data})
		} else {
			w.b = append(w.b, e.Data...)
		}
		w.b = append(w.b, e.Extensions...)
	}
}

func (w *wireWriter) snapshotRequest(m *raft.InstallSnapshotRequest) {
	w.header(&m.RPCHeader, m.Leader)
	w.leader(m.Leader)
	w.u8(uint8(m.SnapshotVersion))
	w.u64(m.Term)
	w.u64(m.LastLogIndex)
	w.u64(m.LastLogTerm)
	w.u64(m.ConfigurationIndex)
	w.u64(uint64(m.Size))
	w.bytes(m.Configuration)
	w.bytes(m.Peers)
}

// termMessage asks for, or tells, a group's current term.
type termMessage struct{ term uint64 }

// bytesMessage is a payload without structure.
type bytesMessage struct{ b []byte }

// A wireParser takes a payload apart. After the first thing that is missing or impossible, bad stays set and all is zero.
type wireParser struct {
	b    []byte
	from []byte // the sender's node id; what refers to it shares these bytes
	bad  bool
}

func (p *wireParser) take(n int) []byte {
	if n < 0 || n > len(p.b) {
		p.bad = true
	}
	if p.bad {
		return nil
	}
	v := p.b[:n:n]
	p.b = p.b[n:]
	return v
}

func (p *wireParser) u8() uint8 {
	if v := p.take(1); v != nil {
		return v[0]
	}
	return 0
}

func (p *wireParser) u32() uint32 {
	if v := p.take(4); v != nil {
		return binary.LittleEndian.Uint32(v)
	}
	return 0
}

func (p *wireParser) u64() uint64 {
	if v := p.take(8); v != nil {
		return binary.LittleEndian.Uint64(v)
	}
	return 0
}

// name returns a copy: it may outlive the payload.
func (p *wireParser) name() []byte {
	v := p.take(2)
	if v == nil {
		return nil
	}
	return cloneBytes(p.take(int(binary.LittleEndian.Uint16(v))))
}

func (p *wireParser) bytes() []byte { return cloneBytes(p.take(int(p.u32()))) }

func cloneBytes(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	return append([]byte(nil), b...)
}

func (p *wireParser) bool() bool {
	v := p.u8()
	if v > 1 {
		p.bad = true
	}
	return v == 1
}

func (p *wireParser) header(h *raft.RPCHeader) (flags uint8) {
	flags = p.u8()
	if flags > flagSelf|flagLeader {
		p.bad = true
	}
	h.ProtocolVersion = raft.ProtocolVersion(p.u8())
	if flags&flagSelf != 0 {
		h.ID, h.Addr = p.from, p.from
		return flags
	}
	h.ID = p.name()
	h.Addr = p.name()
	return flags
}

func (p *wireParser) leader(flags uint8) []byte {
	if flags&flagLeader != 0 {
		return p.from
	}
	return p.name()
}

// decode fills message from the whole payload. Entries of an AppendEntries alias it.
func (p *wireParser) decode(message any) error {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		p.appendRequest(m)
	case *raft.AppendEntriesResponse:
		p.header(&m.RPCHeader)
		m.Term, m.LastLog = p.u64(), p.u64()
		bits := p.u8()
		p.bad = p.bad || bits > bitSuccess|bitNoBackoff
		m.Success, m.NoRetryBackoff = bits&bitSuccess != 0, bits&bitNoBackoff != 0
	case *raft.RequestVoteRequest:
		m.Candidate = p.leader(p.header(&m.RPCHeader))
		m.Term, m.LastLogIndex, m.LastLogTerm = p.u64(), p.u64(), p.u64()
		m.LeadershipTransfer = p.bool()
	case *raft.RequestVoteResponse:
		p.header(&m.RPCHeader)
		m.Term, m.Granted, m.Peers = p.u64(), p.bool(), p.name()
	case *raft.RequestPreVoteRequest:
		p.header(&m.RPCHeader)
		m.Term, m.LastLogIndex, m.LastLogTerm = p.u64(), p.u64(), p.u64()
	case *raft.RequestPreVoteResponse:
		p.header(&m.RPCHeader)
		m.Term, m.Granted = p.u64(), p.bool()
	case *raft.TimeoutNowRequest:
		p.header(&m.RPCHeader)
	case *raft.TimeoutNowResponse:
		p.header(&m.RPCHeader)
	case *raft.InstallSnapshotRequest:
		p.snapshotRequest(m)
	case *raft.InstallSnapshotResponse:
		p.header(&m.RPCHeader)
		m.Term, m.Success = p.u64(), p.bool()
	case *termMessage:
		m.term = p.u64()
	case *bytesMessage:
		m.b, p.b = p.b, nil
	default:
		panic(fmt.Sprintf("cluster: no decoding for %T", message))
	}
	if p.bad || len(p.b) > 0 {
		return errWirePayload
	}
	return nil
}

func (p *wireParser) appendRequest(m *raft.AppendEntriesRequest) {
	m.Leader = p.leader(p.header(&m.RPCHeader))
	m.Term, m.PrevLogEntry, m.PrevLogTerm, m.LeaderCommitIndex = p.u64(), p.u64(), p.u64(), p.u64()
	m.Entries = nil
	count := p.u32()
	if count > maxEntriesPerFrame || int(count)*entryHeadBytes > len(p.b) {
		p.bad = true
	}
	if count == 0 || p.bad {
		return
	}
	entries := make([]raft.Log, count)
	m.Entries = make([]*raft.Log, count)
	for i := range entries {
		p.entry(&entries[i])
		m.Entries[i] = &entries[i]
	}
}

func (p *wireParser) entry(e *raft.Log) {
	e.Index, e.Term = p.u64(), p.u64()
	e.Type = raft.LogType(p.u8())
	seconds, nanoseconds := int64(p.u64()), p.u32()
	data, extension := int(p.u32()), int(p.u32())
	if d := p.take(data); len(d) > 0 {
		e.Data = d
	}
	if x := p.take(extension); len(x) > 0 {
		e.Extensions = x
	}
	if nanoseconds >= 1e9 {
		p.bad = true
	}
	e.AppendedAt = time.Unix(seconds, int64(nanoseconds)).UTC()
	switch e.Type {
	case raft.LogCommand, raft.LogNoop, raft.LogBarrier:
	case raft.LogConfiguration:
		p.bad = p.bad || !isConfiguration(e.Data)
	default:
		p.bad = true // Raft panics when it applies a type it does not know
	}
}

func (p *wireParser) snapshotRequest(m *raft.InstallSnapshotRequest) {
	m.Leader = p.leader(p.header(&m.RPCHeader))
	m.SnapshotVersion = raft.SnapshotVersion(p.u8())
	m.Term, m.LastLogIndex, m.LastLogTerm, m.ConfigurationIndex = p.u64(), p.u64(), p.u64(), p.u64()
	m.Size = int64(p.u64())
	m.Configuration = p.bytes()
	m.Peers = p.bytes()
	if m.Size < 0 || !isConfiguration(m.Configuration) {
		p.bad = true
	}
}

// isConfiguration reports whether Raft can decode a configuration. It panics on what it cannot.
func isConfiguration(data []byte) (ok bool) {
	defer func() { ok = recover() == nil }()
	raft.DecodeConfiguration(data)
	return true
}
