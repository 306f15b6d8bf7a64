package shard

import "github.com/streamd/streamd/server/machine"

// ExpireBudget bounds the keys, and the fields and members, removed in one go, so that a million
// deadlines at one instant do not stall anybody.
const ExpireBudget = 1000

// keySteps is the work of removing an expired key.
const keySteps = 4

// Expire removes a key whose deadline has passed, by an op of its own, so that other ops need no clock to know what exists. It tells
// whether it did.
func (s *Shard) Expire(db int, key []byte, nowMS int64) bool {
	deadline, ok := s.Machine.Deadline(db, key)
	if !ok || deadline > nowMS || !s.mayExpire() || s.Machine.HoldOf(db, key) != nil {
		return false
	}
	s.expire(db, key, nowMS)
	return true
}

func (s *Shard) expire(db int, key []byte, nowMS int64) machine.Result {
	s.Machine.BeginWork(machine.WorkExpiry, db, key)
	defer s.Machine.EndWork()
	op := &s.own
	op.Reset()
	op.Kind, op.DB, op.Key = machine.Expire, db, key
	s.Machine.Spend(keySteps)
	return s.Propose(op, nil, nowMS)
}

// ExpireFields does the same for fields of a hash or members of a set, at most so many, and returns
// how many.
func (s *Shard) ExpireFields(db int, key []byte, most int, nowMS int64) int {
	if !s.mayExpire() {
		return 0
	}
	n := s.Machine.ExpiredFields(db, key, nowMS, most)
	if n > 0 {
		s.expireFields(db, key, n, nowMS)
	}
	return n
}

func (s *Shard) expireFields(db int, key []byte, most int, nowMS int64) {
	s.Machine.BeginWork(machine.WorkElements, db, key)
	defer s.Machine.EndWork()
	op := &s.own
	op.Reset()
	op.Kind, op.DB, op.Key, op.N[machine.ExpiredLimit] = s.Machine.ExpiryKind(db, key), db, key, int64(most)
	s.Machine.Spend(keySteps + 2*most)
	s.Propose(op, nil, nowMS)
}

// TimeCounts reports whether time alone may change something here. While the keys are copied
// from another server, only that one decides what falls due.
func (s *Shard) TimeCounts() bool {
	return !s.Held && !s.Machine.Follows() && s.Writable() == nil && !s.Halted()
}

// mayExpire tells whether expired keys are removed here. A group may begin to hand over at any time, so there it is the leadership that counts,
// which the lock guards: it stays the same for all of a transaction.
func (s *Shard) mayExpire() bool {
	if s.group != nil {
		return s.leads && !s.Held && !s.Machine.Follows()
	}
	return s.TimeCounts()
}

// ExpireDue removes keys whose deadline has passed, up to ExpireBudget of them, roughly the longest ago first. It returns how many.
func (s *Shard) ExpireDue(nowMS int64) (removed int) {
	return s.ExpireDueExcept(nowMS, func(int, []byte) bool { return false })
}

// ExpireDueExcept is ExpireDue, but leaves the keys for which waits returns true.
func (s *Shard) ExpireDueExcept(nowMS int64, waits func(db int, key []byte) bool) (removed int) {
	s.Machine.Expired(nowMS, ExpireBudget, func(db int, key []byte) {
		if s.mayExpire() && !waits(db, key) && s.expire(db, key, nowMS)&machine.Changed != 0 {
			removed++
		}
	})
	return removed
}

// ExpireFieldsDue does the same for fields of hashes and members of sets.
func (s *Shard) ExpireFieldsDue(nowMS int64) (removed int) {
	s.Machine.FieldsExpired(nowMS, ExpireBudget, func(db int, key []byte) {
		n := s.Machine.ExpiredFields(db, key, nowMS, ExpireBudget-removed)
		if n > 0 && s.mayExpire() {
			s.expireFields(db, key, n, nowMS)
			removed += n
		}
	})
	return removed
}
