package executor

import (
	"time"

	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

const (
	// shedSamples is how many streams of a shard are compared to find a large one.
	shedSamples = 16
	// One op sheds 1/shedShare of the memory limit, and at least minShedBytes.
	shedShare    = 128
	minShedBytes = 64 << 10
	// Memory is checked after commands have brought lookBytes. Each counts as at least commandBytes.
	lookBytes    = 64 << 10
	commandBytes = 1 << 10
	// diskShedEvery is how long the files of shed entries get to disappear before more are shed.
	diskShedEvery = 2 * time.Second
)

// shedding is the part of the executor that deletes spare data (machine/spare.go) before a write
// would be refused. Large streams lose theirs first.
type shedding struct {
	timed  *timedWork
	memory *memwatch.Watch
	spill  *spill.Spiller

	active     bool // some stream may have spare data
	behind     bool // the last turn has left work
	addedBytes int  // since memory was last checked
	cursors    map[*shard.Shard]*machine.SpareCursor
	last       spareStream // the stream that was shed last; it competes with the next samples

	diskBytes int64         // bytes of bundles that are still to be shed
	diskAt    time.Duration // uptime from which diskBytes is renewed
}

// shortage says which spare data has to go.
type shortage struct {
	resident bool // the finished entries of streams without bundles
	bundled  bool // those of streams with bundles
	history  bool
}

// spareStream is a stream with spare data.
type spareStream struct {
	shard *shard.Shard // nil: there is no such stream
	db    int
	key   string

	finished  bool // it sheds finished entries, not history
	sizeBytes int64
}

// review runs at each periodic tick.
func (s *shedding) review() {
	s.active = false
	for _, sh := range s.timed.host.Shards() {
		s.active = s.active || numSpare(sh) > 0
	}
	wanted, uptime := s.spill.WantedBytes(), s.timed.clock.uptime
	if wanted == 0 {
		s.diskBytes = 0
	} else if uptime >= s.diskAt {
		s.diskBytes = wanted
		s.diskAt = uptime + diskShedEvery
	}
	s.behind = s.active
}

// tick sheds for one turn, if there may be work.
func (s *shedding) tick() {
	if s.behind {
		s.behind = s.run(false)
	}
}

// beforeCommand lets shedding keep up with commands that fill the memory between two ticks.
func (s *shedding) beforeCommand(cost int) {
	s.addedBytes += max(cost, commandBytes)
	if s.addedBytes >= lookBytes {
		s.addedBytes = 0
		s.behind = s.run(false)
	}
}

// makeRoom is called when a command lacks memory. It reports whether the command should try again.
func (s *shedding) makeRoom() bool {
	return s.run(true) || s.memory.Used() <= s.memory.Most()
}

// shortage returns what has to go now. Entries that can move to disk do that instead, until a
// command is about to be refused.
func (s *shedding) shortage(refuses bool) shortage {
	if !s.memory.Crowded() {
		return shortage{bundled: s.diskBytes > 0}
	}
	tight, stay := s.memory.Tight(), !s.spill.Spills()
	return shortage{
		resident: stay || tight,
		bundled:  stay || tight && refuses || s.diskBytes > 0,
		history:  tight,
	}
}

// run sheds for one turn at most, and reports whether work is left.
func (s *shedding) run(refuses bool) (more bool) {
	for turn := s.timed.meter.Begin(); !turn.Over(); {
		need := s.shortage(refuses)
		if need == (shortage{}) {
			return false
		}
		largest, unlisted := s.choose(need)
		if largest.shard == nil && !unlisted {
			return false
		}
		if largest.shard != nil && !s.shed(largest) {
			return refuses // the end of the load resumes the work
		}
	}
	return true
}

// numSpare counts the streams of a shard in which this node may shed.
func numSpare(sh *shard.Shard) int {
	if sh.Level < machine.RoomLevel || sh.Dividing() {
		return 0
	}
	if n := sh.Machine.NumSpare(); n > 0 && sh.TimeCounts() {
		return n
	}
	return 0
}

// choose returns the largest of some streams that have what is needed. It unlists the streams that
// have no spare data at all, and reports whether it has met one.
func (s *shedding) choose(need shortage) (largest spareStream, unlisted bool) {
	for _, sh := range s.timed.host.Shards() {
		listed := numSpare(sh)
		if listed == 0 {
			continue
		}
		compare := func(db int, o *machine.Object) {
			if x := spareOf(sh, db, o, need); x.sizeBytes > largest.sizeBytes {
				largest = x
			}
		}
		if s.last.shard == sh && s.last.db < sh.Machine.Databases() {
			compare(s.last.db, sh.Machine.StreamAt(s.last.db, []byte(s.last.key)))
		}
		if s.cursors[sh] == nil {
			s.cursors[sh] = &machine.SpareCursor{}
		}
		for range min(listed+1, shedSamples) {
			db, o := s.cursors[sh].Next(sh.Machine)
			if o != nil && spareOf(sh, db, o, shortage{true, true, true}).sizeBytes == 0 {
				o.UnlistSpare()
				unlisted = true
			}
			compare(db, o)
		}
	}
	s.last = largest
	return largest, unlisted
}

// spareOf describes the stream o, which may be nil. The size is 0 if o has nothing that is needed.
func spareOf(sh *shard.Shard, db int, o *machine.Object, need shortage) spareStream {
	if o == nil || sh.Machine.OnHold(o) {
		return spareStream{}
	}
	x := spareStream{shard: sh, db: db, key: o.Key()}
	bundled := o.Stream.Bundled()
	x.finished = (bundled && need.bundled || !bundled && need.resident) && streams.KeepsFinished(o)
	if x.finished {
		x.sizeBytes = o.Stream.DataBytes()
	} else if need.history {
		x.sizeBytes = o.Stream.History().SpareBytes()
	}
	return x
}

// shed proposes one op for a stream. It reports false if the op has to wait for blocks from disk.
func (s *shedding) shed(x spareStream) bool {
	sh, key := x.shard, []byte(x.key)
	bytes := max(s.memory.Most()/shedShare, minShedBytes)
	sh.Shed = &shard.Shedding{DB: x.db, Key: x.key}
	if x.finished {
		sh.Shed.FinishedBytes = bytes
	} else {
		sh.Shed.HistoryBytes = bytes
	}
	onDisk := sh.Machine.StreamAt(x.db, key).Stream.DiskBytes()
	author := s.timed.host.SwapAuthor(nil)
	s.timed.absorbClockJump()
	more := s.timed.streamDue(sh, x.db, key, budget.TurnSteps)
	s.timed.host.SwapAuthor(author)
	if s.timed.disk.loadingDue(sh, x.db, key) != nil {
		return false
	}
	o := sh.Machine.StreamAt(x.db, key)
	s.diskBytes -= max(onDisk-o.Stream.DiskBytes(), 0)
	if sh.Shed != nil && !more { // the stream's timed work is paused, so no command must wait for it
		o.UnlistSpare()
		s.last = spareStream{}
	}
	sh.Shed = nil
	return true
}
