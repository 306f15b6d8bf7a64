package fleet

import (
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/tests/suite"
)

var (
	ownPath     = flag.String("streamd", "", "the streamd `program` to measure")
	otherPath   = flag.String("vs", "", "another streamd `program` to compare with")
	redisPaths  = flag.String("redis", "", "`programs` of Redis or Valkey, with commas")
	natsPath    = flag.String("nats", "", "the `program` of NATS 2.12 or newer")
	onlyNodes   = flag.Int("nodes", 0, "1 or 3 servers; 0 for both")
	rounds      = flag.Int("rounds", 3, "runs of each program")
	measureTime = flag.Duration("time", 8*time.Second, "the measured time of a run")
	likeRedis   = flag.Bool("like-redis", false, "send streamd the commands that Redis gets")
	profilePath = flag.String("profile", "", "save the CPU profile of the last run of -streamd in this `file`")
	pagePath    = flag.String("out", "", "renew the table in this Markdown `file`")
)

func TestMain(m *testing.M) {
	suite.CleanEnvironment()
	logging.Disable() // go-redis reports connections that stopping workers close
	m.Run()
}

type starter func(t *testing.T, path string, nodes int, l load) (broker, servers)

// contender is a column of the table.
type contender struct {
	name, path string
	start      starter
	peer       bool
	results    map[int][]result // by the number of nodes
}

func contenders(t *testing.T) (all []contender) {
	add := func(paths string, start starter, peer bool) {
		for path := range strings.FieldsFuncSeq(paths, func(r rune) bool { return r == ',' }) {
			p, err := bench.Identify(t.Context(), path)
			check(t, err)
			name := strings.NewReplacer("redis", "Redis", "valkey", "Valkey", "nats-server:", "NATS").Replace(p.Name)
			all = append(all, contender{name, p.Path, start, peer, map[int][]result{}})
		}
	}
	add(*ownPath, startStreamd, false)
	add(*otherPath, startStreamd, false)
	add(*redisPaths, startRedis, true)
	add(*natsPath, startNATS, true)
	all[0].name = "streamd"
	return all
}

// TestMeasure is the benchmark. The programs take turns, and each run has new servers.
func TestMeasure(t *testing.T) {
	if *ownPath == "" {
		t.Skip("a benchmark: run make bench-fleet")
	}
	suite.DisableTestCache()
	l := load{queues: 50, workers: 500, jobsPerSecond: 500, warm: 2 * time.Second, measure: *measureTime}
	all := contenders(t)
	for _, nodes := range []int{1, 3} {
		if *onlyNodes != 0 && *onlyNodes != nodes {
			continue
		}
		for turn := range *rounds * len(all) {
			c := all[turn%len(all)]
			if c.peer && c.overloaded(nodes) {
				continue // its backlog takes long to drain
			}
			if !t.Run(fmt.Sprint(c.name, " on ", nodes), func(t *testing.T) { c.measure(t, nodes, l) }) {
				return
			}
		}
	}
	text := fmt.Sprintf("Measured on %s with %d cores; rounds: %d of %v.\n\n%s",
		time.Now().Format(time.DateOnly), runtime.NumCPU(), *rounds, l.measure, table(all))
	fmt.Print(text)
	if *pagePath != "" {
		old, err := os.ReadFile(*pagePath)
		check(t, err)
		page, err := bench.Rewrite(string(old), "fleet", text)
		check(t, err)
		check(t, os.WriteFile(*pagePath, []byte(page), 0o644))
	}
}

func (c contender) measure(t *testing.T, nodes int, l load) {
	began := time.Now()
	b, servers := c.start(t, c.path, nodes, l)
	t.Logf("ready after %.1f s", time.Since(began).Seconds())
	var alongside func() error
	if ours, ok := b.(streamdBroker); ok {
		if *profilePath != "" && c.name == "streamd" {
			alongside = func() error { return ours.profile(*profilePath, l.measure) }
		}
		if *likeRedis {
			b = ours.redisBroker
		}
	}
	r := l.run(t, b, servers, alongside)
	t.Logf("a job: %.0f µs, %.0f bytes; median %.2f ms, p99 %.2f ms", r.cpuMicros, r.writtenBytes, r.medianMS, r.p99MS)
	c.results[nodes] = append(c.results[nodes], r)
}

// overloaded reports whether the contender fell behind in a round.
func (c contender) overloaded(nodes int) bool {
	return slices.ContainsFunc(c.results[nodes], func(r result) bool { return r.overloaded })
}

