package bench

import (
	"context"
	"fmt"
	"time"
)

// once makes a measurement in a single round, for loads that take long.
func once(m measurement) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		defer func(rounds int) { r.single.Rounds = rounds }(r.single.Rounds)
		r.single.Rounds = 1
		return m(ctx, r)
	}
}

// onServers runs a load on a server of each program. Each feature of the load has its turn in the
// same rounds, on a further server of ours.
func onServers(d Durability, spec Spec) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		var runs []programLoad
		for p := range r.single.programs {
			runs = append(runs, programLoad{p, spec})
		}
		for _, f := range r.load.features() {
			changed := spec
			f.feature(&changed)
			runs = append(runs, programLoad{0, changed})
		}
		r.single.row.Durability = d
		return r.inTurn(ctx, runs)
	}
}

// onOurs runs a load that other programs do not support.
func onOurs(spec Spec) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		return r.inTurn(ctx, []programLoad{{0, spec}})
	}
}

// programLoad is a load for the program with the given index.
type programLoad struct {
	program int
	spec    Spec
}

// inTurn runs the loads in rounds. Each run has a new server, so that no server frees memory or
// writes its log while another is measured.
func (r *summaryRun) inTurn(ctx context.Context, runs []programLoad) ([][]Result, error) {
	s := &r.single
	return inRounds(s.Rounds, len(runs), func(round, at int) (Result, error) {
		s.round = round + 1
		server, err := s.host.Start(ctx, s.launch(runs[at].program))
		if err != nil {
			return Result{}, err
		}
		defer server.Stop()
		return s.load(ctx, server, r.sized(runs[at].spec))
	})
}

// footprint measures memory, which hardly varies between rounds.
func footprint(spec Spec) measurement {
	spec.Entries = 1_000_000
	return once(onServers(Off, spec))
}

// startFromLog times the start of servers whose log has the entries of data.
func startFromLog(data Spec) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		r.single.row.Kind, r.single.row.Spec = restarting, r.sized(data)
		return r.single.restarts(ctx)
	}
}

// besideSaves runs a load while the servers save the entries of data again and again.
func besideSaves(data, spec Spec) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		s := &r.single
		s.row.Kind, s.row.Spec = pausing, r.sized(data)
		return s.onFilled(ctx, func(server *Server) (Result, error) {
			return s.whileSaving(ctx, server, r.sized(spec))
		})
	}
}

// recursiveScript times a script that only computes.
func recursiveScript(ctx context.Context, r *summaryRun) ([][]Result, error) {
	const fibonacci = "local function f(n) if n < 2 then return n end return f(n-1) + f(n-2) end return f(27)"
	const want = 196418
	s := &r.single
	if err := s.keep(ctx); err != nil {
		return nil, err
	}
	return inRounds(s.Rounds, len(s.kept), func(_, p int) (result Result, err error) {
		err = asked(s.kept[p], func(a *admin) error {
			began := time.Now()
			got, err := a.number("EVAL", fibonacci, "0")
			result.Seconds = time.Since(began).Seconds()
			if err == nil && got != want {
				err = fmt.Errorf("%s: the script returned %d, want %d", s.kept[p].Name, got, want)
			}
			return err
		})
		return result, err
	})
}

// replicate starts three servers of each program, unless the load before has left them running.
func (r *summaryRun) replicate(ctx context.Context) error {
	c := &r.replicated
	if c.kept != nil {
		return nil
	}
	c.tell(r.load.name, "start the servers")
	f, err := c.host.startNodes(ctx, c.Own, nil)
	if err != nil {
		return err
	}
	c.kept = append(c.kept, f)
	for _, p := range r.single.Others {
		if f, err = c.host.startReplicated(ctx, p); err != nil {
			return err
		}
		c.kept = append(c.kept, f)
	}
	if !c.Quick {
		pause(ctx, settle)
	}
	return nil
}

// onReplicated runs a load on three nodes, and on a master with two replicas of each other program.
func onReplicated(spec Spec) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		if err := r.replicate(ctx); err != nil {
			return nil, err
		}
		results, err := r.replicated.load(ctx, ClusterRow{Name: r.load.name, Spec: r.sized(spec)})
		if err != nil || r.single.Quick {
			return results, err
		}
		return results, keptUp(results)
	}
}

// keptUp refuses the results of a paced load that has overloaded a server. That server's latency
// would only tell how long the load ran.
func keptUp(results [][]Result) error {
	for _, rounds := range results {
		if m := medians(rounds); m.OpsPerSec < 0.9*m.Rate {
			return fmt.Errorf("%s delivered only %.0f of %.0f entries a second: use a quieter machine, "+
				"or a faster disk with --dir", m.Target, m.OpsPerSec, m.Rate)
		}
	}
	return nil
}

// atRest measures the CPU of three servers without clients. An operation is one second.
func atRest(ctx context.Context, r *summaryRun) ([][]Result, error) {
	if err := r.replicate(ctx); err != nil {
		return nil, err
	}
	c := &r.replicated
	return inRounds(r.single.Rounds, len(c.kept), func(_, at int) (Result, error) {
		var result Result
		percents, err := c.kept[at].idleCPU(ctx, 3*c.Measure)
		for _, percent := range percents {
			result.CPUMicros += percent / 100 * 1e6
		}
		return result, err
	})
}

// leaderDeaths kills a leader in each round.
func leaderDeaths(ctx context.Context, r *summaryRun) ([][]Result, error) {
	f := Failover{Name: r.load.name, Timing: "default"}
	err := r.replicated.kills(ctx, &f)
	var rounds []Result
	for _, seconds := range f.Times {
		rounds = append(rounds, Result{Seconds: seconds})
	}
	return [][]Result{rounds}, err
}

// inWorlds measures the CPU that it takes to add, read and acknowledge an entry in each world.
func inWorlds(worlds ...world) measurement {
	return func(ctx context.Context, r *summaryRun) ([][]Result, error) {
		s := &r.single
		o := ScaleOptions{Own: s.Own, Quick: s.Quick, Progress: func(p Progress) { s.Plan.tell(r.load.name, p) }}
		table := ScaleDimension{Sizes: make([]int64, len(worlds))}
		return inRounds(1, len(worlds), func(_, at int) (Result, error) {
			m := &scaleRun{host: s.host, options: o, table: &table, at: at, name: s.Own.Name, only: cycleName}
			if err := m.run(ctx, shrunk(worlds[at], s.Quick)); err != nil {
				return Result{}, err
			}
			return Result{CPUMicros: table.Rows[0].Figures[at]}, nil
		})
	}
}
