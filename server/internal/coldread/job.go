package coldread

import (
	"context"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/stream"
)

const (
	// minRetainedBytes is how much a Job may retain even if the cache is smaller.
	minRetainedBytes = 64 << 20
	// longestRun bounds the blocks that are loaded for one miss.
	longestRun = 1024
)

// Job contains the parts of bundles that were loaded for one command, piece, frame or timed op. It
// need not be released. One goroutine uses it at a time.
type Job struct {
	// Down says that the work reads towards older entries.
	Down bool
	// Stalls says that the work cannot be retried later: attempts block on the disk, and fail only
	// on damage.
	Stalls bool

	reader    *Reader
	parts     map[bundles.Part]loadedPart
	missing   []bundles.Part // parts that were missed since the last Load
	excerpts  map[bundles.Part]*stream.Block
	cuts      map[bundles.Part]cut // missing blocks of which an excerpt is enough
	whole     []bundles.Name       // bundles of which the next Load gets all blocks
	sizeBytes int64                // size of the retained parts and the missing blocks
	run       int                  // blocks noted for the last miss
	loads     int                  // calls of Load
	imaged    bool                 // an image reads through the Job
}

// loadedPart is a block or directory, or the reason why it could not be loaded. It is empty while
// the part is missing.
type loadedPart struct {
	directory *stream.Directory
	block     *stream.Block
	err       error
}

// NewJob returns an empty Job.
func (r *Reader) NewJob() *Job { return &Job{reader: r} }

// SizeBytes returns the size of the retained parts and the missing blocks.
func (j *Job) SizeBytes() int64 { return j.sizeBytes }

// Full reports whether the Job retains as much as it may. Its attempts then stall.
func (j *Job) Full() bool {
	return j.sizeBytes > minRetainedBytes && j.sizeBytes > j.maxRetainedBytes()
}

func (j *Job) maxRetainedBytes() int64 { return max(minRetainedBytes, j.reader.store.CacheBytes()) }

// Forget drops the parts and the failures.
func (j *Job) Forget() {
	j.parts, j.missing, j.whole, j.sizeBytes, j.run = nil, nil, nil, 0, 0
	j.excerpts, j.cuts, j.loads = nil, nil, 0
}

// note adds a part to the next Load. d is nil if the part is a directory.
func (j *Job) note(part bundles.Part, d *stream.Directory) {
	if _, known := j.parts[part]; known {
		return
	}
	if j.parts == nil {
		j.parts = map[bundles.Part]loadedPart{}
	}
	j.parts[part], j.missing = loadedPart{}, append(j.missing, part)
	if d != nil {
		j.sizeBytes += int64(d.BlockBytes(part.Block))
	}
}

// retain keeps a part that was found in the cache.
func (j *Job) retain(part bundles.Part, h loadedPart) {
	if _, noted := j.parts[part]; noted {
		return
	}
	j.parts[part] = h
	if h.block != nil {
		j.sizeBytes += h.block.SizeBytes()
	}
}

// noteFollowing adds the blocks after a missing one to the next Load, if the work reads in order.
// The number doubles with each miss, and covers at least inOrder bytes, the amount that the work
// has read in order so far.
func (j *Job) noteFollowing(part bundles.Part, d *stream.Directory, inOrder int64) {
	step := 1
	if j.Down {
		step = -1
	}
	inside := func(n int) bool { return n >= 0 && n < d.Len() }
	before := bundles.Part{Name: part.Name, Block: part.Block - step}
	if inside(before.Block) && j.parts[before].block == nil {
		j.run = 0
	}
	j.run = min(max(2*j.run, int(inOrder/int64(d.BlockBytes(part.Block))), 1), longestRun)
	for range j.run - 1 {
		part.Block += step
		if !inside(part.Block) || j.reader.store.Damage(part) != nil {
			return
		}
		j.note(part, d)
	}
}

// Load waits for the parts that the last attempt has missed. The caller does not hold the lock. If
// a part cannot be read, the next attempt that needs it ends with a *Failure.
func (j *Job) Load(ctx context.Context) {
	j.loads++
	if j.cuts != nil {
		j.loadExcerpts(ctx)
	}
	j.loadMissing(ctx)
	for _, name := range j.whole {
		d := j.parts[bundles.Part{Name: name, Block: bundles.Head}].directory
		for n := 0; d != nil && n < d.Len(); n++ {
			if part := (bundles.Part{Name: name, Block: n}); j.reader.store.Damage(part) == nil {
				j.note(part, d)
			}
		}
	}
	j.whole = nil
	if len(j.missing) > 0 {
		j.loadMissing(ctx)
	}
}

func (j *Job) loadMissing(ctx context.Context) {
	store := j.reader.store
	pins := store.NewPins()
	defer pins.Release()
	pin := func(part bundles.Part) loadedPart {
		if part.Block == bundles.Head {
			return loadedPart{directory: pins.Directory(part.Name)}
		}
		return loadedPart{block: pins.Block(part.Name, part.Block)}
	}
	for _, part := range j.missing {
		pin(part)
	}
	err := pins.Load(ctx)
	for _, part := range j.missing {
		h := pin(part)
		if h.directory != nil {
			j.sizeBytes += h.directory.SizeBytes()
		} else if h.block == nil {
			h.err = err
			if damage := store.Damage(part); damage != nil {
				h.err = damage
			}
		}
		j.parts[part] = h
	}
	j.missing = nil
}
