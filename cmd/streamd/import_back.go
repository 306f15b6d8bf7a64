package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
)

// goBack makes the Redis at --to take over from a streamd.
func (x *importRun) goBack(ctx context.Context) error {
	if err := x.target.turnToMaster(x.sentinelPassword); err != nil {
		return err
	}
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	ignoreSignals := context.AfterFunc(ctx, cancel) // until then, an interruption closes all connections
	from, err := importer.Open(lasting, x.source.dial, x.source.addr)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := importer.Open(lasting, x.target.dial, x.target.addr)
	if err != nil {
		return err
	}
	defer to.Close()
	back, err := importer.NewBack(from, to, x.choice, x.tolerance, x.leave, func(text string) { x.say("%s", text) })
	if err != nil {
		return err
	}
	defer back.Close()
	if back.Copied() {
		if _, err = back.Finish(lasting); err == nil {
			x.say("%s has taken over already: nothing was copied", x.target.addr)
		}
		return err
	}
	total, err := from.Keys(x.choice)
	if err != nil {
		return err
	}
	step := func(what string, run func(context.Context) error) error {
		defer x.watchKeys(what, total, func() int64 { return min(back.Compared(), total) })()
		if err := run(ctx); ctx.Err() == nil {
			return err
		}
		return errBackInterrupted
	}
	if err := step("looked at", back.Check); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	if err = step("copied", back.Copy); !ignoreSignals() {
		err = errBackInterrupted
	}
	if err != nil {
		return fmt.Errorf("%w; %s has not taken over: keep your clients at %s, and run the same command again", err, x.target.addr, x.source.addr)
	}
	held, err := back.Finish(lasting)
	if err == nil {
		x.say("%s has taken over: writes waited for %s, and %s refuses them now; %s", x.target.addr, held.Round(time.Millisecond), x.source.addr, back.Skips())
	}
	return err
}

var errBackInterrupted = errors.New("interrupted")
