package uploader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/server/backup"
)

// checkEvery is the pause between two checks for losses, or checkIntervals if that is shorter.
const checkEvery, checkIntervals = 5 * time.Minute, 30

// lossError says why the target cannot restore the newest moment that was uploaded.
type lossError struct{ cause error }

func (e lossError) Error() string {
	return "backup-target has lost data, so new snapshots are sent: " + e.cause.Error()
}

var errForced = errors.New("XBACKUP REPAIR FORCE has asked for it")

func unmeasured(h backup.Head) bool { return h.Measurable() && h.Footprint.Bytes == 0 }

func (u *Uploader) checkPause() time.Duration { return min(checkEvery, checkIntervals*u.Interval) }

// startCheck looks for losses in the shards that this node leads, if it is time.
func (u *Uploader) startCheck(logs []Log) {
	if !u.checking.ready() {
		return
	}
	owner, led := u.owner, slices.DeleteFunc(slices.Clone(logs), func(l Log) bool { return !l.Leads() })
	u.start(&u.checking, u.checkPause(), func() error {
		ctx, cancel := context.WithTimeout(u.ctx, roundWithin)
		defer cancel()
		_, err := u.repair(ctx, owner, led)
		if err != nil && !passing(err) && u.ctx.Err() == nil {
			u.figures.errors.Add(1)
			u.Logger.Warn("the backup could not be checked for losses", "err", err)
			u.wake() // a round reports a target that is unreachable or empty
		}
		return err
	})
}

// checkBetweenRounds is startCheck for a server whose rounds are too rare for it.
func (u *Uploader) checkBetweenRounds() {
	if end, err := u.takeTurn(u.ctx); err == nil {
		defer end()
		if u.owns {
			u.startCheck(u.Host.Logs())
		}
	}
}

// check returns a *backup.ObjectError if the newest moment of a shard has lost an object or a part
// of one.
func (u *Uploader) check(ctx context.Context, era int, logs []Log) error {
	heads, errs := make([]backup.Head, len(logs)), make([]error, len(logs))
	each(logs, func(at int, log Log) {
		_, known, _ := u.shard(log.Group())
		errs[at] = errLater
		if known.Serial == 0 || known.Era == era {
			heads[at], errs[at] = backup.FindHead(ctx, u.Target, backup.Line{Era: era, Group: log.Group()}, known.Serial, 0)
		}
	})
	inventory := backup.NewInventory(u.Target, &u.bundleCache)
	for at, head := range heads {
		if errs[at] == nil && head.Measurable() {
			_, errs[at] = inventory.Measure(ctx, head)
		}
		if errors.As(errs[at], new(*backup.ObjectError)) {
			return errs[at]
		}
	}
	return cmp.Or(errs...)
}

// repair checks shards, and begins a new era if it finds a loss.
func (u *Uploader) repair(ctx context.Context, owner backup.Owner, logs []Log) (found *backup.ObjectError, err error) {
	for range 2 { // a new base and expiry may have overtaken the first check
		if err := u.check(ctx, owner.Era, logs); !errors.As(err, &found) {
			return nil, err
		}
	}
	return found, u.inTurn(ctx, func() error { return u.recoverFromLoss(ctx, owner, lossError{found}) })
}

// recoverFromLoss ends the era that has lost an object. The backup counts as failing until it is
// complete again.
func (u *Uploader) recoverFromLoss(ctx context.Context, owner backup.Owner, loss lossError) error {
	if err := u.checkOwner(ctx); err != nil || u.owner != owner { // a missing mount is no loss
		return err
	}
	if err := u.beginNewEra(ctx, loss); err != nil {
		return err
	}
	u.setError(repairWork, loss)
	return nil
}

// Repair checks all shards now, and returns a description of the result. It schedules new snapshots
// after a loss, or in any case with force, which also replaces the damaged bundles in the target.
func (u *Uploader) Repair(ctx context.Context, force bool) (string, error) {
	owner, err := u.currentOwner(ctx)
	if err != nil {
		return "", forClient(err)
	}
	if force {
		err := u.inTurn(ctx, func() error { return u.recoverFromLoss(ctx, owner, lossError{errForced}) })
		return "new snapshots are sent", forClient(err)
	}
	found, err := u.repair(ctx, owner, u.Host.Logs())
	if found != nil {
		return lossError{found}.Error(), forClient(err)
	}
	return "no object of the newest moment is lost or cut. If `streamd backup verify` finds damage, " +
		"send XBACKUP REPAIR FORCE", forClient(err)
}
