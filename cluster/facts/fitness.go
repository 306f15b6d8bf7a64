package facts

import (
	"fmt"
	"time"
)

// Grade says how well a replica serves its group. A higher grade is worse.
type Grade uint8

// The grades of a replica.
const (
	Fit      Grade = iota
	Behind         // it lags by more than an election timeout
	Distant        // its round trips are much longer than those between its peers
	SlowDisk       // its syncs are much slower than those of its peers, or hang much more
	Blocked        // it could not commit as a leader, and large messages still do not pass
	Empty          // it has no state
	Lagging        // it lags by many seconds
	Stalled        // its disk does not answer
	Silent         // its node does not answer
)

func (g Grade) String() string {
	return [...]string{"fit", "behind", "distant", "slow-disk", "blocked", "empty", "lagging", "stalled", "silent"}[g]
}

// Counts reports whether the group could commit with the replica if another one failed.
func (g Grade) Counts() bool { return g < Lagging }

// Impaired reports whether the disk or the network of the replica's node is at fault.
func (g Grade) Impaired() bool { return g == Distant || g == SlowDisk || g == Blocked || g == Stalled }

// SlowSync is the sync time from which a disk counts as slow.
const SlowSync = 100 * time.Millisecond

// A disk also counts as slow if it has hung for HangLimit within the last HangWindow.
const (
	HangLimit  = 5 * time.Second
	HangWindow = 30 * time.Second
)

// Fitness is the grade of a replica, with its cause.
type Fitness struct {
	Grade    Grade
	Measured time.Duration // the lag, round trip or wait for the disk that has caused the grade
	CaughtUp bool          // the replica has applied all but the last moment, whatever its grade
	Hangs    bool          // with SlowDisk: Measured is the time lost within HangWindow
}

// String returns words that follow the name of the replica's node.
func (f Fitness) String() string {
	measured := f.Measured.Round(10 * time.Millisecond)
	switch f.Grade {
	case Behind, Lagging:
		return fmt.Sprintf("is at least %v behind", measured)
	case Distant:
		return fmt.Sprintf("is a round trip of %v away from its peers, too far for this cluster-timing", measured)
	case SlowDisk:
		if f.Hangs {
			return fmt.Sprintf("has a disk that has hung for at least %v of the last %v",
				measured.Truncate(time.Second), HangWindow)
		}
		return fmt.Sprintf("has a slow disk, whose syncs take %v", measured)
	case Blocked:
		return "cannot send large messages to its peers"
	case Empty:
		return "is behind, and has no state yet"
	case Stalled:
		return fmt.Sprintf("has a disk that has not answered for %v", measured.Round(time.Second))
	case Silent:
		return "is not heard of at the moment"
	}
	return "is fit"
}
