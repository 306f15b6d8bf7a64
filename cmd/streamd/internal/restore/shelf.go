package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// maxPendingBytes bounds the new bundles that wait for the disk during a replay.
const maxPendingBytes = 32 << 20

// spareBundles is about how many unneeded bundles a bundleCache keeps.
const spareBundles = 64

// origin says where a backup has its bundles. A backup in a single file has none.
type origin struct {
	target objects.Store
	files  *bundles.Store // the bundles of a data directory; used instead of target
}

func (o origin) fetch(ctx context.Context, name bundles.Name, to *bundles.Store) error {
	if o.target != nil {
		return backup.FetchBundle(ctx, o.target, name, to)
	}
	return cmp.Or(ctx.Err(), backup.CopyBundle(to, name, o.files))
}

func (o origin) fetchDamaged(ctx context.Context, name bundles.Name, to *bundles.Store) error {
	if o.target != nil {
		return backup.FetchDamaged(ctx, o.target, name, to)
	}
	return to.InstallDamaged(name, o.files)
}

// LostBundle returns the bundle damage that err reports. It returns nil if another user or a later
// release may be able to read the file.
func LostBundle(err error) *bundles.DamageError {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, aof.ErrVersion) || errors.Is(err, stream.ErrNewer) {
		return nil
	}
	damage, _ := errors.AsType[*bundles.DamageError](err)
	return damage
}

// bundleCache is the stream.Source of the states that are being built. It keeps their bundles in a
// local directory.
type bundleCache struct {
	*bundles.Store
	ctx         context.Context
	from        origin
	allowDamage bool
	scratch     string // the directory, if it is temporary

	states  map[*machine.Machine]bool // the states whose bundles must stay
	made    map[bundles.Name]bool     // bundles that a replay has made, so the backup may lack them
	swept   int                       // size of made after the last sweep
	fetched []bundles.Name            // in scratch, the oldest first
	damaged map[bundles.Name]bool     // damaged bundles that were fetched anyway
	spare   int                       // how many more bundles than usual scratch keeps
}

func openShelf(ctx context.Context, dir string, from origin, o bundles.Options) (*bundleCache, error) {
	o.CacheBytes = 32 << 20
	store, err := bundles.Open(aof.OS(), dir, o)
	return &bundleCache{
		Store: store, ctx: ctx, from: from,
		states: map[*machine.Machine]bool{}, made: map[bundles.Name]bool{}, damaged: map[bundles.Name]bool{},
	}, err
}

// openScratch makes a bundleCache in a new directory below parent, or below the system's temporary
// one.
func openScratch(ctx context.Context, parent string, from origin) (*bundleCache, error) {
	dir, err := os.MkdirTemp(parent, "streamd-restore-")
	if err != nil {
		return nil, fmt.Errorf("%w; --scratch names another directory", err)
	}
	s, err := openShelf(ctx, dir, from, bundles.Options{Offline: true})
	s.scratch = dir
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	return s, nil
}

func (s *bundleCache) close() {
	s.Close()
	if s.scratch != "" {
		_ = os.RemoveAll(s.scratch) // leftovers only waste disk space
	}
}

// Directory implements stream.Source.
func (s *bundleCache) Directory(name bundles.Name) *stream.Directory {
	return s.sourceOf(name).Directory(name)
}

// Block implements stream.Source.
func (s *bundleCache) Block(d *stream.Directory, n int) *stream.Block {
	return s.sourceOf(d.Name()).Block(d, n)
}

// ForImage implements stream.Source.
func (s *bundleCache) ForImage(*stream.Stream) stream.Source { return s }

// Keep implements stream.Source.
func (s *bundleCache) Keep(b *stream.Bundle) {
	s.made[b.Directory.Name()] = true
	s.Store.Keep(b)
}

func (s *bundleCache) sourceOf(name bundles.Name) stream.Source {
	if !s.Has(name) && !s.damaged[name] {
		if err := s.fetch(name); err != nil {
			bundles.Fail(err)
		}
	}
	return s.Source()
}

