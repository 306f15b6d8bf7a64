package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/settings"
)

const replicaRefuses = "-READONLY You can't write against a read only replica."

// newSentinelNode returns a node with sentinel-port that has started and knows no leader yet.
func newSentinelNode(t *testing.T) *rig {
	r, _ := newReplicaOf(t, func(g *group) journal.Group { return g }, settings.Pair{Name: "sentinel-port", Value: "26379"})
	r.elect(-1)
	return r
}

// elect makes one of three nodes the leader, -1 none.
func (r *rig) elect(leader int) {
	r.ex.Replica(0).Lead(leader == self)
	r.topology(cluster(r.t, leader))
}

// atSentinelPort connects a client to the Sentinel port, and sends commands.
func (r *rig) atSentinelPort(name string, commands ...string) {
	f := r.client(name)
	f.s.Sentinel = true
	f.s.KnowsCluster()
	r.say(name, strings.Join(commands, "\r\n"))
	f.heard()
}

func (r *rig) wantDismissed(name string, want bool) {
	r.t.Helper()
	if got := r.client(name).s.CloseAfter; got != want {
		r.t.Errorf("%s is dismissed: %v, want %v", name, got, want)
	}
}

func (r *rig) wantInReply(name, command, part string) {
	r.t.Helper()
	r.say(name, command)
	if got := r.client(name).heard(); !strings.Contains(got, part) {
		r.t.Errorf("%s: %s, want %s in it", command, got, part)
	}
}

// After a null from Sentinel, Lettuce returns to its last master. It asks again only when that
// connection ends.
func TestSentinelClientReturnsToOldMaster(t *testing.T) {
	r := newSentinelNode(t)
	r.talk("restart: SET k v\nrestart< " + replicaRefuses)
	r.elect(second)
	r.wantDismissed("restart", true)

	r.elect(self)
	r.client("before")
	r.ex.Replica(0).Lead(false)
	cutOff := cluster(t, -1)
	cutOff.Shards[0].Lost = true
	r.topology(cutOff)
	r.wantDismissed("before", true)
	r.client("cut")
	r.topology(cutOff)
	r.wantDismissed("cut", false)
	r.elect(second)
	r.wantDismissed("cut", true)

	r.client("reader")
	for _, write := range []string{"SET k v", "FLUSHALL", `EVAL "redis.call('del','k')" 0`} {
		for _, dismissed := range []bool{false, true} {
			r.wantInReply(write, write, replicaRefuses)
			r.wantDismissed(write, dismissed)
			r.tick(1000)
		}
	}
	for _, dismissed := range []bool{false, true} {
		r.wantInReply("multi", "MULTI\r\nSET k v\r\nEXEC", "EXECABORT")
		r.wantDismissed("multi", dismissed)
		r.tick(1000)
	}
	r.elect(third)
	r.wantDismissed("reader", false)
}

// Redisson sends reads to a follower as soon as that has restarted.
func TestSentinelHeldReadSurvivesStart(t *testing.T) {
	r := newSentinelNode(t)
	r.talk("a: CONFIG SET cluster-hold-timeout 1500\nreader: EXISTS k\nwriter: SET k v\nreader<")
	r.elect(second)
	r.talk("reader< :0\nwriter<")
	r.wantDismissed("writer", true)
}

// StackExchange.Redis takes a server for a cluster node if HELLO, INFO or CLUSTER NODES says so.
func TestSentinelRedisMode(t *testing.T) {
	r := newSentinelNode(t)
	r.elect(self)
	r.wantInReply("a", "INFO server", "redis_mode:cluster")
	for _, step := range [][2]string{
		{"CONFIG SET sentinel-redis-mode standalone", "+OK"},
		{"CLUSTER NODES", "cluster support disabled"},
		{"HELLO", `"mode", "standalone"`},
		{"INFO server", "redis_mode:standalone"},
		{"SELECT 1", "+OK"},
		{"MGET a b", "*2"},
		{`EVAL "#!lua flags=no-cluster\nreturn 7" 0`, ":7"},
		{"CLUSTER SLOTS", "16383"}, // as the tools of streamd begin
		{"CLUSTER NODES", "myself"},
		{"INFO server", "redis_mode:cluster"},
	} {
		r.wantInReply("a", step[0], step[1])
	}
}

// StackExchange.Redis connects to all nodes, and reads their roles when it connects.
func TestSentinelPromotion(t *testing.T) {
	r := newSentinelNode(t)
	r.elect(second)
	r.talk("info: INFO replication\nrole: ROLE\nearly: HELLO")
	r.elect(self)
	r.wantDismissed("info", true)
	r.wantDismissed("role", true)
	r.wantDismissed("early", false)
}

