package aof

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// A snapshot file `<index, 20 digits>-<term>.snap`: a header, the body in chunks, an empty chunk, a trailer, nothing more.
//
//	header                                                                   chunk
//	0             8         10         12      16      24     32        40      44         48
//	┌─────────────┬─────────┬──────────┬───────┬───────┬──────┬─────────┬───────┬──────────┐  ┌────────┬───────┬────────┐
//	│ "STREAMDS"  │ version │ reserved │  crc  │ index │ term │ created │ chain │ reserved │  │ length │  crc  │  data  │
//	│   8 bytes   │   u16   │  u16, 0  │  u32  │  u64  │ u64  │ i64, ms │  u32  │  u32, 0  │  │  u32   │  u32  │ length │
//	└─────────────┴─────────┴──────────┴───────┴───────┴──────┴─────────┴───────┴──────────┘  └────────┴───────┴────────┘
//	trailer
//	0        8                40      44
//	┌────────┬────────────────┬───────┐
//	│ total  │     digest     │  crc  │
//	│  u64   │    SHA-256     │  u32  │
//	└────────┴────────────────┴───────┘
//
// The header's crc covers its other bytes. A chunk's starts from the header's crc and covers the chunk's number (u64, from 0),
// its length and its data. total counts body bytes; digest is over the header and each chunk's first 8 bytes, which binds all
// data through the checksums at no cost per byte; the trailer's crc covers total and digest. chain is the crc of the ops frame
// with this index, so a snapshot of another history does not pass for one of this log.
const (
	snapshotHeaderSize  = 48
	snapshotTrailerSize = 8 + sha256.Size + 4
	chunkHeaderSize     = 8
	chunkSize           = 256 << 10
	maxChunkSize        = 1 << 20 // a reader refuses more
	snapshotMagic       = "STREAMDS"

	// snapshotSyncEvery bounds how much of a snapshot waits to be written out when the log wants its next sync.
	snapshotSyncEvery = 16 << 20
)

// SnapshotInfo describes a snapshot.
type SnapshotInfo struct {
	Name      string
	Index     uint64 // of the last frame it contains
	Term      uint64
	CreatedMS int64
	Chain     uint32 // crc of that frame
	Size      int64  // of the file
}

func putSnapshotHeader(b []byte, info *SnapshotInfo) uint32 {
	le := binary.LittleEndian
	clear(b[:snapshotHeaderSize])
	copy(b, snapshotMagic)
	le.PutUint16(b[8:], formatVersion)
	le.PutUint64(b[16:], info.Index)
	le.PutUint64(b[24:], info.Term)
	le.PutUint64(b[32:], uint64(info.CreatedMS))
	le.PutUint32(b[40:], info.Chain)
	crc := snapshotHeaderCRC(b)
	le.PutUint32(b[12:], crc)
	return crc
}

func snapshotHeaderCRC(b []byte) uint32 {
	return checksum(checksum(0, b[:12]), b[16:snapshotHeaderSize])
}

// chunkCRC leaves room for nothing to be moved: the number is not stored, both sides count.
func chunkCRC(headerCRC uint32, number uint64, length uint32, data []byte) uint32 {
	var b [12]byte
	binary.LittleEndian.PutUint64(b[0:], number)
	binary.LittleEndian.PutUint32(b[8:], length)
	return checksum(checksum(headerCRC, b[:]), data)
}

// SnapshotWriter writes a snapshot of a log. It belongs to one goroutine, which need not hold any lock.
type SnapshotWriter struct {
	log  *Log
	file *SnapshotFile
}

// BeginSnapshot starts a snapshot of the state after the frame with the index it returns, the last one written. The caller
// freezes that state before it appends again.
func (l *Log) BeginSnapshot() (*SnapshotWriter, uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, 0, err
	}
	if l.snapshot != nil {
		return nil, 0, ErrSnapshotBusy
	}
	if err := l.writeOwed(); err != nil {
		return nil, 0, err
	}
	// With a segment of their own for what comes after it, all frames of the snapshot can be dropped with it.
	if err := l.rotate(); err != nil {
		return nil, 0, err
	}
	info := SnapshotInfo{Index: l.written.Load(), CreatedMS: l.opts.Now().UnixMilli(), Chain: l.chain}
	f, err := CreateSnapshot(l.fs, l.opts.Dir, info, "")
	if err != nil {
		return nil, 0, err
	}
	f.logRoom = l.roomForGrowth()
	l.snapshot = &SnapshotWriter{log: l, file: f}
	return l.snapshot, info.Index, nil
}

// Write adds to the body. An error is final; the log itself is unharmed by it.
func (w *SnapshotWriter) Write(p []byte) (int, error) { return w.file.Write(p) }

// Commit makes the snapshot the one to start from, durably, and then drops what it replaces. After an error the log goes on
// as if there had been no snapshot, unless Err says that it failed as well.
func (w *SnapshotWriter) Commit() (SnapshotInfo, error) {
	err := w.file.finish()
	if err == nil {
		err = w.log.install(w.file)
	}
	if err != nil {
		w.Abort()
		return SnapshotInfo{}, err
	}
	w.end()
	return w.file.info, nil
}

// Abort removes the unfinished file. After Commit it does nothing.
func (w *SnapshotWriter) Abort() {
	w.file.Abort()
	w.end()
}

func (w *SnapshotWriter) end() {
	w.file.close()
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	if w.log.snapshot == w {
		w.log.snapshot = nil
	}
	w.log.spare.retryAt = time.Time{} // space has been freed
}

// install gives the synced snapshot its name and drops the segments and snapshots that it replaces.
func (l *Log) install(w *SnapshotFile) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	// Invariant: a snapshot on disk means that the log is synced up to its index, and that the segment for what comes after
	// is there. Recovery takes either's absence for damage.
	if err := l.sync(); err != nil {
		return err
	}
	if err := w.name(); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.opts.Dir); err != nil {
		// The error is reported once only: the name of a new segment may be what was lost.
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.fail(fmt.Errorf("sync directory %s: %w", l.opts.Dir, err))
	}
	l.mu.Lock()
	old := l.snapBase
	l.snapBase = w.info
	dropped := l.drop(w.info.Index)
	l.mu.Unlock()
	err := l.recycle(dropped)
	if old.Name != "" && old.Name != w.info.Name {
		err = errors.Join(err, Discard(l.fs, l.path(old.Name)))
	}
	if err != nil {
		l.opts.Logger.Warn("files that a snapshot replaced stay until the next start", "err", err)
	}
	return nil
}

// drop takes the segments that hold nothing above index off the list. Called with syncMu and mu held.
func (l *Log) drop(index uint64) []*segment {
	n := 0
	for n+1 < len(l.segments) && l.segments[n+1].first <= index+1 {
		n++
	}
	dropped := append([]*segment(nil), l.segments[:n]...)
	l.segments = append(l.segments[:0], l.segments[n:]...)
	for _, s := range dropped {
		l.size.Add(-s.tail)
		if s.file != nil { // begun to be replaced since the sync above
			_ = s.file.Close()
			s.file = nil
		}
		s.closeRead()
	}
	kept := l.unsynced[:0]
	for _, s := range l.unsynced {
		if s.file != nil {
			kept = append(kept, s)
		}
	}
	l.unsynced = kept
	return dropped
}

// Snapshot describes the newest complete snapshot; its Name is empty if there is none.
func (l *Log) Snapshot() SnapshotInfo {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.snapBase
}

// Created is when the snapshot was begun.
func (i SnapshotInfo) Created() time.Time { return time.UnixMilli(i.CreatedMS) }
