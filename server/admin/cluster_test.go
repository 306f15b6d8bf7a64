package admin

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// Ids of the nodes and shards in these tests.
var (
	idA = strings.Repeat("a", 40)
	idB = strings.Repeat("b", 40)
	idC = strings.Repeat("c", 40)
	idD = strings.Repeat("d", 40)
	idE = strings.Repeat("e", 40)
	id0 = strings.Repeat("0", 40)
	id1 = strings.Repeat("1", 40)
)

// threeNodes is a cluster of two shards that a, the node itself, and b lead; c holds both, is late and has failed.
func threeNodes() session.Topology {
	return session.Topology{
		Healthy: true, Epoch: 9, MessagesSent: 5, MessagesReceived: 4,
		Messages: []peer.MessageCount{{Type: "ping", Sent: 3, Received: 2}, {Type: "pong", Received: 2}, {Type: "append-req", Sent: 2}},
		Nodes: []session.ClusterNode{
			{ID: idA, Port: 7001, BusPort: 17001, Epoch: 7, Contact: facts.Contact{Connected: true}},
			{ID: idB, IP: "10.0.0.2", Hostname: "b.example", Port: 7002, BusPort: 17002, Epoch: 9, Contact: facts.Contact{
				Connected: true, Heard: time.UnixMilli(1_699_999_999_000), RTT: 250 * time.Microsecond, Reconnects: 3,
				Links: []peer.LinkView{{To: true, Since: time.UnixMilli(12), Buffered: 4096, Queued: 7}, {Since: time.UnixMilli(13)}},
			}},
			{ID: idC, IP: "10.0.0.3", Port: 7003, BusPort: 17003, Contact: facts.Contact{Health: facts.Failed, Asked: time.UnixMilli(55), Heard: time.UnixMilli(44)}},
		},
		Shards: []session.ClusterShard{
			{ID: id0, Term: 7, Slots: []facts.SlotRange{{From: 0, To: 8191}}, Replicas: []session.Replica{{Offset: 100}, {Node: 1, Offset: 99}, {Node: 2, Offset: 20}}},
			{ID: id1, Term: 9, Leader: 1, Slots: []facts.SlotRange{{From: 8192, To: 8192}, {From: 8193, To: 16383}}, Replicas: []session.Replica{{Node: 1, Offset: 50}, {Node: 0, Offset: 50}, {Node: 2, Loading: true}}},
		},
	}
}

func newClusterAdmin(t *testing.T, top session.Topology) *rig {
	t.Helper()
	r, _ := newAdmin(t)
	done, err := session.NewTopology(top)
	if err != nil {
		t.Fatal(err)
	}
	r.node.Topology.Store(done)
	r.node.Machine.IndexSlots()
	set := machine.Op{Logged: machine.Logged{Kind: machine.Set, Key: []byte("foo"), Args: [][]byte{[]byte("v")}}}
	r.node.Machine.Apply(&set, nil)
	return r
}

type answers []struct{ client, command, want string }

func (r *rig) answers(list answers) {
	r.t.Helper()
	for _, tt := range list {
		if got := reply(r, tt.client, strings.Fields(tt.command)...); got != tt.want {
			r.t.Errorf("%s\n got %s\nwant %s", tt.command, got, tt.want)
		}
	}
}

