package cluster_test

import (
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/internal/library"
)

// TestLibrariesOfABackup: a cluster made from a backup goes on from the newest libraries of any
// shard. A change is confirmed only if all shards have it.
func TestLibrariesOfABackup(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newShardKit(base, 2)
		k.open("a", func(o *cluster.NodeOptions) {
			o.Bootstrap = true
			o.Libraries = func(shard int) library.Set {
				all, _ := library.NewSet(&library.Library{Name: []string{"old", "new"}[shard], Code: "\xff"})
				all.Revision = uint64(7 + shard)
				return all
			}
		})
		k.voting(1)
		n := k.get("a").node
		if v := n.View(); v.Libraries.Get("new") == nil || v.Libraries.Revision != 8 || v.Level < library.Level {
			t.Errorf("the cluster begins with %+v at level %d", v.Libraries, v.Level)
		}
		err := n.ChangeLibraries(within(time.Minute), library.Change{Mode: library.Delete, Name: "new"})
		if all := n.View().Libraries; err == nil || all.Revision != 9 || len(all.All()) > 0 {
			t.Errorf("with shards that stay behind: %+v, %v", all, err)
		}
	})
}