var figures = []struct {
	text, unit string
	of         func(result) float64
}{
	{"CPU for a job", "µs", func(r result) float64 { return r.cpuMicros }},
	{"written for a job", "KB", func(r result) float64 { return r.writtenBytes / 1000 }},
	{"from due to delivered, median", "ms", func(r result) float64 { return r.medianMS }},
	{"the same, p99", "ms", func(r result) float64 { return r.p99MS }},
}

// table shows the medians of the rounds, and compares the first contender with the best peer.
func table(all []contender) string {
	text := "| name | figure | unit |"
	for _, c := range all {
		text += " " + c.name + " |"
	}
	text += " ratio |\n|---|---|---|" + strings.Repeat("--:|", len(all)+1) + "\n"
	for _, nodes := range []int{1, 3} {
		if len(all[0].results[nodes]) == 0 {
			continue
		}
		for _, f := range figures {
			text += fmt.Sprintf("| `fleet-%d` | %s | %s |", nodes, f.text, f.unit)
			best := math.Inf(1)
			for _, c := range all {
				value := median(c.results[nodes], f.of)
				text += " " + formatFigure(value)
				if c.overloaded(nodes) {
					text += " (overloaded)"
				}
				text += " |"
				if c.peer {
					best = min(best, value)
				}
			}
			text += " " + formatRatio(best/median(all[0].results[nodes], f.of)) + " |\n"
		}
	}
	return text
}

// median rounds to three digits, so that a reader of the table computes the same ratios.
func median(results []result, of func(result) float64) float64 {
	var values []float64
	for _, r := range results {
		values = append(values, of(r))
	}
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", quantile(values, 0.5)), 64)
	return rounded
}

func formatFigure(v float64) string {
	if v >= 1000 {
		return fmt.Sprintf("%d,%03d", int(v)/1000, int(v)%1000)
	}
	return strings.TrimSuffix(fmt.Sprintf("%#.3g", v), ".")
}

func formatRatio(ratio float64) string {
	switch percent := math.Round(100 * ratio); {
	case math.IsInf(ratio, 0):
		return "–"
	case percent <= 90:
		return fmt.Sprintf("%.2f (loss)", ratio)
	case percent < 110:
		return fmt.Sprintf("%.2f (tie)", ratio)
	}
	return fmt.Sprintf("%.2f", ratio)
}

func TestSmallFleetFinishes(t *testing.T) {
	suite.Long(t, "it fills stream-memory on real servers")
	l := load{queues: 3, workers: 9, jobsPerSecond: 100, measure: time.Second}
	run := func(t *testing.T, start starter, path string, nodes int) {
		b, servers := start(t, path, nodes, l)
		l.run(t, b, servers, nil)
	}
	own := filepath.Join(t.TempDir(), "streamd")
	check(t, suite.BuildProgram(own, nil))
	t.Run("server", func(t *testing.T) { run(t, startStreamd, own, 1) })
	t.Run("cluster", func(t *testing.T) { run(t, startStreamd, own, 3) })
	t.Run("Redis", func(t *testing.T) { run(t, startRedis, suite.Tool(t, "redis-server"), 1) })
	t.Run("NATS", func(t *testing.T) {
		suite.VeryLong(t, "CI has no NATS")
		run(t, startNATS, suite.Tool(t, "nats-server"), 3)
	})
}

func TestUnfinishedJobsAreFound(t *testing.T) {
	js := load{queues: 1, jobsPerSecond: 100, measure: time.Second}.plan(true, true)
	for _, missing := range []string{"deliveries", "retries"} {
		if js.finished() == nil {
			t.Errorf("the jobs are finished without their %s", missing)
		}
		for _, j := range js.all {
			js.handle(j.payload)
		}
	}
	check(t, js.finished())
	js.handle(js.all[0].payload + "x")
	if js.finished() == nil {
		t.Error("a damaged payload passes")
	}
}

func TestTableComparesWithPeers(t *testing.T) {
	got := table([]contender{
		{name: "new", results: map[int][]result{3: {{cpuMicros: 9000}, {cpuMicros: 1004}, {cpuMicros: 1}}}},
		{name: "old", results: map[int][]result{3: {{cpuMicros: 20, overloaded: true}}}},
		{name: "peer", peer: true, results: map[int][]result{3: {{cpuMicros: 500}}}},
	})
	const want = "--:|\n| `fleet-3` | CPU for a job | µs | 1,000 | 20.0 (overloaded) | 500 | 0.50 (loss) |\n"
	if !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}
