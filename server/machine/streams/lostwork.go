package streams

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// LossObserver is a machine.Observer that counts lost work for the node.
type LossObserver interface {
	// TrimmedUnread says that a limit has removed n entries before a group with RETRY read them.
	TrimmedUnread(key string, n int64)
	// MissedRuns says that a schedule has left out n runs.
	MissedRuns(n int64)
	// LostResult says that no stream has taken a result of a total.
	LostResult()
}

// lossObserver returns the observer of op. It returns nil for an op from the log, because the
// leader has counted that.
func lossObserver(m *machine.Machine, op *machine.Op) LossObserver {
	if op.Known == 0 {
		return nil
	}
	observer, _ := m.Observer.(LossObserver)
	return observer
}

// trimCountingUnread is trimEntries for the limit of a stream or an XADD.
func trimCountingUnread(m *machine.Machine, op *machine.Op, o *machine.Object, t stream.Trim) (n int64) {
	if !o.Groups.Retries() || t.Keep != nil || lossObserver(m, op) == nil {
		return trimEntries(m, o, t)
	}
	unread := o.Groups.TrimmedUnread(o.Stream, &t, func() { n = trimEntries(m, o, t) })
	if unread > 0 {
		lossObserver(m, op).TrimmedUnread(o.Key(), unread)
	}
	return n
}