func TestClusterQueries(t *testing.T) {
	r := newClusterAdmin(t, threeNodes())
	lineA := idA + " 127.0.0.1:7001@17001 myself,master - 0 0 7 connected 0-8191"
	lineB := idB + " 10.0.0.2:7002@17002,b.example master - 0 1699999999000 9 connected 8192 8193-16383"
	lineC := idC + " 10.0.0.3:7003@17003 slave,fail " + idA + " 55 44 0 disconnected"
	mapB := `%8{"id": "` + idB + `", "port": :7002, "ip": "10.0.0.2", "endpoint": "10.0.0.2", "hostname": "b.example", "role": "ROLE", "replication-offset": :OFFSET, "health": "online"}`
	mapOf := func(id, port, ip, role, offset, health string) string {
		return `%7{"id": "` + id + `", "port": :` + port + `, "ip": "` + ip + `", "endpoint": "` + ip + `", "role": "` + role + `", "replication-offset": :` + offset + `, "health": "` + health + `"}`
	}
	b := func(role, offset string) string {
		return strings.NewReplacer("ROLE", role, "OFFSET", offset).Replace(mapB)
	}
	slotsB := `*4["10.0.0.2", :7002, "` + idB + `", *2["hostname", "b.example"]]`
	slotsA := `*4["127.0.0.1", :7001, "` + idA + `", *0[]]`
	r.answers(answers{
		{"a", "CLUSTER NODES", `"` + lineA + `\n` + lineB + `\n` + lineC + `\n"`},
		{"a", "CLUSTER MYID", `"` + idA + `"`},
		{"a", "CLUSTER MYSHARDID", `"` + id0 + `"`},
		{"a", "CLUSTER REPLICAS " + idA, `*1["` + lineC + `"]`},
		{"a", "CLUSTER SLAVES " + strings.ToUpper(idB), `*0[]`},
		{"a", "CLUSTER REPLICAS " + idC, "-ERR The specified node is not a master"},
		{"a", "CLUSTER REPLICAS " + strings.Repeat("x", 100), "-ERR Unknown node " + strings.Repeat("x", 100)},
		{"a", "CLUSTER COUNT-FAILURE-REPORTS " + idC, ":0"},
		{"a", "CLUSTER COUNT-FAILURE-REPORTS foo", "-ERR Unknown node foo"},
		{"a", "CLUSTER SLOTS", `*3[*3[:0, :8191, ` + slotsA + `], *3[:8192, :8192, ` + slotsB + `], *3[:8193, :16383, ` + slotsB + `]]`},
		{"a", "READONLY", "+OK"},
		{"a", "CLUSTER SLOTS", `*3[*4[:0, :8191, ` + slotsA + `, ` + slotsB + `], *4[:8192, :8192, ` + slotsB + `, ` + slotsA + `], *4[:8193, :16383, ` + slotsB + `, ` + slotsA + `]]`},
		{"A", "CLUSTER SHARDS", `*2[%2{"slots": *2[:0, :8191], "nodes": *3[` + mapOf(idA, "7001", "127.0.0.1", "master", "100", "online") + `, ` + b("replica", "99") + `, ` + mapOf(idC, "7003", "10.0.0.3", "replica", "20", "fail") +
			`]}, %2{"slots": *4[:8192, :8192, :8193, :16383], "nodes": *3[` + b("master", "50") + `, ` + mapOf(idA, "7001", "127.0.0.1", "replica", "50", "online") + `, ` + mapOf(idC, "7003", "10.0.0.3", "replica", "0", "fail") + `]}]`},
		{"A", "CLUSTER LINKS", `*2[%6{"direction": "to", "node": "` + idB + `", "create-time": :12, "events": "rw", "send-buffer-allocated": :4096, "send-buffer-used": :7}, %6{"direction": "from", "node": "` + idB + `", "create-time": :13, "events": "rw", "send-buffer-allocated": :0, "send-buffer-used": :0}]`},
		{"a", "CLUSTER INFO", `"cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:3\r\ncluster_size:2\r\ncluster_current_epoch:9\r\ncluster_my_epoch:7\r\ncluster_stats_messages_ping_sent:3\r\ncluster_stats_messages_append-req_sent:2\r\ncluster_stats_messages_sent:5\r\ncluster_stats_messages_ping_received:2\r\ncluster_stats_messages_pong_received:2\r\ncluster_stats_messages_received:4\r\ntotal_cluster_links_buffer_limit_exceeded:0\r\n"`},
		{"a", "CLUSTER COUNTKEYSINSLOT 12182", ":1"},
		{"a", "CLUSTER GETKEYSINSLOT 12182 5", `*1["foo"]`},
		{"a", "INFO cluster", `"# Cluster\r\ncluster_enabled:1\r\ncluster_slot_rules:1\r\ncluster_crossslot_commands:0\r\ncluster_crossslot_scripts:0\r\ncluster_shard0:id=` + id0 + `,slots=0-8191,role=master,leader=` + idA + `,term=7,replicas=3\r\ncluster_shard1:id=` + id1 + `,slots=8192 8193-16383,role=slave,leader=` + idB + `,term=9,replicas=3\r\n` +
			`cluster_peer0_node:` + idB + `\r\ncluster_peer0_name:\r\ncluster_peer0_connected:1\r\ncluster_peer0_silent_ms:1000\r\ncluster_peer0_rtt_usec:250\r\ncluster_peer0_connections:2\r\ncluster_peer0_queued_bytes:7\r\ncluster_peer0_reconnects:3\r\n` +
			`cluster_peer1_node:` + idC + `\r\ncluster_peer1_name:\r\ncluster_peer1_connected:0\r\ncluster_peer1_silent_ms:1699999999956\r\ncluster_peer1_rtt_usec:0\r\ncluster_peer1_connections:0\r\ncluster_peer1_queued_bytes:0\r\ncluster_peer1_reconnects:0\r\n` +
			`cluster_forward_commands:0\r\ncluster_forward_retries:0\r\ncluster_forward_in_doubt:0\r\ncluster_forward_connections:0\r\ncluster_forward_bytes:0\r\n` +
			`cluster_relayed_clients:0\r\ncluster_standalone_clients:0\r\n` +
			`cluster_pubsub_sent:0\r\ncluster_pubsub_dropped:0\r\ncluster_pubsub_received:0\r\n"`},
		{"a", "ROLE", `*3["master", :100, *1[*3["10.0.0.2", "7002", "99"]]]`},
		{"a", "REPLICAOF NO ONE", "-ERR REPLICAOF not allowed in cluster mode."},
		{"a", "READONLY", "+OK"},
		{"a", "ASKING", "+OK"},
	})
	for _, want := range []string{"role:master\r\n", "connected_slaves:1\r\nslave0:ip=10.0.0.2,port=7002,state=online,offset=99,lag=1\r\nmaster_failover_state", "master_replid:" + id0 + "\r\n", "master_repl_offset:100\r\n"} {
		if got := reply(r, "a", "INFO", "replication"); !strings.Contains(got, strings.ReplaceAll(want, "\r\n", `\r\n`)) {
			t.Errorf("%q is not in %s", want, got)
		}
	}
	if got := reply(r, "a", "INFO", "server", "clients"); !strings.Contains(got, `redis_mode:cluster\r\n`) || !strings.Contains(got, `cluster_connections:2\r\n`) {
		t.Error(got)
	}
	r.talk([3]string{"z", "CLUSTER HELP x", "-ERR wrong number of arguments for 'cluster|help' command"})
}

