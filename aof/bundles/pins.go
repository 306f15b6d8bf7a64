package bundles

import (
	"context"
	"slices"

	"github.com/streamd/streamd/stream"
)

const (
	// fewPins is how many parts a Pins searches without a map.
	fewPins = 8
	// guessedBytes is the assumed size of a missing part that no cached directory describes.
	guessedBytes = 8 << 10
)

// Pins keeps parts in the cache, and notes those that must be loaded first. One goroutine uses it
// at a time.
type Pins struct {
	store *Store
	parts []pinned
	index map[Part]int // index into parts; nil up to fewPins parts
	bytes int64
}

type pinned struct {
	Part
	item  *item // nil while the part is missing
	bytes int64
}

// NewPins returns a Pins without parts.
func (s *Store) NewPins() *Pins { return &Pins{store: s} }

// Directory pins and returns a directory that is in memory. Otherwise it notes it and returns nil.
func (p *Pins) Directory(name Name) *stream.Directory {
	if it := p.add(Part{name, Head}); it != nil {
		return it.directory
	}
	return nil
}

// Block pins and returns a block that is in memory. Otherwise it notes it and returns nil.
func (p *Pins) Block(name Name, n int) *stream.Block {
	if it := p.add(Part{name, n}); it != nil {
		return it.block
	}
	return nil
}

func (p *Pins) add(part Part) *item {
	at := p.entryFor(part)
	if at.item != nil {
		return at.item
	}
	s := p.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if it := s.pinCached(part); it != nil {
		p.set(at, it, it.bytes)
	} else if d := s.cachedHead(part.Name).directory; d != nil {
		p.set(at, nil, int64(d.BlockBytes(part.Block)))
	} else {
		p.set(at, nil, guessedBytes)
	}
	return at.item
}

func (p *Pins) set(at *pinned, it *item, size int64) {
	p.bytes += size - at.bytes
	at.item, at.bytes = it, size
}

// entryFor returns the element of p.parts for a part. It adds the part if necessary.
func (p *Pins) entryFor(part Part) *pinned {
	if i, ok := p.index[part]; ok {
		return &p.parts[i]
	}
	for i := 0; p.index == nil && i < len(p.parts); i++ {
		if at := &p.parts[i]; at.Block == part.Block && at.Name == part.Name {
			return at
		}
	}
	p.parts = append(p.parts, pinned{Part: part})
	if len(p.parts) > fewPins {
		if p.index == nil {
			p.index = map[Part]int{}
		}
		for i := len(p.index); i < len(p.parts); i++ {
			p.index[p.parts[i].Part] = i
		}
	}
	return &p.parts[len(p.parts)-1]
}

// Missing returns the parts that were noted and are not loaded.
func (p *Pins) Missing() (missing []Part) {
	for i := range p.parts {
		if p.parts[i].item == nil {
			missing = append(missing, p.parts[i].Part)
		}
	}
	return missing
}

// Bytes returns the memory of the pinned parts, plus an estimate for the missing ones.
func (p *Pins) Bytes() int64 { return p.bytes }

// Load blocks until the missing parts are pinned. If some cannot be read, it pins the others, and
// returns the error of the one that was noted first.
func (p *Pins) Load(ctx context.Context) error {
	s := p.store
	missing := p.Missing()
	items, err := s.load(ctx, missing)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, it := range slices.DeleteFunc(items, func(it *item) bool { return it == nil }) {
		p.set(p.entryFor(it.Part), it, it.bytes)
	}
	return err
}

// Release unpins and forgets all parts. The Pins can then be used again.
func (p *Pins) Release() {
	if len(p.parts) == 0 {
		return
	}
	s := p.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range slices.Backward(p.parts) { // so that a directory outlasts its blocks
		if it := p.parts[i].item; it != nil {
			s.unpin(it)
		}
	}
	clear(p.parts)
	if p.index != nil {
		p.parts = nil
	}
	p.parts, p.index, p.bytes = p.parts[:0], nil, 0
}
