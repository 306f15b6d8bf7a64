package releases

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var lastRelease = suite.LastRelease()

// shardTags has a hash tag for each of three shards.
var shardTags = []string{"{a}", "{b}", "{c}"}

// opsOfLevel has the commands that each feature level has brought.
var opsOfLevel = map[int]string{
	1: keyOps,
	2: strings.TrimSpace(brokerOps) + policyOps,
	3: flowOps,
	4: diskOps,
	5: workerOps,
	6: keepOps,
	7: sparingOps,
}

// lastingOps start, for each feature level, what leaders keep working on by themselves.
var lastingOps = map[int]string{
	1: `
XGROUP CREATE held{t} g 0 MKSTREAM
XADD held{t} 1-1 f v
XREADGROUP GROUP g a STREAMS held{t} >`,
	2: `
XGROUP CFGSET held{t} g VISIBILITY 1h
XPOLICY SET load MATCH load* MAXAGE 1h
XGROUP CREATE slow{t} g 0 MKSTREAM VISIBILITY 2s MAXDELIVER 1 CONSUMERTTL 3s
XCFGSET slow{t} MAXAGE 5s GROUPIDLE 1h
XADD slow{t} * f v
XADD slow{t} DELAY 4s * f v
XREADGROUP GROUP g a STREAMS slow{t} >
HSETEX fading{t} PX 3000 FIELDS 2 f v g w
ACL SETUSER worker on nopass ~load* +@stream`,
	3: `
XGROUP CREATE ticks{t} g 0 MKSTREAM EXPIRED DLQ SINGLE 1h
XCFGSET ticks{t} TTL 300ms TRACE 1s
XSCHEDULE SET ticks{t} often EVERY 1s * n 1
XTOTAL SET ticks{t} sums WINDOW 1s SUM n
SADDEX leaving{t} PX 3000 MEMBERS 2 a b`,
	5: `
XGROUP CREATE tokens{t} g 0 MKSTREAM RETRY yes
XCFGSET tokens{t} IDMP-DURATION 3
XADD tokens{t} IDMP p k * f v
XREADGROUP GROUP g a WITHRECEIPTS STREAMS tokens{t} >`,
	6: `
XGROUP CREATE brief{t} g 0 MKSTREAM
XCFGSET brief{t} KEEP 3s IDMP-DURATION 3
XADD brief{t} * f v
XADD brief{t} IDMP p k DELAY 2s * f v
XREADGROUP GROUP g a NOACK STREAMS brief{t} >`,
	7: `
XADD backlog{t} * f v
XADD backlog{t} * f v
XCFGSET backlog{t} KEEP 3s
XGROUP CREATE backlog{t} g 0 FILTER .other
XREADGROUP GROUP g a STREAMS backlog{t} >`,
}

// TestEveryReleaseIsUpgraded: a release whose data is kept is also among those that are upgraded.
func TestEveryReleaseIsUpgraded(t *testing.T) {
	for _, file := range kit.Must[[]string](t)(filepath.Glob(filepath.Join(releasesDir, "*", digestsFile))) {
		version := filepath.Base(filepath.Dir(file))
		if !slices.ContainsFunc(suite.Releases, func(r suite.Release) bool { return r.Version == version && opsOfLevel[r.Level] != "" }) {
			t.Errorf("release %s is missing in suite.Releases, or its level in opsOfLevel", version)
		}
	}
}

// upgrade is a cluster of three shards on its way from a release to today's program.
type upgrade struct {
	*kit.Trio
	from  suite.Release
	old   string // path of the release's program
	steps int
}

