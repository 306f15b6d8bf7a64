package health

import (
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

func TestDeletedEarly(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		ownAge, otherAge, wantAge time.Duration
		wantEntries               int64
	}{
		"here":             {time.Minute, time.Hour, time.Minute, 7},
		"at another node":  {2 * day, day - time.Second, day - time.Second, 7},
		"a day ago":        {day, 2 * day, 0, 0},
		"a clock is ahead": {time.Hour, -time.Second, 0, 7},
	} {
		n := nodeWith(t, func(r *rig) {
			r.Nodes[1].Health = facts.Failed
			r.Nodes[1].Report = facts.Report{DeletedEarly: 4, DeletedEarlyMS: now.Add(-c.otherAge).UnixMilli()}
		})
		n.Stats.DeletedEarly = 3
		n.Stats.DeletedEarlyMS = now.Add(-c.ownAge).UnixMilli()
		if entries, age := DeletedEarly(n); entries != c.wantEntries || age != c.wantAge {
			t.Errorf("%s: %d entries %v ago, want %d entries %v ago", name, entries, age, c.wantEntries, c.wantAge)
		}
	}
}
