package aof

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/streamd/streamd/internal/journal"
)

// spare is the segment to come. It is prepared in the background as soon as the one before it is taken, header written and
// synced, so that beginning a segment is one rename. Guarded by Log.mu.
type spare struct {
	state   spareState
	file    File
	name    string
	seed    uint32
	size    int64
	cold    bool
	serial  int       // makes temporary names unique
	err     error     // why the last attempt failed; nil in the other states
	retryAt time.Time // not before
	// recycled are the names of former segments, kept under temporary names to be filled with zeros and used again:
	// overwriting blocks that a file already has makes its syncs twice as fast.
	recycled []recycledFile

	noZeros bool       // zeros did not pay for the last full segment
	use     segmentUse // counts the syncs of the segment that is written to
	began   time.Time  // of that segment; zero for the first one after a start

	stale   uint64      // first frame of the former segment that is being filled; 0: the file is new
	awaited atomic.Bool // a purge waits, so the filling does not rest; read without Log.mu
}

type recycledFile struct {
	name  string
	size  int64
	first uint64
}

type spareState uint8

const (
	spareNone spareState = iota
	sparePreparing
	spareReady
	spareFailed
)

const (
	maxRecycled     = 2
	spareRetryAfter = time.Second
	// While a segment is filled with zeros the disk is left to others for restFactor times as long as each part took, up to maxRest.
	restFactor = 7
	maxRest    = 100 * time.Millisecond
)

func (s *spare) close() {
	if s.file != nil {
		_ = s.file.Close() // removed at the next start
		s.file = nil
	}
	s.state = spareNone
}

// rotate begins the next segment if the last one holds a frame of ops (a segment is named after its first, and two of one
// name would go together) and a spare is ready; otherwise the last one just goes on beyond its size, since whoever appends
// must not wait for a disk to be filled with zeros. Called with mu held.
func (l *Log) rotate() error {
	first := l.written.Load() + 1
	if l.spare.state != spareReady || l.last().first == first || len(l.owed.frames) > 0 {
		return nil
	}
	next := &segment{
		name: segmentName(first), first: first, file: l.spare.file, seed: l.spare.seed,
		chain: l.chain, tail: segmentHeaderSize, size: l.spare.size, cold: l.spare.cold,
	}
	if err := l.fs.Rename(l.path(l.spare.name), l.path(next.name)); isTemporary(err) {
		return nil // there is no room for the name; the next frame tries again
	} else if err != nil {
		return l.fail(fmt.Errorf("begin segment %s: %w", next.name, err))
	}
	l.spare.state, l.spare.file = spareNone, nil
	l.follow(next)
	l.prepareSpare()
	return nil
}

// follow has next, whose file has its name, be the segment that is written to. Called with mu held.
func (l *Log) follow(next *segment) {
	l.noteReplaced()
	l.spare.noteFull(l.last().tail, l.opts.Now(), l.shared)
	l.unsynced = append(l.unsynced, l.last())
	l.segments = append(l.segments, next)
	l.dirDirty = true
	l.size.Add(segmentHeaderSize)
}

// fills reports whether new segments are to be filled with zeros. Called with mu held.
func (l *Log) fills() bool { return l.prefill.Load() && !l.spare.noZeros }

// prepareSpare starts preparing a spare unless there is one. Called with mu held.
func (l *Log) prepareSpare() {
	if l.closed || l.spare.state == sparePreparing || l.spare.state == spareReady {
		return
	}
	if l.keepReserve(); l.reserve.spent != nil { // a spare would take the room that was freed
		l.spare.state, l.spare.err = spareFailed, syscall.ENOSPC
		return
	}
	l.spare.state, l.spare.stale = sparePreparing, 0
	l.spare.awaited.Store(false)
	l.spare.serial++
	job := spareJob{
		log: l, name: fmt.Sprintf("spare-%d%s", l.spare.serial, tempSuffix),
		size: min(l.last().size*4, l.opts.SegmentBytes), least: l.last().size, fill: l.fills(),
	}
	if n := len(l.spare.recycled); n > 0 {
		r := l.spare.recycled[n-1]
		l.spare.recycled = l.spare.recycled[:n-1]
		job.name, job.size, job.reuse, l.spare.stale = r.name, r.size, true, r.first
	}
	l.spawned.Add(1)
	if l.opts.Spawn != nil {
		// Run at once, but not under the lock that it takes.
		l.mu.Unlock()
		defer l.mu.Lock()
		l.opts.Spawn(job.run)
		return
	}
	go job.run()
}

// spareJob prepares one spare, without any lock.
type spareJob struct {
	log   *Log
	name  string
	size  int64
	least int64 // will do if there is no room for size
	fill  bool
	reuse bool
}

