package health

import (
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// deletionShown is how long a deletion counts as recent.
const deletionShown = 24 * time.Hour

// DeletedEarly returns how many entries the nodes have deleted before KEEP was over, each since its
// start, and the age of the last deletion. It returns zeros unless that is recent. This is no
// finding, because a healthy queue may delete early for years.
func DeletedEarly(n *session.Node) (entries int64, age time.Duration) {
	return sumDeletions(n, n.Stats.DeletedEarly, n.Stats.DeletedEarlyMS,
		func(r *facts.Report) (int64, int64) { return r.DeletedEarly, r.DeletedEarlyMS })
}

// TrimmedUnread is like DeletedEarly, for the entries that a limit has removed before a group with
// RETRY read them.
func TrimmedUnread(n *session.Node) (entries int64, age time.Duration) {
	return sumDeletions(n, n.Stats.Losses.TrimmedUnread, n.Stats.Losses.TrimmedUnreadMS,
		func(r *facts.Report) (int64, int64) { return r.TrimmedUnread, r.TrimmedUnreadMS })
}

// sumDeletions adds the reports of the other nodes to this node's count and time.
func sumDeletions(n *session.Node, entries, lastMS int64, of func(*facts.Report) (entries, lastMS int64)) (int64, time.Duration) {
	if t := n.Topology.Load(); t != nil {
		for i := range t.Nodes {
			if i != t.Self { // a silent node counts with its last report
				more, ms := of(&t.Nodes[i].Report)
				entries += more
				lastMS = max(lastMS, ms)
			}
		}
	}
	age := time.Duration(max(n.Host.NowMS()-lastMS, 0)) * time.Millisecond
	if age >= deletionShown {
		return 0, 0
	}
	return entries, age
}