func TestClusterStatus(t *testing.T) {
	top := threeNodes()
	top.Nodes[1].Name, top.Nodes[1].State, top.Nodes[1].LogBytes = "b", "draining", 4096
	r := newClusterAdmin(t, top)
	node := func(id, more string) string { return `{"id":"` + id + `",` + more + `}` }
	want := `{"state":"ok","self":"` + idA + `","epoch":9,"nodes":[` +
		node(idA, `"ip":"127.0.0.1","port":7001,"peer_port":17001,"state":"member","health":"online","silent_ms":0,"log_bytes":0`) + `,` +
		node(idB, `"name":"b","ip":"10.0.0.2","hostname":"b.example","port":7002,"peer_port":17002,"state":"draining","health":"online","silent_ms":1000,"log_bytes":4096,"link":{"connected":1,"connections":2,"name":"b","node":"`+idB+`","queued_bytes":7,"reconnects":3,"rtt_usec":250,"silent_ms":1000}`) + `,` +
		node(idC, `"ip":"10.0.0.3","port":7003,"peer_port":17003,"state":"member","health":"failed","silent_ms":1699999999956,"log_bytes":0,"link":{"connected":0,"connections":0,"name":"","node":"`+idC+`","queued_bytes":0,"reconnects":0,"rtt_usec":0,"silent_ms":1699999999956}`) +
		`],"shards":[` +
		node(id0, `"number":1,"slots":"0-8191","leader":"`+idA+`","term":7,"replicas":[{"node":"`+idA+`","offset":100,"votes":true,"fitness":"fit"},{"node":"`+idB+`","offset":99,"votes":true,"fitness":"fit"},{"node":"`+idC+`","offset":20,"votes":true,"fitness":"fit"}]`) + `,` +
		node(id1, `"number":2,"slots":"8192 8193-16383","leader":"`+idB+`","term":9,"replicas":[{"node":"`+idB+`","offset":50,"votes":true,"fitness":"fit"},{"node":"`+idA+`","offset":50,"votes":true,"fitness":"fit"},{"node":"`+idC+`","offset":0,"votes":false,"fitness":"fit"}]`) +
		`],"slot_rules":true,"survives":{"nodes":0,"zone":false},"findings":[{"check":"nodes","problem":"node 10.0.0.3:7003 does not answer",`
	if got := reply(r, "a", "CLUSTER", "STATUS"); !strings.HasPrefix(got, strings.TrimSuffix(strconv.Quote(want), `"`)) {
		t.Errorf("got  %s\nwant %s", got, strconv.Quote(want))
	}
	top.Healthy, top.Shards[1].Leader = false, -1
	r = newClusterAdmin(t, top)
	if got := reply(r, "a", "CLUSTER", "STATUS"); !strings.Contains(got, `{\"state\":\"fail\"`) || strings.Count(got, `"leader`) != 1 {
		t.Errorf("got %s", got)
	}
}

// ShardChecks makes up a number for each shard.
func (h *adminHost) ShardChecks(n int) (int64, uint64) { return int64(10 + n), uint64(100 + n) }

// figures are what a node that leads shard 0, and has nothing of shard 1 yet, could tell.
type figures struct{}

func (figures) Log() session.Figures {
	return session.Figures{{Name: "bytes", Value: int64(4096)}, {Name: "syncs", Value: int64(3)}}
}

