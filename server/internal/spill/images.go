package spill

import (
	"slices"
	"sync"
	"weak"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/stream"
)

// images tracks the images of streams that may still be read. Images are never closed, so only the
// garbage collector can tell when one is no longer used.
type images struct {
	mu      sync.Mutex // guards the fields below
	list    []weak.Pointer[stream.Stream]
	pruneAt int // length of list at which collected images are removed
}

// Track keeps the files of an image for as long as it is reachable. Any goroutine may call it.
func (s *Spiller) Track(image *stream.Stream) {
	all := &s.images
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.list) >= all.pruneAt {
		all.list = slices.DeleteFunc(all.list, func(p weak.Pointer[stream.Stream]) bool { return p.Value() == nil })
		all.pruneAt = 2*len(all.list) + 64
	}
	all.list = append(all.list, weak.Make(image))
}

// Source returns a Source that blocks on the disk, and tracks its images.
func (s *Spiller) Source() stream.Source { return &tracking{s.store.Source(), s} }

type tracking struct {
	stream.Source
	spiller *Spiller
}

func (t *tracking) ForImage(image *stream.Stream) stream.Source {
	t.spiller.Track(image)
	return t
}

// reachable returns the images that have not been collected.
func (all *images) reachable() (list []*stream.Stream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, p := range all.list {
		if image := p.Value(); image != nil {
			list = append(list, image)
		}
	}
	return list
}

// among returns the subset of names that reachable images refer to.
func (all *images) among(names nameSet) nameSet {
	found := nameSet{}
	for _, image := range all.reachable() {
		for b := range image.AllBundles() {
			if names[b.Name] {
				found[b.Name] = true
			}
		}
	}
	return found
}

type nameSet map[bundles.Name]bool
