package integration

import (
	"context"
	"fmt"
	"os"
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
	"github.com/streamd/streamd/tests/suite"
)

// releasePrograms has, by version, a function that builds a release once and returns its path.
var releasePrograms = func() map[string]func() (string, error) {
	builds := map[string]func() (string, error){}
	for _, r := range suite.Releases {
		builds[r.Version] = sync.OnceValues(func() (string, error) { return r.Build(filepath.Dir(plainBinary)) })
	}
	return builds
}()

var lastRelease = suite.Releases[len(suite.Releases)-1]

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
}

// TestEveryReleaseIsUpgraded: a release whose data is kept is also among those that are upgraded.
func TestEveryReleaseIsUpgraded(t *testing.T) {
	for _, file := range must[[]string](t)(filepath.Glob(filepath.Join(releasesDir, "*", digestsFile))) {
		version := filepath.Base(filepath.Dir(file))
		if !slices.ContainsFunc(suite.Releases, func(r suite.Release) bool { return r.Version == version && opsOfLevel[r.Level] != "" }) {
			t.Errorf("release %s is missing in suite.Releases, or its level in opsOfLevel", version)
		}
	}
}

// upgrade is a cluster of three shards on its way from a release to today's program.
type upgrade struct {
	*trio
	from  suite.Release
	old   string // path of the release's program
	steps int
}

// TestRollingUpgrade upgrades a cluster of each release to today's program, node by node and under
// load. Leaders with both programs write every kind of op that the release has, replicas with both
// programs apply them, and all replicas are equal. A node can go back to the old program until the
// last one was upgraded.
func TestRollingUpgrade(t *testing.T) {
	suite.Long(t, "it builds the program of a release")
	t.Parallel()
	for _, r := range suite.Releases {
		if err := r.Missing(); err != nil {
			missing(t, err.Error())
		}
	}
	for _, r := range suite.Releases {
		t.Run(r.Version, func(t *testing.T) {
			if r != lastRelease {
				suite.VeryLong(t, "each release takes a build and a cluster")
			}
			t.Parallel()
			old := must[string](t)(releasePrograms[r.Version]())
			u := upgrade{trio: startNodes(t, old, "--cluster-shards", "3", "--cluster-forward", "yes"), from: r, old: old}
			u.run()
		})
	}
}

func (u *upgrade) run() {
	a, b, c := u.nodes[0], u.nodes[1], u.nodes[2]
	older := fmt.Sprintf(`\w+, whose streamd knows %d`, u.from.Level)
	heldByOne := fmt.Sprintf(`level +%d, held back by %s`, u.from.Level, older)
	heldByTwo, risen := heldByOne+"; "+older, fmt.Sprintf(`level +%d`, cluster.FeatureLevel)
	u.begin()
	u.step(heldByTwo, func() { u.stop(a); u.startWith(a, plainBinary) })
	u.restoreUnsummed()
	u.step(heldByOne, func() { b.kill(); u.startWith(b, plainBinary) })
	u.step(heldByOne, u.killAll)
	u.step(heldByTwo, func() { // the old program reads the snapshots of the new one
		b.client().want("+OK", "CLUSTER", "SNAPSHOT")
		u.stop(b)
		u.startWith(b, u.old)
	})
	u.step(heldByOne, func() { b.path = plainBinary; u.killAll() })
	u.step(risen, func() { u.stop(c); u.startWith(c, plainBinary) })
	u.stop(b)
	u.refusesOld(b)
	u.step(risen, u.killAll)
}

// begin puts all features of the release to use.
func (u *upgrade) begin() {
	u.balance()
	for _, p := range u.nodes {
		until(u.t, "the cluster has the level of the release", func() bool { return max(p.clusterStatus(u.t).Level, 1) == u.from.Level })
	}
	u.playLevels(u.from.Level)
	client := u.nodes[0].client()
	for level := 1; level <= u.from.Level; level++ {
		for _, tag := range shardTags {
			client.play(lastingOps[level], tag)
		}
	}
}

// step makes a change under load, waits for a line of `streamd cluster status`, and checks that the
// cluster works.
func (u *upgrade) step(status string, change func()) {
	u.t.Helper()
	u.steps++
	u.t.Logf("step %d", u.steps)
	u.loaded(fmt.Sprint("load", u.steps), func() {
		change()
		u.balance()
	})
	until(u.t, "status "+status, func() bool {
		_, out := runStreamd(u.t, "cluster", "status", "--addr", u.nodes[0].addr)
		return regexp.MustCompile(status + `\n`).MatchString(out)
	})
	u.playLevels(u.nodes[0].clusterStatus(u.t).Level)
	client := u.nodes[0].client()
	for _, tag := range shardTags {
		client.want(`*4[:1, "1-1", "1-1", *1[*2["a", "1"]]]`, "XPENDING", "held"+tag, "g")
	}
	u.sameAll()
}