func (figures) Shard(id string) *session.ShardFigures {
	if id != id0 {
		return nil
	}
	return &session.ShardFigures{
		State: session.Figures{{Name: "group", Value: uint16(1)}, {Name: "commit", Value: uint64(7)}}, Writes: session.Figures{{Name: "entries", Value: int64(5)}},
		Reads: session.Figures{{Name: "barriers", Value: int64(6)}}, Changes: session.Figures{{Name: "elections_won", Value: int64(1)}},
		Replicas: []session.Figures{{{Name: "node", Value: idB}, {Name: "synced", Value: uint64(7)}}, {{Name: "node", Value: idC}, {Name: "synced", Value: uint64(2)}}},
	}
}

// TestClusterFigures: what is counted and measured is shown for each shard that has it.
func TestClusterFigures(t *testing.T) {
	r := newClusterAdmin(t, threeNodes())
	r.node.Figures = figures{}
	got := reply(r, "a", "INFO", "cluster")
	want := "term=7,replicas=3\r\ncluster_shard0_group:1\r\ncluster_shard0_commit:7\r\ncluster_shard0_writes_entries:5\r\ncluster_shard0_reads_barriers:6\r\n" +
		"cluster_shard0_changes_elections_won:1\r\ncluster_shard0_checks_count:10\r\ncluster_shard0_checks_last_index:100\r\n" +
		"cluster_shard0_replica0_node:" + idB + "\r\ncluster_shard0_replica0_synced:7\r\n" +
		"cluster_shard0_replica1_node:" + idC + "\r\ncluster_shard0_replica1_synced:2\r\ncluster_shard1:id="
	if !strings.Contains(got, strings.ReplaceAll(want, "\r\n", `\r\n`)) || !strings.Contains(got, `term=9,replicas=3\r\ncluster_log_bytes:4096\r\ncluster_log_syncs:3\r\ncluster_peer0_node:`) {
		t.Error(got)
	}
	got = reply(r, "a", "CLUSTER", "STATUS")
	want = `"here":{"state":{"commit":7,"group":1},"writes":{"entries":5},"reads":{"barriers":6},"changes":{"elections_won":1},` +
		`"checks":{"count":10,"last_index":100},"replicas":[{"node":"` + idB + `","synced":7},{"node":"` + idC + `","synced":2}]}},`
	quoted := strconv.Quote(want)
	if !strings.Contains(got, quoted[1:len(quoted)-1]) || !strings.Contains(got, `\"log\":{\"bytes\":4096,\"syncs\":3},`) || strings.Count(got, "here") != 1 {
		t.Error(got)
	}
}

func TestClusterEndpointTypes(t *testing.T) {
	r := newClusterAdmin(t, threeNodes())
	r.set("cluster-preferred-endpoint-type", "hostname")
	got := reply(r, "A", "CLUSTER", "SLOTS")
	for _, want := range []string{`*4["?", :7001, "` + idA + `", %1{"ip": "127.0.0.1"}]`, `*4["b.example", :7002, "` + idB + `", %1{"ip": "10.0.0.2"}]`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is not in %s", want, got)
		}
	}
	r.set("cluster-preferred-endpoint-type", "unknown-endpoint")
	if got, want := reply(r, "A", "CLUSTER", "SLOTS"), `*4[_, :7002, "`+idB+`", %2{"ip": "10.0.0.2", "hostname": "b.example"}]`; !strings.Contains(got, want) {
		t.Errorf("%s is not in %s", want, got)
	}
	if got, want := reply(r, "A", "CLUSTER", "SHARDS"), `"ip": "10.0.0.2", "endpoint": ""`; !strings.Contains(got, want) {
		t.Errorf("%s is not in %s", want, got)
	}
}

func TestSlotsListLeadersAsReplicasForReadersOfReplicas(t *testing.T) {
	for greeting, want := range map[string]int{
		"CLIENT SETINFO LIB-NAME redis-py":                1,
		"CLIENT SETINFO LIB-NAME go-redis(,go1.27)":       1,
		"CLIENT SETINFO LIB-NAME redis-py; READONLY":      3,
		"CLIENT SETINFO LIB-NAME node-redis(bull); PING":  3,
		"CLIENT SETINFO LIB-NAME ioredis; PING":           3,
		"CLIENT SETNAME ioredis-cluster(refresher); PING": 3,
		"HELLO 3":                   3,
		"CLIENT SETNAME shop":       3,
		"CLIENT SETNAME shop; PING": 1,
	} {
		r := newClusterAdmin(t, threeNodes())
		for words := range strings.SplitSeq(greeting, ";") {
			reply(r, "a", strings.Fields(words)...)
		}
		if got := reply(r, "a", "CLUSTER", "SLOTS"); strings.Count(got, idA) != want {
			t.Errorf("after %s: %s", greeting, got)
		}
	}
}

