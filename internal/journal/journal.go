// Package journal is the contract between a shard and what puts its changes in order and makes them durable: the log of one machine
// (aof.Local), or a Raft group of several nodes (package cluster).
package journal

import (
	"errors"
	"io"
)

// HeaderSize is the room that whoever makes a frame leaves in front of it, for the header of the log.
const HeaderSize = 44

// Journal puts one shard's frames in order and makes them durable. Append and Confirm are called by one goroutine at a time, in the
// order of application; the other methods may be called from any.
type Journal interface {
	// Append takes a frame whose first HeaderSize bytes are free and returns the index whose fate is that of the round's replies.
	// After an error the frame may or may not survive a restart: nobody may be told that it was done, and no later
	// Append succeeds, but for one after ErrNoSpace. ErrTooLarge alone means that nothing happened.
	Append(frame []byte) (index uint64, err error)
	// Confirm returns the index whose fate is that of replies which saw the state as it is now and changed nothing.
	Confirm() uint64
	// Written is the highest index handed out.
	Written() uint64
	// Settled tells whether the fate of an index is known, and what it is: nil for what is as durable as this journal promises,
	// ErrRefused or ErrInDoubt. It never changes its mind, except that what a full disk left in doubt may be there later.
	Settled(index uint64) (settled bool, fate error)
	// Synced is the index up to which everything is on this machine's disk.
	Synced() uint64
	// Request asks for a sync soon, without waiting.
	Request()
	// DelayedFsyncs counts the syncs that took so long that replies were held.
	DelayedFsyncs() int64
	// Ready says why a write should be refused before it is carried out, or returns nil.
	Ready() error
	// Flush returns once everything appended before is as safe as this journal can make it.
	Flush() error
	// Err says why nothing becomes durable, or returns nil.
	Err() error
	// Close flushes and ends the journal. It may be called twice.
	Close() error
}

var (
	// ErrTooLarge means that a frame is empty or larger than the log takes; nothing was written.
	ErrTooLarge = errors.New("log frame is empty or too large")
	// ErrNoSpace means that the log cannot grow at the moment, for want of disk space or of file descriptors. Nothing was lost; it goes
	// away with the reason for it.
	ErrNoSpace = errors.New("the log cannot grow at the moment")
)

var (
	// ErrRefused is the fate of a frame that is not in the log and never will be.
	ErrRefused = errors.New("it was not carried out")
	// ErrInDoubt is the fate of a frame of which nobody can say whether it survives.
	ErrInDoubt = errors.New("the command may or may not survive a restart")
)

var (
	// ErrNotLeader is returned by Ready while another node carries commands out, or none.
	ErrNotLeader = errors.New("this node does not lead the shard")
	// ErrOverloaded is returned by Ready while too much waits to be replicated.
	ErrOverloaded = errors.New("too many writes wait to be replicated")
)

// Group is a journal on several nodes. The shard of its leader carries commands out before it appends them; those of the others are
// told what was appended, as its Host.
type Group interface {
	Journal
	// Clean tells whether the state holds nothing that is not durable.
	Clean() bool
	// Snapshot makes a snapshot and drops the part of the log that it replaces. It waits, and calls the Host.
	Snapshot() error
	// LogBytes is how much of the log the newest snapshot does not replace.
	LogBytes() int64
	// SnapshotBytes is the size of the newest snapshot, 0 without one.
	SnapshotBytes() int64
	// Copies is how many replicas besides the leader's, of those that vote, are known to have on disk what an index is the fate of, and
	// all before it. It is never too high, and 0 while the fate is not known, or is not that it was done, or another node leads. Whoever
	// waits for more is told once, as when the fate of more is known, and asks again.
	Copies(index uint64) int64
	// IndexOf is the log entry of a frame, 0 while it is not committed. Of a frame of long ago it may be a later one.
	IndexOf(index uint64) uint64
	// Applying is the log entry that the Host's Commit is called for, or was last.
	Applying() uint64
}

// Host is a shard as its group sees it. The group calls it while it holds no lock, so it may take its own; the methods of Journal that
// it calls under that lock do not wait.
type Host interface {
	// Commit carries out a frame that another node appended, or this one in a former life. An error is final: the state is not what
	// the log says.
	Commit(ops []byte) error
	// Freeze appends what is not appended yet, calls now, and returns an image of the state as it is then.
	Freeze(now func()) (Image, error)
	// Restore replaces the state by what load builds: all or nothing. Who watches the state is told that it changed. With a load of nil
	// there is none until the next call, and what is here is not to be shown.
	Restore(load func(into State) error) error
	// Lead tells whether commands may be carried out. It is called with false before the state may change in other ways.
	Lead(on bool)
}

// State is a state being built.
type State interface {
	// Restore reads a snapshot, to the end.
	Restore(r io.Reader) error
	// Commit carries out a frame.
	Commit(ops []byte) error
}

// Image is a state that does not change.
type Image interface {
	// Write writes it as a snapshot.
	Write(w io.Writer) error
	// Release lets it go.
	Release()
}
