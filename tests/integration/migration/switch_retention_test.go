package migration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// addJobs adds 30 jobs that are years old, and 10 new ones. The group g has finished them all.
func addJobs(c *kit.Client, key string) {
	for i := range 30 {
		c.RunLines(fmt.Sprintf("XADD %s 1500000000000-%d f v", key, i+1))
	}
	for range 10 {
		c.RunLines("XADD " + key + " * f v")
	}
	c.RunLines("XGROUP CREATE "+key+" g 0", "XREADGROUP GROUP g c NOACK STREAMS "+key+" >")
}

// followWithPolicy starts a Redis with jobs in database 3, and a follower with a policy for them.
// It returns clients in that database, and the arguments of the switch.
func followWithPolicy(t *testing.T, options string, commands ...string) (from, to *kit.Client, args []string) {
	t.Helper()
	old, next := kit.StartSource(t, kit.Tool(t, "redis-server")), kit.StartTCP(t, kit.Binary)
	from, to = old.Client(), next.Client()
	from.RunLines("SELECT 3")
	addJobs(from, "q")
	from.RunLines(commands...)
	to.RunLines("SELECT 3", "XPOLICY SET p MATCH q* "+options)
	followBy(t, old, next)
	kit.CaughtUp(t, from, to)
	return from, to, []string{"--switch", old.Addr, "--to", next.Addr}
}

func TestSwitchCountsWhatPoliciesDelete(t *testing.T) {
	suite.Long(t, "starts many servers")
	t.Parallel()
	const (
		behind  = "XGROUP CREATE q h 1500000000000-29"
		ahead   = "XGROUP CREATE q h 1500000000000-30"
		pending = "XCLAIM q g c 0 1500000000000-7 FORCE"
	)
	for _, row := range []struct {
		name, options, commands, count string
		needsYes                       bool
		left                           int
	}{
		{"nothing", "MAXLEN 40", behind, "", false, 40},
		{"finished", "RETRY yes KEEP 1d", ahead, "up to 30", false, 10},
		{"keep spares unread", "KEEP 1d", behind, "up to 30", false, 11},
		{"acked spares unread", "MAXAGE 7d TRIMMODE ACKED", behind, "up to 30", false, 11},
		{"only new ones unread", "MAXAGE 7d", ahead, "30", false, 10},
		{"only new ones pending", "MAXAGE 7d", ahead + ";XREADGROUP GROUP h c STREAMS q >", "30", false, 10},
		{"unread", "MAXAGE 7d", behind, "30", true, 10},
		{"pending", "MAXAGE 7d", pending, "30", true, 10},
		{"pending but trimmed", "MAXAGE 7d", pending + ";XTRIM q MAXLEN 30", "20", false, 10},
		{"no group", "MAXAGE 7d", "XGROUP DESTROY q g", "30", true, 10},
		{"length before unread", "MAXLEN 11", behind, "29", false, 11},
		{"length", "MAXLEN 10", behind, "30", true, 10},
		{"bytes", "MAXBYTES 1", behind, "about 39", true, 1},
		{"ttl", "TTL 7d", behind, "up to 30", true, 10},
		{"filter", "KEEP 0 FILTER .other", behind, "up to 40", true, 0},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			from, to, args := followWithPolicy(t, row.options, strings.Split(row.commands, ";")...)
			count := "stream q in database 3: " + row.count + " of "
			if row.needsYes {
				importSays(t, 1, args, count, "unread or pending", "--yes", "keeps serving")
				to.Want(":40", "XLEN", "q")
				from.Want("+OK", "SET", "k", "v")
				kit.Equal(t, "paused", strings.Contains(from.RunLines("INFO commandstats"), "client|pause"), false)
				args = append(args, "--yes")
			}
			out := importSays(t, 0, args, "has taken over")
			if strings.Contains(out, "policies") != (row.count != "") || row.count != "" && !strings.Contains(out, count) {
				t.Errorf("want the count %q:\n%s", row.count, out)
			}
			untilReply(to, fmt.Sprint(":", row.left), "XLEN", "q")
		})
	}
}