// TestRollingUpgrade upgrades a cluster of each release to today's program, node by node and under
// load. Leaders with both programs write every kind of op that the release has, replicas with both
// programs apply them, and all replicas are equal. A node can go back to the old program until the
// last one was upgraded, and later too if both programs have the same feature level.
func TestRollingUpgrade(t *testing.T) {
	suite.Long(t, "it builds the program of a release")
	t.Parallel()
	for _, r := range suite.Releases {
		if err := r.Missing(); err != nil {
			kit.Missing(t, err.Error())
		}
	}
	for _, r := range suite.Releases {
		t.Run(r.Version, func(t *testing.T) {
			if r != lastRelease {
				suite.VeryLong(t, "each release takes a build and a cluster")
			}
			t.Parallel()
			old := kit.Must[string](t)(kit.ReleasePrograms[r.Version]())
			u := upgrade{Trio: kit.StartNodes(t, old, "--cluster-shards", "3", "--cluster-forward", "yes"), from: r, old: old}
			u.run()
		})
	}
}

func (u *upgrade) run() {
	a, b, c := u.Nodes[0], u.Nodes[1], u.Nodes[2]
	older := fmt.Sprintf(`\w+, whose streamd knows %d`, u.from.Level)
	heldByOne := fmt.Sprintf(`level +%d, held back by %s`, u.from.Level, older)
	heldByTwo, risen := heldByOne+"; "+older, fmt.Sprintf(`level +%d`, cluster.FeatureLevel)
	sameLevel := u.from.Level == cluster.FeatureLevel
	if sameLevel {
		heldByOne = risen
		heldByTwo = risen
	}
	u.begin()
	u.step(heldByTwo, func() { a.StopCleanly(); a.StartWith(kit.PlainBinary) })
	restoreUnsummed(u.Trio)
	u.step(heldByOne, func() { b.Kill(); b.StartWith(kit.PlainBinary) })
	u.step(heldByOne, u.KillAll)
	u.step(heldByTwo, func() { // the old program reads the snapshots of the new one
		b.Client().Want("+OK", "CLUSTER", "SNAPSHOT")
		b.StopCleanly()
		b.StartWith(u.old)
	})
	u.step(heldByOne, func() { b.Path = kit.PlainBinary; u.KillAll() })
	u.step(risen, func() { c.StopCleanly(); c.StartWith(kit.PlainBinary) })
	b.StopCleanly()
	if sameLevel {
		b.StartWith(u.old)
	} else {
		u.refusesOld(b)
	}
	u.step(risen, u.KillAll)
}

// begin puts all features of the release to use.
func (u *upgrade) begin() {
	u.balance()
	for _, p := range u.Nodes {
		kit.Until(u.T, "the cluster has the level of the release", func() bool {
			return max(p.ClusterStatus(u.T).Level, 1) == u.from.Level
		})
	}
	u.playLevels(u.from.Level)
	client := u.Nodes[0].Client()
	for level := 1; level <= u.from.Level; level++ {
		for _, tag := range shardTags {
			client.Play(lastingOps[level], tag)
		}
	}
}

// step makes a change under load, waits for a line of `streamd cluster status`, and checks that the
// cluster works.
func (u *upgrade) step(status string, change func()) {
	u.T.Helper()
	u.steps++
	u.T.Logf("step %d", u.steps)
	loaded(u.Trio, fmt.Sprint("load", u.steps), func() {
		change()
		u.balance()
	})
	kit.Until(u.T, "status "+status, func() bool {
		_, out := kit.RunStreamd(u.T, "cluster", "status", "--addr", u.Nodes[0].Addr)
		return regexp.MustCompile(status + `\n`).MatchString(out)
	})
	u.playLevels(u.Nodes[0].ClusterStatus(u.T).Level)
	client := u.Nodes[0].Client()
	for _, tag := range shardTags {
		client.Want(`*4[:1, "1-1", "1-1", *1[*2["a", "1"]]]`, "XPENDING", "held"+tag, "g")
	}
	u.SameAll()
}

