package bench

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"time"
)

// costLoad is a named load that shows whether a server's cost is proportional to its work. Each
// round runs it on a new server with `appendfsync everysec`.
type costLoad struct {
	name   string
	about  string
	rounds int                    // default number of rounds; 0: as in ScaleOptions
	flags  []string               // further flags of the server
	http   bool                   // the server gets an http-port, at costRun.httpAddr
	setup  func(r *costRun) error // fills the server; nil: it begins empty
	run    func(r *costRun) error // measures with costRun.timed and costRun.note
}

// costLoads returns all named loads.
func costLoads() []costLoad {
	return slices.Concat(
		filterCostLoads(),
		memoryLoads(),
		streamsLoads(),
		timedLoads(),
	)
}

// costs runs the selected loads on all programs in turn. If a program other than our own fails,
// the table says so, and the rounds go on without it.
func (o ScaleOptions) costs(on *runner, loads []costLoad, tables *[]ScaleLoad) error {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(largeProcs))
	programs := []Program{o.Own}
	for _, p := range o.Versus {
		p.Name = p.Path // two builds may have one version
		programs = append(programs, p)
	}
	for _, load := range slices.DeleteFunc(loads, func(l costLoad) bool { return !o.wants(l.name) }) {
		table := ScaleLoad{Name: load.name, About: load.about, Programs: programNames(programs)}
		failed := make([]error, len(programs))
		on.row, on.Rounds = load.name, cmp.Or(o.Rounds, load.rounds, o.rounds())
		_, err := on.rounds(len(programs), func(at int) (Result, error) {
			if failed[at] == nil {
				r := &costRun{table: &table, program: at, size: cmp.Or(o.Size, 1)}
				failed[at] = r.run(on, load, programs[at])
				if failed[at] != nil {
					table.Failures = append(table.Failures, fmt.Sprintf("%s: %v", programs[at].Name, failed[at]))
				}
			}
			return Result{}, cmp.Or(on.ctx.Err(), failed[0])
		})
		if err != nil {
			return fmt.Errorf("%s: %w", load.name, err)
		}
		*tables = append(*tables, table)
	}
	return nil
}

// costRun is one round of a load on one server.
type costRun struct {
	largeRun
	table    *ScaleLoad
	program  int // index in table.Programs
	size     float64
	httpAddr string
}

func (r *costRun) run(on *runner, load costLoad, program Program) error {
	l := Launch{Program: program, Durability: EverySec, Extra: load.flags}
	if load.http {
		port, err := freePort()
		if err != nil {
			return err
		}
		r.httpAddr = "127.0.0.1:" + strconv.Itoa(port)
		l.Extra = append([]string{"--http-port", strconv.Itoa(port)}, l.Extra...)
	}
	return r.serve(on, l, func() error {
		if load.setup != nil {
			if err := load.setup(r); err != nil {
				return err
			}
		}
		return load.run(r)
	})
}

// restart stops the server, starts it on the same data, and notes how long the start took.
func (r *costRun) restart() error {
	r.tell("restart")
	l := r.server.Launch
	r.stop()
	if err := r.start(l); err != nil {
		return err
	}
	r.note("restart: takes", "ms", inMS(r.server.Ready), ScaleBar{})
	return nil
}

// many scales n to the requested size. A load uses it for the one number that grows.
func (r *costRun) many(n int) int { return r.largeRun.many(max(int(float64(n)*r.size), 1)) }

// note records a figure of this round.
func (r *costRun) note(name, unit string, value float64, bar ScaleBar) {
	r.table.add(r.program, name, unit, value, bar)
}

// partCost is the cost of a timed part of a load, or the limits for it.
type partCost struct {
	took      time.Duration
	waited    time.Duration // longest wait of a second client
	cpu       time.Duration // processor time of the server
	peakBytes int64         // largest resident memory of the server
}

// timed measures do, and notes its cost under the name of the part. Fields of `most` that are not
// zero are bars.
func (r *costRun) timed(part string, most partCost, do func() error) (partCost, error) {
	r.tell(part)
	c, err := r.measure(do)
	if err != nil {
		return c, fmt.Errorf("%s: %w", part, err)
	}
	r.note(part+": takes", "ms", inMS(c.took), ScaleBar{Most: inMS(most.took)})
	r.note(part+": others wait", "ms", inMS(c.waited), ScaleBar{Most: inMS(most.waited)})
	r.note(part+": CPU", "ms", inMS(c.cpu), ScaleBar{Most: inMS(most.cpu)})
	r.note(part+": resident", "MiB", float64(c.peakBytes)/(1<<20), ScaleBar{Most: float64(most.peakBytes) / (1 << 20)})
	return c, nil
}

// measure runs do while a second client sends an INCR every millisecond.
func (r *largeRun) measure(do func() error) (c partCost, err error) {
	server := usage(r.server.PID)
	if err := server.resetPeak(); err != nil {
		return c, err
	}
	before, err := server.cpu()
	if err != nil {
		return c, err
	}
	w, err := watchWaits(r.server.Addr)
	if err != nil {
		return c, err
	}
	began := time.Now()
	failed := do()
	c.took = time.Since(began)
	if c.waited, err = w.end(); failed != nil || err != nil {
		return c, cmp.Or(failed, err)
	}
	c.cpu, c.peakBytes, err = server.cost()
	c.cpu -= before
	return c, err
}
