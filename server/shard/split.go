package shard

import (
	"slices"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/machine"
)

// SplitStage is the progress of a split on the node that leads the parent shard. The child shard
// starts at Paused.
type SplitStage uint8

const (
	// NoSplit is the usual stage, and the only one on other nodes.
	NoSplit SplitStage = iota
	// Draining means that no long command may begin.
	Draining
	// Paused means that commands and timed work wait, and that this node expects to lead
	// afterwards.
	Paused
	// Unannounced means that this node leads after the pause, but its topology does not say so yet.
	Unannounced
)

// Pause begins the stage Paused.
func (s *Shard) Pause(nowMS int64) { s.Split, s.pausedMS = Paused, nowMS }

// Unpause ends a pause. It is called if no new leadership has ended the pause already.
func (s *Shard) Unpause(nowMS int64) {
	if s.Writable() == nil {
		s.BeginServing(nowMS)
		_ = s.Commit() // cannot fail: a group takes every frame
	}
	s.Split, s.pausedMS = NoSplit, 0
}

// Dividing reports whether keys are being handed to a child. Nothing may look keys up meanwhile.
func (s *Shard) Dividing() bool { return s.dividing }

// Halted reports whether commands have to wait for a split.
func (s *Shard) Halted() bool { return s.dividing || s.Split == Paused }

// GaveAway reports whether a split has left a slot to another shard.
func (s *Shard) GaveAway(slot int) bool {
	own := s.Machine.Slots()
	return own != nil && !own.Has(slot)
}

// AwaitState marks a new shard as having no state until its group supplies one.
func (s *Shard) AwaitState() { s.absent = true }

// Part is the journal.Part of a Shard.
type Part struct {
	parent *Shard
	split  *machine.Split
}

// Divide begins to take the child's keys out of the state.
func (s *Shard) Divide(how journal.Split) *Part {
	s.dividing = true
	s.building++
	s.changes++
	return &Part{s, s.Machine.BeginSplit(how.Keep, how.Give)}
}

// Step works for about a millisecond, and reports whether the part is complete.
func (p *Part) Step() (done bool) {
	done = p.split.Step()
	p.parent.dividing = !done
	return done
}

// Release implements journal.Part. It takes the lock.
func (p *Part) Release() {
	p.parent.lock.Lock()
	defer p.parent.lock.Unlock()
	p.parent.building--
	p.split = nil
}

var _ journal.SplitState = replicaState{}

// Split implements journal.SplitState.
func (s replicaState) Split(how journal.Split, asChild bool) error {
	return asLack(bundles.Catch(func() error {
		split := s.machine.BeginSplit(how.Keep, how.Give)
		for !split.Step() {
		}
		if asChild {
			s.take(split.Child())
		}
		return nil
	}))
}

// Adopt implements journal.SplitState.
func (s replicaState) Adopt(p journal.Part) {
	s.take(p.(*Part).split.Child())
	s.shard.lock.Lock()
	defer s.shard.lock.Unlock()
	s.shard.adopted = s.machine
}

// take replaces the state by that of a child, and adds the child's keys on hold.
func (s replicaState) take(child *machine.Machine) {
	holds := slices.Clone(s.machine.Holds())
	for _, h := range child.Holds() {
		if !slices.ContainsFunc(holds, func(x machine.Hold) bool { return x.Is(h.DB, h.Key) }) {
			holds = append(holds, h)
		}
	}
	s.machine.Become(child)
	s.machine.SetHolds(holds)
}
