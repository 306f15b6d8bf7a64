package uploader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

const (
	// maxSetBackMS is how far the clock may be behind the time of a head. Beyond that a new era
	// begins, because the times of a line never go back.
	maxSetBackMS = 60_000
	// leaderWithin bounds the wait for a majority.
	leaderWithin = time.Second
)

// errLater means that nothing is wrong, but the shard needs another round.
var errLater = errors.New("the upload is tried again")

func passing(err error) bool { return errors.Is(err, errLater) }

// serve uploads one shard, whose head has just been read. The new head also carries the records of
// the idle shards.
func (u *Uploader) serve(ctx context.Context, log Log, p pass, idle []backup.Idle) error {
	sh, head, base := u.shard(log.Group())
	if !sh.writing && (!p.copies || head.Serial == 0 || head.UntilMS >= p.stopMS) {
		return nil
	}
	head.Line, head.Idle = backup.Line{Era: u.owner.Era, Group: log.Group()}, u.mergeIdle(head.Idle, idle)
	up := upload{Uploader: u, log: log, sh: sh, head: head, stops: p.stopMS > 0}
	up.head.Rebase(base)
	up.head.UseKey(u.Recipients.ID(), u.nowMS())
	began, before := time.Now(), up.head.RawBytes
	err := up.run(ctx)
	sh.uploaded = err == nil && !up.stops
	sh.busy.Store(err == nil && up.head.RawBytes-before >= busyBytes && time.Since(began) < uploadWithin)
	return err
}

// upload brings the line of one shard up to date.
type upload struct {
	*Uploader
	log   Log
	sh    *shard
	head  backup.Head
	stops bool
}

func (up *upload) run(ctx context.Context) error {
	if err := up.checkWriter(); err != nil {
		return err
	}
	if up.beganEmpty.Load() && up.head.At.Index > 0 {
		return errLostLog
	}
	up.beganEmpty.Store(false)
	if up.head.UntilMS > up.nowMS()+maxSetBackMS && up.log.Leads() {
		return brokenError("the clock is more than a minute behind the last upload")
	}
	for began := time.Now(); up.stops || time.Since(began) < up.Interval/2; {
		done, err := up.advance(ctx)
		if err != nil {
			return err
		}
		if done && !up.stops && unmeasured(up.head) { // if this fails, the next check reports why
			up.head.Footprint, _ = backup.NewInventory(up.Target, &up.bundleCache).Measure(ctx, up.head)
		}
		if done && up.head.Group <= 1 && up.log.Leads() {
			if err := up.config.update(ctx, &up.Options, &up.head); err != nil {
				return err
			}
		}
		up.head.Writer, up.head.Stopped = up.identity.writer, up.stops
		up.head.IntervalMS = up.Interval.Milliseconds()
		if err := up.head.Put(ctx, up.Target); errors.Is(err, objects.ErrExists) {
			return errLater // another node was first
		} else if err != nil {
			return err
		}
		up.setHead(up.sh, up.head)
		if done {
			return nil
		}
	}
	up.wake() // the other shards get their turn first
	return nil
}

// advance stores at most one stretch, and reports whether the head has caught up with the log.
func (up *upload) advance(ctx context.Context) (done bool, err error) {
	head := &up.head
	// A shard that a split has created in this era continues from its parent. The other shards need
	// a base.
	begins := head.Serial == 0 && int(head.Group) <= up.owner.Shards
	if head.Serial == 0 {
		head.Based = !begins
	}
	if !begins {
		if c := up.spool.next(head.Group, head.At); c != nil {
			return false, head.Append(ctx, up.Target, c, c.LastMS)
		}
	}
	untilMS := up.nowMS()
	if untilMS < head.UntilMS {
		untilMS = head.UntilMS + 1 // the clock was set back, or the last leader's is ahead
	}
	end, err := up.answered(ctx, up.log)
	switch {
	case err != nil:
		return false, err
	case end == head.At:
		head.UntilMS = untilMS
		return true, nil
	case begins:
		return true, head.Skip(ctx, up.Target, end)
	case end.Index < head.At.Index && head.At.Index <= up.log.Last():
		return false, errLater // a replica that stopped had applied more than this one
	case end.Index <= head.At.Index:
		return false, up.diverged()
	}
	return up.fromLog(ctx, end, untilMS)
}

func (u *Uploader) answered(ctx context.Context, log Log) (journal.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderWithin)
	defer cancel()
	end, err := log.Answered(ctx)
	if err != nil && u.Host.Cluster() != "" {
		err = fmt.Errorf("%w: %w", errLater, err)
	}
	return end, err
}

// fromLog is advance for a log that has changes after the head.
func (up *upload) fromLog(ctx context.Context, end journal.Position, untilMS int64) (done bool, err error) {
	head := &up.head
	err = up.pack(up.log, head.At, end.Index, func(c *backup.Changes) error {
		done = c.Last == end
		if !done {
			untilMS = c.LastMS
		}
		return head.Append(ctx, up.Target, c, untilMS)
	})
	if errors.Is(err, journal.ErrDiverged) {
		return false, up.diverged()
	}
	if !errors.Is(err, journal.ErrGone) {
		return done, err
	}
	if c := up.spool.next(head.Group, head.At); c != nil { // a snapshot has just put it there
		return false, head.Append(ctx, up.Target, c, c.LastMS)
	}
	if up.lostUploads(ctx) {
		return false, up.diverged()
	}
	return true, up.skip(ctx, end, err)
}

// pack packs the changes after a position into one object, and passes it to use.
func (u *Uploader) pack(log Log, after journal.Position, upTo uint64, use func(*backup.Changes) error) error {
	p := cmp.Or(u.packer.Swap(nil), new(backup.Packer))
	defer u.packer.Store(p)
	p.Begin(after, upTo)
	if err := log.Read(after, upTo, p.Add); err != nil {
		return err
	}
	c := p.End(u.nowMS())
	if c.Last == after {
		return errLater // the log begins after upTo, but no change is missing
	}
	return use(c)
}

// skip records a gap up to end.
func (up *upload) skip(ctx context.Context, end journal.Position, cause error) error {
	if !up.log.Leads() {
		return errLater
	}
	if err := up.awaitRival(); err != nil { // nothing proves that the head belongs to this log
		return err
	}
	if err := up.head.Skip(ctx, up.Target, end); err != nil {
		return err
	}
	up.figures.gaps.Add(1)
	up.Logger.Warn("the backup has a gap, which ends when a new snapshot is uploaded",
		"group", up.head.Group, "since", time.UnixMilli(up.head.UntilMS), "err", cause)
	return nil
}

// diverged returns the error for a head that does not belong to this log. A cluster never rolls
// back committed entries, so in a cluster such a head must come from a clone of the cluster.
func (up *upload) diverged() error {
	switch {
	case !up.log.Leads():
		return errLater // only the leader is sure to have all committed entries
	case up.Host.Cluster() != "":
		return errRival
	}
	return brokenError("the log lacks uploaded changes: it is an old copy, or was truncated or repaired")
}
