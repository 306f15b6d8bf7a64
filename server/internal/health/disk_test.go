package health

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/session"
)

func TestDiskAdviceOfASingleServer(t *testing.T) {
	for _, c := range []struct {
		disk session.DiskStatus
		want string
	}{
		{session.DiskStatus{FreeBytes: 20 << 20}, "from 250 to 10 MiB"},
		{session.DiskStatus{FreeBytes: 140 << 20}, "from 250 to 127 MiB"},
		{session.DiskStatus{SnapshotFits: true}, "BGREWRITEAOF"},
		{session.DiskStatus{Bundles: 1}, "BGREWRITEAOF"},
	} {
		n := nodeWith(t, func(r *rig) {
			r.used = 250 << 20
			r.env.DiskSizeBytes = 400 << 20
			r.disk.DiskStatus = c.disk
		})
		n.Topology.Store(nil)
		if got := newServer(n).diskAdvice(); !strings.Contains(got, c.want) {
			t.Errorf("want %s in: %s", c.want, got)
		}
	}
}
