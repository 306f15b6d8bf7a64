package group

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// Wait returns the outcome of something that was handed to Raft, once it is known. If the result is
// raft.ErrRaftShutdown, the outcome is unknown.
//
// Raft v1.8.0 does not answer all its futures when it shuts down: it drops committed entries that
// wait for the goroutine that applies them. But each future has a field, ShutdownCh, for a channel
// that ends the wait. Raft itself sets the field for snapshots only. Only the waiting side reads
// that field, so Wait sets it for every future.
func (g *Group) Wait(f raft.Future) error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer {
		if down := v.Elem().FieldByName("ShutdownCh"); down.IsValid() && down.CanSet() {
			down.Set(reflect.ValueOf(g.down))
		}
	}
	return f.Error()
}