// playLevels sends the commands of all feature levels to every shard. Those up to `most` must
// succeed. The others may be refused, but must harm no node.
func (u *upgrade) playLevels(most int) {
	u.t.Helper()
	for _, p := range u.nodes {
		p.client().do("CONFIG", "SET", "stream-max-delay", farAway) // 0.1.0 has no such setting
	}
	for i, tag := range shardTags {
		client := u.nodes[i].client()
		tag += fmt.Sprint(u.steps)
		mayFail := correctedOps + "XREDRIVE none{t} GROUP g\nSET past{t} v\nSET past{t} v PXAT 1\n"
		for level := 1; level <= cluster.FeatureLevel; level++ {
			if level <= most {
				client.play(opsOfLevel[level], tag)
			} else {
				mayFail += opsOfLevel[level]
			}
		}
		if u.steps == 1 { // leaders have both programs
			client.playBinary(tag)
		}
		if most >= 3 {
			client.playTimes(tag)
		}
		if most >= 5 {
			client.playReceipts(tag)
		}
		for line := range strings.Lines(strings.ReplaceAll(mayFail, "{t}", tag)) {
			if words := strings.Fields(line); len(words) > 0 {
				client.do(words...)
			}
		}
	}
}

// balance makes each node the leader of one shard.
func (u *upgrade) balance() {
	u.t.Helper()
	u.replicated(3)
	until(u.t, "every node hears the others", func() bool {
		return !slices.ContainsFunc(u.nodes, func(p *process) bool {
			return slices.ContainsFunc(p.clusterStatus(u.t).Nodes, func(n admin.ClusterStatusNode) bool { return n.Health != "online" })
		})
	})
	if code, out := runStreamd(u.t, "cluster", "rebalance", "--addr", u.nodes[0].addr); code != 0 {
		u.t.Errorf("rebalance: %s", out)
	}
	u.spread(3)
}

func (u *upgrade) stop(p *process) {
	u.t.Helper()
	if code := p.stop(); code != 0 {
		u.t.Errorf("exit code %d\n%s", code, p.log)
	}
}

func (u *upgrade) startWith(p *process, program string) {
	u.t.Helper()
	_ = os.Remove(p.sock)
	p.path = program
	p.start()
}

// killAll ends all nodes at once and starts them again, so that shards elect their leaders while no
// node knows the feature level.
func (u *upgrade) killAll() {
	for _, p := range u.nodes {
		p.kill()
	}
	for _, p := range u.nodes {
		u.startWith(p, p.path)
	}
}

// refusesOld checks that the old program ends on the directory of p, and says why. It stops either
// in the log of the members, or at an op that it does not know in the log of a shard.
func (u *upgrade) refusesOld(p *process) {
	why := fmt.Sprintf(`the cluster has feature level \d+, and this node's program knows %d: start it with a newer streamd|written by a newer streamd`, u.from.Level)
	if u.from.Level == 1 {
		why = `must be upgraded before it can go on: "raise"|meta group: json: unknown field|apply log entry \d+ of term \d+: machine: malformed operation`
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, u.old, p.args...).CombinedOutput()
	if err == nil || ctx.Err() != nil || !regexp.MustCompile(why).MatchString(strings.ReplaceAll(string(out), `\"`, `"`)) {
		u.t.Errorf("the older program ends with %v:\n%s", err, out)
	}
}

// loaded calls do while clients append entries, and then checks that all confirmed entries are
// there.
func (c *trio) loaded(name string, do func()) {
	c.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var wait sync.WaitGroup
	var done atomic.Int64
	var load []*appender
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	for i := range 4 {
		a := &appender{c: c.goRedisCluster(noRetries), prefix: fmt.Sprint(name, "-", i), acked: map[string][]string{}, refused: map[string][]string{}, pace: pace.C}
		load = append(load, a)
		wait.Go(func() { a.run(ctx, 20, &done) })
	}
	do()
	before := done.Load()
	until(c.t, "the load goes on", func() bool { return done.Load() > before+100 })
	stop()
	wait.Wait()
	for _, a := range load {
		a.check(c.t, c.goRedisCluster())
	}
}

// restoreUnsummed restores a payload without a checksum, which only releases after 0.1.0 accept.
func (c *trio) restoreUnsummed() {
	c.t.Helper()
	client := c.nodes[0].client()
	if !slices.ContainsFunc(shardTags, func(tag string) bool {
		payload := client.do("DUMP", "bytes"+tag+"1").Text
		clear(payload[len(payload)-8:])
		return client.do("RESTORE", "unsummed"+tag, "0", string(payload)).Err() == nil
	}) {
		c.t.Error("the upgraded node leads nothing, or takes no payload without a checksum")
	}
}
