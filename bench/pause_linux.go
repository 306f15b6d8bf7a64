package bench

import (
	"context"
	"errors"
	"time"
)

// How long the load is measured alone, and beside snapshots: long enough for ten samples beyond p99.9.
const (
	quietFor  = 3 * time.Second
	savingFor = 5 * time.Second
)

// onFilled starts a server of each program with the entries of data, and measures them in rounds.
func (r *runner) onFilled(data Spec, measure func(*formation) (Result, error)) ([][]Result, error) {
	if err := r.keepFilled(Row{Durability: EverySec, Spec: data, Snapshot: true}, heldStreams); err != nil {
		return nil, err
	}
	return r.rounds(len(r.kept), func(at int) (Result, error) { return measure(r.kept[at]) })
}

// pauses measures what snapshots and rewrites cost a paced producer and a blocked consumer. They
// run undisturbed first, and then beside one snapshot or rewrite after the other.
func (r *runner) pauses(f *formation, data Spec) (Result, error) {
	spec := Spec{Load: "e2e", Rate: data.Rate, Warm: data.Warm, Measure: quietFor}
	long := savingFor
	if r.Quick {
		spec.Measure, long = data.Measure, data.Measure
	}
	quiet, err := r.put(f, spec)
	if err != nil {
		return quiet, err
	}
	spec.Measure = long
	busy, err := r.whileSaving(f, spec)
	busy.Spec = data
	busy.ExtraP999 = busy.P999 - quiet.P999
	return busy, err
}

// whileSaving runs a load while the server rewrites its log and writes snapshots.
func (r *runner) whileSaving(f *formation, spec Spec) (Result, error) {
	saving, stop := context.WithCancel(r.ctx)
	saved := make(chan error, 1)
	go func() { saved <- asked(f.servers[0], func(a *admin) error { return keepSaving(saving, a) }) }()
	busy, err := r.put(f, spec)
	stop()
	return busy, errors.Join(err, <-saved)
}

// keepSaving has the log rewritten and snapshots written in turn until ctx ends and the last is done.
func keepSaving(ctx context.Context, a *admin) error {
	commands := []string{"BGREWRITEAOF", "BGSAVE"}
	for i := 0; ctx.Err() == nil; i++ {
		if _, err := a.do(commands[i%2]); err != nil {
			return err
		}
		if err := a.idle(); err != nil {
			return err
		}
	}
	return nil
}
