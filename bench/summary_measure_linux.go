package bench

import (
	"fmt"
	"time"
)

// once makes a measurement in a single round, for loads that take long.
func once(m measurement) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		defer func(rounds int) { r.Rounds = rounds }(r.Rounds)
		r.Rounds = 1
		return m(r)
	}
}

// thrice measures three times as long, for a load whose first second mostly creates keys.
func thrice(m measurement) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		r.Measure *= 3
		defer func() { r.Measure /= 3 }()
		return m(r)
	}
}

// onServers runs a load on a server of each program. Each feature of the load has its turn in the
// same rounds, on a further server of ours.
func onServers(d Durability, spec Spec) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		features := r.load.features()
		return r.rounds(len(r.programs)+len(features), func(at int) (Result, error) {
			if at < len(r.programs) {
				return r.putFresh(r.programs[at], d, r.sized(spec))
			}
			changed := spec
			features[at-len(r.programs)].feature(&changed)
			return r.putFresh(r.Own, d, r.sized(changed))
		})
	}
}

// onOurs runs a load that other programs do not support.
func onOurs(spec Spec) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		return r.rounds(1, func(int) (Result, error) { return r.putFresh(r.Own, EverySec, r.sized(spec)) })
	}
}

// footprint measures memory, which hardly varies between rounds.
func footprint(spec Spec) measurement {
	spec.Entries = 1_000_000
	return once(onServers(Off, spec))
}

// startFromLog times the start of servers whose log has the entries of data.
func startFromLog(data Spec) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		return r.restarts(Row{Durability: EverySec, Spec: r.sized(data)})
	}
}

// besideSaves runs a load while the servers save the entries of data again and again.
func besideSaves(data, spec Spec) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		return r.onFilled(r.sized(data), func(f *formation) (Result, error) { return r.whileSaving(f, r.sized(spec)) })
	}
}

// recursiveScript times a script that only computes.
func recursiveScript(r *summaryRun) ([][]Result, error) {
	const fibonacci = "local function f(n) if n < 2 then return n end return f(n-1) + f(n-2) end return f(27)"
	const want = 196418
	if err := r.keepAlone(r.row, Launch{Durability: EverySec}); err != nil {
		return nil, err
	}
	return r.rounds(len(r.kept), func(p int) (result Result, err error) {
		err = asked(r.kept[p].servers[0], func(a *admin) error {
			began := time.Now()
			got, err := a.number("EVAL", fibonacci, "0")
			result.Seconds = time.Since(began).Seconds()
			if err == nil && got != want {
				err = fmt.Errorf("%s: the script returned %d, want %d", r.kept[p].name, got, want)
			}
			return err
		})
		return result, err
	})
}

// replicate starts three servers of each program, unless the load before has left them running.
func (r *summaryRun) replicate() error {
	if r.keptFor != replicasTable {
		defer r.settle()
	}
	return r.keep(replicasTable, r.programs, r.startThree)
}

// onReplicated runs a load on three nodes, and on a master with two replicas of each other program.
func onReplicated(spec Spec) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		if err := r.replicate(); err != nil {
			return nil, err
		}
		results, err := r.onKept(r.sized(spec))
		if err != nil || r.Quick {
			return results, err
		}
		return results, keptUp(results)
	}
}

// keptUp rejects the results of a rate-limited load that has overloaded a server. That server's
// latency would only show how long the load ran.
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
func atRest(r *summaryRun) ([][]Result, error) {
	if err := r.replicate(); err != nil {
		return nil, err
	}
	return r.rounds(len(r.kept), func(at int) (Result, error) {
		var result Result
		percents, err := r.kept[at].idleCPU(r.ctx, 3*r.Measure)
		for _, percent := range percents {
			result.CPUMicros += percent / 100 * 1e6
		}
		return result, err
	})
}

// leaderDeaths kills a leader in each round.
func leaderDeaths(r *summaryRun) ([][]Result, error) {
	f := Failover{Name: r.load.name, Timing: "default"}
	err := r.kills(&f, r.Rounds)
	var rounds []Result
	for _, seconds := range f.Times {
		rounds = append(rounds, Result{Seconds: seconds})
	}
	return [][]Result{rounds}, err
}

// inWorlds measures the CPU that it takes to add, read and acknowledge an entry in each world.
func inWorlds(worlds ...world) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		table := ScaleDimension{Sizes: make([]int64, len(worlds))}
		return inRounds(1, len(worlds), func(_, at int) (Result, error) {
			m := scaleRun{table: &table, at: at, only: cycleName}
			if err := m.run(r.runner, shrunk(worlds[at], r.Quick)); err != nil {
				return Result{}, err
			}
			return Result{CPUMicros: table.Rows[0].Figures[at]}, nil
		})
	}
}

// fillAndDrain fills a backlog on disk, and drains it after a cold start, on streamd and on NATS.
func fillAndDrain(r *summaryRun) ([][]Result, error) {
	d := diskRun{&costRun{size: 1}, BacklogOptions{ScaleOptions: ScaleOptions{Quick: r.Quick}}}
	launches := []Launch{{Program: r.Own, Durability: EverySec, Extra: d.options.flags()}, natsLaunch(r.nats.Path, "")}
	brokers := []func(string) orderBroker{streamBroker, natsBroker}
	return r.rounds(len(launches), func(at int) (Result, error) {
		var speed orderSpeed
		var n int
		err := d.serve(r.runner, launches[at], func() error {
			n = d.inGiB(1.5)
			return inOrder(
				func() error { return speed.begin(brokers[at](d.server.Addr), n) },
				func() error { d.stop(); return d.startCold() },
				func() error { return speed.end(brokers[at](d.server.Addr), n) })
		})
		return Result{Ops: int64(n), LoadSeconds: ratio(float64(n), speed.fill), OpsPerSec: speed.drain}, err
	})
}