// c leads nothing, so it stays under both shards.
func TestSlotsListFollowers(t *testing.T) {
	top := threeNodes()
	top.Nodes[2].Health = facts.Online
	top.Shards[1].Replicas[2].Loading = false
	r := newClusterAdmin(t, top)
	reply(r, "a", "CLIENT", "SETINFO", "LIB-NAME", "redis-py")
	got := reply(r, "a", "CLUSTER", "SLOTS")
	if strings.Count(got, idA) != 1 || strings.Count(got, idB) != 2 || strings.Count(got, idC) != 3 {
		t.Error(got)
	}
}

// With b and c failed, this node may be cut off. A client without a name may be node-redis or
// redis-py, which would wait for the last dead node after the majority is back.
func TestSlotsListFailedReplicasForClientsThatForget(t *testing.T) {
	top := threeNodes()
	top.Nodes[1].Health = facts.Failed
	top.Shards[0].Lost = true
	top.Shards[1].Lost = true
	for greeting, want := range map[string]int{
		"CLIENT SETINFO LIB-NAME ioredis(bull)":     3,
		"CLIENT SETNAME ioredis-cluster(refresher)": 3,
		"CLIENT SETINFO LIB-NAME go-redis(,go1.27)": 3,
		"CLIENT SETINFO LIB-NAME node-redis":        0,
		"CLIENT SETINFO LIB-NAME redis-py":          0,
		"CLIENT SETINFO LIB-NAME valkey-py":         0,
		"CLIENT SETINFO LIB-NAME ioredis; READONLY": 0,
		"CLIENT SETNAME shop":                       0,
	} {
		r := newClusterAdmin(t, top)
		for words := range strings.SplitSeq(greeting, ";") {
			reply(r, "a", strings.Fields(words)...)
		}
		if got := reply(r, "a", "CLUSTER", "SLOTS"); strings.Count(got, idC) != want {
			t.Errorf("after %s: %s", greeting, got)
		}
	}
}

// Half of the nodes have failed, but the shards work.
func TestSlotsOmitFailedReplicasOfWorkingShards(t *testing.T) {
	top := threeNodes()
	top.Nodes = append(top.Nodes, session.ClusterNode{ID: idD, Contact: facts.Contact{Health: facts.Failed}})
	r := newClusterAdmin(t, top)
	reply(r, "a", "CLIENT", "SETINFO", "LIB-NAME", "ioredis")
	if got := reply(r, "a", "CLUSTER", "SLOTS"); strings.Contains(got, idC) {
		t.Error(got)
	}
}

// go-redis 9.24 uses only nodes that all shards list as online, and asks those for the next map.
func TestShardsSendClientsAwayFromACutOffNode(t *testing.T) {
	cutOff := threeNodes()
	cutOff.Nodes[1].Health = facts.Failed
	cutOff.Shards[0].Lost = true
	cutOff.Shards[1].Lost = true
	if got := reply(newClusterAdmin(t, cutOff), "a", "CLUSTER", "SHARDS"); strings.Contains(got, `"online"`) {
		t.Errorf("without a majority: %s", got)
	}
}

// A replica whose shard has no leader: clients still learn whom they may ask.
func TestClusterViewOfAReplica(t *testing.T) {
	top := threeNodes()
	top.Self, top.Shards[0].Leader, top.Shards[1].Leader = 2, -1, -1
	top.Nodes[2].Health, top.Nodes[2].Connected = facts.Online, true
	r := newClusterAdmin(t, top)
	r.answers(answers{
		{"a", "CLUSTER REPLICAS " + idA, "-ERR The specified node is not a master"},
		{"a", "ROLE", `*5["slave", "", :0, "connect", :20]`},
		{"a", "CLUSTER MYSHARDID", `"` + id0 + `"`},
		{"a", "CLUSTER FAILOVER", "-ERR I'm a replica but my master is unknown to me"},
		{"a", "CLUSTER FAILOVER TAKEOVER", "-ERR TAKEOVER is not supported, because only a majority can make a leader"},
	})
	if got := reply(r, "a", "CLUSTER", "NODES"); !strings.Contains(got, "myself,slave - ") || strings.Contains(got, "master") {
		t.Error(got)
	}
	if got := reply(r, "a", "CLUSTER", "SLOTS"); !strings.HasPrefix(got, `*3[*5[:0, :8191, *4["", :7001, `) {
		t.Error(got)
	}
	if got := reply(r, "a", "CLUSTER", "INFO"); !strings.Contains(got, "cluster_state:fail") || !strings.Contains(got, "cluster_slots_fail:16384") {
		t.Error(got)
	}
	if got := reply(r, "a", "HELLO"); !strings.Contains(got, `"mode", "cluster", "role", "replica"`) {
		t.Error(got)
	}
	if got := reply(r, "a", "INFO", "replication"); !strings.Contains(got, `master_link_status:down\r\nmaster_last_io_seconds_ago:-1\r\n`) ||
		!strings.Contains(got, `master_link_down_since_seconds:-1\r\n`) {
		t.Error(got)
	}
	top.Shards[0].Leader = 0
	r = newClusterAdmin(t, top)
	for i := range top.Shards {
		r.node.SetFresh(i, r.nowMS-250)
	}
	got := reply(r, "a", "INFO", "replication")
	for _, want := range []string{`role:slave\r\nmaster_host:\r\nmaster_port:7001\r\nmaster_link_status:up\r\n`, `slave_repl_offset:20\r\nreplica_staleness_ms:250\r\n`, `master_replid:` + id0 + `\r\n`} {
		if strings.Contains(got, "master_link_down_since_seconds") {
			t.Error(got)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in %s", want, got)
		}
	}
}

