package bundles

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"time"
)

const (
	// healWait is how long a load waits for a good copy.
	healWait = 5 * time.Second
	// repairPause is the least time between two attempts to repair one bundle.
	repairPause = time.Second
	maxRepairs  = 4
)

// DamageError says that a part of a bundle cannot be read.
type DamageError struct {
	Part
	File string // the path
	Err  error
}

func (e *DamageError) Error() string {
	switch {
	case errors.Is(e.Err, fs.ErrNotExist):
		return e.File + " is missing"
	case e.Block == Head:
		return fmt.Sprintf("%s cannot be read: %v", e.File, e.Err)
	}
	return fmt.Sprintf("block %d of %s cannot be read: %v", e.Block, e.File, e.Err)
}

func (e *DamageError) Unwrap() error { return e.Err }

func (s *Store) damageError(part Part, err error) *DamageError {
	return &DamageError{part, s.Path(part.Name), err}
}

// damage is the result of the last check of a bad file.
type damage struct {
	parts  []*DamageError
	wanted Mark      // when the damage was found
	tried  time.Time // when the last attempt to repair it ended
}

// repair is an attempt to get a good file: a check, and then a call of the healer.
type repair struct {
	began         time.Time
	checked, done chan struct{}
}

type damageList struct {
	damaged map[Name]*damage
	repairs map[Name]*repair
	healer  func(context.Context, Name) error
	wake    chan struct{} // tells keepRepairing that the list has changed
	// checkedSlice is the last time slice that the weekly check has finished; 0 before the first.
	checkedSlice int64
}

// SetHealer sets the function that fetches a good copy of a bundle and gives it to Install. Its
// context ends with Close.
func (s *Store) SetHealer(heal func(context.Context, Name) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.healer = heal
	for _, d := range s.damaged {
		d.tried = time.Time{}
	}
}

// Damage returns why a part is known to be unreadable, or nil. If the Head is bad, all blocks are
// unreadable.
func (s *Store) Damage(part Part) *DamageError {
	if !s.anyDamage.Load() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damageOf(part)
}

func (s *Store) damageOf(part Part) *DamageError {
	if d := s.damaged[part.Name]; d != nil {
		for _, e := range d.parts {
			if e.Block == Head || e.Block == part.Block {
				return e
			}
		}
	}
	return nil
}

// Damaged returns all parts that are known to be unreadable, by name and block.
func (s *Store) Damaged() (all []*DamageError) {
	s.mu.Lock()
	for _, d := range s.damaged {
		all = append(all, d.parts...)
	}
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *DamageError) int {
		return cmp.Or(bytes.Compare(a.Name[:], b.Name[:]), cmp.Compare(a.Block, b.Block))
	})
	return all
}

// Expect marks each of the bundles as damaged if it is neither pending nor has a file.
func (s *Store) Expect(names iter.Seq[Name]) {
	missing, example := 0, Name{}
	for name := range names {
		s.mu.Lock()
		if s.files.get(name).version == 0 && s.pending[name] == nil && s.damaged[name] == nil {
			s.setDamage(name, []fault{{Head, fs.ErrNotExist}})
			missing, example = missing+1, name
		}
		s.mu.Unlock()
	}
	if missing > 0 {
		s.options.Log.Error("bundle files are missing: "+damageAdvice,
			"files", missing, "example", s.Path(example))
	}
}

const damageAdvice = "XDAMAGED LIST shows the entries. Unless another node has a copy, stop the " +
	"server and run `streamd check DIR --repair --from BACKUP`"

// Check blocks while it reads the whole file of a bundle, brings the list of damage up to date, and
// returns the first damage. A pending bundle is good.
func (s *Store) Check(name Name) error { return s.check(name, false) }

// check is Check. With ifDamaged it ends when the bundle leaves the list of damage, so that a file
// which a sweep has deleted is not listed as missing.
func (s *Store) check(name Name, ifDamaged bool) error {
	needless := func() bool { return s.pending[name] != nil || ifDamaged && s.damaged[name] == nil }
	for {
		s.mu.Lock()
		before, done := s.files.get(name).version, needless()
		s.mu.Unlock()
		if done {
			return nil
		}
		h, faults := s.verify(name, hashes)
		for _, f := range faults {
			if !isDamage(f.err) {
				return f.err
			}
		}
		if faults == nil && before == 0 {
			s.adopt(name)
		}
		s.mu.Lock()
		if s.files.get(name).version != before || needless() {
			s.mu.Unlock()
			continue // the file was replaced or deleted meanwhile
		}
		known := s.damaged[name] != nil
		s.setRows(name, h.rows)
		s.setDamage(name, faults)
		s.mu.Unlock()
		if faults == nil {
			return nil
		}
		err := s.damageError(Part{name, faults[0].block}, faults[0].err)
		if !known {
			s.options.Log.Error("a bundle is damaged: "+damageAdvice, "error", err)
		}
		return err
	}
}

