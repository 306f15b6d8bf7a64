package journal

import (
	"errors"
	"fmt"
)

// ErrNoMemory is the cause of a LackError if the state outgrows the process. State.Restore may
// return such an error too.
var ErrNoMemory = errors.New("the shard does not fit into the node's memory")

// LackError is returned by Host.Commit and State.Commit if an op needs a bundle that cannot be
// read. A part of the frame may have been applied, so the group drops the state. It builds the
// state again when it has the bundle or a newer snapshot.
type LackError struct {
	Bundle [32]byte // the bundle's name; zero if the cause is not one bundle
	Cause  error
}

func (e *LackError) Error() string {
	if e.Bundle == [32]byte{} {
		return e.Cause.Error()
	}
	return fmt.Sprintf("bundle %x cannot be read: %v", e.Bundle, e.Cause)
}

func (e *LackError) Unwrap() error { return e.Cause }
