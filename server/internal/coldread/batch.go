package coldread

import (
	"context"
	"slices"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/stream"
)

// Aborted work lists the entries that it would have read next, and the Job loads their blocks
// together. If the blocks do not fit well into the cache, only excerpts of them are kept.

const (
	// maxExcerptBytes is the size of an excerpt for one entry if the cache has room.
	maxExcerptBytes = 16 << 10
	// denseEntries is the average number of wanted entries per block at or above which whole blocks
	// are kept.
	denseEntries = 8
)

// cut has the arguments of stream.Block.Excerpt for a missing block.
type cut struct {
	ids       []stream.ID
	maxBytes  int
	sizeBytes int64 // the excerpt's share of Job.sizeBytes
}

// Missed implements stream.BatchSource.
func (r *Reader) Missed() bool { return r.tries && len(r.job.missing) > 0 }

// WantDirectory implements stream.BatchSource.
func (r *Reader) WantDirectory(name stream.BundleName) *stream.Directory {
	j, part := r.job, bundles.Part{Name: name, Block: bundles.Head}
	if h, known := j.parts[part]; known {
		return h.directory
	}
	d := r.store.CachedDirectory(name)
	if d != nil {
		j.retain(part, loadedPart{directory: d})
	} else if r.store.Damage(part) == nil {
		j.note(part, nil)
	}
	return d
}

// Want implements stream.BatchSource.
func (r *Reader) Want(blocks []stream.WantedBlock, positions int) {
	j, maxBytes := r.job, r.excerptBytes(blocks, positions)
	room := j.maxRetainedBytes() / 4 * 3 // a full Job would stall
	for _, b := range blocks {
		part := bundles.Part{Name: b.Directory.Name(), Block: b.N}
		if h := j.parts[part]; j.sizeBytes > room || h != (loadedPart{}) || r.store.Damage(part) != nil {
			continue
		}
		if x := r.cachedExcerpt(part); x != nil && positions > 0 && !slices.ContainsFunc(b.IDs, x.Lacks) {
			j.retainExcerpt(part, x)
			continue
		}
		j.note(part, b.Directory)
		// A Job makes an excerpt of a block only once, so each attempt gets further.
		if _, twice := j.cuts[part]; maxBytes > 0 && !twice && j.excerpts[part] == nil {
			j.noteCut(part, b, maxBytes)
		}
	}
}

// excerptBytes returns the size of an excerpt for one wanted entry, 0 for whole blocks.
func (r *Reader) excerptBytes(blocks []stream.WantedBlock, positions int) int {
	entries, size := 0, int64(0)
	for _, b := range blocks {
		entries, size = entries+len(b.IDs), size+int64(b.Directory.BlockBytes(b.N))
	}
	if positions == 0 || entries >= denseEntries*len(blocks) {
		return 0
	}
	n := int64(max(positions, len(blocks)))
	if !r.store.Crowded(size / int64(len(blocks)) * n) {
		return 0
	}
	return int(min(r.store.CacheBytes()/2/n+1, maxExcerptBytes, size/int64(len(blocks))/4))
}

// Excerpt implements stream.ExcerptSource.
func (r *Reader) Excerpt(d *stream.Directory, n int, id stream.ID) *stream.Block {
	part := bundles.Part{Name: d.Name(), Block: n}
	if r.block != nil && r.blockOf == part {
		return nil
	}
	x := r.cachedExcerpt(part)
	if x == nil || x.Lacks(id) {
		return nil
	}
	if r.retains() || r.predicts() {
		r.job.retainExcerpt(part, x)
	}
	return x
}

func (r *Reader) cachedExcerpt(part bundles.Part) *stream.Block {
	if r.job != nil {
		if x := r.job.excerpts[part]; x != nil {
			return x
		}
	}
	return r.store.CachedExcerpt(part)
}

func (j *Job) retainExcerpt(part bundles.Part, x *stream.Block) {
	if j.excerpts == nil {
		j.excerpts = map[bundles.Part]*stream.Block{}
	}
	if j.excerpts[part] == nil {
		j.sizeBytes += x.SizeBytes()
	}
	j.excerpts[part] = x
}

// noteCut makes the next Load keep only an excerpt of a missing block.
func (j *Job) noteCut(part bundles.Part, b stream.WantedBlock, maxBytes int) {
	if j.cuts == nil {
		j.cuts = map[bundles.Part]cut{}
	}
	whole := b.Directory.BlockBytes(b.N)
	size := min(len(b.IDs)*maxBytes+whole/16, whole)
	j.cuts[part] = cut{b.IDs, maxBytes, int64(size)}
	j.sizeBytes -= int64(whole - size)
}

// loadExcerpts loads the blocks of j.cuts. Blocks that cannot be read stay missing.
func (j *Job) loadExcerpts(ctx context.Context) {
	parts := slices.DeleteFunc(slices.Clone(j.missing), func(p bundles.Part) bool { return j.cuts[p].maxBytes == 0 })
	j.reader.store.LoadExcerpts(ctx, parts, func(part bundles.Part, whole *stream.Block) *stream.Block {
		c := j.cuts[part]
		x := whole.Excerpt(c.ids, c.maxBytes)
		delete(j.parts, part)
		j.sizeBytes -= c.sizeBytes
		if !j.Full() { // large entries make larger excerpts than expected
			j.retainExcerpt(part, x)
		}
		return x
	})
	j.missing = slices.DeleteFunc(j.missing, func(p bundles.Part) bool {
		_, noted := j.parts[p]
		return !noted
	})
	j.cuts = nil
}
