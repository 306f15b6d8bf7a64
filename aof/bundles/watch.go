package bundles

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/streamd/streamd/aof"
)

const (
	// The week is divided into time slices, one for each first byte of a bundle's name.
	weekSlices  = int64(len(fileTable{}))
	sliceLength = 7 * 24 * time.Hour / time.Duration(weekSlices)
	// checkRest throttles the weekly check: after each file it sleeps this many times as long as
	// the file took.
	checkRest = 9
	// repairEvery is the pause between background attempts to repair damaged bundles.
	repairEvery = 10 * time.Second

	// The notes are a small file of package aof: the last slice that was checked, u64, and the
	// names of the damaged bundles.
	notesName  = "notes"
	notesMagic = "STREAMDW"
	maxNoted   = 1 << 16
)

func sliceOf(t time.Time) int64 { return t.UnixMilli() / sliceLength.Milliseconds() }

// startWatch starts the two goroutines that look after the files. The caller holds mu.
func (s *Store) startWatch() {
	if s.watching || s.options.Offline {
		return
	}
	if s.checkedSlice == 0 {
		s.checkedSlice = sliceOf(time.Now())
	}
	s.watching = s.spawn(s.checkWeekly) && s.spawn(s.keepRepairing)
}

// checkWeekly checks the files of each slice when its time comes, and makes up for the slices in
// which the server did not run.
func (s *Store) checkWeekly() {
	for s.sleep(time.Minute) {
		now := sliceOf(time.Now())
		s.mu.Lock()
		s.checkedSlice = min(max(s.checkedSlice, now-weekSlices), now)
		next := s.checkedSlice + 1
		s.mu.Unlock()
		if next > now {
			continue
		}
		for _, name := range s.namesOf(byte(next % weekSlices)) {
			began := time.Now()
			// Check comes second: it would list a file that was deleted meanwhile as missing.
			if _, faults := s.verify(name, hashes); faults != nil && s.listed(name) {
				_ = s.Check(name) // logs and records the damage
			}
			if !s.sleep(min(checkRest*time.Since(began), time.Second)) {
				return
			}
		}
		s.mu.Lock()
		s.checkedSlice = next
		s.mu.Unlock()
		s.saveNotes()
	}
}

func (s *Store) listed(name Name) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files.get(name).version != 0
}

// namesOf returns the files whose names begin with a byte.
func (s *Store) namesOf(first byte) []Name {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.files[first]))
}

// keepRepairing stores the list of damaged bundles, and tries to repair them one at a time.
func (s *Store) keepRepairing() {
	var again <-chan time.Time
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wake:
			s.saveNotes()
		case <-again:
		}
		began := time.Now()
		damaged := slices.CompactFunc(s.Damaged(), func(a, b *DamageError) bool { return a.Name == b.Name })
		for _, e := range damaged {
			if s.Damage(e.Part) == nil {
				continue
			}
			if m := s.startRepair(e.Part, true); m != nil && s.await(s.ctx, m.done) != nil {
				return
			}
		}
		again = nil
		if len(damaged) > 0 {
			again = time.After(max(repairEvery, time.Since(began)))
		}
	}
}

func (s *Store) saveNotes() {
	if err := s.NoteDamage(); err != nil {
		s.options.Log.Warn("cannot save the progress of the weekly bundle check", "error", err)
	}
}

// NoteDamage blocks until the list of damaged files is durable. The next Open checks them first.
func (s *Store) NoteDamage() error {
	s.noting.take()
	defer s.noting.leave()
	if s.options.Offline || s.Stats().Bundles == 0 {
		return nil
	}
	s.mu.Lock()
	body := le.AppendUint64(nil, uint64(s.checkedSlice))
	for name := range s.damaged {
		if s.files.get(name).version != 0 && len(body) < maxNoted*len(name) {
			body = append(body, name[:]...)
		}
	}
	s.mu.Unlock()
	return aof.SaveFile(s.fs, s.folder, notesName, notesMagic, body)
}

// readNotes checks the files that the last run found damaged.
func (s *Store) readNotes() {
	slice, names := s.loadNotes()
	s.mu.Lock()
	s.checkedSlice = slice
	s.mu.Unlock()
	for _, name := range names {
		_ = s.Check(name) // logs and records the damage
	}
}

func (s *Store) loadNotes() (checkedSlice int64, damaged []Name) {
	const nameBytes = len(Name{})
	body, err := aof.LoadFile(s.fs, s.folder, notesName, notesMagic, 8+maxNoted*nameBytes)
	if err != nil || len(body)%nameBytes != 8 {
		if !errors.Is(err, fs.ErrNotExist) {
			s.options.Log.Warn("cannot read the progress of the weekly bundle check; the check starts over",
				"error", err)
		}
		return 0, nil
	}
	for name := range slices.Chunk(body[8:], nameBytes) {
		if s.listed(Name(name)) {
			damaged = append(damaged, Name(name))
		}
	}
	return int64(le.Uint64(body)), damaged
}