func TestSwitchAsksOnATerminal(t *testing.T) {
	suite.Long(t, "waits for replication")
	t.Parallel()
	from, to, args := followWithPolicy(t, "KEEP 1d")
	for _, step := range [][2]string{{"n\n", "keeps serving"}, {"\x03", "interrupted"}, {"y\n", "has taken over"}} {
		x := kit.OpenTerminal(t, kit.Binary, append([]string{"import"}, args...)...)
		x.Shows("30 of 40 entries")
		x.Shows("[y/N]")
		to.Want(":40", "XLEN", "q")
		from.Want("+OK", "SET", "k", "v")
		from.RunLines("CLIENT KILL TYPE normal") // as the setting timeout does during a long wait
		x.TypeIn(step[0])
		x.Shows(step[1])
	}
	untilReply(to, ":10", "XLEN", "q")
}

func TestSwitchCannotCount(t *testing.T) {
	suite.Long(t, "starts many servers")
	t.Parallel()
	for _, row := range []struct {
		options, rules string
		code           int
	}{
		{"KEEP 1d", "~* -xinfo", 0},
		{"MAXAGE 7d", "~* -xinfo", 1},
		{"MAXAGE 7d", "~* -scan", 1},
		{"KEEP 1d", "~* -xpolicy", 0},
		{"KEEP 1d", "~other", 0},
	} {
		t.Run(row.options+row.rules, func(t *testing.T) {
			t.Parallel()
			_, to, args := followWithPolicy(t, row.options)
			to.RunLines("ACL SETUSER narrow on >pw +@all " + row.rules)
			args = append(args, "--to-user", "narrow", "--to-password", "pw")
			importSays(t, row.code, args, "could not be counted", "NOPERM")
			if row.code != 0 {
				importSays(t, 0, append(args, "--yes"), "has taken over")
			}
		})
	}
}

func TestSwitchCountsInAllShards(t *testing.T) {
	suite.Long(t, "waits for elections")
	t.Parallel()
	old := kit.StartSource(t, kit.Tool(t, "redis-server"))
	from := old.Client()
	for _, key := range []string{"a", "b", "c"} { // one in each shard
		addJobs(from, key)
	}
	from.RunLines("XGROUP CREATE c h 0")
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
	c.Spread(3)
	c.Nodes[0].Eventually("+OK", "XPOLICY", "SET", "p", "MATCH", "*", "MAXAGE", "7d")
	followBy(t, old, c.Nodes[1])
	args := []string{"--switch", old.Addr, "--to", c.Nodes[2].Addr}
	kit.Until(t, "all shards follow", func() bool {
		_, out := kit.RunStreamd(t, append([]string{"import"}, args...)...)
		return !strings.Contains(out, "has no connection")
	})
	importSays(t, 1, args, "a: 30 of 40", "b: 30 of 40", "c: 30 of 40", "--yes")
	importSays(t, 0, append(args, "--yes"), "has taken over")
}

func TestSwitchContinuesAfterAChangedPolicy(t *testing.T) {
	suite.Long(t, "waits for replication")
	t.Parallel()
	from, to, args := followWithPolicy(t, "MAXAGE 7d", "XGROUP CREATE q h 0")
	importSays(t, 1, args, "REPLICAOF NO ONE and FLUSHALL to "+args[3], "change the policies")
	to.RunLines("REPLICAOF NO ONE", "FLUSHALL", "XPOLICY SET p MATCH q MAXAGE 7d TRIMMODE ACKED")
	followBy(t, &kit.Process{Addr: args[1]}, &kit.Process{Addr: args[3]})
	kit.CaughtUp(t, from, to)
	importSays(t, 0, args, "has taken over")
	kit.Equal(t, "jobs of the second group", strings.Count(to.RunLines("XREADGROUP GROUP h c STREAMS q >"), `"f"`), 40)
}
