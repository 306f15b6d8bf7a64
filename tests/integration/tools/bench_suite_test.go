package tools

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// benchTool runs `streamd bench` with its servers' data in a directory that has to be empty afterwards.
func benchTool(t *testing.T, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	out := kit.RunTool(t, "", kit.PlainBinary, append([]string{"bench"}, append(args, "--dir", dir)...)...)
	isEmpty(t, dir)
	return out
}

func isEmpty(t *testing.T, dir string) {
	t.Helper()
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestBenchSuite(t *testing.T) {
	suite.VeryLong(t, "a whole bench, though a small one")
	redis := kit.Tool(t, "redis-server")
	files := t.TempDir()
	doc, readme, results := filepath.Join(files, "doc.md"), filepath.Join(files, "readme.md"), filepath.Join(files, "results.json")
	const before, after = "# Benchmarks\n\nby hand\n\n<!-- suite: begin -->\nold\n", "<!-- suite: end -->\n\nreasons\n"
	if err := os.WriteFile(doc, []byte(before+after), 0o644); err != nil {
		t.Fatal(err)
	}
	out := benchTool(t, "suite", "--quick", "--redis", redis, "--only", `^XADD 100 B, c=50 P=16, everysec|from a rewritten log`,
		"--out", doc, "--readme", readme, "--json", results)
	if !strings.Contains(out, "of 2 rows meet their targets") {
		t.Errorf("printed\n%s", out)
	}
	text := kit.ReadText(t, doc)
	if !strings.HasPrefix(text, strings.TrimSuffix(before, "old\n")) || !strings.HasSuffix(text, after) || strings.Contains(text, "old") {
		t.Errorf("what was written by hand is not all there, or the old report is:\n%s", text)
	}
	for _, want := range []string{"| XADD 100 B, c=50 P=16 | everysec |", "| start, 1 M entries, from a rewritten log | everysec | start, s |"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if short := kit.ReadText(t, readme); !strings.Contains(short, "| XADD 100 B, c=50 P=16, everysec | ops/s |") {
		t.Errorf("short table:\n%s", short)
	}
	var report bench.Report
	if err := json.Unmarshal([]byte(kit.ReadText(t, results)), &report); err != nil {
		t.Fatal(err)
	}
	for _, row := range report.Rows {
		for i, rounds := range row.Results {
			if len(rounds) != 1 || row.Row.Spec.Load == "xadd" && rounds[0].OpsPerSec <= 0 {
				t.Errorf("%s on %s: %+v", row.Row.Name, report.Programs[i].Name, rounds)
			}
		}
	}
}

func TestBenchSuiteSlowed(t *testing.T) {
	suite.VeryLong(t, "a whole bench, though a small one")
	if out, err := exec.Command(kit.Tool(t, "strace"), "-f", "--seccomp-bpf", "-o", os.DevNull, "true").CombinedOutput(); err != nil {
		t.Skipf("this machine does not allow tracing: %v: %s", err, out)
	}
	out := benchTool(t, "suite", "--quick", "--redis", kit.PlainBinary, "--only", "c=50 P=1, each sync takes 2 ms")
	if !strings.Contains(out, "of 1 rows meet") {
		t.Errorf("printed\n%s", out)
	}
}

func TestBenchSuiteRefuses(t *testing.T) {
	for _, args := range [][]string{
		{"--redis", "no-such-server"}, {"--redis", kit.PlainBinary, "--only", "("}, {"--redis", kit.PlainBinary, "--rounds", "0"}, {"more"},
	} {
		for _, what := range []string{"suite", "cluster", "summary"} {
			err := exec.Command(kit.PlainBinary, append([]string{"bench", what}, args...)...).Run()
			if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != 2 {
				t.Errorf("%s %v: %v, want exit code 2", what, args, err)
			}
		}
	}
}

// TestBenchSuiteInterrupted stops a suite in the middle: its servers are gone with it, and so are their files.
func TestBenchSuiteInterrupted(t *testing.T) {
	suite.NeedProc(t) // bench runs on Linux only
	dir := t.TempDir()
	cmd := suite.Start(t, kit.Command(t, kit.PlainBinary, "bench", "suite", "--redis", kit.PlainBinary, "--only", "^XADD", "--dir", dir))
	cmd.Until("two servers run", func() bool {
		data, _ := filepath.Glob(filepath.Join(dir, "*", "*", "lock"))
		return len(data) == 2
	})
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	err := cmd.Wait()
	if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(cmd.Log.String(), "interrupted") {
		t.Errorf("%v\n%s", err, cmd.Log)
	}
	isEmpty(t, dir)
}

func TestBenchCluster(t *testing.T) {
	suite.VeryLong(t, "a whole bench, though a small one")
	t.Parallel()
	redis := kit.Tool(t, "redis-server")
	files := t.TempDir()
	doc, results := filepath.Join(files, "doc.md"), filepath.Join(files, "results.json")
	out := benchTool(t, "cluster", "--quick", "--redis", redis, "--only", "c=50 P=16|1 a turn|blocked|1 group|default", "--out", doc, "--json", results)
	if !strings.Contains(out, "of 5 rows meet their targets") {
		t.Errorf("printed\n%s", out)
	}
	text := kit.ReadText(t, doc)
	for _, want := range []string{"| XADD 100 B, c=50 P=16 |", "| cycle XADD → XREADGROUP → XACK, 1 a turn |", "| blocked consumer, 1,000 entries/s |",
		"| a cluster at rest, 1 group |", "| a leader is killed, cluster-timing default | 1 |"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	var report bench.ClusterReport
	if err := json.Unmarshal([]byte(kit.ReadText(t, results)), &report); err != nil {
		t.Fatal(err)
	}
	for _, load := range report.Loads {
		for who, rounds := range load.Results {
			if len(rounds) != 1 || rounds[0].OpsPerSec <= 0 || rounds[0].CPUMicros <= 0 || (rounds[0].FollowersMicros > 0) != (who < 2) {
				t.Errorf("%s, contender %d: %+v", load.Row.Name, who, rounds)
			}
		}
	}
	if n := report.Idle[0].Nodes; len(n) != 3 || n[0] <= 0 {
		t.Errorf("at rest: %v", n)
	}
}

func TestBenchScale(t *testing.T) {
	suite.VeryLong(t, "a whole bench, though a small one")
	doc := filepath.Join(t.TempDir(), "doc.md")
	out := benchTool(t, "scale", "--quick", "--only", "entries in a stream|connections|^SET of|XPOLICY|start with 5|^cost-", "--out", doc)
	for _, want := range []string{"| **entries in a stream** |", "| XPENDING of 10, none idle enough | CPU µs/op |", "| XADD on as many busy connections | ops/s |",
		"| **cost-streams**: ", "| first scrape: others wait | ms |",
		"| SET of 500 MB | streamd ", "| XPOLICY DEL for them | streamd ", "| start with 5 million pending entries | streamd "} {
		if !strings.Contains(out, want) || !strings.Contains(kit.ReadText(t, doc), want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

func TestBenchBacklog(t *testing.T) {
	suite.VeryLong(t, "a whole bench, though a small one")
	out := benchTool(t, "backlog", "--quick")
	for _, want := range []string{"| cold drain | entries/s |", "| disk_stalls | reads | 0 |", "| all files | MiB |",
		"| resident a minute later | MiB |", "| catching up takes | ms |", "| poll: disk_reads | reads | 0 |", "| XPURGE: takes | ms |",
		"| lateness, p99 | ms |", "| space of the bundles, to before | ratio |"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

// TestSceneBenchSummary rewrites copies of the page and the README: each table has its place.
func TestSceneBenchSummary(t *testing.T) {
	suite.VeryLong(t, "a whole bench, though a small one")
	doc, readme := filepath.Join(t.TempDir(), "doc.md"), filepath.Join(t.TempDir(), "readme.md")
	before := map[string]string{doc: kit.ReadText(t, "../../../docs/benchmarks.md"), readme: kit.ReadText(t, "../../../README.md")}
	for path, text := range before {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	benchTool(t, "summary", "--quick", "--redis", kit.Tool(t, "redis-server"), "--nats", kit.Tool(t, "nats-server"),
		"--out", doc, "--readme", readme)
	for path, old := range before {
		text := kit.ReadText(t, path)
		if strings.Count(text, "<!--") != strings.Count(old, "<!--") || text == old || !strings.Contains(text, "| jobs/s |") {
			t.Errorf("a table has no marks, or the old figures are still there:\n%s", text)
		}
	}
}
