package server

import (
	"time"

	"github.com/streamd/streamd/server/session"
)

const (
	// waitsForLevel describes what a node waits for in a cluster that was just created or upgraded.
	waitsForLevel = "the feature level of the cluster to rise"
	// levelWithin bounds the wait for the feature level, because a member that is down keeps the
	// level from rising.
	levelWithin = 3 * time.Second
)

// firstLevel delays the start of a node while the feature level is about to rise. Every cluster
// begins at the lowest level, even one that is restored from the backup of a higher one.
type firstLevel struct {
	since time.Time // when the node could have served otherwise
	over  bool      // the node has begun to serve
}

// await marks t as waiting if the node should not begin to serve yet.
func (f *firstLevel) await(t *session.Topology, now time.Time) {
	if f.over || !t.Healthy {
		return
	}
	if f.since.IsZero() {
		f.since = now
	}
	f.over = !t.MayRise() || now.Sub(f.since) >= levelWithin
	if !f.over {
		t.Healthy, t.Waiting = false, waitsForLevel
	}
}