func (s *bundleCache) fetch(name bundles.Name) error {
	if s.scratch != "" {
		s.fetched = append(s.fetched, name)
		if len(s.fetched) > 2*spareBundles+s.spare {
			old := s.fetched[:spareBundles]
			s.fetched = s.fetched[spareBundles:]
			if err := s.keepOnly(func(n bundles.Name) bool { return s.made[n] || !slices.Contains(old, n) }); err != nil {
				return err
			}
		}
	}
	err := s.from.fetch(s.ctx, name, s.Store)
	if s.allowDamage && LostBundle(err) != nil {
		s.damaged[name] = true
		return s.from.fetchDamaged(s.ctx, name, s.Store)
	}
	return err
}

// spareDelayed makes room for all bundles of the delayed entries of each key. They overlap, so they
// are read side by side, and would otherwise be fetched again for each block.
func (s *bundleCache) spareDelayed(keys []*Key) {
	for _, k := range keys {
		if !k.mayHaveBundles() {
			continue
		}
		n := 0
		for range k.image().Stream.DelayedBundles(stream.MinID) {
			n++
		}
		s.spare = max(s.spare, n)
	}
}

func (s *bundleCache) keepOnly(wanted func(bundles.Name) bool) error {
	_, err := s.Sweep(s.Mark(), wanted)
	return err
}

// used returns the bundles of all states.
func (s *bundleCache) used() map[bundles.Name]bool {
	all := map[bundles.Name]bool{}
	for m := range s.states {
		for _, name := range m.BundleNames() {
			all[name] = true
		}
	}
	return all
}

// afterFrame bounds the memory and the disk space of a long replay. It waits for unwritten bundles,
// and deletes unused ones.
func (s *bundleCache) afterFrame() error {
	if s.PendingBytes() > maxPendingBytes {
		if err := s.WaitBelow(s.ctx, maxPendingBytes/2); err != nil {
			return err
		}
	}
	if len(s.made) < s.swept+s.swept/8+spareBundles {
		return s.ctx.Err()
	}
	used := s.used()
	err := s.keepOnly(func(name bundles.Name) bool { return used[name] || !s.made[name] })
	maps.DeleteFunc(s.made, func(name bundles.Name, _ bool) bool { return !s.Has(name) })
	s.swept = len(s.made)
	return err
}

// complete makes the directory contain exactly the bundles of the states, verified and durable.
func (s *bundleCache) complete(r Report) error {
	used := s.used()
	if err := cmp.Or(s.keepOnly(func(name bundles.Name) bool { return used[name] }), s.Flush(s.ctx)); err != nil || len(used) == 0 {
		return err
	}
	if err := r.CopyBundles(slices.Collect(maps.Keys(used)), s.allowDamage, func(name bundles.Name) error {
		if s.HasGoodFile(name) {
			return s.ctx.Err()
		}
		return s.from.fetch(s.ctx, name, s.Store)
	}, func(name bundles.Name) error { return s.from.fetchDamaged(s.ctx, name, s.Store) }); err != nil {
		return err
	}
	return s.NoteDamage()
}

// CopyBundles calls copyGood for each name, and copyDamaged if that finds damage that is allowed.
func (r Report) CopyBundles(names []bundles.Name, allowDamage bool, copyGood, copyDamaged func(bundles.Name) error) error {
	shown := r.Progress.Start("copied", "bundles", int64(len(names)))
	defer shown.Stop()
	var printing sync.Mutex // guards r.Note
	return backup.Each(names, func(_ int, name bundles.Name) error {
		defer shown.Add(1)
		err := copyGood(name)
		if LostBundle(err) == nil {
			return err
		}
		if !allowDamage {
			return fmt.Errorf("%w. With --allow-damage you get all other entries", err)
		}
		printing.Lock()
		defer printing.Unlock()
		r.note("damage: %v", err)
		return copyDamaged(name)
	})
}
