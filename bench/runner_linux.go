package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// runner runs the rows of any kind of benchmark on servers of its own. It belongs to one goroutine.
type runner struct {
	Plan
	ctx      context.Context
	host     *Host
	programs []Program // ours first

	row, target string // the row and server being measured, for Plan.Progress
	round       int    // from 1; 0 outside of rounds

	kept    []*formation // servers that stay up between rows
	keptFor string       // the setup of kept
}

// run calls do with a runner, and fills in m. No server and no file outlives the call.
func (p Plan) run(ctx context.Context, others []Program, m *Measured, do func(*runner) error) error {
	*m = Measured{Began: time.Now(), Rounds: p.Rounds, Measure: p.Measure, Quick: p.Quick}
	if p.Only != nil {
		m.Only = p.Only.String()
	}
	host, err := NewHost(p.Dir)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = host.Close() })() // ends every wait for a reply
	if m.Machine, err = readMachine(host.dir); err == nil {
		r := &runner{Plan: p, ctx: ctx, host: host, programs: append([]Program{p.Own}, others...)}
		err = do(r)
		r.release()
	}
	m.Took = time.Since(m.Began)
	return cmp.Or(ctx.Err(), errors.Join(err, host.Close()))
}

// try measures a row, and stores the reason in failed if that fails. It reports whether the row
// belongs into the report: it was asked for, and not interrupted.
func (r *runner) try(row string, failed *string, measure func() error) bool {
	if !r.wants(row) || r.ctx.Err() != nil {
		return false
	}
	r.row, r.target = row, r.Own.Name
	if err := measure(); err != nil && r.ctx.Err() == nil {
		*failed = err.Error()
		r.print("FAILED: %v", err)
		r.release() // the state of these servers is unknown
	}
	return r.ctx.Err() == nil
}

// print writes a line about the row.
func (r *runner) print(format string, args ...any) {
	_, _ = fmt.Fprintf(r.Out, "%-62s %s\n", r.row, fmt.Sprintf(format, args...))
}

func (r *runner) tell(phase string) { r.show(Progress{Target: r.target, Phase: phase}) }

func (r *runner) show(p Progress) {
	if r.round > 0 {
		p.Round, p.Rounds = r.round, r.Rounds
	}
	if r.Progress != nil {
		r.Progress(r.row, p)
	}
}

// rounds measures each of n contenders once a round.
func (r *runner) rounds(n int, measure func(at int) (Result, error)) ([][]Result, error) {
	defer func() { r.round = 0 }()
	return inRounds(r.Rounds, n, func(round, at int) (Result, error) {
		r.round = round + 1
		return measure(at)
	})
}

// keep starts a formation of each program, unless the row before had the same setup.
func (r *runner) keep(setup string, programs []Program, start func(at int, p Program) (*formation, error)) error {
	if r.keptFor == setup {
		return nil
	}
	r.release()
	for at, p := range programs {
		r.target = p.Name
		r.tell("start the servers")
		f, err := start(at, p)
		if err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
		r.kept = append(r.kept, f)
	}
	r.keptFor = setup
	return nil
}

// keepAlone is keep for one server of each program.
func (r *runner) keepAlone(setup string, l Launch) error {
	return r.keep(setup, r.programs, func(_ int, p Program) (*formation, error) {
		l.Program = p
		return r.host.startAlone(r.ctx, l)
	})
}

// release stops the kept servers.
func (r *runner) release() {
	for _, f := range r.kept {
		f.stop()
	}
	r.kept, r.keptFor = nil, ""
}

// put runs a load on the leader of a formation.
func (r *runner) put(f *formation, spec Spec) (Result, error) {
	t, err := f.target(r.ctx)
	if err != nil {
		return Result{}, err
	}
	result, err := Run(r.ctx, t, spec, r.show)
	return result, errors.Join(err, f.alive())
}

// putKept runs a load on kept servers, and leaves them empty.
func (r *runner) putKept(at int, spec Spec) (Result, error) {
	result, err := r.put(r.kept[at], spec)
	if err == nil {
		err = r.kept[at].tidy(r.ctx)
	}
	return result, err
}

// onKept runs a load on all kept servers in rounds.
func (r *runner) onKept(spec Spec) ([][]Result, error) {
	return r.rounds(len(r.kept), func(at int) (Result, error) { return r.putKept(at, spec) })
}

// putFresh runs a load on a new server. No other server frees memory or writes its log meanwhile.
func (r *runner) putFresh(p Program, d Durability, spec Spec) (Result, error) {
	r.release()
	f, err := r.host.startAlone(r.ctx, Launch{Program: p, Durability: d})
	if err != nil {
		return Result{}, err
	}
	defer f.stop()
	result, err := r.put(f, spec)
	return result, cmp.Or(err, spec.whole(result))
}
