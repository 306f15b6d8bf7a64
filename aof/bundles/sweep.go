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

// Mark is a reading of the Store's logical clock.
type Mark uint64

// namesPerLock is how many names Hold pins or unpins before it releases the lock.
const namesPerLock = 512

// Mark returns the present reading of the clock. Call it before collecting the names for Sweep.
func (s *Store) Mark() Mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.clock
}

// Hold pins the files of bundles (Pins does so for parts in the cache). Sweep does not delete them
// until release is called, even if they arrive later. release may be called twice. The caller does
// not change names meanwhile.
func (s *Store) Hold(names []Name) (release func()) {
	s.addFilePins(names, 1)
	return sync.OnceFunc(func() { s.addFilePins(names, -1) })
}

func (s *Store) addFilePins(names []Name, n int) {
	for some := range slices.Chunk(names, namesPerLock) {
		s.mu.Lock()
		for _, name := range some {
			s.filePins[name] += n
			if s.filePins[name] == 0 {
				delete(s.filePins, name)
				// The caller may have given the name to a state that a running sweep has not seen.
				s.want(name)
			}
		}
		if len(s.filePins) == 0 {
			s.filePins = map[Name]int{} // a map never shrinks
		}
		s.mu.Unlock()
	}
}

// HoldAll pins all bundles until release is called. It covers the time in which the names of a
// snapshot are read for Hold.
func (s *Store) HoldAll() (release func()) {
	add := func(n int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.allFilesPins += n
	}
	add(1)
	return sync.OnceFunc(func() { add(-1) })
}

// want protects a bundle from the sweeps that have already taken their Mark. The caller holds mu.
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

// Sweep deletes the bundles that are not used, not pinned by Hold, and were not kept, installed or
// pinned since the mark. It blocks, and calls used without a lock. After an error it continues with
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
	if s.allFilesPins > 0 || s.filePins[name] > 0 || f.wanted > since || p != nil && p.wanted > since ||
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