// playLevels sends the commands of all feature levels to every shard. Those up to `most` must
// succeed. The others may be refused, but must harm no node.
func (u *upgrade) playLevels(most int) {
	u.T.Helper()
	for _, p := range u.Nodes {
		p.Client().Do("CONFIG", "SET", "stream-max-delay", farAway) // 0.1.0 has no such setting
	}
	for i, tag := range shardTags {
		client := u.Nodes[i].Client()
		tag += fmt.Sprint(u.steps)
		mayFail := correctedOps + "XREDRIVE none{t} GROUP g\nSET past{t} v\nSET past{t} v PXAT 1\n"
		for level := 1; level <= cluster.FeatureLevel; level++ {
			if level <= most {
				client.Play(opsOfLevel[level], tag)
			} else {
				mayFail += opsOfLevel[level]
			}
		}
		if u.steps == 1 { // leaders have both programs
			playBinary(client, tag)
		}
		if most >= 3 {
			playTimes(client, tag)
		}
		if most >= 5 {
			playReceipts(client, tag)
		}
		for line := range strings.Lines(strings.ReplaceAll(mayFail, "{t}", tag)) {
			if words := strings.Fields(line); len(words) > 0 {
				client.Do(words...)
			}
		}
	}
}

// balance makes each node the leader of one shard.
func (u *upgrade) balance() {
	u.T.Helper()
	u.Replicated(3)
	kit.Until(u.T, "every node hears the others", func() bool {
		return !slices.ContainsFunc(u.Nodes, func(p *kit.Process) bool {
			return slices.ContainsFunc(p.ClusterStatus(u.T).Nodes, func(n admin.ClusterStatusNode) bool { return n.Health != "online" })
		})
	})
	if code, out := kit.RunStreamd(u.T, "cluster", "rebalance", "--addr", u.Nodes[0].Addr); code != 0 {
		u.T.Errorf("rebalance: %s", out)
	}
	u.Spread(3)
}

// refusesOld checks that the old program ends on the directory of p, and says why. It stops either
// in the log of the members, or at an op that it does not know in the log of a shard.
func (u *upgrade) refusesOld(p *kit.Process) {
	why := fmt.Sprintf(`the cluster has feature level \d+, and this node's program knows %d: `+
		`start it with a newer streamd|written by a newer streamd`, u.from.Level)
	if u.from.Level == 1 {
		why = `must be upgraded before it can go on: "raise"|meta group: json: ` +
			`unknown field|apply log entry \d+ of term \d+: machine: malformed operation`
	}
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, u.old, p.Args...).CombinedOutput()
	if err == nil || ctx.Err() != nil || !regexp.MustCompile(why).MatchString(strings.ReplaceAll(string(out), `\"`, `"`)) {
		u.T.Errorf("the older program ends with %v:\n%s", err, out)
	}
}

// loaded calls do while clients append entries, and then checks that all confirmed entries are
// there.
func loaded(c *kit.Trio, name string, do func()) {
	c.T.Helper()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var wait sync.WaitGroup
	var done atomic.Int64
	var load []*goredis.Appender
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	for i := range 4 {
		a := &goredis.Appender{
			C:       goredis.Cluster(c, goredis.NoRetries),
			Prefix:  fmt.Sprint(name, "-", i),
			Acked:   map[string][]string{},
			Refused: map[string][]string{},
			Pace:    pace.C,
		}
		load = append(load, a)
		wait.Go(func() { a.Run(ctx, 20, &done) })
	}
	do()
	before := done.Load()
	kit.Until(c.T, "the load goes on", func() bool { return done.Load() > before+100 })
	stop()
	wait.Wait()
	for _, a := range load {
		a.Check(c.T, goredis.Cluster(c))
	}
}

// restoreUnsummed restores a payload without a checksum, which only releases after 0.1.0 accept.
func restoreUnsummed(c *kit.Trio) {
	c.T.Helper()
	client := c.Nodes[0].Client()
	if !slices.ContainsFunc(shardTags, func(tag string) bool {
		payload := client.Do("DUMP", "bytes"+tag+"1").Text
		clear(payload[len(payload)-8:])
		return client.Do("RESTORE", "unsummed"+tag, "0", string(payload)).Err() == nil
	}) {
		c.T.Error("the upgraded node leads nothing, or takes no payload without a checksum")
	}
}
