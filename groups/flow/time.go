package flow

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// count adds a delivery to the rates. The caller then calls refile for the key.
func (s *State) count(key Key, nowMS int64) {
	if rate := s.rules.Rate; rate.N > 0 {
		s.rate.add(tally{endOf(nowMS, rate.PerMS), NoKey, 1})
	}
	if rate := s.rules.KeyRate; rate.N > 0 && key != NoKey {
		s.keyRates.add(tally{endOf(nowMS, rate.PerMS), key, 1})
	}
}

// Count adds to the rates a delivery of the pending entry id that Next has not chosen.
func (s *State) Count(id stream.ID, nowMS int64) {
	s.refreshRate(nowMS)
	t, known := btrees.Of(s.pending).Get(tracked{id: id})
	if !known {
		s.count(NoKey, nowMS)
		return
	}
	k := s.keys.own(t.key)
	was := s.priorityOf(t.key, k)
	s.count(k.key, nowMS)
	s.refile(t.key, k, was)
}

// Due returns when Wake may make an entry deliverable, or free memory. It returns Never if there is
// no such time.
func (s *State) Due() int64 {
	next := s.keyRates.firstEnd()
	if first, ok := btrees.Of(s.asleep).Min(); ok {
		next = min(next, first.dueMS)
	}
	if n := s.rules.Rate.N; n > 0 && s.rate.total(NoKey) >= n {
		next = min(next, s.rate.firstEnd())
	}
	return next
}

// NeedsWake reports whether Wake has something to do.
func (s *State) NeedsWake(nowMS int64) bool {
	if first, ok := btrees.Of(s.asleep).Min(); ok && first.dueMS <= nowMS || s.ticks >= maxTicks {
		return true
	}
	_, stale := s.rate.stale(nowMS, s.rules.Rate.PerMS)
	_, keyStale := s.keyRates.stale(nowMS, s.rules.KeyRate.PerMS)
	return stale || keyStale
}

// Wake marks the retries that are due at nowMS, and forgets deliveries that no longer count. It
// takes at most `steps` steps, and returns how many are left.
func (s *State) Wake(nowMS int64, steps int) (left int) {
	if s.ticks >= maxTicks {
		s.Restart()
	}
	s.refreshRate(nowMS)
	for ; steps > 0; steps-- {
		if first, ok := btrees.Of(s.asleep).Min(); ok && first.dueMS <= nowMS {
			s.Update(first.id, Status{due, first.dueMS})
		} else if t, stale := s.keyRates.stale(nowMS, s.rules.KeyRate.PerMS); stale {
			s.refreshKeyRate(t, nowMS)
		} else {
			break
		}
	}
	return steps
}

func (s *State) refreshRate(nowMS int64) {
	for rate := s.rules.Rate; ; {
		t, stale := s.rate.stale(nowMS, rate.PerMS)
		if !stale {
			return
		}
		s.freed = s.freed || s.rate.total(NoKey) >= rate.N
		s.rate.refresh(t, nowMS, rate.PerMS)
	}
}

func (s *State) refreshKeyRate(t tally, nowMS int64) {
	// The entries of OnlyKey wait without being scanned.
	s.freed = s.freed || t.key == OnlyKey
	n := s.keys.find(t.key)
	if n == 0 {
		s.keyRates.refresh(t, nowMS, s.rules.KeyRate.PerMS)
		return
	}
	k := s.keys.own(n)
	was := s.priorityOf(n, k)
	s.keyRates.refresh(t, nowMS, s.rules.KeyRate.PerMS)
	s.refile(n, k, was)
}

// RateWaitMS returns how long the rates keep the next entry of a key waiting.
func (s *State) RateWaitMS(key Key, nowMS int64) (ms int64) {
	if rate := s.rules.Rate; rate.N > 0 {
		ms = s.rate.waitMS(NoKey, rate.N, nowMS, rate.PerMS)
	}
	if rate := s.rules.KeyRate; rate.N > 0 {
		ms = max(ms, s.keyRates.waitMS(key, rate.N, nowMS, rate.PerMS))
	}
	return ms
}
