package main

import (
	"context"
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
)

// switchOver makes the target take over from the server that it follows.
func (x *importRun) switchOver(ctx context.Context) error {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	connected := context.AfterFunc(ctx, cancel) // an interruption ends the attempts to connect
	old, err := importer.Open(lasting, x.source.dial, x.source.addr)
	if err != nil {
		return err
	}
	defer old.Close()
	next, err := importer.Open(lasting, x.target.dial, x.target.addr)
	if err != nil {
		return err
	}
	defer next.Close()
	connected()
	done, err := importer.Switch(ctx, old, next, importer.SwitchOptions{Tolerance: x.tolerance, Login: x.source.user})
	if err != nil {
		return err
	}
	for _, note := range done.Notes {
		x.say("%s", note)
	}
	last := fmt.Sprintf("%s has taken over: writes waited for %s, and %s refuses them now", x.target.addr, done.Paused.Round(time.Millisecond), x.source.addr)
	if done.Skips.Count > 0 {
		last += "; " + done.Skips.String()
	}
	x.say("%s", last)
	return nil
}

// copyUsers gives the target the users of the source.
func (x *importRun) copyUsers(from, to *importer.Place) error {
	notes, err := importer.CopyUsers(from, to, x.source.user, x.tolerance)
	if err == nil && len(notes) == 0 {
		x.say("%s has all users already", x.target.addr)
	}
	for _, note := range notes {
		x.say("%s", note)
	}
	return err
}
