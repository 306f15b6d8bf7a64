package aof

import (
	"errors"
	"fmt"
	"slices"
)

// seal writes a mark to the second-to-last segment. The mark says that the last segment has synced
// entries. Without the mark, a log that has lost its last file would look like a shorter complete
// log. Each segment is sealed once, before its first frame counts as synced. In a shared log the
// base has this information. The caller holds syncMu; target is the newest entry on disk.
func (l *Log) seal(last *segment, target uint64) error {
	if l.base != nil || last.sealed || target < last.first {
		return nil
	}
	l.mu.Lock()
	at := slices.Index(l.segments, last)
	if at < 1 { // last follows a snapshot, and startup fails if last is missing
		last.sealed = true
		l.mu.Unlock()
		return nil
	}
	before := l.segments[at-1]
	tail := before.tail
	l.mu.Unlock()

	h := Header{Type: FrameMark, Version: formatVersion, Index: last.first - 1, Synced: target, Prev: last.chain}
	b := make([]byte, HeaderSize)
	h.put(b, before.seed)
	f, err := l.fs.Open(l.path(before.name), true)
	if err == nil {
		if _, err = f.WriteAt(b, tail); err == nil {
			err = f.Sync()
		} else if isTemporary(err) {
			return f.Close() // the disk is full: the next sync tries again
		}
		err = errors.Join(err, f.Close())
	}
	if isTemporary(err) {
		return nil // no free descriptor: the next sync tries again
	}
	if err != nil {
		return fmt.Errorf("seal %s: %w", before.name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	before.tail += HeaderSize
	l.size.Add(HeaderSize)
	last.sealed = true
	return nil
}
