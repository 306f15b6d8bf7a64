package session

import (
	"context"

	"github.com/streamd/streamd/server/machine"
)

// Handback is the server's part in handing its keys back to a Redis (HANDBACK). One session at a
// time owns it. Only the effect of Commit outlasts that session.
type Handback interface {
	// Start begins to record the changes of the shards that are led here, and returns their states.
	Start(s *Session) ([]*machine.Machine, error)
	// Changes visits the keys that have changed since the last call. all reports whether any other
	// key may have changed too.
	Changes(s *Session, visit func(db int, key string)) (all bool, err error)
	// Hold pauses writes and timed work for ms milliseconds from now.
	Hold(s *Session, ms int64) error
	// Commit makes the shards refuse writes for good, and reports whether it did. It does nothing
	// if there are changes that s has not read. The caller does not hold the lock.
	Commit(ctx context.Context, s *Session, to string) (bool, error)
}

// HandedBackNote is logged at the end of a handback, and at each start after it.
const HandedBackNote = "the keys were handed back: this server refuses writes until REPLICAOF NO ONE"