func (s *Store) verify(name Name, how depth) (head, []fault) {
	f, file, err := s.open(name)
	if err != nil {
		return head{}, []fault{{Head, err}}
	}
	defer func() { _ = f.Close() }() // it was only read
	return file.verify(name, how, s.cpu)
}

// HasGoodFile reports whether the bundle has a file with valid checksums. It blocks.
func (s *Store) HasGoodFile(name Name) bool {
	if s.FileBytes(name) == 0 {
		return false
	}
	_, faults := s.verify(name, checksums)
	return faults == nil
}

// adopt registers a file that an operator has copied into the folder.
func (s *Store) adopt(name Name) {
	s.naming.take()
	defer s.naming.leave()
	if f, file, err := s.open(name); err == nil {
		_ = f.Close() // it was only read
		s.mu.Lock()
		defer s.mu.Unlock()
		s.addFile(name, file.size)
	}
}

// setDamage records the bad parts of a bundle, or that it has none. The caller holds mu.
func (s *Store) setDamage(name Name, faults []fault) {
	d := s.damaged[name]
	switch {
	case d == nil && faults == nil:
		return
	case faults == nil:
		delete(s.damaged, name)
	case d == nil:
		d = &damage{wanted: s.tick()}
		s.damaged[name] = d
	case slices.EqualFunc(d.parts, faults, func(e *DamageError, f fault) bool {
		return e.Block == f.block
	}):
		return
	}
	d.parts = nil
	for _, f := range faults {
		d.parts = append(d.parts, s.damageError(Part{name, f.block}, f.err))
	}
	s.anyDamage.Store(len(s.damaged) > 0)
	s.startWatch()
	select {
	case s.wake <- struct{}{}:
	default:
	}
	s.notify()
}

// healed reports whether a bundle that now has a good copy was damaged. The caller holds mu.
func (s *Store) healed(name Name) bool {
	if s.damaged[name] == nil {
		return false
	}
	s.stats.Healed++
	s.setDamage(name, nil)
	return true
}

// awaitRepair starts a check and repair of the file of a part that failed to load, and waits for
// the healer until the deadline. It returns nil if the part is worth loading again.
func (s *Store) awaitRepair(ctx context.Context, part Part, deadline time.Time) error {
	if m := s.startRepair(part, false); m != nil {
		if end := m.began.Add(healWait); end.Before(deadline) {
			deadline = end // or else each command of a pipeline would wait for a silent peer
		}
		if err := s.await(ctx, m.checked); err != nil {
			return err
		}
		if s.Damage(part) != nil {
			waitCtx, cancel := context.WithDeadline(ctx, deadline)
			defer cancel()
			err := s.await(waitCtx, m.done)
			if s.ctx.Err() != nil {
				return cmp.Or(err, ErrClosed)
			}
		}
	}
	if e := s.Damage(part); e != nil {
		return e
	}
	return nil
}

// startRepair returns the running repair of a bundle, or starts one. It returns nil if a repair has
// just failed. See check for ifDamaged.
func (s *Store) startRepair(part Part, ifDamaged bool) *repair {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := part.Name
	if m := s.repairs[name]; m != nil {
		return m
	}
	if s.damageOf(part) != nil && time.Since(s.damaged[name].tried) < repairPause {
		return nil
	}
	if s.repairs == nil {
		s.repairs = map[Name]*repair{}
	}
	m, heal := &repair{time.Now(), make(chan struct{}), make(chan struct{})}, s.healer
	s.repairs[name] = m
	s.spawn(func() {
		s.reading.take()
		err := s.check(name, ifDamaged)
		s.reading.leave()
		if err == nil || !isDamage(err) || heal == nil {
			defer close(m.checked)
		} else {
			close(m.checked)
			s.repairing.take()
			if err := heal(s.ctx, name); err != nil {
				s.options.Log.Debug("found no good copy of a bundle", "file", s.Path(name), "error", err)
			}
			s.repairing.leave()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if d := s.damaged[name]; d != nil {
			d.tried = time.Now()
		}
		delete(s.repairs, name)
		close(m.done)
	})
	return m
}
