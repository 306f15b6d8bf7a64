package coldread

import (
	"slices"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// maxReached bounds the streams that are read ahead after one attempt.
const maxReached = 64

// readPosition is the furthest block that an attempt has read in a stream.
type readPosition struct {
	key  machine.KeyRef
	part bundles.Part
	id   stream.ID // see entrance
	down bool
}

// entrance returns the id at which a walk enters a block.
func entrance(d *stream.Directory, n int, down bool) stream.ID {
	first, last := d.Range(n)
	if down {
		return last
	}
	return first
}

func (r *Reader) noteReached(d *stream.Directory, n int) {
	x := readPosition{r.machine.LastKey(), r.blockOf, entrance(d, n, r.job.Down), r.job.Down}
	switch last := slices.IndexFunc(r.reached, func(y readPosition) bool { return y.key == x.key }); {
	case last >= 0:
		if r.reached[last].id.Less(x.id) != x.down {
			r.reached[last] = x
		}
	case len(r.reached) < maxReached && x.part != r.aheadOf:
		r.reached = append(r.reached, x)
	}
}

// ReadAhead makes the store prefetch the blocks after those that Try and Run have read. It is
// called when the work is done or undone, and before Job.Load.
func (r *Reader) ReadAhead() {
	for i := range r.reached {
		x := &r.reached[i]
		if o := x.key.Stream(); o != nil {
			r.store.ReadAhead(o.Stream, x.id, x.down)
			if x.key == r.long.key {
				r.long.job.noteBundles(o.Stream, x, r.long.sizeBytes)
			}
		}
		r.aheadOf, *x = x.part, readPosition{}
	}
	r.reached, r.long = r.reached[:0], longRead{}
}

// longReadBytes is how much an attempt must read in order before whole bundles are loaded for it.
const longReadBytes = 256 << 10

// longRead describes an attempt that has read at least longReadBytes in order and then missed a
// part. Its Job loads as much again as the attempt has read, so that all attempts together take
// about twice the time of the last one.
type longRead struct {
	job       *Job
	key       machine.KeyRef
	sizeBytes int64
}

// follows reports whether a block may be the neighbour of the one that was read last.
func (r *Reader) follows(part bundles.Part, d *stream.Directory) bool {
	if part.Name == r.blockOf.Name {
		return part.Block == r.blockOf.Block+1 || part.Block == r.blockOf.Block-1
	}
	return part.Block == 0 || part.Block == d.Len()-1
}

// noteBundles adds the bundles of s that lie beyond the block `from` to the next Load, up to
// sizeBytes.
func (j *Job) noteBundles(s *stream.Stream, from *readPosition, sizeBytes int64) {
	beyond := s.Bundles(from.id)
	if from.down {
		beyond = s.BundlesDown(from.id)
	}
	sizeBytes = min(sizeBytes, j.maxRetainedBytes()-j.sizeBytes)
	for b := range beyond {
		if b.Name == from.part.Name {
			continue
		}
		head := bundles.Part{Name: b.Name, Block: bundles.Head}
		sizeBytes -= b.StoredBytes
		if sizeBytes < 0 || j.reader.store.Damage(head) != nil {
			return
		}
		j.note(head, nil)
		j.whole = append(j.whole, b.Name)
	}
}
