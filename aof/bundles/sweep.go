package bundles

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
)

// Mark is a moment in the life of a Store.
type Mark uint64

// holdStep is how many names are held or released without letting go of the lock.
const holdStep = 512

// Mark returns the present moment. Take it before collecting the names for Sweep.
func (s *Store) Mark() Mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.clock
}

// Hold keeps Sweep from deleting the bundles, also those that arrive later, until release is
// called. release may be called twice. The caller does not change names meanwhile.
func (s *Store) Hold(names []Name) (release func()) {
	s.addHolds(names, 1)
	return sync.OnceFunc(func() { s.addHolds(names, -1) })
}

func (s *Store) addHolds(names []Name, n int) {
	for some := range slices.Chunk(names, holdStep) {
		s.mu.Lock()
		for _, name := range some {
			if s.holds[name] += n; s.holds[name] == 0 {
				delete(s.holds, name)
				s.want(name) // the holder may have given the name to a state that a sweep has not seen
			}
		}
		if len(s.holds) == 0 {
			s.holds = map[Name]int{} // a map never shrinks
		}
		s.mu.Unlock()
	}
}

// HoldAll keeps Sweep from deleting any bundle until release is called. It bridges the time in
// which the names of a snapshot are read for Hold.
func (s *Store) HoldAll() (release func()) {
	add := func(n int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.holdsOfAll += n
	}
	add(1)
	return sync.OnceFunc(func() { add(-1) })
}

// want protects a bundle from the sweeps that have their marks already. The caller holds mu.
func (s *Store) want(name Name) {
	now := s.tick()
	if f := s.files.get(name); f.version != 0 {
		f.wanted = now
		s.files[name[0]][name] = f
	}
	if p := s.pending[name]; p != nil {
		p.wanted = now
	}
}

// Sweep blocks while it deletes the bundles that are not used, not held, and were not kept,
// installed or held since the mark. It calls used without a lock. After an error it goes on with
// the other files.
func (s *Store) Sweep(since Mark, used func(Name) bool) (freedBytes int64, first error) {
	if s.options.ReadOnly {
		return 0, errReadOnly
	}
	sweep := func(names []Name) {
		for _, name := range slices.DeleteFunc(names, used) {
			freed, err := s.remove(name, since)
			freedBytes, first = freedBytes+freed, cmp.Or(first, err)
		}
	}
	s.mu.Lock()
	others := slices.AppendSeq(slices.Collect(maps.Keys(s.pending)), maps.Keys(s.damaged))
	s.mu.Unlock()
	sweep(others)
	for b := range len(fileTable{}) {
		sweep(s.namesOf(byte(b)))
	}
	return freedBytes, first
}

// remove deletes a bundle unless it is wanted. The folder is not synced: a file that comes back
// after a crash is swept again.
func (s *Store) remove(name Name, since Mark) (freedBytes int64, err error) {
	if s.ctx.Err() != nil {
		return 0, ErrClosed
	}
	s.naming.take()
	defer s.naming.leave()
	f := s.forget(name, since)
	if f.version == 0 {
		return 0, nil
	}
	if err := s.fs.Remove(s.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.addFile(name, f.bytes)
		return 0, fmt.Errorf("delete an unused bundle: %w", err)
	}
	return f.bytes, nil
}

// forget drops all knowledge of a bundle unless it is wanted, and returns the file to delete.
func (s *Store) forget(name Name, since Mark) file {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, p, d := s.files.get(name), s.pending[name], s.damaged[name]
	if s.holdsOfAll > 0 || s.holds[name] > 0 || f.wanted > since || p != nil && p.wanted > since ||
		d != nil && d.wanted > since {
		return file{}
	}
	if p != nil {
		s.dropPending(p)
		s.notify()
	}
	delete(s.unsynced, name)
	s.setDamage(name, nil)
	s.evictBundle(name)
	s.dropFile(name)
	return f
}
