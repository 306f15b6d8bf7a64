package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/tests/suite"
)

// firstRelease is the commit of 0.1.0.
const firstRelease = "cc0ad0a"

// buildsDir returns the directory for programs of other commits, beside the program of this one.
// Each is built once for all tests.
func buildsDir() string { return filepath.Dir(plainBinary) }

// releaseProgram builds the streamd of an earlier commit from the repository's history. It uses the
// same flags as tests/packaging, so both share the cache of compiled packages.
var releaseProgram = sync.OnceValues(func() (path string, err error) {
	source := filepath.Join(buildsDir(), firstRelease)
	path = filepath.Join(buildsDir(), "streamd-"+firstRelease)
	if err := os.Mkdir(source, 0o700); err != nil {
		return "", err
	}
	for _, step := range []string{
		fmt.Sprintf("git -C $(git rev-parse --show-toplevel) archive %s | tar -x -C %s", firstRelease, source),
		fmt.Sprintf("cd %s && CGO_ENABLED=0 go build -trimpath -pgo=off -o %s ./cmd/streamd", source, path),
	} {
		if out, err := exec.Command("bash", "-o", "pipefail", "-c", step).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", step, err, out)
		}
	}
	return path, nil
})

// nextProgram builds today's streamd with a feature level that is higher by one, as the next
// release may have.
var nextProgram = sync.OnceValues(func() (path string, err error) {
	source, err := filepath.Abs("../../cluster/level.go")
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(source)
	if err != nil {
		return "", err
	}
	level := regexp.MustCompile(`(?m)^const FeatureLevel = (\d+)$`).FindSubmatch(text)
	if level == nil {
		return "", fmt.Errorf("%s has no FeatureLevel", source)
	}
	n, err := strconv.Atoi(string(level[1]))
	if err != nil {
		return "", err
	}
	changed := filepath.Join(buildsDir(), "level.go")
	replaced := strings.Replace(string(text), string(level[0]), fmt.Sprintf("const FeatureLevel = %d", n+1), 1)
	if err := os.WriteFile(changed, []byte(replaced), 0o600); err != nil {
		return "", err
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {source: changed}})
	if err != nil {
		return "", err
	}
	list := filepath.Join(buildsDir(), "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		return "", err
	}
	path = filepath.Join(buildsDir(), "streamd-next")
	return path, build(path, "-overlay", list)
})

// TestRollingUpgrade upgrades a cluster of 0.1.0 to a later program, node by node and under load.
// Leaders with both programs write every kind of op, replicas with both programs apply them, and
// all replicas are equal. A node can go back to the old program until the last one was upgraded.
func TestRollingUpgrade(t *testing.T) {
	suite.Long(t, "it builds two programs and restarts nodes six times")
	t.Parallel()
	if err := exec.Command("git", "cat-file", "-e", firstRelease+"^{commit}").Run(); err != nil {
		t.Skipf("the repository's history does not reach back to %s, whose program this test builds", firstRelease)
	}
	old, next := must[string](t)(releaseProgram()), must[string](t)(nextProgram())
	c := startNodes(t, old, "--cluster-shards", "3", "--cluster-forward", "yes")
	c.spread(3)
	for phase, step := range []struct {
		node    int
		program string
		status  string
	}{
		{0, next, `level +1, held back by \w+, whose streamd knows 1; \w+, whose streamd knows 1\n`},
		{1, next, `level +1, held back by \w+, whose streamd knows 1\n`},
		{1, old, ""}, // 0.1.0 does not know levels
		{1, next, `level +1, held back by \w+, whose streamd knows 1\n`},
		{2, next, fmt.Sprintf(`level +%d\n`, cluster.FeatureLevel+1)},
	} {
		p := c.nodes[step.node]
		c.loaded(fmt.Sprint("phase", phase), func() {
			if code := p.stop(); code != 0 {
				t.Errorf("exit code %d\n%s", code, p.log)
			}
			p.path = step.program
			p.start()
			c.replicated(3)
			if code, out := runStreamd(t, "cluster", "rebalance", "--addr", p.addr); code != 0 {
				t.Errorf("rebalance: %s", out)
			}
			c.spread(3)
		})
		for i, tag := range []string{"{a}", "{b}", "{c}"} { // one for each shard
			client := c.nodes[i].client()
			client.play(keyOps, tag+fmt.Sprint(phase))
			client.playBinary(tag + fmt.Sprint(phase))
		}
		if phase == 0 {
			c.restoreUnsummed()
		}
		c.sameAll()
		until(t, fmt.Sprintf("phase %d: status %s", phase, step.status), func() bool {
			_, out := runStreamd(t, "cluster", "status", "--addr", p.addr)
			return regexp.MustCompile(step.status).MatchString(out)
		})
	}

	p := c.nodes[1]
	if code := p.stop(); code != 0 {
		t.Errorf("exit code %d\n%s", code, p.log)
	}
	for program, why := range map[string]*regexp.Regexp{
		// 0.1.0 stops either in the log of the members, or at an op that it does not know in the
		// log of a shard.
		old:         regexp.MustCompile(`must be upgraded before it can go on: "raise"|apply log entry \d+ of term \d+: machine: malformed operation`),
		plainBinary: regexp.MustCompile(fmt.Sprintf("the cluster has feature level %d, and this node's program knows %d: start it with a newer streamd", cluster.FeatureLevel+1, cluster.FeatureLevel)),
	} {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		out, err := exec.CommandContext(ctx, program, p.args...).CombinedOutput()
		cancel()
		if err == nil || ctx.Err() == context.DeadlineExceeded || !why.MatchString(strings.ReplaceAll(string(out), `\"`, `"`)) {
			t.Errorf("an older program ends with %v:\n%s", err, out)
		}
		_ = os.Remove(p.sock)
	}
	p.start()
	c.spread(3)
	c.sameAll()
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
	for i := range 4 {
		a := &appender{c: c.goRedisCluster(noRetries), prefix: fmt.Sprint(name, "-", i), acked: map[string][]string{}, refused: map[string][]string{}}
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
	if !slices.ContainsFunc([]string{"{a}", "{b}", "{c}"}, func(tag string) bool {
		payload := client.do("DUMP", "bytes"+tag+"0").Text
		clear(payload[len(payload)-8:])
		return client.do("RESTORE", "unsummed"+tag, "0", string(payload)).Err() == nil
	}) {
		c.t.Error("the upgraded node leads nothing, or takes no payload without a checksum")
	}
}
