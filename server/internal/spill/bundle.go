package spill

import (
	"time"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

const (
	// pressedFor is how long a shard stays within half of its share after it last exceeded the
	// share. A backlog causes one snapshot after another, and each snapshot pins the entries that
	// were in memory when it began.
	pressedFor = time.Minute
	// searchEvery is the time between two searches if they find no stream to bundle.
	searchEvery = time.Second
)

// share is the state of one shard's part of the memory.
type share struct {
	pressedUntil time.Duration // see pressedFor
	chosen       []choice      // the streams to bundle next
	last         search        // the search that found chosen
	failed       search        // the last search that found no stream
}

// search describes one scan of all large streams of a shard for streams to bundle.
type search struct {
	uptime               time.Duration
	entryBytes, minBytes int64
}

// repeats reports whether too little has changed since an earlier search to expect another result.
func (x search) repeats(earlier search) bool {
	return x.minBytes == earlier.minBytes && x.uptime < earlier.uptime+searchEvery &&
		x.entryBytes < earlier.entryBytes+x.minBytes
}

// choice is a stream whose oldest entries in memory, or whose delayed entries, may move to a bundle.
type choice struct {
	db      int
	key     string
	bytes   int64
	tail    bool // the bundle includes the open block
	delayed bool
}

// makeBundles bundles entries of the shards that exceed their shares, about one full bundle in all.
func (s *Spiller) makeBundles() {
	s.budget.backlogged = false
	if s.budget.memory == 0 && !s.rules.eager {
		return
	}
	for made := int64(0); made < s.rules.bundleBytes/2 || s.rules.eager; {
		sh := s.fullest()
		s.budget.backlogged = sh != nil
		if sh == nil || !s.writerHasRoom(false) {
			return
		}
		n := s.bundleNext(sh)
		if n == 0 {
			s.reschedule(Poll)
			return
		}
		s.budget.moved += n
		s.budget.grace = max(s.budget.grace-n/2, 0)
		made += n
	}
	s.reschedule(0)
}

// fullest returns the shard that exceeds its share most and has a chosen stream, nil if none does.
func (s *Spiller) fullest() (fullest *shard.Shard) {
	uptime, maxExcess := s.host.Age(), int64(0)
	for at, sh := range s.host.Shards() {
		if at == len(s.shares) {
			s.shares = append(s.shares, share{})
		}
		p, b, crowd := &s.shares[at], &s.budget, int64(s.host.Crowd(sh))
		limit := b.memory / 4 * 3 / crowd
		switch {
		case s.rules.eager || b.exhausted:
			limit = 0
		case uptime < p.pressedUntil, s.bundled && s.options.Payment.Outlook.Outgrown(): // keep snapshots small
			limit /= 2
		default:
			p.chosen = nil
		}
		entries, _ := sh.Machine.EntryBytes()
		entries += s.delayedBytes(sh)
		if entries <= limit || !sh.MayBundle() || !s.options.Disk.TakesBundles(sh) {
			continue
		}
		p.pressedUntil = uptime + pressedFor
		now := search{uptime, entries, s.rules.minNormalBytes}
		if b.exhausted || entries > b.maxEntries/crowd {
			now.minBytes = s.rules.minBytes
		}
		if len(p.chosen) > 0 && p.chosen[0].bytes < now.minBytes {
			p.chosen = nil
		}
		if len(p.chosen) == 0 && (!now.repeats(p.failed) || s.rules.eager) {
			horizon := stream.MaxID
			if s.movesDelayed(sh) {
				horizon = s.horizon()
			}
			p.last = now
			p.chosen = s.rules.choose(sh.Machine, now.minBytes, s.host.NowMS(), horizon)
			if p.chosen == nil {
				p.failed = now
			}
		}
		if len(p.chosen) > 0 && entries-limit > maxExcess {
			fullest, maxExcess = sh, entries-limit
		}
	}
	return fullest
}

// choose returns the streams that should each get one new bundle: the largest, and those that are
// nearly as large. It skips streams with less than minBytes in memory. The delayed entries of a
// stream count as another stream, if enough of them are above the horizon.
func (r *rules) choose(m *machine.Machine, minBytes, nowMS int64, horizon stream.ID) (chosen []choice) {
	largest, short := int64(0), minBytes < r.minNormalBytes
	keepsTail := func(o *machine.Object) bool { return countsBytes(o) && !short }
	gives := func(o *machine.Object) bool {
		return !m.OnHold(o) && (!keepsTail(o) || o.Stream.NextBundleBytes(1, false) > 0)
	}
	least := minBytes
	givesDelayed := func(l *machine.LargeStream) bool {
		return horizon != stream.MaxID && !m.OnHold(l.Object) && r.hasDelayedBundle(l, horizon, least)
	}
	for _, l := range m.LargeStreams() {
		if l.DelayedBytes > largest && givesDelayed(l) {
			largest = l.DelayedBytes
		}
		if l.EntryBytes > largest && gives(l.Object) {
			largest = l.EntryBytes
		}
	}
	if largest < minBytes {
		return nil
	}
	minBytes = max(minBytes, largest-min(largest/8, r.bundleBytes))
	for db, l := range m.LargeStreams() {
		if l.DelayedBytes >= minBytes && givesDelayed(l) {
			chosen = append(chosen, choice{db: db, key: l.Key(), bytes: l.DelayedBytes, delayed: true})
		}
		if l.EntryBytes < minBytes || !gives(l.Object) {
			continue
		}
		// The clock may have been set back.
		idle := max(nowMS-l.AddedMS, l.AddedMS-nowMS) >= r.idleAfter.Milliseconds()
		tail := idle || l.EntryBytes <= machine.NewestBytes || l.Stream.NextBundleBytes(r.bundleBytes, false) < r.minNormalBytes
		chosen = append(chosen, choice{db, l.Key(), l.EntryBytes, tail && !keepsTail(l.Object), false})
	}
	return chosen
}

// countsBytes reports whether o has MAXBYTES. The size of an entry depends on its block, so such a
// stream keeps the blocks that it would have in memory, unless that wastes much memory or disk.
func countsBytes(o *machine.Object) bool { return o.Rules != nil && o.Rules.MaxBytes > 0 }

// take removes the next chosen stream from the list, and returns it. It passes over those that have
// lost most of their entries since, and returns nil if none is left.
func (p *share) take(m *machine.Machine) (choice, *machine.Object) {
	for len(p.chosen) > 0 {
		c := p.chosen[0]
		p.chosen = p.chosen[1:]
		o := m.StreamAt(c.db, []byte(c.key))
		if o == nil || o.Large() == nil {
			continue
		}
		if l := o.Large(); c.delayed && l.DelayedBytes > c.bytes/2 || !c.delayed && l.EntryBytes > c.bytes/2 {
			return c, o
		}
	}
	return choice{}, nil
}

// bundleNext makes a bundle of the next chosen stream of a shard, and returns its size.
func (s *Spiller) bundleNext(sh *shard.Shard) int64 {
	p := &s.shares[sh.At]
	c, o := p.take(sh.Machine)
	if o == nil {
		return 0
	}
	if c.delayed {
		n := s.bundleDelayed(sh, c, o)
		if n == 0 { // the entries above the horizon are runs of schedules
			p.failed = p.last
		}
		return n
	}
	key, r := []byte(c.key), s.rules
	op := &s.op
	op.Reset()
	op.Kind, op.DB, op.Key, op.N[machine.BundleMostBytes] = machine.StreamBundle, c.db, key, r.bundleBytes
	if c.tail {
		op.Flags = machine.BundleTail
	}
	n := o.Stream.NextBundleBytes(r.bundleBytes, op.Flags != 0)
	sh.ProposeBundle(op, s.host.NowMS())
	s.scan.wanted = true
	return n
}
