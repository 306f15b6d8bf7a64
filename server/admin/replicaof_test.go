package admin

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/session"
)

// TestFollowingIsTold: tools find in INFO and ROLE what Redis tells them of a replica.
func TestFollowingIsTold(t *testing.T) {
	r, _ := newAdmin(t)
	for _, tt := range []struct {
		following  session.Following
		role, info string
	}{
		{
			session.Following{State: "connecting", HeardMS: -1, LostMS: 5000, Trouble: "it wants a password"},
			`*5["slave", "h", :7, "connecting", :-1]`,
			"master_link_status:down master_last_io_seconds_ago:-1 master_sync_in_progress:0 " +
				"master_link_down_since_seconds:5 master_link_trouble:it wants a password",
		},
		{
			session.Following{State: "sync", HeardMS: 2000, Loading: true, LoadedBytes: 25, TotalBytes: 100},
			`*5["slave", "h", :7, "sync", :-1]`,
			"master_link_status:down master_last_io_seconds_ago:2 master_sync_in_progress:1 " +
				"master_sync_read_bytes:25 master_sync_left_bytes:75 master_sync_perc:25.00",
		},
		{
			session.Following{State: "connected", ID: "source", Offset: 70, Received: 90, Left: 3},
			`*5["slave", "h", :7, "connected", :70]`,
			"master_link_status:up slave_read_repl_offset:90 slave_repl_offset:70 " +
				"import_skipped:3 slave_priority:0 master_replid:source master_repl_offset:70",
		},
	} {
		tt.following.Host, tt.following.Port = "h", "7"
		r.following = &tt.following
		if got := reply(r, "a", "ROLE"); got != tt.role {
			t.Errorf("%s: ROLE answers %q", tt.following.State, got)
		}
		got := reply(r, "a", "INFO", "replication")
		for _, field := range strings.Split("role:slave master_host:h master_port:7 "+
			strings.ReplaceAll(tt.info, "it wants a password", "it"), " ") {
			if !strings.Contains(got, field) {
				t.Errorf("%s: INFO has no %s:\n%s", tt.following.State, field, got)
			}
		}
	}
}
