package coldread

import (
	"context"
	"errors"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// ErrNotLoaded ends an attempt that needs Job.Load first.
var ErrNotLoaded = errors.New("a part of a bundle is not in memory")

// Options are what a Reader is made from.
type Options struct {
	Store *bundles.Store
	// Waiting is a Source that blocks on the disk. It serves the images that were made outside of a
	// Job, and is notified of all other images.
	Waiting stream.Source
	// Stalled is called after a read outside of an attempt, with its error. After an error it must
	// not return, because an op may be half done.
	Stalled func(err error)
}

// Reader is the machine.Reader of all shards of an executor, whose lock guards it.
type Reader struct {
	store   *bundles.Store
	options *Options
	aside   bool // the Reader serves the images of one Job, without the lock

	scope
	// The parts that were read last in this scope. Most ops ask for them again and again.
	directory *stream.Directory
	block     *stream.Block
	blockOf   bundles.Part

	pinned pinnedParts

	reached []readPosition // see ReadAhead
	aheadOf bundles.Part
	long    longRead
}

// scope is the work under way.
type scope struct {
	job     *Job // nil: none
	machine *machine.Machine
	tries   bool // the work is an attempt
	runs    bool // the work was started by Run
	stalls  bool // the attempt waits for the disk
	mode    machine.ReadMode
	inOrder int64 // bytes of the latest run of consecutive blocks
}

// New returns a Reader.
func New(o Options) *Reader { return &Reader{store: o.Store, options: &o} }

func (r *Reader) enter(s scope) (before scope) {
	before, r.scope, r.directory, r.block = r.scope, s, nil, nil
	return before
}

// Try runs work on m as an attempt. It returns nil, ErrNotLoaded or a *Failure. After an error the
// caller must undo the work.
func (r *Reader) Try(j *Job, m *machine.Machine, work func()) (err error) {
	before, done := r.enter(scope{job: j, machine: m, tries: true, stalls: j.Stalls || !r.aside && j.Full() && len(j.missing) == 0}), false
	defer func() {
		r.enter(before)
		if !done {
			err = machine.CauseOfAbort(recover())
		}
	}()
	work()
	done = true
	if len(j.missing) > 0 {
		return ErrNotLoaded
	}
	return nil
}

// Run runs work that cannot be undone, with the parts of j. j and m may both be nil.
func (r *Reader) Run(j *Job, m *machine.Machine, work func()) {
	before := r.enter(scope{job: j, machine: m, runs: true})
	work()
	r.enter(before)
	if !r.runs {
		r.pinned.reset()
	}
}

// SetMode implements machine.Reader.
func (r *Reader) SetMode(mode machine.ReadMode) (before machine.ReadMode) {
	before, r.mode = r.mode, mode
	return before
}

// Directory implements stream.Source.
func (r *Reader) Directory(name stream.BundleName) *stream.Directory {
	if r.directory == nil || r.directory.Name() != name {
		r.directory = r.find(bundles.Part{Name: name, Block: bundles.Head}, nil).directory
	}
	return r.directory
}

// Block implements stream.Source.
func (r *Reader) Block(d *stream.Directory, n int) *stream.Block {
	if r.turnTo(d, n) && r.machine != nil {
		r.noteReached(d, n)
	}
	return r.block
}

// turnTo sets r.block, and reports whether that has changed it.
func (r *Reader) turnTo(d *stream.Directory, n int) bool {
	part := bundles.Part{Name: d.Name(), Block: n}
	if r.block != nil && r.blockOf == part {
		return false
	}
	if r.block == nil || !r.follows(part, d) {
		r.inOrder = 0
	}
	r.block, r.blockOf = r.find(part, d).block, part
	r.inOrder += int64(d.BlockBytes(n))
	return true
}

// Keep implements stream.Source.
func (r *Reader) Keep(b *stream.Bundle) {
	r.store.Keep(b)
	if r.runs {
		r.pinned.made = append(r.pinned.made, b)
	}
}

// ForImage implements stream.Source.
func (r *Reader) ForImage(image *stream.Stream) stream.Source {
	if r.job == nil {
		return r.options.Waiting.ForImage(image)
	}
	return r.job.sourceFor(image)
}

// find returns a part, or panics to abort the work. d is nil if the part is a directory.
func (r *Reader) find(part bundles.Part, d *stream.Directory) (h loadedPart) {
	j := r.job
	if j != nil {
		h = j.parts[part]
	}
	switch {
	case h.directory != nil || h.block != nil:
		return h
	case d == nil:
		h.directory = r.store.CachedDirectory(part.Name)
	default:
		h.block = r.store.CachedBlock(part.Name, part.Block)
	}
	if r.runs && h == (loadedPart{}) {
		h = r.pinned.find(part)
	}
	switch {
	case h.directory != nil || h.block != nil:
		if r.retains() {
			j.retain(part, h)
		} else if r.predicts() {
			r.pinned.seen = append(r.pinned.seen, seenPart{part, h})
		}
		return h
	case r.mode == machine.ReadIfLoaded, r.mode == machine.ReadIfPossible && (!r.tries || r.store.Damage(part) != nil):
		panic(machine.Abort{Cause: ErrNotLoaded})
	case !r.tries:
		h = r.wait(part, d)
		r.options.Stalled(h.err)
		return h
	case h.err != nil:
	case r.stalls:
		if h = r.wait(part, d); h.err == nil {
			return h
		}
	default:
		r.miss(part, d)
	}
	panic(machine.Abort{Cause: r.failure(part, d, h.err)})
}

// retains reports whether the Job keeps references to cached parts, because its next load may evict
// them from the cache.
func (r *Reader) retains() bool { return r.tries && !r.stalls && r.job.parts != nil && !r.job.Full() }

// predicts reports whether the work only checks if an op can run without a savepoint.
func (r *Reader) predicts() bool { return r.runs && r.job != nil && r.mode == machine.ReadIfLoaded }

// miss notes a part for the next load, and aborts the read.
func (r *Reader) miss(part bundles.Part, d *stream.Directory) {
	j := r.job
	if len(j.missing) == 0 || !j.Full() {
		j.note(part, d)
	}
	if r.mode == machine.ReadAlways {
		if d != nil {
			j.noteFollowing(part, d, r.inOrder)
		}
		if r.machine != nil && r.inOrder >= longReadBytes {
			r.long = longRead{j, r.machine.LastKey(), r.inOrder}
		}
	}
	panic(machine.Abort{Cause: ErrNotLoaded})
}

// wait reads a part from the disk.
func (r *Reader) wait(part bundles.Part, d *stream.Directory) loadedPart {
	if !r.aside {
		r.store.CountStall()
	}
	j := Job{reader: r, Down: r.job != nil && r.job.Down}
	j.note(part, d)
	if d != nil && r.job != nil {
		j.noteFollowing(part, d, r.inOrder) // for the cache
	}
	j.Load(context.Background())
	return j.parts[part]
}
