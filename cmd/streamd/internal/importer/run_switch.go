package importer

import (
	"context"
	"fmt"
	"time"
)

// switchOver makes the target take over from the server that it follows.
func (x *Run) switchOver(ctx context.Context, old, next *Place) error {
	done, err := Switch(ctx, old, next, SwitchOptions{Tolerance: x.Tolerance, Login: x.Source.User, Confirm: x.ConfirmSwitch})
	if err != nil {
		return err
	}
	for _, note := range done.Notes {
		x.say("%s", note)
	}
	last := fmt.Sprintf("%s has taken over: writes waited for %s, and %s refuses them now",
		x.Target.Addr, done.Paused.Round(time.Millisecond), x.Source.Addr)
	if done.Skips.Count > 0 {
		last += "; " + done.Skips.String()
	}
	x.say("%s", last)
	return nil
}

// copyUsers gives the target the users of the source.
func (x *Run) copyUsers(from, to *Place) error {
	notes, err := CopyUsers(from, to, x.Source.User, x.Tolerance)
	if err == nil && len(notes) == 0 {
		x.say("%s has all users already", x.Target.Addr)
	}
	for _, note := range notes {
		x.say("%s", note)
	}
	return err
}

// goBack makes the Redis at --to take over from a streamd.
func (x *Run) goBack(ctx context.Context, from, to *Place, keepOpen func() bool) error {
	back, err := NewBack(from, to, x.Choice, x.Tolerance, x.leave, func(text string) { x.say("%s", text) })
	if err != nil {
		return err
	}
	defer back.Close()
	if back.Copied() {
		if _, err = back.Finish(ctx); err == nil {
			x.say("%s has taken over already: nothing was copied", x.Target.Addr)
		}
		return err
	}
	total, err := from.Keys(x.Choice)
	if err != nil {
		return err
	}
	step := func(run func(context.Context) error) error {
		err := run(ctx)
		if ctx.Err() == nil {
			return err
		}
		return errInterrupted
	}
	stop := x.watchKeys("looked at", total, func() int64 { return min(back.Compared(), total) })
	err = step(back.Check)
	stop()
	if err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	stop = x.Line.Watch(func(time.Duration) string { return back.progress(total) })
	defer stop()
	err = step(back.Copy)
	if !keepOpen() {
		err = errInterrupted
	}
	if err != nil {
		return fmt.Errorf("%w; %s has not taken over: keep your clients at %s, and run the same command again",
			err, x.Target.Addr, x.Source.Addr)
	}
	held, err := back.Finish(context.WithoutCancel(ctx))
	stop()
	if err == nil {
		x.say("%s has taken over: writes waited for %s, and %s refuses them now; %s",
			x.Target.Addr, held.Round(time.Millisecond), x.Source.Addr, back.Skips())
	}
	return err
}
