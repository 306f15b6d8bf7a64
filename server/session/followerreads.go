package session

import "context"

// ReplicaLogs shows how far this node's replicas have applied their logs. It needs no lock.
type ReplicaLogs interface {
	// Progress returns the newest entry of a shard that is here, and the newest that is applied.
	Progress(shard int) (received, applied uint64)
	// AwaitApplied waits until an entry is applied. It fails if ctx ends first.
	AwaitApplied(ctx context.Context, shard int, index uint64) error
}

// FollowerReads records which log entries the reads of a client wait for at a follower.
type FollowerReads struct {
	InputEnd int64 // value of Session.NetIn once all input that has arrived is carried out
	Waiting  bool  // a read is parked

	targets []readTarget // by shard
}

// readTarget says that the commands up to inputEnd wait for the entries up to index.
type readTarget struct {
	inputEnd int64
	index    uint64
}

// ReadTarget returns the entry that the current command waits for, given the newest that a shard
// has received. Commands that have arrived together share a target, so a pipeline waits only once.
func (s *Session) ReadTarget(shard int, received uint64) uint64 {
	r := &s.FollowerReads
	for len(r.targets) <= shard {
		r.targets = append(r.targets, readTarget{})
	}
	t := &r.targets[shard]
	if s.NetIn > t.inputEnd {
		*t = readTarget{max(r.InputEnd, s.NetIn), received}
	}
	return min(t.index, received) // a new leader may have shortened the log
}
