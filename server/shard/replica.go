package shard

import (
	"io"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
)

// What a group asks of its shard. The owner has the journal.Host that the group calls: it takes the lock, and has those look again who wait for
// what a call changed.

// Replay applies a frame that another node's shard appended, or this one's in a former life. After an error the state is not what the log says.
func (s *Shard) Replay(ops []byte) error {
	checks := s.Machine.Checks()
	err := machine.ReplayIf(s.Machine, ops, s.RoomToReplay)
	if passed := s.Machine.Checks() - checks; passed > 0 && err == nil {
		s.checks += passed
		s.checkSeq, s.checkedAt = 0, s.group.Applying()
	}
	s.changes++
	s.notePolicies()
	s.noteLibraries()
	return err
}

// Lead begins or ends the leadership of this node.
func (s *Shard) Lead(on bool, nowMS int64) {
	s.leads, s.Changed = on, nil
	s.tenure++
	if on && s.Split == Paused {
		s.Split = Unannounced
	} else if s.Split == Unannounced {
		s.Split = NoSplit
	}
	_, _ = s.Checks()
	s.checkSeq = 0 // it may never be committed
	if !on {
		return
	}
	s.lastMS = max(s.lastMS, s.Machine.LastMS())
	s.checkIn = 0 // what another leader began to account for is checked with the first frame
	s.BeginServing(nowMS)
	s.pausedMS = 0
	_ = s.Commit() // does not fail: it is only handed over
}

// Tenure counts the calls of Lead.
func (s *Shard) Tenure() int { return s.tenure }

// Build returns a state made by load, beside the one that is served; nil: an empty one. Without the lock.
func (s *Shard) Build(load func(journal.State) error) (*machine.Machine, error) {
	s.lock.Lock()
	next := state{s.forReplay(s.Machine.Sibling())}
	s.building++
	s.lock.Unlock()
	if load == nil {
		return next.machine, nil
	}
	err := load(replicaState{next, s})
	if err != nil {
		s.lock.Lock()
		s.building--
		s.adopted = nil
		s.lock.Unlock()
	}
	return next.machine, err
}

// Become replaces the state by one from Build. absent tells that it is empty because the group has let go of it.
func (s *Shard) Become(next *machine.Machine, absent bool) {
	adopted := s.adopted == next
	unseen := s.absent && (absent || adopted) // no key changes for clients
	s.absent, s.adopted = absent, nil
	s.building--
	s.Machine.Become(next)
	s.notePolicies()
	s.noteLibraries()
	if adopted {
		s.Machine.SetHolds(next.Holds())
	}
	if unseen {
		return
	}
	for db := range s.Machine.Databases() {
		s.Machine.Observer.Flushed(db)
	}
}

// Forget replaces the state by an absent one, so that no client sees the part of a frame that a
// failed Replay has applied.
func (s *Shard) Forget() {
	s.building++
	s.Become(s.forReplay(s.Machine.Sibling()), true)
}

// state is a journal.State.
type state struct{ machine *machine.Machine }

// Restore implements journal.State.
func (s state) Restore(r io.Reader) error { return s.machine.Restore(collector.ThrottledReader(r)) }

// Commit implements journal.State.
func (s state) Commit(ops []byte) error {
	return bundles.Catch(func() error { return s.machine.Replay(ops) })
}

// checkEvery is how many frames are between two checks that the replicas are the same.
const checkEvery = 1000

// addCheck puts a check into the open frame when it is time.
func (s *Shard) addCheck() {
	if s.checkIn--; s.checkIn > 0 {
		return
	}
	s.checkIn = checkEvery
	s.checks++
	s.checkSeq = s.journal.Written() + 1
	// s.own may be what is about to be carried out: Propose commits when the frame is full.
	op := &machine.Op{Context: machine.Context{Known: s.Level}}
	s.Machine.CheckOp(op)
	op.AtMS = s.lastMS
	s.Machine.Apply(op, nil)
	s.frame = machine.AppendOp(s.frame, op)
}

// Checks counts the checks that this replica asked for or passed, and tells which log entry the last is in. One that is not committed yet is
// counted and not told of.
func (s *Shard) Checks() (count int64, index uint64) {
	if s.checkSeq > 0 {
		if at := s.group.IndexOf(s.checkSeq); at > 0 {
			s.checkSeq, s.checkedAt = 0, at
		}
	}
	return s.checks, s.checkedAt
}
