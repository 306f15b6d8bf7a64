package uploader

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup"
)

// The spool may grow while the free disk space is spoolShare times its size. It is deleted when the
// free space is less than its size.
const spoolShare = 4

// A background snapshot waits up to uploadWithin for the upload of its shard, instead of spooling.
// It does so if the last upload had at least busyBytes, and took less than uploadWithin.
const busyBytes, uploadWithin = 1 << 20, 2 * time.Second

const spooledName = "%d-%d-%d.changes"

var errNoRoom = errors.New("the waiting changes take a fifth of the free disk space")

// spool has the changes that left the log before they were uploaded, in the form of their objects.
type spool struct {
	fs    aof.FS
	dir   string
	bytes atomic.Int64

	mu    sync.Mutex // guards files
	files []spooled
}

// spooled is one file of the spool.
type spooled struct {
	group       uint16
	after, last uint64
	bytes       int64
}

func (f spooled) name() string { return fmt.Sprintf(spooledName, f.group, f.after, f.last) }

// open lists the spool. One that cannot be read counts as empty, which costs a gap at worst.
func (s *spool) open(fsys aof.FS, dir string) {
	s.fs, s.dir = fsys, dir
	entries, _ := fsys.ReadDir(dir)
	for _, e := range entries {
		f := spooled{bytes: e.Size}
		switch _, err := fmt.Sscanf(e.Name, spooledName, &f.group, &f.after, &f.last); {
		case err == nil && f.name() == e.Name:
			s.files = append(s.files, f)
			s.bytes.Add(f.bytes)
		case err == nil && strings.HasSuffix(e.Name, ".tmp"):
			_ = fsys.Remove(filepath.Join(dir, e.Name)) // the next start tries again
		}
	}
}

func (s *spool) add(group uint16, c *backup.Changes) error {
	f := spooled{group, c.After.Index, c.Last.Index, int64(len(c.Data))}
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return err
	}
	if err := aof.ReplaceFile(s.fs, s.dir, f.name(), c.Data); err != nil {
		_ = s.fs.Remove(filepath.Join(s.dir, f.name()+".tmp")) // it may not exist
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = append(s.files, f)
	s.bytes.Add(f.bytes)
	return nil
}

// drop deletes the files that match.
func (s *spool) drop(match func(spooled) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = slices.DeleteFunc(s.files, func(f spooled) bool {
		if !match(f) {
			return false
		}
		_ = s.fs.Remove(filepath.Join(s.dir, f.name())) // the next start tries again
		s.bytes.Add(-f.bytes)
		return true
	})
}

// furthest reads the matching file that reaches furthest. It returns nil if that fails.
func (s *spool) furthest(match func(spooled) bool) *backup.Changes {
	var best spooled
	s.mu.Lock()
	for _, f := range s.files {
		if f.last > best.last && match(f) {
			best = f
		}
	}
	s.mu.Unlock()
	if best.last == 0 {
		return nil
	}
	file, err := s.fs.Open(filepath.Join(s.dir, best.name()), false)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }() // it was only read
	data := make([]byte, best.bytes)
	n, _ := file.ReadAt(data, 0) // the checksum detects a short read
	c, err := backup.ParseChanges(data[:n])
	if err != nil {
		return nil
	}
	return c
}

// covering returns the changes that have the index after a position, or nil.
func (s *spool) covering(group uint16, at journal.Position) *backup.Changes {
	return s.furthest(func(f spooled) bool { return f.group == group && f.after <= at.Index && at.Index < f.last })
}

// next returns the changes that continue a position, or nil.
func (s *spool) next(group uint16, at journal.Position) *backup.Changes {
	c := s.covering(group, at)
	if c == nil || !c.Continues(at) {
		return nil
	}
	return c
}

// Spool copies the changes of a shard that the target lacks from the log to the spool. A snapshot
// calls it before it replaces the log. at is the index of the shard, and locked is true if the
// caller holds the executor's lock.
func (u *Uploader) Spool(at int, locked bool) {
	u.makeRoom() // even while a round hangs
	logs := u.Host.Logs()
	if at >= len(logs) || refused(u.figures.lastError()) {
		return
	}
	log := logs[at]
	if !locked && log.Leads() && u.uploadsInstead(log) {
		return
	}
	_, head, _ := u.shard(log.Group())
	from := head.At
	if c := u.spool.furthest(func(f spooled) bool { return f.group == log.Group() && f.last > from.Index }); c != nil {
		from = c.Last
	}
	err := u.spoolFrom(log, from)
	if errors.Is(err, journal.ErrGone) || errors.Is(err, journal.ErrDiverged) {
		if from, err = log.Start(); err == nil { // the target may have more than this node knows
			err = u.spoolFrom(log, from)
		}
	}
	if failed := err != nil && !passing(err); u.figures.spoolFails.Swap(failed) != failed && failed {
		u.Logger.Warn("cannot keep changes on disk until they are uploaded, so the backup may get a gap", "err", err)
	}
}

// uploadsInstead starts a round for a busy shard, and reports whether it has uploaded the shard's
// changes in time. The changes then need not be written to the spool too.
func (u *Uploader) uploadsInstead(log Log) bool {
	if sh, _, _ := u.shard(log.Group()); !sh.busy.Swap(false) {
		return false
	}
	upTo, err := log.Committed()
	u.wake()
	for began := time.Now(); err == nil && time.Since(began) < uploadWithin && pause(u.ctx, uploadWithin/50); {
		if _, head, _ := u.shard(log.Group()); head.At.Index >= upTo {
			return true
		}
	}
	return false
}

func (u *Uploader) spoolFrom(log Log, from journal.Position) error {
	upTo, err := log.Committed()
	for err == nil && from.Index < upTo {
		err = u.pack(log, from, upTo, func(c *backup.Changes) error {
			if (u.spool.bytes.Load()+int64(len(c.Data)))*spoolShare > u.Host.FreeBytes() {
				return errNoRoom
			}
			from = c.Last
			return u.spool.add(log.Group(), c)
		})
	}
	return err
}

// makeRoom deletes the spool if the data needs its disk space.
func (u *Uploader) makeRoom() {
	if bytes := u.spool.bytes.Load(); bytes > 0 && bytes > u.Host.FreeBytes() {
		u.spool.drop(func(spooled) bool { return true })
		u.Logger.Warn("the disk is nearly full: changes that waited for the backup were deleted", "bytes", bytes)
	}
}
