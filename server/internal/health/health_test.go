package health

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

var now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

// rig is node a of a healthy cluster. The nodes a to f lie in the zones x, y, z, x, y, z, and the
// only shard is on a, b and c.
type rig struct {
	session.Host
	session.Topology
	env    session.Environment
	log    session.LogStatus
	disk   fixedDisk
	backup fixedUploader
	used   int64
	source *session.Following
}

func (*rig) NowMS() int64                   { return now.UnixMilli() }
func (*rig) MostMemory() int64              { return 100 }
func (r *rig) UsedMemory() int64            { return r.used }
func (r *rig) LogStatus() session.LogStatus { return r.log }

func (r *rig) Following() *session.Following { return r.source }

type fixedDisk struct {
	session.Disk
	session.DiskStatus
}

func (d fixedDisk) Status() session.DiskStatus { return d.DiskStatus }

type fixedUploader struct {
	session.Uploader
	session.BackupStatus
}

func (u fixedUploader) Status() session.BackupStatus { return u.BackupStatus }

func on(nodes ...int) (list []session.Replica) {
	for _, n := range nodes {
		list = append(list, session.Replica{Node: n})
	}
	return list
}

// share puts nodes on the machine m.
func (r *rig) share(nodes ...int) {
	for _, n := range nodes {
		r.Nodes[n].Report.Machine = "m"
	}
}

func nodeWith(t *testing.T, change func(*rig), pairs ...settings.Pair) *session.Node {
	t.Helper()
	r := &rig{used: 90, env: session.Environment{DiskSizeBytes: 1 << 40, PeerCertExpiry: now.AddDate(0, 0, 22)}}
	r.disk.FreeBytes, r.Healthy, r.Replicas, r.Meta.Replicas = ampleBytes, true, 3, on(0, 1, 2, 3, 4)
	r.Shards = []session.ClusterShard{{Slots: []facts.SlotRange{{To: machine.Slots - 1}}, Replicas: on(0, 1, 2)}}
	for i := range 6 {
		contact := facts.Contact{Level: 5, Users: facts.NodeUsers{Digest: "secret"}}
		r.Nodes = append(r.Nodes, session.ClusterNode{Name: "abcdef"[i : i+1], Zone: "xyzxyz"[i : i+1], Contact: contact})
	}
	change(r)
	st, _, err := settings.Load("", nil, nil)
	topology, wrong := session.NewTopology(r.Topology)
	if err != nil || wrong != nil {
		t.Fatal(err, wrong)
	}
	if _, _, err := st.Set(pairs); err != nil {
		t.Fatal(err)
	}
	n := session.NewNode(machine.New(1), st)
	if err := n.LoadUsers(noCommands{}); err != nil {
		t.Fatal(err)
	}
	n.Host, n.Disk, n.Uploader, n.Environment = r, r.disk, r.backup, func() session.Environment { return r.env }
	n.Topology.Store(topology)
	return n
}

