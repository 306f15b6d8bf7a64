package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// Writes compares the cost of an XADD with that of other builds of streamd: the instructions of a
// server, and the CPU and context switches of one server and of three nodes. It also compares
// the latency of a cluster that makes snapshots. Failures are reported as by Suite.
func Writes(ctx context.Context, o Options) (Report, error) { return o.judge(ctx, writeRows()) }

// writeRows returns the rows of Writes. Their bars leave room for the noise of each figure.
func writeRows() []Row {
	limit := func(atMost float64, name, unit string, of func(Result) float64) Bar {
		return Bar{Metric: Metric{name, unit, size, of}, AtMost: atMost}
	}
	plain := Row{
		Name: "instructions, c=1 P=100", Kind: counting, Durability: EverySec,
		Spec: Spec{Conns: 1, Pipeline: 100, Shape: oneField(100), Entries: 30_000},
		Bars: []Bar{limit(1.03, "instructions", "per op", func(r Result) float64 { return r.Instructions })},
	}
	delayed := plain
	delayed.Name = "instructions with DELAY, c=1 P=100"
	delayed.Spec.Delay = 10 * time.Minute // none arrives during the count
	rows := []Row{plain, delayed}
	for _, on := range []Row{
		{Name: "one server", Kind: onFresh, Durability: EverySec},
		{Name: "three nodes", Kind: onNodes, Durability: Always},
	} {
		for _, conns := range []int{1, 50} {
			row := on
			row.Name += fmt.Sprintf(", c=%d P=1", conns)
			row.Spec = Spec{Load: "xadd", Conns: conns, Pipeline: 1, Shape: oneField(200)}
			row.Bars = []Bar{
				limit(1.2, "CPU of all", "µs/op", cpuOfAll().of),
				limit(1.2, "context switches", "per op", func(r Result) float64 { return r.Switches }),
			}
			if conns > 1 {
				row.Bars[1].AtMost = 0 // a fraction that depends on how requests fall into batches
			}
			rows = append(rows, row)
		}
	}
	return append(rows, Row{
		Name: "service, 2,000 entries of 4 KB a second", Kind: deployed, Durability: byDefault, Spec: serviceLoad(),
		Bars: []Bar{
			limit(1.3, "latency p50", "µs", latency50().of),
			limit(2, "latency p99", "µs", latency99().of),
			{Metric: amplification(), AtMost: 1.15},
			limit(1.2, "context switches", "per op", func(r Result) float64 { return r.Switches }),
			limit(1.5, "start", "s", loadTime().of),
		},
	})
}

// instructions runs each program under callgrind, and counts its instructions outside the kernel.
func (r *runner) instructions(row Row) ([][]Result, error) {
	if _, err := exec.LookPath("valgrind"); err != nil {
		return nil, err
	}
	// Valgrind cannot follow the signals with which Go preempts goroutines. A garbage collection
	// would add 5 % to the round that it happens to fall into.
	under := []string{"env", "GOGC=off", "GODEBUG=asyncpreemptoff=1", "valgrind", "--tool=callgrind", "--fair-sched=yes",
		"--callgrind-out-file=" + filepath.Join(r.host.dir, "callgrind.%p"), r.host.vgdbFlag()}
	if err := r.keepAlone(r.row, Launch{Durability: row.Durability, under: under}); err != nil {
		return nil, err
	}
	return r.rounds(len(r.kept), func(at int) (Result, error) {
		r.show(Progress{Target: r.kept[at].name, Phase: phaseMeasure})
		return countInstructions(r.ctx, r.kept[at].servers[0], row.Spec, r.round)
	})
}

// vgdbFlag says where valgrind keeps the pipes through which it takes commands.
func (h *Host) vgdbFlag() string { return "--vgdb-prefix=" + filepath.Join(h.dir, "vgdb") }

// countInstructions sends the XADDs of spec to a server under callgrind, which numbers its dumps
// from 1.
func countInstructions(ctx context.Context, s *Server, spec Spec, dump int) (Result, error) {
	var batch repeated
	m, head := newMaker(spec.Shape), []string{"XADD", key(0)}
	if spec.Delay > 0 {
		head = slices.Clip(append(head, "DELAY", fmt.Sprint(spec.Delay.Milliseconds(), "ms")))
	}
	for range spec.Pipeline {
		batch.add(append(head, "*", "f0", string(m.value()))...)
	}
	control := func(command string) error {
		out, err := exec.CommandContext(ctx, "vgdb", s.host.vgdbFlag(), "--pid="+strconv.Itoa(s.PID), command).CombinedOutput()
		if err != nil {
			return fmt.Errorf("vgdb %s: %w: %s", command, err, out)
		}
		return nil
	}
	err := asked(s, func(a *admin) error {
		return inOrder(
			func() error { return batch.send(a, 20) }, // so that the server has its buffers
			func() error { return control("zero") },
			func() error { return batch.send(a, int(spec.Entries)/spec.Pipeline) },
			func() error { return control("dump") })
	})
	text := readFile(filepath.Join(s.host.dir, fmt.Sprintf("callgrind.%d.%d", s.PID, dump)))
	total := numberAfter(text, "\ntotals:")
	if err == nil && total == 0 {
		err = errors.New("callgrind has written no totals")
	}
	return Result{Spec: spec, Target: s.Name, Ops: spec.Entries, Instructions: float64(total) / float64(spec.Entries)}, err
}
