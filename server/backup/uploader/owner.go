package uploader

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// refusal is an error that says why this server does not write to a target, and what the operator
// can do.
type refusal string

func (r refusal) Error() string { return string(r) }

func refused(err error) bool { return errors.As(err, new(refusal)) }

const (
	remedy = ", so nothing is uploaded. Give this server a backup-target of its own, " +
		"or send it XBACKUP TAKEOVER if it replaces the other"

	errRestoreFirst refusal = "restore first: backup-target has the history of another server or cluster, " +
		"and this one was not restored from a backup, so nothing is uploaded. To get that data back, " +
		"stop this server and run `streamd restore TARGET DIR`. Otherwise give this server a " +
		"backup-target of its own, or send it XBACKUP TAKEOVER"
	errForeign refusal = "backup-target has the history of another server or cluster" + remedy
	errCopy    refusal = "the data directory is a copy of the one whose history is in backup-target" + remedy
	errRival   refusal = "a server with a copy of this data has continued the history in backup-target" + remedy
)

var errVanished = errors.New("backup-target has lost the history of this server. " +
	"Mount it again, or send XBACKUP TAKEOVER to begin a new history there")

// errLostLog means that a data directory has kept its identity, but none of its data.
var errLostLog = errors.New("the log is gone")

// relistIntervals is for how many intervals the known era is trusted without a listing. After a
// longer break, the era that followed it may have expired.
const relistIntervals = 30

// brokenError says why the owner cannot continue its era.
type brokenError string

func (e brokenError) Error() string { return string(e) }

// id returns the name of this server as an owner.
func (u *Uploader) id() string { return cmp.Or(u.Host.Cluster(), u.identity.ID) }

// checkOwner returns nil if this server may write the history. It claims a new target.
func (u *Uploader) checkOwner(ctx context.Context) (err error) {
	defer func() { u.owns = err == nil }()
	if err := u.identity.load(u.FS, u.spool.dir); err != nil {
		return err
	}
	known := u.newest.Era
	if time.Since(u.newestAt) > relistIntervals*u.Interval {
		known = 0
	}
	owner, err := backup.FindOwner(ctx, u.Target, known)
	damaged := errors.As(err, new(*backup.ObjectError))
	if damaged && owner.Era == u.owner.Era && u.newest == u.owner && u.owner.Restate(ctx, u.Target) == nil {
		u.Logger.Warn("a damaged object in backup-target was uploaded again", "err", err)
		owner, damaged, err = u.owner, false, nil
	}
	if err != nil && !damaged {
		return err
	}
	u.newest, u.newestAt = owner, time.Now()
	led, _ := u.led()
	switch {
	case damaged:
		return fmt.Errorf("%w. If this server lacks the data of that history, restore first. "+
			"If the history is this server's, send XBACKUP TAKEOVER", err)
	case owner.Era > 0:
		return u.checkEra(ctx, owner)
	case u.identity.Target == u.Target.String():
		return errVanished
	case led == 0:
		return errLater
	}
	if hint := backup.EmptiedHint(ctx, u.Target); hint != "" {
		u.Logger.Warn("a new history begins in an emptied backup-target", "hint", hint)
	}
	return u.claim(ctx, backup.Owner{Era: 1}, false)
}

// currentOwner is checkOwner for callers outside of a round.
func (u *Uploader) currentOwner(ctx context.Context) (owner backup.Owner, err error) {
	err = u.inTurn(ctx, func() error {
		err := u.checkOwner(ctx)
		owner = u.owner
		return err
	})
	return owner, err
}

func (u *Uploader) checkEra(ctx context.Context, owner backup.Owner) error {
	me := &u.identity
	switch {
	case owner.Encrypted != backup.Encrypts(u.Target):
		return backup.CheckEncryption(u.Target, owner.Encrypted)
	case owner.ID != u.id() && owner.ID != me.ID:
		return u.foreign(owner)
	case me.copied() && (u.Host.Alone() || owner.ID != u.id()):
		return errCopy
	case owner.Token == me.Yielded:
		return errRival
	case owner.ID != u.id():
		return u.continueInNewEra(ctx, owner, "the server has become a cluster")
	case me.Unlogged:
		return u.continueInNewEra(ctx, owner, "the server has run with appendonly no")
	case u.Host.Cluster() == "" && me.Target == u.Target.String() && owner.Era < me.Era:
		return u.continueInNewEra(ctx, owner, "backup-target was rolled back")
	}
	return u.adoptEra(owner)
}

// foreign returns the refusal for a history that another owner writes.
func (u *Uploader) foreign(owner backup.Owner) error {
	origin, err := u.Origin.Get(u.Host.Cluster())
	switch {
	case err != nil:
		return err
	case origin.RestoredMS > 0 || origin.Lineage == owner.Lineage || u.identity.Target == u.Target.String():
		return errForeign
	}
	return errRestoreFirst
}

// resetIdentity gives a new id to a server whose data is gone, so that it does not continue the old
// history.
func (u *Uploader) resetIdentity() error {
	id := rand.Text()
	if err := u.Origin.reset(id); err != nil {
		return err
	}
	return cmp.Or[error](u.identity.change(func(n *note) { n.ID, n.Target = id, "" }), errRestoreFirst)
}

