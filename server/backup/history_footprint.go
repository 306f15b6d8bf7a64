package backup

import (
	"context"
	"fmt"
	"io/fs"
	"sync"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
)

// Footprint is the total size of the objects that the newest moment of a line needs: its base with
// the bundles, and the later changes and splits. Comparing it with a listing shows whether one of
// them was truncated.
type Footprint struct {
	Bytes     int64  `json:"bytes"`      // as stored; 0: not measured yet
	FromIndex uint64 `json:"from_index"` // the lowest index in the names of these objects
}

// add counts a new object. After an object of unknown size, the footprint has to be measured again.
func (f *Footprint) add(storedBytes int64, known bool) {
	if f.Bytes > 0 && known {
		f.Bytes += storedBytes
	} else {
		f.Bytes = 0
	}
}

// Measurable reports whether the newest moment of the line begins with a base of its own.
func (h *Head) Measurable() bool { return h.Based && h.BaseMS > 0 && h.At.Index >= h.BaseIndex }

// Inventory measures footprints. It lists the bundles at most once, so it is valid only for the
// heads that were read before its first use.
type Inventory struct {
	store   objects.Store
	cache   *BundleCache
	bundles map[string]int64 // sizes; nil: not listed yet
}

// BundleCache remembers which bundles each base needs, so that checks need not read them again. Its
// zero value is ready.
type BundleCache struct {
	mu     sync.Mutex // guards shards
	shards map[uint16]baseBundles
}

type baseBundles struct {
	base    string
	objects []string
}

func (c *BundleCache) of(ctx context.Context, b *Base) ([]string, error) {
	c.mu.Lock()
	last := c.shards[b.Group]
	c.mu.Unlock()
	if last.base == b.Name {
		return last.objects, nil
	}
	names, err := b.BundleObjects(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shards == nil {
		c.shards = map[uint16]baseBundles{}
	}
	c.shards[b.Group] = baseBundles{b.Name, names}
	return names, nil
}

// NewInventory returns an Inventory for one goroutine.
func NewInventory(s objects.Store, cache *BundleCache) *Inventory {
	return &Inventory{store: s, cache: cache}
}

// Measure returns the footprint that a Measurable head has in the target. The error is an
// *ObjectError if an object is missing, or if the footprint has shrunk.
func (v *Inventory) Measure(ctx context.Context, head Head) (Footprint, error) {
	base, f, err := v.measureLine(ctx, head)
	if err != nil {
		return head.Footprint, err
	}
	bundleBytes, err := v.measureBundles(ctx, base)
	f.Bytes += bundleBytes
	if err == nil && f.Bytes < head.Footprint.Bytes {
		err = &ObjectError{head.folder(), fmt.Errorf("its snapshot, bundles and changes lack %d bytes",
			head.Footprint.Bytes-f.Bytes)}
	}
	if err != nil {
		return head.Footprint, err
	}
	return f, nil
}

func (v *Inventory) measureLine(ctx context.Context, head Head) (*Base, Footprint, error) {
	h, f := &History{store: v.store}, Footprint{FromIndex: head.BaseIndex}
	sh, sizes := &shardHistory{Line: head.Line, head: head}, map[string]int64{}
	for info, err := range v.store.ListAfter(ctx, head.folder(), head.beforeIndex(head.Footprint.FromIndex)) {
		if err != nil {
			return nil, f, err
		}
		switch kind, _, n := parseName(info.Name); kind {
		case changesKind, gapKind, idleKind:
			sh.stretches = append(sh.stretches, newStretch(info, kind, n))
		case stateKind:
			sizes[info.Name] = info.Bytes
		case splitKind:
			if head.BaseIndex < n[0] && n[0] <= head.At.Index {
				f.Bytes += info.Bytes
			}
		}
	}
	h.chain(sh)
	for _, s := range sh.stretches {
		if s.to.index <= head.BaseIndex {
			continue
		}
		if s.fault != nil {
			return nil, f, s.fault
		}
		f.Bytes, f.FromIndex = f.Bytes+s.bytes, min(f.FromIndex, s.from.index)
	}
	base := &Base{Name: head.baseName(head.BaseIndex, head.BaseMS, stateKind), store: v.store}
	size, listed := sizes[base.Name]
	if !listed {
		return nil, f, &ObjectError{base.Name, fs.ErrNotExist}
	}
	f.Bytes += size
	return base, f, readRecord(ctx, v.store, head.baseName(head.BaseIndex, head.BaseMS, baseKind), base)
}

func (v *Inventory) measureBundles(ctx context.Context, base *Base) (sum int64, err error) {
	names, err := v.cache.of(ctx, base)
	if err != nil || len(names) == 0 {
		return 0, err
	}
	if v.bundles == nil {
		sizes := map[string]int64{}
		for info, err := range v.store.List(ctx, bundles.Folder+"/") {
			if err != nil {
				return 0, err
			}
			sizes[info.Name] = info.Bytes
		}
		v.bundles = sizes
	}
	for _, name := range names {
		size, listed := v.bundles[name]
		if !listed {
			return 0, &ObjectError{name, fs.ErrNotExist}
		}
		sum += size
	}
	return sum, nil
}
