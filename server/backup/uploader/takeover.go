package uploader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup"
)

const (
	// uploadSlack allows for a slow upload of another owner, and for the skew of its clock.
	uploadSlack = 3 * time.Second
	// maxOwnerWatch bounds how long a takeover waits for the next upload of the former owner.
	maxOwnerWatch = 30 * time.Second
)

// describeTakeover returns the next owner record, with the facts that backup.Standing needs.
func (u *Uploader) describeTakeover(ctx context.Context) (next backup.Owner, err error) {
	origin, err := u.Origin.Get(u.Host.Cluster())
	if err != nil {
		return next, err
	}
	present, err := backup.ReadPresent(ctx, u.Target)
	if err != nil {
		return next, err
	}
	own, err := u.ownEras(ctx, present, origin)
	if err != nil {
		return next, err
	}
	next.Era = u.newest.Era + 1
	next.Takeover.Restored = origin.RestoredMS > 0 && u.identity.Target != u.Target.String() &&
		!slices.ContainsFunc(own, func(o backup.Owner) bool { return o.ID == u.id() })
	var longest uint64
	for _, owner := range own {
		length, complete, err := u.hasUploads(ctx, owner)
		if err != nil {
			return next, err
		}
		next.Diverged = owner.Era == u.newest.Era && !complete
		if complete && length >= longest && !next.Takeover.Restored {
			longest = length
			next.Takeover.Resumes = owner.Era
		}
	}
	if next.Takeover.Restored || next.Diverged {
		var former liveness
		former, err = u.watchOwner(ctx, present)
		next.Takeover.Contested = former != ownerGone
		next.Diverged = next.Diverged || former == ownerRuns // its later changes will be missing
	}
	return next, err
}

// ownEras returns the owners that had the disks of this server or a copy of them, the oldest first.
func (u *Uploader) ownEras(ctx context.Context, p backup.Present, origin backup.Origin) ([]backup.Owner, error) {
	eras := []int{u.newest.Era}
	for line := range p.Serials {
		eras = append(eras, line.Era)
	}
	slices.Sort(eras)
	var own []backup.Owner
	for _, era := range slices.Compact(eras) {
		switch owner, err := backup.ReadOwner(ctx, u.Target, era); {
		case errors.As(err, new(*backup.ObjectError)):
		case err != nil:
			return nil, err
		case owner.ID == u.id() || u.Host.Cluster() == "" && owner.Origin == origin:
			own = append(own, owner)
		}
	}
	return own, nil
}

// displacedFrom reports whether this directory wrote an era until another server took over.
func (u *Uploader) displacedFrom(owner backup.Owner) bool {
	me := &u.identity
	return owner.ID == u.id() && u.newest.ID != u.id() && me.Era == owner.Era && me.Yielded != owner.Token && !me.copied()
}

// hasUploads reports whether this server has all uploads of an era. length is the sum of their last
// indexes. A displaced owner needs no proof, because it spools nothing while it is refused.
func (u *Uploader) hasUploads(ctx context.Context, owner backup.Owner) (length uint64, complete bool, err error) {
	for _, log := range u.Host.Logs() {
		head, err := backup.ListHead(ctx, u.Target, backup.Line{Era: owner.Era, Group: log.Group()}, 0)
		if err != nil && !errors.As(err, new(*backup.ObjectError)) {
			return 0, false, err
		}
		if err == nil {
			err = u.checkPosition(ctx, log, head.At)
		}
		switch {
		case err == nil, u.displacedFrom(owner) && !errors.Is(err, journal.ErrDiverged):
			length += head.At.Index
		case errors.Is(err, errLater) && log.Last() >= head.At.Index:
			return 0, false, fmt.Errorf("shard %d needs a leader to compare its log with the target: try again", log.Group())
		default:
			return 0, false, nil
		}
	}
	return length, true, nil
}

// liveness says whether the owner of the newest era still runs.
type liveness int

const (
	ownerGone   liveness = iota
	ownerMayRun          // its interval is too long to wait for
	ownerRuns
)

// watchOwner waits for the next head of the newest era, if the last one is recent. Even an idle
// owner stores one in each interval. In a cluster, a head with Stopped speaks for one node only.
func (u *Uploader) watchOwner(ctx context.Context, p backup.Present) (liveness, error) {
	last, err := u.newestHead(ctx, p)
	if err != nil {
		return ownerMayRun, err
	}
	watch := cmp.Or(time.Duration(last.IntervalMS)*time.Millisecond, u.Interval) + uploadSlack
	switch {
	case u.nowMS()-last.UntilMS > (watch + maxOwnerWatch).Milliseconds():
		return ownerGone, nil
	case last.Stopped && (last.Group == 0 || watch > maxOwnerWatch):
		return ownerGone, nil
	case watch > maxOwnerWatch:
		return ownerMayRun, nil
	}
	u.Logger.Info("the takeover waits to see whether the former owner still uploads", "seconds", watch.Seconds())
	for since := time.Now(); time.Since(since) < watch && pause(ctx, watch/ticksInInterval); {
		if u.closing.Load() {
			return ownerMayRun, context.Canceled
		}
		head, err := u.newestHead(ctx, p)
		if err != nil {
			return ownerMayRun, err
		}
		if head.UntilMS > last.UntilMS && !head.Stopped {
			return ownerRuns, nil
		}
	}
	return ownerGone, ctx.Err()
}

// newestHead returns the readable head of the newest era that reaches furthest, or a zero Head. It
// updates the serials in p.
func (u *Uploader) newestHead(ctx context.Context, p backup.Present) (newest backup.Head, err error) {
	for line, serial := range p.Serials {
		if line.Era != u.newest.Era {
			continue
		}
		head, err := backup.FindHead(ctx, u.Target, line, serial, 0)
		if err != nil && !errors.As(err, new(*backup.ObjectError)) {
			return newest, err
		}
		p.Serials[line] = max(serial, head.Serial)
		if head.UntilMS > newest.UntilMS {
			newest = head
		}
	}
	return newest, nil
}
