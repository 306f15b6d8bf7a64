package executor

import (
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

const (
	// Spare data of less than 1/slightShare of the memory limit stays until writes nearly lack room.
	slightShare = 32
	// One op sheds 1/shedShare of the memory limit, and at least minShedBytes.
	shedShare    = 128
	minShedBytes = 64 << 10
	// Memory is checked after commands have brought lookBytes. Each counts as at least commandBytes.
	lookBytes    = 64 << 10
	commandBytes = 1 << 10
)

// shedding is the part of the executor that deletes spare data (machine/spare.go) before a write
// would be refused. The streams with the most spare data lose it first.
type shedding struct {
	timed  *timedWork
	memory *memwatch.Watch
	spill  *spill.Spiller

	active     bool // some stream may have spare data
	behind     bool // the last turn has left work
	addedBytes int  // since memory was last checked
	surveys    map[shortage]*spareSurvey
	early      earlyDeletions
	disk       diskShedding
}

// shortage says which spare data has to go.
type shortage struct {
	resident bool // the finished entries of streams without bundles
	bundled  bool // those of streams with bundles
	history  bool
	// urgent says that all spare data counts, however little it frees.
	urgent bool
}

// review runs at each periodic tick. saving says that a snapshot is being written.
func (s *shedding) review(saving bool) {
	s.active = false
	for _, sh := range s.timed.host.Shards() {
		s.active = s.active || numSpare(sh) > 0
		s.early.add(streams.TakeEarlyDeletions(sh.Machine))
	}
	s.early.log(s.timed.clock.uptime)
	s.disk.review(saving)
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
	return s.run(true) || s.memory.Stage() < room.Full
}

// shortage returns what has to leave the memory. Entries that can move to disk do that instead,
// until a command is about to be refused.
func (s *shedding) shortage(refuses bool) shortage {
	stage := s.memory.Stage()
	if room.Finished.InMemory(stage) == room.Runs {
		return shortage{}
	}
	tight, stay := stage >= room.Tight, !s.spill.Spills()
	return shortage{
		resident: stay || tight,
		bundled:  stay || tight && refuses,
		history:  room.History.InMemory(stage) == room.Stops,
		urgent:   refuses || s.memory.Most()-s.memory.Used() < max(s.memory.Most()/shedShare, 2*lookBytes),
	}
}

// run sheds for one turn at most, and reports whether work is left.
func (s *shedding) run(refuses bool) (more bool) {
	for turn := s.timed.meter.Begin(); !turn.Over(); {
		survey, largest := s.choose(s.shortage(refuses))
		bytes := s.memory.Most() / shedShare
		if due := s.disk.payment.Due(); survey == nil && due > 0 {
			survey, largest = s.disk.choose()
			bytes = min(bytes, due)
		}
		if survey == nil {
			return false
		}
		if largest.shard != nil && !s.shed(survey, largest, max(bytes, minShedBytes)) {
			return refuses // the end of the load resumes the work
		}
	}
	return true
}

// choose returns the survey for a need, and the stream that it has found, if any. The survey is nil
// if it expects to find none.
func (s *shedding) choose(need shortage) (*spareSurvey, spareStream) {
	if need == (shortage{}) {
		return nil, spareStream{}
	}
	if s.surveys[need] == nil {
		s.surveys[need] = &spareSurvey{need: need}
	}
	s.surveys[need].noteUsed(s.memory.Used(), s.slightBytes()/2)
	x, more := s.surveys[need].choose(s.timed.host.Shards(), s.slightBytes(), s.timed.clock.nowMS)
	if !more {
		return nil, x
	}
	return s.surveys[need], x
}

func (s *shedding) slightBytes() int64 { return max(s.memory.Most()/slightShare, 2*minShedBytes) }

// shed proposes one op for a stream. It reports false if the op has to wait for blocks from disk.
func (s *shedding) shed(survey *spareSurvey, x spareStream, bytes int64) bool {
	sh, key := x.shard, []byte(x.key)
	sh.Shed = &shard.Shedding{DB: x.db, Key: x.key}
	if x.finished {
		sh.Shed.FinishedBytes = bytes
	} else {
		sh.Shed.HistoryBytes = bytes
	}
	author := s.timed.host.SwapAuthor(nil)
	s.timed.absorbClockJump()
	more := s.timed.streamDue(sh, x.db, key, budget.TurnSteps)
	s.timed.host.SwapAuthor(author)
	if s.timed.disk.loadingDue(sh, x.db, key) != nil {
		return false
	}
	if sh.Shed != nil && !more { // the stream's timed work is paused, so no command must wait for it
		sh.Machine.StreamAt(x.db, key).UnlistSpare()
		survey.largest = spareStream{}
	}
	sh.Shed = nil
	return true
}