func (j *spareJob) run() {
	l := j.log
	defer l.spawned.Done()
	if !j.reuse {
		j.size = min(j.size, l.segmentLimit())
	}
	file, seed, cold, err := j.prepare()
	if errors.Is(err, syscall.ENOSPC) && j.least < j.size && !j.reuse {
		j.drop(file)
		j.size = j.least
		file, seed, cold, err = j.prepare()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && l.closed {
		err = ErrClosed
	}
	if err == nil {
		l.spare.state, l.spare.err = spareReady, nil
		l.spare.file, l.spare.name, l.spare.seed, l.spare.size, l.spare.cold = file, j.name, seed, j.size, cold
		l.noteTrouble()
		return
	}
	j.drop(file)
	if l.closed {
		l.spare.state = spareNone
		return
	}
	l.spare.state, l.spare.err = spareFailed, err
	l.spare.retryAt = l.opts.Now().Add(spareRetryAfter)
	l.trouble.Store(true)
	l.opts.Logger.Warn("next log segment could not be prepared", "err", err)
}

// drop removes an unfinished file.
func (j *spareJob) drop(file File) {
	if file != nil {
		_ = file.Close()
	}
	_ = j.log.fs.Remove(j.log.path(j.name)) // gives the space back; if it stays, the next start removes it
}

func (j *spareJob) prepare() (f File, seed uint32, cold bool, err error) {
	l := j.log
	pace := func(took time.Duration) bool {
		if !l.spare.awaited.Load() {
			time.Sleep(min(restFactor*took, maxRest))
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.closed
	}
	if j.reuse {
		f, err = l.fs.Open(l.path(j.name), true)
	} else {
		f, err = l.fs.Create(l.path(j.name))
	}
	if err != nil {
		return nil, 0, false, err
	}
	seed, cold, err = formatSegment(f, j.size, j.fill || j.reuse, pace)
	return f, seed, cold, err
}

// formatSegment makes a file an empty segment, durably but for its name. A file that was a segment before must be filled. Nobody reads
// what that writes, so it goes past the kernel's cache where that is possible: then the segment is cold.
func formatSegment(f File, size int64, fill bool, pace pacer) (seed uint32, cold bool, err error) {
	old, err := f.Size()
	if err != nil {
		return 0, false, err
	}
	if err := f.Allocate(max(size, old)); err != nil {
		return 0, false, fmt.Errorf("allocate %d bytes: %w", size, err)
	}
	if fill {
		done, err := zeroCold(f, max(size, old), pace)
		if err == nil {
			err = zeroFill(f, done, max(size, old), pace)
		}
		if err != nil {
			return 0, false, err
		}
		cold = done > 0
	}
	salt := newSalt()
	var header [segmentHeaderSize]byte
	putSegmentHeader(header[:], salt, size)
	if _, err := f.WriteAt(header[:], 0); err != nil {
		return 0, false, err
	}
	return saltSeed(salt), cold, f.Sync()
}

// Ready reports why a write should be refused before it is carried out, or nil. Unlike a failure of Append, journal.ErrNoSpace passes
// by itself once the disk has room again. It costs next to nothing while all is well.
func (l *Log) Ready() error {
	if !l.trouble.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if l.reserve.spent != nil && !l.opts.Now().Before(l.reserve.retryAt) {
		l.keepReserve()
	}
	if l.reserve.spent != nil {
		return l.reserve.spent
	}
	if l.spare.state == spareFailed && !l.opts.Now().Before(l.spare.retryAt) {
		l.prepareSpare()
	}
	if len(l.owed.frames) > 0 {
		return l.owed.why
	}
	// The last eighth of the segment is kept for rounds that were let in before.
	if s := l.last(); l.spare.err != nil && s.tail > s.size-s.size/8 {
		return fmt.Errorf("%w: %w", journal.ErrNoSpace, l.spare.err)
	}
	return nil
}

// Troubled tells whether Fits may return an error. It costs next to nothing.
func (l *Log) Troubled() bool { return l.trouble.Load() }

// Fits is Ready for a frame of so many bytes.
func (l *Log) Fits(size int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.owed.frames) > 0 {
		return l.owed.why
	}
	if s := l.last(); l.spare.err != nil && s.tail+int64(size) > s.size {
		return fmt.Errorf("%w: %w", journal.ErrNoSpace, l.spare.err)
	}
	return nil
}

// recycle disposes of files that no longer are part of the log.
func (l *Log) recycle(dropped []*segment) error {
	var errs error
	for _, s := range dropped {
		if err := l.recycleOne(s); err != nil {
			errs = errors.Join(errs, fmt.Errorf("drop %s: %w", s.name, err))
		}
	}
	return errs
}

// recycleOne keeps the file if it is of use. Until the rename is durable a crash can bring the old name back, by then with
// zeros and another salt inside. That is safe because only segments wholly covered by a durable snapshot come here, and
// recovery tells those by the names alone and never reads them.
func (l *Log) recycleOne(s *segment) error {
	ample := l.segmentLimit() == l.opts.SegmentBytes
	l.mu.Lock()
	keep := ample && l.fills() && s.size == l.opts.SegmentBytes && len(l.spare.recycled) < maxRecycled
	l.spare.serial++
	name := fmt.Sprintf("spare-%d%s", l.spare.serial, tempSuffix)
	l.mu.Unlock()
	if !keep {
		return Discard(l.fs, l.path(s.name))
	}
	if err := l.fs.Rename(l.path(s.name), l.path(name)); err != nil {
		return err
	}
	l.mu.Lock()
	l.spare.recycled = append(l.spare.recycled, recycledFile{name, s.size, s.first})
	l.mu.Unlock()
	return nil
}