func TestClusterChangesThatAreRefused(t *testing.T) {
	top := threeNodes()
	top.Nodes = append(top.Nodes, session.ClusterNode{ID: idD, State: "draining"}, session.ClusterNode{ID: idE, State: "member"})
	r := newClusterAdmin(t, top)
	r.answers(answers{
		{"a", "CLUSTER ADDSLOTS 1", "-ERR Slot 1 is already busy"},
		{"a", "CLUSTER ADDSLOTS 16384", "-ERR Invalid or out of range slot"},
		{"a", "CLUSTER DELSLOTS 1 x", "-ERR Invalid or out of range slot"},
		{"a", "CLUSTER DELSLOTS 1 1", "-ERR Slot 1 specified multiple times"},
		{"a", "CLUSTER DELSLOTS 1", "-ERR Slots are assigned by the cluster itself and stay with their shards"},
		{"a", "CLUSTER ADDSLOTSRANGE 5 1", "-ERR start slot number 5 is greater than end slot number 1"},
		{"a", "CLUSTER ADDSLOTSRANGE 1 5 6", "-ERR wrong number of arguments for 'cluster|addslotsrange' command"},
		{"a", "CLUSTER DELSLOTSRANGE 0 16383 0 16383 0 16383", "-ERR Slot 0 specified multiple times"},
		{"a", "CLUSTER DELSLOTSRANGE 0 16384", "-ERR Invalid or out of range slot"},
		{"a", "CLUSTER DELSLOTSRANGE 1 5", "-ERR Slots are assigned by the cluster itself and stay with their shards"},
		{"a", "CLUSTER FLUSHSLOTS", "-ERR DB must be empty to perform CLUSTER FLUSHSLOTS."},
		{"a", "CLUSTER BUMPEPOCH", "+STILL 9"},
		{"a", "CLUSTER SAVECONFIG", "+OK"},
		{"a", "CLUSTER SET-CONFIG-EPOCH -1", "-ERR Invalid config epoch specified: -1"},
		{"a", "CLUSTER SET-CONFIG-EPOCH 1", "-ERR The user can assign a config epoch only when the node does not know any other node."},
		{"a", "CLUSTER RESET", "-ERR CLUSTER RESET can't be called with master nodes containing keys"},
		{"a", "CLUSTER RESET FOO", "-ERR syntax error"},
		{"a", "CLUSTER REPLICATE foo", "-ERR Unknown node foo"},
		{"a", "CLUSTER REPLICATE " + idA, "-ERR Can't replicate myself"},
		{"a", "CLUSTER REPLICATE " + idC, "-ERR I can only replicate a master, not a replica."},
		{"a", "CLUSTER REPLICATE " + idB, "-ERR Which node holds which shard is decided by the cluster itself"},
		{"a", "CLUSTER SETSLOT x STABLE", "-ERR Invalid or out of range slot"},
		{"a", "CLUSTER SETSLOT 1 STABLE", "+OK"},
		{"a", "CLUSTER SETSLOT 9000 MIGRATING " + idB, "-ERR I'm not the owner of hash slot 9000"},
		{"a", "CLUSTER SETSLOT 1 IMPORTING " + idB, "-ERR I'm already the owner of hash slot 1"},
		{"a", "CLUSTER SETSLOT 1 MIGRATING foo", "-ERR I don't know about node foo"},
		{"a", "CLUSTER SETSLOT 1 NODE foo", "-ERR Unknown node foo"},
		{"a", "CLUSTER SETSLOT 1 NODE " + idC, "-ERR Target node is not a master"},
		{"a", "CLUSTER SETSLOT 1 NODE " + idA, "+OK"},
		{"a", "CLUSTER SETSLOT 1 NODE " + idB, "-ERR Slots are assigned by the cluster itself and stay with their shards"},
		{"a", "CLUSTER SETSLOT 1 MIGRATING " + idB, "-ERR Slots are assigned by the cluster itself and stay with their shards"},
		{"a", "CLUSTER SETSLOT 1 FOO", "-ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"},
		{"a", "CLUSTER SETSLOT 1 STABLE x", "-ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"},
		{"a", "CLUSTER MEET foo 1", "-ERR Invalid node address specified: foo:1"},
		{"a", "CLUSTER MEET 10.0.0.1 bar", "-ERR Invalid base port specified: bar"},
		{"a", "CLUSTER MEET 10.0.0.1 1 x", "-ERR Invalid bus port specified: x"},
		{"a", "CLUSTER MEET 10.0.0.1 60000", "-ERR Invalid node address specified: 10.0.0.1:60000"},
		{"a", "CLUSTER MEET 10.0.0.1 1 2 3", "-ERR unknown subcommand or wrong number of arguments for 'MEET'. Try CLUSTER HELP."},
		{"a", "CLUSTER FORGET foo", "-ERR Unknown node foo"},
		{"a", "CLUSTER FORGET " + idA, "-ERR I tried hard but I can't forget myself..."},
		{"a", "CLUSTER DRAIN foo", "-ERR Unknown node foo"},
		{"a", "CLUSTER TRANSFER foo", "-ERR Unknown node foo"},
		{"a", "CLUSTER TRANSFER " + idD, "-ERR Node " + idD + " is draining, and is to lead nothing"},
		{"a", "CLUSTER TRANSFER " + idE, "-ERR Node " + idE + " has no such replica"},
		{"a", "CLUSTER TRANSFER " + idB + " foo", "-ERR Unknown shard foo"},
		{"a", "CLUSTER TRANSFER " + idB + " x y", "-ERR wrong number of arguments for 'cluster|transfer' command"},
		{"a", "CLUSTER SNAPSHOT x", "-ERR Unknown shard x"},
		{"a", "CLUSTER FAILOVER", "-ERR You should send CLUSTER FAILOVER to a replica"},
		{"a", "CLUSTER FAILOVER FOO", "-ERR syntax error"},
	})
	top = threeNodes()
	top.Self, top.Nodes[0].IP, top.Nodes[0].Health = 2, "10.0.0.1", facts.Failed
	r = newClusterAdmin(t, top)
	r.answers(answers{
		{"a", "CLUSTER FAILOVER", "-ERR Master is down or failed, please use CLUSTER FAILOVER FORCE"},
		{"a", "CLUSTER REPLICATE " + idA, "+OK"},
		{"a", "CLUSTER RESET HARD", "-ERR A node cannot leave by itself; send CLUSTER FORGET to another node"},
		{"a", "CLUSTER SETSLOT 1 STABLE", "-ERR Please use SETSLOT only with masters."},
	})
}

