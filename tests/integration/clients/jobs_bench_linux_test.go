package clients

import (
	"context"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// jobLoads are programs that add and do jobs as fast as they can.
var jobLoads = []struct {
	library string
	program func(b *testing.B) []string
	jobs    int // number of jobs, enough for some seconds of work
}{
	{"bullmq", func(b *testing.B) []string { return []string{kit.NeedNodeClients(b), "../node/jobsbench.js"} }, 5000},
	{"celery", func(b *testing.B) []string {
		needPython(b, "celery")
		return []string{kit.DebianPython, "-B", "../python/jobsbench.py"}
	}, 1000},
	{"sidekiq", func(b *testing.B) []string {
		kit.Tool(b, "sidekiq")
		return []string{kit.Tool(b, "ruby"), "../ruby/jobsbench.rb"}
	}, 5000},
	{"asynq", func(b *testing.B) []string { return goProgram(b, "asynqbench") }, 8000},
}

// BenchmarkJobs compares streamd, built as by make build, with the installed Redis and Valkey. All
// do the same jobs in turn, one round with each loop:
//
//	go test -C tests/integration/clients -run xxx -bench Jobs -benchtime 5x
func BenchmarkJobs(b *testing.B) {
	own := filepath.Join(b.TempDir(), "streamd")
	if err := suite.BuildProgram(own, nil, "-trimpath", "-pgo=../../../packaging/streamd.pgo"); err != nil {
		b.Fatal(err)
	}
	var programs []bench.Program
	for _, path := range []string{own, "redis-server", "valkey-server"} {
		program, err := bench.Identify(b.Context(), path)
		if err != nil {
			b.Logf("without %s: %v", path, err)
			continue
		}
		programs = append(programs, program)
	}
	if len(programs) == 1 {
		b.Skip("nothing to compare with")
	}
	host, err := bench.NewHost("")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = host.Close() })
	for _, load := range jobLoads {
		b.Run(load.library, func(b *testing.B) {
			client, results := load.program(b), make([][]bench.Result, len(programs))
			for round := 0; b.Loop(); round++ {
				for i := range programs {
					at := (round + i) % len(programs)
					results[at] = append(results[at], doJobs(b, host, programs[at], client, load.jobs))
				}
			}
			c := bench.Summarize(results)
			for i, m := range c.Medians {
				alone := bench.Summarize([][]bench.Result{results[0], results[i]}).Ratios
				b.Logf("%-14s %6.0f jobs/s, %4.0f µs of CPU for each; ours against it: %.2f and %.2f",
					programs[i].Name, m.OpsPerSec, m.CPUMicros, alone.Throughput.Median, alone.CPU.Median)
			}
			for _, ratio := range []struct {
				of string
				bench.Ratio
			}{{"jobs/s", c.Ratios.Throughput}, {"CPU", c.Ratios.CPU}} {
				b.Logf("%s: %.2f (%.2f…%.2f) times as good as the best other", ratio.of, ratio.Median, ratio.Low, ratio.High)
			}
		})
	}
}

// doJobs measures the time from the first job that is added to the last one that is done, on a new
// server.
func doJobs(b *testing.B, host *bench.Host, program bench.Program, client []string, jobs int) bench.Result {
	b.Helper()
	server, err := host.Start(b.Context(), bench.Launch{Program: program, Durability: bench.EverySec})
	if err != nil {
		b.Fatal(err)
	}
	defer server.Stop()
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	start := func(role string) *talker {
		return startTalker(ctx, b, append(client, server.Addr, role, strconv.Itoa(jobs))...)
	}
	worker := start("work")
	worker.says("ready")
	adder := start("add")
	adder.says("adding")
	began, before := time.Now(), cpuOf(b, server)
	worker.says("done")
	took, used := time.Since(began), cpuOf(b, server)-before
	return bench.Result{OpsPerSec: float64(jobs) / took.Seconds(), CPUMicros: float64(used.Microseconds()) / float64(jobs)}
}

func cpuOf(b *testing.B, server *bench.Server) time.Duration {
	b.Helper()
	used, err := server.CPU()
	if err != nil {
		b.Fatal(err)
	}
	return used
}

// talker is a program that reports its progress.
type talker struct {
	b   *testing.B
	out io.Reader
	log suite.Log // the program's other output
}

// startTalker starts a program that ends with ctx.
func startTalker(ctx context.Context, b *testing.B, words ...string) *talker {
	b.Helper()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	x := &talker{b: b}
	cmd.Stderr = &x.log
	cmd.SysProcAttr = kit.EndsWithTest(syscall.SysProcAttr{})
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	x.out = out
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	context.AfterFunc(ctx, func() { _ = cmd.Wait() })
	return x
}

// says waits until the program prints a word.
func (x *talker) says(word string) {
	x.b.Helper()
	var text strings.Builder
	for piece := make([]byte, 512); !strings.Contains(text.String(), word); {
		n, err := x.out.Read(piece)
		text.Write(piece[:n])
		if err != nil {
			x.b.Fatalf("no %q: %v\n%s%s", word, err, &text, &x.log)
		}
	}
}
