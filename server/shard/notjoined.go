package shard

import (
	"errors"
	"sync/atomic"

	"github.com/streamd/streamd/internal/journal"
)

// pendingGroup is the group of a shard whose node may not belong to a cluster yet. It passes all
// calls on to the real group once Join has supplied that group. The pendingGroup stays in place
// even then, because loops use it without the lock to ask whether replies may leave.
type pendingGroup struct{ joined atomic.Pointer[journal.Group] }

var _ journal.Group = (*pendingGroup)(nil)

// to returns the group that answers now.
func (d *pendingGroup) to() journal.Group {
	if g := d.joined.Load(); g != nil {
		return *g
	}
	return noGroup{}
}

func (d *pendingGroup) Append(frame []byte) (uint64, error) { return d.to().Append(frame) }
func (d *pendingGroup) Confirm() uint64                     { return d.to().Confirm() }
func (d *pendingGroup) Written() uint64                     { return d.to().Written() }
func (d *pendingGroup) Settled(index uint64) (bool, error)  { return d.to().Settled(index) }
func (d *pendingGroup) Synced() uint64                      { return d.to().Synced() }
func (d *pendingGroup) Request()                            { d.to().Request() }
func (d *pendingGroup) DelayedFsyncs() int64                { return d.to().DelayedFsyncs() }
func (d *pendingGroup) Ready() error                        { return d.to().Ready() }
func (d *pendingGroup) Flush() error                        { return d.to().Flush() }
func (d *pendingGroup) Err() error                          { return d.to().Err() }
func (d *pendingGroup) Close() error                        { return d.to().Close() }
func (d *pendingGroup) Clean() bool                         { return d.to().Clean() }
func (d *pendingGroup) Snapshot() error                     { return d.to().Snapshot() }
func (d *pendingGroup) LogBytes() int64                     { return d.to().LogBytes() }
func (d *pendingGroup) SnapshotBytes() int64                { return d.to().SnapshotBytes() }

func (d *pendingGroup) Copies(index uint64) int64   { return d.to().Copies(index) }
func (d *pendingGroup) IndexOf(index uint64) uint64 { return d.to().IndexOf(index) }
func (d *pendingGroup) Applying() uint64            { return d.to().Applying() }

// errNoGroup is the error for operations that need a group before the node has joined one.
var errNoGroup = errors.New("this node is not in a cluster yet")

// noGroup answers for a shard whose Raft group this node has not joined yet. It refuses all
// changes.
type noGroup struct{}

func (noGroup) Append([]byte) (uint64, error) { return 0, errNoGroup }
func (noGroup) Confirm() uint64               { return 0 }
func (noGroup) Written() uint64               { return 0 }
func (noGroup) Settled(uint64) (bool, error)  { return true, nil }
func (noGroup) Synced() uint64                { return 0 }
func (noGroup) Request()                      {}
func (noGroup) DelayedFsyncs() int64          { return 0 }
func (noGroup) Ready() error                  { return journal.ErrNotLeader }
func (noGroup) Flush() error                  { return nil }
func (noGroup) Err() error                    { return nil }
func (noGroup) Close() error                  { return nil }
func (noGroup) Clean() bool                   { return true }
func (noGroup) Snapshot() error               { return errNoGroup }
func (noGroup) LogBytes() int64               { return 0 }
func (noGroup) SnapshotBytes() int64          { return 0 }
func (noGroup) Applying() uint64              { return 0 }
func (noGroup) Copies(uint64) int64           { return 0 }
func (noGroup) IndexOf(uint64) uint64         { return 0 }
