package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
)

// compare lists the keys that differ.
func (x *importRun) compare(ctx context.Context, from, to *importer.Place) error {
	total, err := from.Keys(x.choice)
	if err != nil {
		return err
	}
	v := importer.NewVerifier(from, to, x.choice)
	stop := x.watchKeys("compared", total, v.Compared)
	different, err := v.Run(ctx)
	stop()
	if err != nil {
		return err
	}
	libraries, err := importer.CompareLibraries(from, to, x.choice == importer.Selection{})
	if err != nil {
		return err
	}
	for _, d := range libraries {
		different = append(different, importer.Difference{Reason: d.Reason})
	}
	var all, skipped importer.Skips
	for _, d := range different {
		item := importer.Left{DB: d.DB, Key: d.Key, Reason: d.Reason}
		if all.Add(item); d.Skipped {
			skipped.Add(item)
		}
		if d.Key == nil {
			x.say("%s", d.Reason)
		} else {
			x.say("%s: %s", item.Name(), d.Reason)
		}
	}
	compared := thousands(float64(v.Compared()))
	switch {
	case all.Count == 0:
		x.say("%s keys compared, none differs", compared)
	case all.Count == skipped.Count && x.tolerance.Accept:
		x.say("%s keys compared, %s; no other differs", compared, skipped)
	case !slices.ContainsFunc(different, func(d importer.Difference) bool { return d.Key != nil }):
		return unreadyError{fmt.Errorf("the keys are equal, but %s", all.List())}
	case skipped.Count > 0:
		return unreadyError{fmt.Errorf("%d of %d keys differ; a copy has %s, which --accept-skipped allows", all.Count, v.Compared(), skipped)}
	default:
		return unreadyError{fmt.Errorf("%d of %d keys differ", all.Count, v.Compared())}
	}
	return nil
}

// sweep deletes the keys that earlier runs have copied and that the snapshot no longer has.
func (x *importRun) sweep(ctx context.Context, copier *importer.Copier) error {
	swept, err := copier.Sweep(ctx)
	for _, l := range swept.Left {
		x.leave(l)
	}
	if swept.Deleted > 0 {
		x.say("deleted %d keys that the source no longer has", swept.Deleted)
	}
	return err
}

// passPause keeps --scan --follow from spinning on a small source.
const passPause = 100 * time.Millisecond

// scanAll copies the keys that differ, in passes, until none differs or the limit of passes is
// reached. With --follow it runs until the user interrupts it.
func (x *importRun) scanAll(ctx context.Context, from, to *importer.Place) error {
	s, err := importer.NewScanner(from, to, x.choice, x.leave)
	if err != nil {
		return err
	}
	defer s.Close()
	const mostPasses = 5 // a busy source always has changes
	var last importer.Pass
	stale := false
	warn := func() { // once for each loss of the link; a pass finds other errors
		err, before := from.CheckLinked(), stale
		if stale = errors.Is(err, importer.ErrStale); stale && !before {
			x.say("warning: %v", err)
		}
	}
	warn()
	for pass := 1; x.follow || pass <= mostPasses; pass++ {
		total, _ := from.Keys(x.choice) // only for the estimate
		stop := x.watchKeys("looked at", total, s.Looked)
		next, err := s.Pass(ctx)
		stop()
		if ctx.Err() != nil {
			const text = "interrupted: the same command copies what is missing"
			if !x.follow {
				return errors.New(text)
			}
			x.say(text)
			return x.judgeScan(&last)
		}
		if err != nil {
			return err
		}
		warn()
		last = next
		x.say("pass %d: %d keys copied or deleted", pass, last.Changed)
		if last.Own.Count > 0 && pass == 1 {
			x.say("%d keys are only on the target, and stay there: %s", last.Own.Count, last.Own.List())
		}
		if last.Changed == 0 && !x.follow {
			return x.judgeScan(&last)
		}
		if x.follow {
			time.Sleep(passPause)
		}
	}
	x.say("the source keeps changing: stop the writers, and run the same command again")
	return x.judgeScan(&last)
}

// judgeScan names what the last pass has left out, in an error or in the last line.
func (x *importRun) judgeScan(last *importer.Pass) error {
	err := x.tolerance.Judge(last.Left)
	if err == nil && last.Left.Count > 0 {
		x.say("%s", last.Left)
	}
	return err
}