// continueInNewEra ends the era of a single server and claims the next, if this directory wrote the
// era's last head.
func (u *Uploader) continueInNewEra(ctx context.Context, last backup.Owner, reason string) error {
	head, err := backup.ListHead(ctx, u.Target, backup.Line{Era: last.Era}, 0)
	if err != nil {
		return err
	}
	if head.Serial > 0 && !slices.Contains(u.identity.Writers, head.Writer) {
		return errRival
	}
	if err := u.Origin.inherit(last); err != nil {
		return err
	}
	u.Logger.Info("the backup continues from a new snapshot; earlier restore points are kept", "reason", reason)
	return u.claim(ctx, backup.Owner{Era: last.Era + 1}, false)
}

// beginNewEra ends an era that cannot be continued.
func (u *Uploader) beginNewEra(ctx context.Context, reason error) error {
	next := backup.Owner{
		Era:      u.owner.Era + 1,
		Diverged: u.lostUploads(ctx),
		Recheck:  errors.Is(reason, lossError{errForced}) || u.owner.Recheck && !u.whole(u.Host.Logs()),
	}
	if err := u.claim(ctx, next, false); err != nil {
		return err
	}
	u.figures.gaps.Add(1)
	u.Logger.Warn("the backup continues from a new snapshot; earlier restore points are kept", "reason", reason)
	u.wake()
	return nil
}

// claim completes an owner record, and begins its era. With fresh, a single server takes a new id,
// which no clone of it has.
func (u *Uploader) claim(ctx context.Context, owner backup.Owner, fresh bool) error {
	origin, err := u.Origin.Get(u.Host.Cluster())
	if err != nil {
		return err
	}
	if me := &u.identity; me.copied() || fresh {
		if err := me.change(func(n *note) { n.ID, n.Place = rand.Text(), me.location }); err != nil {
			return err
		}
	}
	owner.ID = u.id()
	owner.Token = rand.Text()
	owner.Shards = len(u.Host.Logs())
	owner.Origin = origin
	owner.Encrypted = backup.Encrypts(u.Target)
	if err := owner.Claim(ctx, u.Target); errors.Is(err, objects.ErrExists) {
		return errLater
	} else if err != nil {
		return err
	}
	u.newest = owner
	u.spool.drop(func(spooled) bool { return true })
	return u.adoptEra(owner)
}

// adoptEra makes an era the one that this node writes.
func (u *Uploader) adoptEra(owner backup.Owner) error {
	if owner == u.owner {
		return nil
	}
	me := &u.identity
	if err := u.Origin.inherit(owner); err != nil {
		return err
	}
	if err := me.change(func(n *note) {
		n.Target, n.Era, n.Place, n.Unlogged = u.Target.String(), owner.Era, me.location, false
	}); err != nil {
		return err
	}
	u.owner = owner
	u.mu.Lock()
	clear(u.shards)
	u.mu.Unlock()
	u.Logger.Info("backing up continuously", "target", u.Target.String())
	return nil
}

// yield records that this server has given the era up for good, because the evidence of the rival
// may be gone at the next check.
func (u *Uploader) yield() error {
	return cmp.Or[error](u.identity.change(func(n *note) { n.Yielded = u.owner.Token }), errRival)
}

// TakeOver makes this server the owner of the history. The last owner stops at its next round. The
// moments so far stay until they expire. It changes nothing if this server owns the history.
func (u *Uploader) TakeOver(ctx context.Context) error {
	end, err := u.takeTurn(ctx)
	if err != nil {
		return err
	}
	// The watch of the former owner takes longer than many clients wait, so it goes on without them.
	result := make(chan error, 1)
	u.running.Go(func() {
		defer end()
		result <- u.takeOver(u.ctx)
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (u *Uploader) takeOver(ctx context.Context) error {
	err := u.checkOwner(ctx)
	if refused(err) || errors.Is(err, errVanished) || errors.As(err, new(*backup.ObjectError)) {
		err = u.replaceOwner(ctx)
	}
	u.report(err)
	u.wake()
	return forClient(err)
}

// replaceOwner begins the era of a takeover.
func (u *Uploader) replaceOwner(ctx context.Context) error {
	next, err := u.describeTakeover(ctx)
	if err != nil {
		return err
	}
	if err := u.claim(ctx, next, true); err != nil {
		return err
	}
	u.Logger.Warn("this server now owns the history in backup-target", "target", u.Target.String())
	return nil
}

// forClient converts an error to the reply of a command.
func forClient(err error) error {
	if passing(err) {
		return errors.New("another server or node is claiming the target: see INFO backup, and try again")
	}
	return err
}

// checkWriter detects a clone of this machine or of its disk, which has the same identity.
func (up *upload) checkWriter() error {
	switch {
	case up.Host.Cluster() == "" && up.head.Serial > 0 && !slices.Contains(up.identity.Writers, up.head.Writer):
		return errRival
	case up.Host.Alone():
		return up.awaitRival()
	}
	return nil
}

// rival tracks a head that another writer has stored: another machine, or this one before a reboot.
type rival struct {
	serial  uint64
	untilMS int64
	since   time.Time
	heads   int // number of different heads that were seen
}

// awaitRival returns nil once the head has stayed unchanged for so long that its writer must be
// gone.
func (up *upload) awaitRival() error {
	r, head := &up.sh.rival, &up.head
	if head.Serial == 0 || head.Stopped || head.Writer == up.identity.writer {
		*r = rival{}
		return nil
	}
	if r.serial != head.Serial || r.untilMS != head.UntilMS {
		*r = rival{head.Serial, head.UntilMS, time.Now(), r.heads + 1}
	}
	switch {
	case r.heads > 2 && up.Host.Alone(): // a former leader may finish one upload
		return errRival
	case time.Since(r.since) < up.Interval*5/4:
		return errLater
	}
	return nil
}