// Redisson sends its reading scripts to replicas, as EVAL or EVALSHA.
func TestSentinelScriptsAtFollower(t *testing.T) {
	r := newSentinelNode(t)
	r.elect(self)
	r.talk("old: SET k v")
	r.round()
	r.elect(second)
	const evalSHA = "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 k"
	for _, step := range [][2]string{
		{`EVAL "redis.call('get','k') redis.call('del','k')" 1 k`, replicaRefuses + " script:"},
		{`EVAL "return redis.pcall('flushall')" 0`, replicaRefuses},
		{`EVAL "return redis.call('get',KEYS[1])" 1 k`, `"v"`},
		{`EVAL "return redis.call('get','k')" 0`, `"v"`},
		{`EVAL "return redis.call('publish','c','m')" 0`, ":0"},
		{evalSHA, "-NOSCRIPT"},
		{`SCRIPT LOAD "return 1"`, "e0e1f9"},
		{"MULTI\r\n" + evalSHA + "\r\nEXEC", "*1[:1]"},
		{`EVAL "#!lua\nreturn 1" 0`, "-READONLY"},
		{`EVAL "#!lua flags=no-writes\nredis.call('del','k')" 0`, "read-only scripts"},
		{`EVAL_RO "redis.call('del','k')" 0`, "read-only scripts"},
		{"CLUSTER MYID\r\n" + evalSHA, "-MOVED"},
	} {
		r.wantInReply("a", step[0], step[1])
	}
	r.talk("b: MULTI\nb: " + evalSHA + "\nc: MULTI\nc: GET k")
	r.elect(self)
	r.wantDismissed("b", true)
	r.wantDismissed("c", false)
}

// ioredis ends for good if +switch-master arrives during its lookup, which uses another connection.
// Jedis asks and subscribes on one connection, and then relies on the event alone.
func TestSentinelSwitchEvent(t *testing.T) {
	const subscribe = "SUBSCRIBE +switch-master"
	event := func(from, to string) string {
		return `*3["message", "+switch-master", "mymaster 10.0.0.` + from + " 700" + from + " 10.0.0." + to + " 700" + to + `"]`
	}
	r := newSentinelNode(t)
	r.atSentinelPort("jedis", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", subscribe)
	r.elect(second)
	r.talk("tick 2000\njedis< " + event("2", "2"))

	r.atSentinelPort("ioredis", subscribe)
	r.atSentinelPort("dotnet", subscribe+" +sentinel")
	r.elect(third)
	r.talk("dotnet< " + event("2", "3"))
	r.atSentinelPort("newer", subscribe)
	r.talk("jedis< " + event("2", "3"))
	r.talk("tick 2049\nioredis<\ntick 1\njedis<\nnewer<\nioredis< " + event("2", "3"))

	r.elect(second)
	r.elect(-1) // before the event is due
	r.tick(8000)
	r.elect(self)
	r.talk("tick 2099\nioredis<\ntick 1\nioredis< " + event("2", "1"))
}

// The commands of a Sentinel of Redis 8.8, from its COMMAND LIST.
func TestSentinelCommands(t *testing.T) {
	r := newSentinelNode(t)
	r.atSentinelPort("s")
	for container, names := range map[string]string{
		"":     "auth hello info ping psubscribe publish punsubscribe role shutdown subscribe unsubscribe",
		"acl|": "cat deluser dryrun genpass getuser help list load log save setuser users whoami",
		"client|": "caching getname getredir help id info kill list no-evict pause reply setinfo setname tracking " +
			"trackinginfo unblock unpause",
		"command|": "count docs getkeys getkeysandflags help info list",
		"sentinel|": "ckquorum config debug failover flushconfig get-master-addr-by-name help info-cache " +
			"is-master-down-by-addr master masters monitor myid pending-scripts remove replicas reset sentinels set " +
			"simulate-failure slaves",
	} {
		for name := range strings.FieldsSeq(names) {
			r.wantInReply("s", "COMMAND INFO "+container+name, `"`+container+name+`"`)
		}
	}
}

func TestSentinelPortReachesNoData(t *testing.T) {
	r := newSentinelNode(t)
	r.elect(self)
	r.say("data", "CLIENT ID\r\nBLPOP q 0")
	id := strings.TrimPrefix(r.client("data").heard(), ":")
	r.atSentinelPort("s")
	r.atSentinelPort("other")
	for _, step := range [][2]string{
		{"CLIENT LIST ID " + id, `""`},
		{"CLIENT UNBLOCK " + id, ":0"},
		{"CLIENT KILL ID " + id, ":0"},
		{"CLIENT KILL TYPE normal", ":1"},
		{"CLIENT TRACKING ON REDIRECT " + id, "does not exist"},
		{"CLIENT PAUSE 100", "data port"},
		{"ACL SETUSER ann", "data port"},
		{"SHUTDOWN", "data port"},
		{"PUBLISH +switch-master m", "Only HELLO"},
		{"ACL WHOAMI", "default"},
		{"HELLO 3\r\nCLIENT TRACKING ON BCAST", "+OK"},
	} {
		r.wantInReply("s", step[0], step[1])
	}
	r.talk("w: SET k v\nw: FLUSHALL")
	r.round()
	r.talk("tick 100\ns<\ndata<\ns: CLIENT LIST")
	if list := r.client("s").heard(); strings.Count(list, " laddr=") != 1 {
		t.Errorf("CLIENT LIST shows others: %s", list)
	}
}
