package main

import (
	"context"
	"fmt"

	"github.com/streamd/streamd/importer"
	"github.com/streamd/streamd/resp"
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
		x.say("%s", d.Reason)
	}
	for _, d := range different {
		x.say("%s in database %d: %s", resp.Quote(d.Key), d.DB, d.Reason)
	}
	if len(different) > 0 {
		return unreadyError{fmt.Errorf("%d of %d keys differ", len(different), v.Compared())}
	}
	if len(libraries) > 0 {
		return unreadyError{fmt.Errorf("the keys are equal, but %d libraries of functions differ", len(libraries))}
	}
	x.say("%s keys compared, none differs", thousands(float64(v.Compared())))
	return nil
}

// scanAll copies the keys that differ, in passes, until none differs or the limit of passes is
// reached. With --follow it runs until the user interrupts it.
func (x *importRun) scanAll(ctx context.Context, from, to *importer.Place) error {
	s, err := importer.NewScanner(from, to, x.choice, x.leave)
	if err != nil {
		return err
	}
	const mostPasses = 5 // a busy source always has changes
	for pass := 1; x.follow || pass <= mostPasses; pass++ {
		total, err := from.Keys(x.choice)
		if err != nil {
			return err
		}
		stop := x.watchKeys("looked at", total, s.Looked)
		changed, kept, err := s.Pass(ctx)
		stop()
		if ctx.Err() != nil {
			x.say("interrupted: the same command copies what is missing")
			return nil
		}
		if err != nil {
			return err
		}
		x.say("pass %d: %d keys copied or deleted", pass, changed)
		if kept > 0 && pass == 1 {
			x.say("%d keys are only on the target, and stay there", kept)
		}
		if changed == 0 && !x.follow {
			return x.tolerance.Judge(x.left)
		}
	}
	x.say("the source keeps changing: stop the writers, and run the same command again")
	return nil
}