func TestFindings(t *testing.T) {
	for _, c := range []struct {
		checks, text string
		change       func(*rig)
	}{
		{"", "", func(*rig) {}},
		{"", "", func(r *rig) { r.Replicas, r.Shards[0].Replicas = 1, on(0) }},
		{"", "", func(r *rig) { r.Shards[0].Leader, r.Brief = -1, true }},
		{"quorum", "serves shard 1", func(r *rig) { r.Shards[0].Lost = true }},
		{"quorum", "serves the meta group", func(r *rig) { r.Meta.Leader = -1 }},
		{"nodes", "node f does not", func(r *rig) { r.Nodes[5].Health, r.Nodes[5].WrongClock = facts.Failed, true }},
		{"nodes replicas zones", "fewer than 3 replicas serve shard 1", func(r *rig) { r.Nodes[2].Health = facts.Failed }},
		{"replicas zones", "can stop shard 1", func(r *rig) { r.Shards[0].Replicas[2].Loading = true }},
		{"zones", "zone x would stop shard 1", func(r *rig) { r.Shards[0].Replicas = on(0, 1, 3) }},
		{"zones", "zone y would stop the meta", func(r *rig) { r.Meta.Replicas = on(0, 1, 4) }},
		{"zones", "but not b", func(r *rig) { r.Nodes[1].Zone = "" }},
		{"machines", "machine m (b, c) would stop shard 1", func(r *rig) { r.share(1, 2) }},
		{"machines", "(b, d, e) would stop the meta group", func(r *rig) { r.share(1, 3, 4) }},
		{"", "", func(r *rig) { r.share(1, 3, 5) }},
		{"clocks", "b is 2m0s behind", func(r *rig) { r.Nodes[1].WrongClock, r.Nodes[1].ClockOffsetMS = true, -120_000 }},
		{"clocks", "b is 1m20s ahead of that of c", func(r *rig) { r.Nodes[1].ClockOffsetMS, r.Nodes[2].ClockOffsetMS = 40_000, -40_000 }},
		{"users", "f against b; b needs no login", func(r *rig) { r.Nodes[1].Users = facts.NodeUsers{Digest: "other", Open: true} }},
		{"", "", func(r *rig) { r.Users.Revision, r.Nodes[1].Users.Digest = 1, "other" }},
		{"settings", "databases is 16 on a; 1 on b", func(r *rig) { r.Nodes[1].Report.Settings = map[string]string{"databases": "1"} }},
		{"releases", "4 on b", func(r *rig) { r.Nodes[1].Contact = facts.Contact{Level: 4} }},
		{"later", "node b: news", func(r *rig) {
			r.Nodes[1].Report.Findings = []facts.Finding{{Check: "later", Problem: "news", Advice: "`x`"}}
		}},
		{"ready", "refuses writes", func(r *rig) { r.log.Refuses = os.ErrPermission }},
		{"disk", "1024 MiB", func(r *rig) { r.disk.FreeBytes = 1 << 30 }},
		{"", "", func(r *rig) { r.disk.FreeBytes, r.env.DiskSizeBytes = 1<<30, 10<<30 }},
		{"disk", "until stream-disk-reserve", func(r *rig) { r.disk.Bundles, r.disk.ReserveBytes = 1, 1<<30 }},
		{"memory", "91 %", func(r *rig) { r.used++ }},
		{"data", "snapshot failed", func(r *rig) { r.log.LastSaveErr = os.ErrPermission }},
		{"backup", "restore first", func(r *rig) { r.backup.Err = errors.New("restore first") }},
		{"backup", "has not reached", func(r *rig) { r.backup.Enabled = true }},
		{"source", "refused", func(r *rig) { r.source = &session.Following{Trouble: "refused"} }},
		{"source", "for 1m0s", func(r *rig) { r.source = &session.Following{ID: "a", Trouble: "silent", LostMS: 60_000} }},
		{"", "", func(r *rig) { r.source = &session.Following{ID: "a", Trouble: "broke", LostMS: 1000} }},
		{"", "", func(r *rig) { r.source = &session.Following{State: "sync", LostMS: 60_000} }},
		{"certificates", "expires at 2027-01-21", func(r *rig) { r.env.PeerCertExpiry = now.AddDate(0, 0, 20) }},
		{"certificates", "certificate of a, b", func(r *rig) { r.env.UntrustedNodes = "a, b" }},
		{"directory", "1.log", func(r *rig) { r.env.MissingFile = "1.log" }},
		{"certificates", "clients expired", func(r *rig) { r.env.ClientCertExpiry = now.Add(-time.Hour) }},
	} {
		list := Findings(nodeWith(t, c.change))
		var names []string
		for _, f := range list {
			names = append(names, f.Check)
			if !strings.Contains(f.Advice, "`") {
				t.Errorf("%s: the advice has nothing to type", f)
			}
		}
		got, text := strings.Join(slices.Compact(names), " "), fmt.Sprint(list)
		if got != c.checks || !strings.Contains(text, c.text) || strings.Contains(text, "secret") {
			t.Errorf("got %s: %s\nwant %s: %s", got, text, c.checks, c.text)
		}
	}
}

func TestSurvives(t *testing.T) {
	for i, c := range []struct {
		nodes  int
		zone   bool
		change func(*rig)
	}{
		{1, true, func(*rig) {}},
		{2, true, func(r *rig) { r.Shards[0].Replicas = on(0, 1, 2, 3, 4) }},
		{1, false, func(r *rig) { r.Shards[0].Replicas = on(0, 1, 3) }},
		{1, false, func(r *rig) { r.Nodes[0].Zone = "" }},
		{1, false, func(r *rig) { r.Nodes[3].Health = facts.Failed }},
		{0, false, func(r *rig) { r.Nodes[1].Health, r.Nodes[2].Health = facts.Failed, facts.Failed }},
	} {
		if nodes, zone := Survives(nodeWith(t, c.change).Topology.Load()); nodes != c.nodes || zone != c.zone {
			t.Errorf("case %d: %d nodes, zone %v", i, nodes, zone)
		}
	}
}

func TestManualHasChecksAndSettings(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range append(Names(), sharedSettings...) {
		if !strings.Contains(string(page), "`"+word+"`") {
			t.Errorf("the manual lacks %s", word)
		}
	}
	st := nodeWith(t, func(*rig) {}).Settings
	for _, setting := range sharedSettings {
		if _, ok := st.Get(setting); !ok {
			t.Errorf("there is no setting %s", setting)
		}
	}
}
