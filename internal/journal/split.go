package journal

import (
	"context"

	"github.com/streamd/streamd/internal/slots"
)

// Split says how a shard, the parent, is divided.
type Split struct {
	Child      int       // index of the new shard: its group number minus one
	Keep, Give slots.Set // the slots of the parent and of the child afterwards
}

// Splitter is a Host that can be split. The child's Host exists before, without a state. On the
// parent's leader the calls come in this order, and on other replicas only those in the middle:
//
//	Pause, Lead(false),   Split, the child's Restore, Part.Release,   Lead(true) of both, resume
//
// After a failure, resume may come at any point.
type Splitter interface {
	Host
	// Slots returns the slots in the state, or nil if it took part in no split.
	Slots() slots.Set
	// MaySplit returns why a split should not begin, in words for the user. Every replica is
	// asked. ErrNoSpace means that the disk has no room for a snapshot.
	MaySplit(force bool) error
	// Pause returns when the leader's long commands have ended. Until resume is called, clients
	// wait instead of getting errors while the shard has no leader. After an error, Pause is called
	// again later.
	Pause(ctx context.Context, s Split) (resume func(), err error)
	// Split takes the child's keys out of the state. An error is final, unless it is a LackError.
	Split(s Split) (Part, error)
}

// Part is the state that a split has taken from the parent. It keeps its bundles until Release.
type Part interface {
	// Release is called once, whether the child has adopted the part or not.
	Release()
}

// Divisible is a State that can replay a split.
type Divisible interface {
	State
	// Split divides the state, and goes on as the child or as the parent.
	Split(s Split, asChild bool) error
}

// SplitState is a State that a Splitter builds.
type SplitState interface {
	Divisible
	// Adopt replaces the state by a part.
	Adopt(p Part)
}
