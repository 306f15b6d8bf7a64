package aof

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"path/filepath"
)

// SnapshotFile writes the file of one snapshot. It belongs to one goroutine.
type SnapshotFile struct {
	fs       FS
	dir      string
	file     File
	temp     string
	info     SnapshotInfo
	crc      uint32 // of the header
	digest   hash.Hash
	buf      []byte // chunk header, then what waits to become a chunk
	number   uint64
	total    uint64
	off      int64
	unsynced int64
	err      error // sticky
	done     bool

	logRoom func() int64 // see roomForGrowth; nil unless a single server's log has the snapshot
}

// CreateSnapshot begins the file of a snapshot; info says of what, its Name and Size are filled in. Until Commit it has a temporary
// name, which unique keeps apart from that of another snapshot with the same index and term.
func CreateSnapshot(fs FS, dir string, info SnapshotInfo, unique string) (*SnapshotFile, error) {
	info.Name = SnapshotName(info.Index, info.Term)
	return createSnapshot(fs, dir, info, info.Name+unique+tempSuffix)
}

// CreateSealed begins a file of the same form outside of a data directory, under a name that must be free.
func CreateSealed(fs FS, path string, createdMS int64) (*SnapshotFile, error) {
	dir, name := filepath.Split(filepath.Clean(path))
	if dir == "" {
		dir = "."
	}
	entries, err := fs.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.Name == name {
			return nil, fmt.Errorf("%s exists already, and is not replaced", path)
		}
		if e.Name == name+tempSuffix {
			return nil, fmt.Errorf("%s%s is an unfinished file of another run: delete it, unless that run goes on", path, tempSuffix)
		}
	}
	return createSnapshot(fs, dir, SnapshotInfo{Name: name, CreatedMS: createdMS}, name+tempSuffix)
}

func createSnapshot(fs FS, dir string, info SnapshotInfo, temp string) (*SnapshotFile, error) {
	w := &SnapshotFile{
		fs: fs, dir: dir, temp: temp, info: info, digest: sha256.New(),
		buf: make([]byte, chunkHeaderSize, chunkHeaderSize+chunkSize),
	}
	f, err := fs.Create(filepath.Join(dir, w.temp))
	if err != nil {
		return nil, fmt.Errorf("create snapshot: %w", markNoSpace(err))
	}
	w.file = f
	w.begin()
	return w, nil
}

func (w *SnapshotFile) begin() {
	header := make([]byte, snapshotHeaderSize)
	w.crc = putSnapshotHeader(header, &w.info)
	w.digest.Write(header)
	w.put(header)
}

// Info describes the snapshot; Size is known after Commit.
func (w *SnapshotFile) Info() SnapshotInfo { return w.info }

// Write adds to the body. An error is final.
func (w *SnapshotFile) Write(p []byte) (int, error) {
	written := len(p)
	for len(p) > 0 && w.err == nil {
		n := min(len(p), cap(w.buf)-len(w.buf))
		w.buf = append(w.buf, p[:n]...)
		p = p[n:]
		if len(w.buf) == cap(w.buf) {
			w.flush()
		}
	}
	return written - len(p), w.err
}

// flush writes what waits as one chunk, or the final empty one if nothing does.
func (w *SnapshotFile) flush() {
	length := uint32(len(w.buf) - chunkHeaderSize)
	binary.LittleEndian.PutUint32(w.buf[0:], length)
	binary.LittleEndian.PutUint32(w.buf[4:], chunkCRC(w.crc, w.number, length, w.buf[chunkHeaderSize:]))
	w.digest.Write(w.buf[:chunkHeaderSize])
	w.number++
	w.total += uint64(length)
	w.put(w.buf)
	w.buf = w.buf[:chunkHeaderSize]
}

func (w *SnapshotFile) put(b []byte) {
	if w.err != nil {
		return
	}
	if w.done {
		w.err = errors.New("the snapshot was committed or aborted")
		return
	}
	if err := w.writeLeavingRoom(b); err != nil {
		w.err = fmt.Errorf("write snapshot: %w", markNoSpace(err))
		return
	}
	w.off += int64(len(b))
	if w.unsynced += int64(len(b)); w.unsynced >= snapshotSyncEvery {
		w.sync()
	}
}

// Sync sends the complete chunks to the disk. An error is final.
func (w *SnapshotFile) Sync() error {
	if w.err == nil && w.unsynced > 0 {
		w.sync()
	}
	return w.err
}

func (w *SnapshotFile) sync() {
	if err := w.file.Sync(); err != nil {
		w.err = fmt.Errorf("sync snapshot: %w", err)
	}
	w.unsynced = 0
}

// finish completes the file, durably but for its name.
func (w *SnapshotFile) finish() error {
	if w.done {
		return errors.New("the snapshot was committed or aborted")
	}
	if len(w.buf) > chunkHeaderSize {
		w.flush()
	}
	w.flush()
	trailer := make([]byte, 8, snapshotTrailerSize)
	binary.LittleEndian.PutUint64(trailer, w.total)
	trailer = w.digest.Sum(trailer)
	w.put(binary.LittleEndian.AppendUint32(trailer, checksum(0, trailer)))
	if w.err == nil {
		w.sync()
	}
	w.info.Size = w.off
	return w.err
}

// name gives the finished file its name, durably once the directory is synced.
func (w *SnapshotFile) name() error {
	if err := w.fs.Rename(filepath.Join(w.dir, w.temp), filepath.Join(w.dir, w.info.Name)); err != nil {
		return fmt.Errorf("name snapshot %s: %w", w.info.Name, err)
	}
	return nil
}

// Commit completes the file and gives it its name, durably.
func (w *SnapshotFile) Commit() (SnapshotInfo, error) {
	err := w.finish()
	if err == nil {
		err = w.name()
	}
	if err == nil {
		if err = w.fs.SyncDir(w.dir); err != nil {
			err = fmt.Errorf("sync directory %s: %w", w.dir, err)
		}
	}
	if err != nil {
		w.Abort()
		return SnapshotInfo{}, err
	}
	w.close()
	return w.info, nil
}

// Abort removes the unfinished file. After Commit it does nothing.
func (w *SnapshotFile) Abort() {
	if w.done {
		return
	}
	w.close()
	_ = w.fs.Remove(filepath.Join(w.dir, w.temp)) // if it stays, the next start removes it
}

func (w *SnapshotFile) close() {
	if !w.done {
		w.done = true
		_ = w.file.Close() // synced before, or given up
	}
}
