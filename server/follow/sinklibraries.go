package follow

import (
	"errors"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
)

// A cluster with several shards keeps its libraries outside of the shards. The sink of the first
// shard passes the source's changes on to the cluster before it stores a position after them.

// loadLibraries replaces the libraries by those of the source's snapshot. The sink is drained.
func (k *sink) loadLibraries(codes [][]byte) error {
	if k.apply.Shard.At != 0 {
		return nil
	}
	all, several := k.all, k.apply.ShardOf != nil
	change, refused := ReadLibraries(codes)
	needed := len(change.Add.All()) > 0
	err := k.runAlone(false, func() {
		for _, r := range refused {
			k.apply.Left.Library(r.Name, r.Reason)
		}
		for _, l := range all.node.Libraries().All() {
			needed = true
			if change.Add.Get(l.Name) == nil {
				all.logger.Warn("deleting a function library that the source does not have", "library", l.Name)
			}
		}
		if needed && !several {
			if err := k.apply.Libraries(change, all.host.NowMS()); err != nil {
				k.leaveOut(change, err)
			}
		}
	})
	if err != nil || !needed || !several {
		return err
	}
	return k.changeLibraries(change)
}

// passLibraries passes a command on to a cluster with several shards, if it changes libraries.
func (k *sink) passLibraries(args [][]byte) error {
	if k.apply.ShardOf == nil || k.apply.Shard.At != 0 {
		return nil
	}
	if change, ok := k.apply.LibraryChange(args); ok {
		return k.changeLibraries(change)
	}
	return nil
}

// changeLibraries waits until the cluster has made a change. The libraries of a refused change
// count as left out. Any other error ends the conversation, so the source sends the change again.
func (k *sink) changeLibraries(c library.Change) error {
	all := k.all
	all.host.Lock()
	cluster := all.node.Actions
	all.host.Unlock()
	switch {
	case k.ended():
		return errUnfollowed
	case cluster == nil: // this node has just started
		return resp.ErrClusterDown
	}
	err := cluster.ChangeLibraries(all.workers.Context(), c)
	var refusal resp.Error
	if !errors.As(err, &refusal) || refusal.Code() != "ERR" || c.Add.IsZero() {
		return err
	}
	all.host.Lock()
	defer all.host.Unlock()
	k.leaveOut(c, refusal)
	return nil
}

// leaveOut counts the libraries of a change as left out. The caller holds the lock.
func (k *sink) leaveOut(c library.Change, reason error) {
	for _, l := range c.Add.All() {
		k.apply.Left.Library(l.Name, reason)
	}
}
