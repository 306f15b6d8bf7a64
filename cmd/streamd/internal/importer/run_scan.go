package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// compare lists the keys that differ.
func (x *Run) compare(ctx context.Context, from, to *Place) error {
	total, err := from.Keys(x.Choice)
	if err != nil {
		return err
	}
	v := NewVerifier(from, to, x.Choice)
	stop := x.watchKeys("compared", total, v.Compared)
	different, err := v.Run(ctx)
	stop()
	if err != nil {
		return err
	}
	libraries, err := CompareLibraries(from, to, x.Choice == Selection{})
	if err != nil {
		return err
	}
	for _, d := range libraries {
		different = append(different, Difference{Reason: d.Reason})
	}
	var all, skipped Skips
	for _, d := range different {
		item := Left{DB: d.DB, Key: d.Key, Reason: d.Reason}
		all.Add(item)
		if d.Skipped {
			skipped.Add(item)
		}
		if d.Key == nil {
			x.say("%s", d.Reason)
		} else {
			x.say("%s: %s", item.Name(), d.Reason)
		}
	}
	compared := cli.Thousands(v.Compared())
	switch {
	case all.Count == 0:
		x.say("%s keys compared, none differs", compared)
	case all.Count == skipped.Count && x.Tolerance.Accept:
		x.say("%s keys compared, %s; no other differs", compared, skipped)
	case !slices.ContainsFunc(different, func(d Difference) bool { return d.Key != nil }):
		return DiffersError{fmt.Errorf("the keys are equal, but %s", all.List())}
	case skipped.Count > 0:
		return DiffersError{
			fmt.Errorf("%d of %d keys differ; a copy has %s, which --accept-skipped allows",
				all.Count, v.Compared(), skipped),
		}
	default:
		return DiffersError{fmt.Errorf("%d of %d keys differ", all.Count, v.Compared())}
	}
	return nil
}

// sweep deletes the keys that earlier runs have copied and that the snapshot no longer has.
func (x *Run) sweep(ctx context.Context, copier *Copier) error {
	swept, err := copier.Sweep(ctx)
	for _, l := range swept.Left {
		x.leave(l)
	}
	if swept.Deleted > 0 {
		x.say("deleted %d keys that the source no longer has", swept.Deleted)
	}
	return err
}

// passPause is the pause between passes, which keeps --scan --follow from spinning on a small
// source.
const passPause = 100 * time.Millisecond

// scanAll copies the keys that differ, in passes, until none differs or the limit of passes is
// reached. With --follow it runs until the user interrupts it.
func (x *Run) scanAll(ctx context.Context, from, to *Place) error {
	if !x.Tolerance.Accept {
		if err := NewVerifier(from, to, x.Choice).checkDelayed(ctx); err != nil {
			return err
		}
	}
	s, err := NewScanner(from, to, x.Choice, x.leave)
	if err != nil {
		return err
	}
	defer s.Close()
	const maxPasses = 5 // a busy source always has changes
	var last Pass
	stale := false
	warn := func() { // once for each loss of the link; a pass finds other errors
		err, before := from.CheckLinked(), stale
		if stale = errors.Is(err, ErrStale); stale && !before {
			x.say("warning: %v", err)
		}
	}
	warn()
	for pass := 1; x.Follow || pass <= maxPasses; pass++ {
		total, _ := from.Keys(x.Choice) // only for the estimate
		stop := x.watchKeys("looked at", total, s.Looked)
		next, err := s.Pass(ctx)
		stop()
		if ctx.Err() != nil {
			const text = "interrupted: run the same command to copy the rest"
			if !x.Follow {
				return errors.New(text)
			}
			x.say(text)
			return x.judgeScan(&last)
		}
		if x.Follow && errors.Is(err, connect.ErrLeaderChanged) { // resharding can take hours
			continue
		} else if err != nil {
			return err
		}
		warn()
		last = next
		x.say("pass %d: %d keys copied or deleted", pass, last.Changed)
		if last.Own.Count > 0 && pass == 1 {
			x.say("%d keys are only on the target, and stay there: %s", last.Own.Count, last.Own.List())
		}
		if last.Changed == 0 && !x.Follow {
			return x.judgeScan(&last)
		}
		if x.Follow {
			time.Sleep(passPause)
		}
	}
	x.say("the source keeps changing: stop the writers, and run the same command again")
	return x.judgeScan(&last)
}

// judgeScan names what the last pass has left out, in an error or in the last line.
func (x *Run) judgeScan(last *Pass) error {
	err := x.Tolerance.Judge(last.Left)
	if err == nil && last.Left.Count > 0 {
		x.say("%s", last.Left)
	}
	return err
}
