package store

import (
	"bytes"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// maxLeanBytes is the most data that a command of a lean log has. It bounds Raft's queue to 1 MiB.
const maxLeanBytes = 512

// largeEntryBytes is the size above which an entry is read only for its data, and after
// NodeLog.BeforeLargeRead.
const largeEntryBytes = 1 << 20

// Lean returns a view of the log in which large commands have nil Data. The code that applies or
// sends such an entry must read it again from g.
//
// Raft reads up to 2,048 committed entries ahead of the state machine, whatever their sizes. With
// their data, a node that starts or catches up could have a gigabyte of its log in memory.
func (g *GroupLog) Lean() raft.LogStore { return leanLog{g} }

type leanLog struct{ *GroupLog }

// frameBuffers keeps Raft's reads from making garbage faster than a full process can collect it.
var frameBuffers = sync.Pool{New: func() any { return new([]byte) }}

// GetLog implements raft.LogStore.
func (l leanLog) GetLog(index uint64, out *raft.Log) error {
	at, _ := l.find(index, out)
	if out.Index != 0 { // the entry is in memory
		dropLargeData(out)
		return l.logs.fail.Err()
	}
	if at.Size > largeEntryBytes { // only commands are that large
		if h, ok := l.logs.log.ReadHeader(at); ok && h.Group == l.id {
			*out = raft.Log{Index: index, Term: h.Term, Type: raft.LogCommand}
			return l.logs.fail.Err()
		}
	}
	buf := frameBuffers.Get().(*[]byte)
	defer frameBuffers.Put(buf)
	*buf = slices.Grow(*buf, int(at.Size))
	if err := l.read(index, out, *buf); err != nil {
		return err
	}
	dropLargeData(out)
	out.Data = bytes.Clone(out.Data)
	out.Extensions = bytes.Clone(out.Extensions)
	return nil
}

func dropLargeData(l *raft.Log) {
	if l.Type == raft.LogCommand && len(l.Data) > maxLeanBytes {
		l.Data = nil
	}
}