// asked notes what a cluster is asked to do.
type asked struct {
	session.ClusterActions
	what string
	err  error
}

func (a *asked) Transfer(_ context.Context, shard, node string) error {
	a.what += "transfer " + shard[:1] + " to " + node[:1] + " "
	return a.err
}

func (a *asked) Add(_ context.Context, host string, port, busPort int) error {
	a.what += "add " + host
	if port != 7009 || busPort != 17009 {
		return errors.New("wrong ports")
	}
	return a.err
}

func (a *asked) Drain(_ context.Context, node string) error {
	a.what += "drain " + node[:1]
	return a.err
}

func (a *asked) Rebalance(context.Context) error {
	a.what += "rebalance"
	return a.err
}

func (a *asked) Snapshot(_ context.Context, shard string) error {
	a.what += "snapshot " + shard[:1] + " "
	return a.err
}

func (a *asked) BackupBegin(_ context.Context, shard string) ([]byte, error) {
	return []byte("begun " + shard[:1]), a.err
}

func (a *asked) BackupRead(id string, offset, count int64) ([]byte, error) {
	return []byte("read " + id + strings.Repeat("+", int(offset)) + strings.Repeat("-", int(count))), a.err
}

func (a *asked) BackupEnd(id string) { a.what += "end " + id }

func (a *asked) Remove(_ context.Context, node string) error {
	a.what += "remove " + node[:1]
	return a.err
}

