package coldread

import (
	"context"
	"errors"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// imageSource is the Source of an image that a command has made. The image is read under the lock
// like its stream, until the command hands it over to a long reply or a goroutine.
type imageSource struct {
	job   *Job
	image *stream.Stream
}

func (j *Job) sourceFor(image *stream.Stream) stream.Source {
	j.reader.options.Waiting.ForImage(image)
	j.imaged = true
	return &imageSource{j, image}
}

// Directory implements stream.Source.
func (s *imageSource) Directory(name stream.BundleName) *stream.Directory {
	return s.job.reader.Directory(name)
}

// Block implements stream.Source.
func (s *imageSource) Block(d *stream.Directory, n int) *stream.Block {
	r := s.job.reader
	if r.turnTo(d, n) {
		r.store.ReadAhead(s.image, entrance(d, n, s.job.Down), s.job.Down)
	}
	return r.block
}

// Excerpt implements stream.ExcerptSource.
func (s *imageSource) Excerpt(d *stream.Directory, n int, id stream.ID) *stream.Block {
	return s.job.reader.Excerpt(d, n, id)
}

// Keep implements stream.Source.
func (s *imageSource) Keep(b *stream.Bundle) { s.job.reader.Keep(b) }

// ForImage implements stream.Source.
func (s *imageSource) ForImage(image *stream.Stream) stream.Source { return s.job.sourceFor(image) }

// SetMode implements machine.Reader.
func (s *imageSource) SetMode(mode machine.ReadMode) machine.ReadMode {
	return s.job.reader.SetMode(mode)
}

// HasImages reports whether the work has made an image of a stream with bundles.
func (j *Job) HasImages() bool { return j.imaged }

// leaveLock gives the images their own Reader, so that they can be read without the lock.
func (j *Job) leaveLock() {
	j.reader, j.Stalls = &Reader{store: j.reader.store, options: j.reader.options, aside: true}, false
}

// Aside runs work on the images of j, and waits for the disk. The caller does not hold the lock.
func (j *Job) Aside(work func()) error {
	j.leaveLock()
	j.Stalls = true
	return j.reader.Try(j, nil, work)
}

// End ends the Job. The caller holds the lock. gaps are the gaps of the Job's reply; each gap that
// may need the disk is wrapped in a *Rest.
func (j *Job) End(gaps []resp.Gap) {
	j.Forget()
	if !j.imaged || len(gaps) == 0 {
		return
	}
	j.leaveLock()
	for i := range gaps {
		if _, text := gaps[i].Rest.(*resp.Bytes); !text {
			gaps[i].Rest = &Rest{gaps[i].Rest, j}
		}
	}
}

// Rest is the rest of a long reply that may need the disk.
type Rest struct {
	// Inner must be able to go on after one of its reads was aborted.
	Inner resp.Rest
	job   *Job
}

// TryAppend is Append that never waits. With ErrNotLoaded it may have written something, and the
// caller calls Load before it goes on. After a *Failure the reply cannot be completed.
func (r *Rest) TryAppend(w *resp.Writer, limit int) (more bool, err error) {
	j, start := r.job, w.Len()
	err = j.reader.Try(j, nil, func() { more = r.Inner.Append(w, limit) })
	if err == nil && w.Len() > start {
		j.Forget()
	} else if err == ErrNotLoaded && w.Len() > start {
		j.keepMissing()
	}
	return more || err != nil, err
}

// keepMissing drops the loaded blocks, because the reply is past them.
func (j *Job) keepMissing() {
	j.excerpts = nil
	for part, h := range j.parts {
		if h.block != nil || h.directory != nil && part.Name != j.missing[0].Name {
			delete(j.parts, part)
		}
	}
}

// Load waits for the parts that TryAppend has missed.
func (r *Rest) Load(ctx context.Context) { r.job.Load(ctx) }

// Append implements resp.Rest for callers that may wait. It panics if a block is damaged, see
// bundles.Catch.
func (r *Rest) Append(w *resp.Writer, limit int) (more bool) {
	more, err := r.TryAppend(w, limit)
	if err == ErrNotLoaded {
		r.Load(context.Background())
	} else if f, failed := err.(*Failure); failed {
		damage := &bundles.DamageError{Part: f.Part, File: r.job.reader.store.Path(f.Name), Err: f.Err}
		errors.As(f.Err, &damage)
		panic(damage)
	}
	return more
}
