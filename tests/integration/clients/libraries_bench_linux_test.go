package clients

import (
	"context"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// backlogLoad is a program that adds jobs, or works them off with 50 slots.
type backlogLoad struct {
	program, script string
	jobs            int // enough for some seconds
	flags           []string
}

func (l backlogLoad) with(flag string) backlogLoad {
	l.flags = append(slices.Clone(l.flags), flag)
	return l
}

// BenchmarkLibraries compares the workers in clients/ on streamd with BullMQ and Celery on the
// redis-server in PATH, and with themselves when they have named jobs and one middleware. They take
// turns, one round with each loop:
//
//	TESTS=all go test -C tests/integration/clients -run xxx -bench Libraries -benchtime 5x
func BenchmarkLibraries(b *testing.B) {
	kit.NeedNodeLibrary(b)
	kit.NeedPythonLibrary(b)
	needPython(b, "celery")
	for _, setting := range kit.LibraryEnv(kit.OldNodeModules) {
		name, value, _ := strings.Cut(setting, "=")
		b.Setenv(name, value)
	}
	celery := backlogLoad{kit.DebianPython, "../python/jobsbench.py", 3000, []string{"--concurrency=50"}}
	bullMQ := backlogLoad{"node", "../node/jobsbench.js", 15_000, nil}
	node := backlogLoad{"node", "../node/workerbench.js", 60_000, nil}
	threads := backlogLoad{kit.DebianPython, "../python/workerbench.py", 30_000, nil}
	asyncio := threads.with("asyncio")
	redisServer := kit.Tool(b, "redis-server")
	for _, c := range []struct {
		name         string
		ours, theirs backlogLoad
		theirServer  string
		bar          float64
	}{
		{"node", node, bullMQ, redisServer, 2},
		{"threads", threads, celery, redisServer, 5},
		{"asyncio", asyncio, celery, redisServer, 5},
		{"named-node", node.with("named"), node, kit.PlainBinary, 0.75},
		{"named-threads", threads.with("named"), threads, kit.PlainBinary, 0.75},
		{"named-asyncio", asyncio.with("named"), asyncio, kit.PlainBinary, 0.75},
	} {
		b.Run(c.name, func(b *testing.B) {
			var ours, theirs []bench.Result
			for b.Loop() {
				ours = append(ours, c.ours.workOff(b, kit.PlainBinary))
				theirs = append(theirs, c.theirs.workOff(b, c.theirServer))
			}
			all := bench.Summarize([][]bench.Result{ours, theirs})
			ratio := all.Ratios.Throughput
			b.Logf("%.0f jobs/s against %.0f: %.2f (%.2f…%.2f) times as many",
				all.Medians[0].OpsPerSec, all.Medians[1].OpsPerSec, ratio.Median, ratio.Low, ratio.High)
			if ratio.Median < c.bar {
				b.Errorf("the target is %v", c.bar)
			}
		})
	}
}

// workOff fills a new server, and then measures the worker.
func (l backlogLoad) workOff(b *testing.B, serverPath string) bench.Result {
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	host := kit.Must[*bench.Host](b)(bench.NewHost(""))
	defer func() { _ = host.Close() }()
	program := kit.Must[bench.Program](b)(bench.Identify(ctx, serverPath))
	server := kit.Must[*bench.Server](b)(host.Start(ctx, bench.Launch{Program: program, Durability: bench.EverySec}))
	jobs := strconv.Itoa(l.jobs)
	add := append([]string{l.script, server.Addr, "add", jobs}, l.flags...)
	if out, err := exec.CommandContext(ctx, l.program, add...).CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	worker := startTalker(ctx, b, slices.Concat([]string{l.program, l.script, server.Addr, "work", jobs}, l.flags)...)
	worker.says("ready")
	began := time.Now()
	worker.says("done")
	return bench.Result{OpsPerSec: float64(l.jobs) / time.Since(began).Seconds()}
}