func TestClusterChanges(t *testing.T) {
	top := threeNodes()
	top.Self, top.Shards[1].Leader = 2, 0
	for line, want := range map[string]string{
		"FAILOVER":            "transfer 0 to c transfer 1 to c ",
		"FAILOVER force":      "transfer 0 to c transfer 1 to c ",
		"MEET ::1 7009":       "add ::1",
		"MEET ::1 7009 17009": "add ::1",
		"FORGET " + idB:       "remove b",
		"FORGET " + idA:       "remove a", // the leader
		"DRAIN " + idB:        "drain b",
		"REBALANCE":           "rebalance",
		"SNAPSHOT":            "snapshot 0 snapshot 1 ",
		"SNAPSHOT " + id1:     "snapshot 1 ",
		"BACKUP END x":        "end x",
		"TRANSFER " + idB:     "transfer 0 to b transfer 1 to b ",
		"TRANSFER " + strings.ToUpper(idC) + " " + id0: "transfer 0 to c ",
	} {
		for _, failure := range []error{nil, errors.New("no\nway"), resp.ErrClusterDown} {
			r := newClusterAdmin(t, top)
			a := &asked{err: failure}
			c := command.Ctx{Node: r.node, S: r.client("a"), W: &r.client("a").W, Args: split("CLUSTER " + line)}
			c.Node.Actions = a
			c.Spec, _ = r.table.Find(c.Args)
			if c.Spec.Local(&c); c.Later == nil || c.W.Len() > 0 {
				t.Fatalf("%s is answered at once: %q", line, c.W.Buf)
			}
			c.Later(t.Context())(c.W)
			if strings.HasPrefix(line, "BACKUP END") {
				failure = nil // it has none
			}
			wantReply := map[error]string{nil: "+OK\r\n", resp.ErrClusterDown: "-CLUSTERDOWN The cluster is down\r\n"}[failure]
			if wantReply == "" {
				wantReply = "-ERR no way\r\n"
			}
			if failure == nil && a.what != want || string(c.W.Buf) != wantReply {
				t.Errorf("%s: asked %q, answered %q", line, a.what, c.W.Buf)
			}
		}
	}
}

// TestClusterBackupReads: what is asked of the cluster comes back as it is, and what makes no sense is not asked.
func TestClusterBackupReads(t *testing.T) {
	for _, tt := range []struct {
		command string
		err     error
		want    string
	}{
		{"BACKUP BEGIN " + id1, nil, "$7\r\nbegun 1\r\n"},
		{"BACKUP BEGIN " + id1, errors.New("no\nway"), "-ERR no way\r\n"},
		{"BACKUP READ x 1 2", nil, "$9\r\nread x+--\r\n"},
		{"BACKUP BEGIN nosuch", nil, "-ERR Unknown shard nosuch\r\n"},
		{"BACKUP READ x a 2", nil, "-ERR value is not an integer or out of range\r\n"},
		{"BACKUP READ x 1", nil, "-ERR syntax error\r\n"},
		{"BACKUP END x y", nil, "-ERR syntax error\r\n"},
		{"BACKUP MORE x", nil, "-ERR syntax error\r\n"},
	} {
		r := newClusterAdmin(t, threeNodes())
		c := command.Ctx{Node: r.node, S: r.client("a"), W: &r.client("a").W, Args: split("CLUSTER " + tt.command)}
		c.Node.Actions = &asked{err: tt.err}
		c.Spec, _ = r.table.Find(c.Args)
		if c.Spec.Local(&c); c.Later != nil {
			c.Later(t.Context())(c.W)
		}
		if string(c.W.Buf) != tt.want {
			t.Errorf("%s: answered %q, want %q", tt.command, c.W.Buf, tt.want)
		}
	}
}

// TestWaitingNodeTells: a node that is in no cluster yet knows of nobody, and leads nothing.
func TestWaitingNodeTells(t *testing.T) {
	r := newClusterAdmin(t, session.Topology{Nodes: []session.ClusterNode{{ID: idA, IP: "10.0.0.1", Port: 7001, BusPort: 17001, Contact: facts.Contact{Connected: true}}}, Waiting: "an invitation"})
	r.answers(answers{
		{"a", "CLUSTER SLOTS", "*0[]"},
		{"a", "CLUSTER SHARDS", "*0[]"},
		{"a", "CLUSTER REBALANCE", "-ERR This node is not in a cluster yet; CLUSTER MEET at one that is can invite it"},
		{"a", "CLUSTER FAILOVER", "-ERR I'm a replica but my master is unknown to me"},
	})
	for command, want := range map[string]string{
		"CLUSTER INFO": "cluster_waiting_for:an invitation", "INFO cluster": "cluster_waiting_for:an invitation",
		"CLUSTER STATUS": `"waiting":"an invitation"`, "ROLE": "slave", "INFO replication": "role:slave",
	} {
		if got := strings.ReplaceAll(reply(r, "a", strings.Fields(command)...), `\"`, `"`); !strings.Contains(got, want) {
			t.Errorf("%s: %s", command, got)
		}
	}
}
