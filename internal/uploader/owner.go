package uploader

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/internal/backup"
	"github.com/streamd/streamd/internal/objects"
)

// refusal says why this server leaves a target alone, and what the operator can do.
type refusal string

func (r refusal) Error() string { return string(r) }

func refused(err error) bool { return errors.As(err, new(refusal)) }

const (
	remedy = ", so nothing is uploaded. Give this server a backup-target of its own, " +
		"or send it XBACKUP TAKEOVER if it replaces the other"

	errForeign refusal = "backup-target has the history of another server or cluster" + remedy
	errCopy    refusal = "the data directory is a copy of the one whose history is in backup-target" + remedy
	errRival   refusal = "a server with a copy of this data has continued the history in backup-target" + remedy
)

var errVanished = errors.New("backup-target has lost the history of this server. " +
	"Mount it again, or send XBACKUP TAKEOVER to begin a new history there")

// brokenError says why the owner cannot continue its era.
type brokenError string

func (e brokenError) Error() string { return string(e) }

// id returns the name of this server as an owner.
func (u *Uploader) id() string { return cmp.Or(u.Host.Cluster(), u.identity.ID) }

// checkOwner lists the heads, if this server may write the history. It claims a new target.
func (u *Uploader) checkOwner(ctx context.Context) (backup.Present, error) {
	if err := u.identity.load(u.FS, u.spool.dir); err != nil {
		return backup.Present{}, err
	}
	present, err := backup.ReadPresent(ctx, u.Target)
	led, _ := u.led()
	switch {
	case err != nil:
		return present, err
	case present.Era > 0:
		return present, u.checkEra(ctx, present)
	case u.identity.Target == u.Target.String():
		return present, errVanished
	case led == 0:
		return present, errLater
	}
	return present, u.claim(ctx, 1, false)
}

func (u *Uploader) checkEra(ctx context.Context, present backup.Present) error {
	me := &u.identity
	owner, err := backup.ReadOwner(ctx, u.Target, present.Era)
	switch {
	case errors.As(err, new(*backup.ObjectError)):
		return fmt.Errorf("%w. If the history is this server's, send XBACKUP TAKEOVER", err)
	case err != nil:
		return err
	case owner.Encrypted != backup.Encrypts(u.Target):
		return backup.CheckEncryption(u.Target, owner.Encrypted)
	case owner.ID != u.id() && owner.ID != me.ID:
		return errForeign
	case me.copied() && (u.Host.Alone() || owner.ID != u.id()):
		return errCopy
	case owner.Token == me.Yielded:
		return errRival
	case owner.ID != u.id():
		return u.succeed(ctx, present, "the server has become a cluster")
	case me.Unlogged:
		return u.succeed(ctx, present, "the server has run with appendonly no")
	}
	return u.follow(owner)
}

// succeed ends the era of a single server, if that was this directory to the last.
func (u *Uploader) succeed(ctx context.Context, present backup.Present, reason string) error {
	if line := (backup.Line{Era: present.Era}); present.Serials[line] > 0 {
		head, err := backup.ReadHead(ctx, u.Target, line, present.Serials[line])
		if err != nil {
			return err
		}
		if !slices.Contains(u.identity.Writers, head.Writer) {
			return errRival
		}
	}
	u.Logger.Info("the backup goes on with a new snapshot; earlier moments stay", "reason", reason)
	return u.claim(ctx, present.Era+1, false)
}

// beginAgain ends an era that cannot be continued.
func (u *Uploader) beginAgain(ctx context.Context, reason error) error {
	if err := u.claim(ctx, u.owner.Era+1, false); err != nil {
		return err
	}
	u.figures.gaps.Add(1)
	u.Logger.Warn("the backup goes on with a new snapshot; earlier moments stay", "reason", reason)
	u.wake()
	return errLater
}

// claim begins an era. With fresh, a single server takes a new id, which no clone of it has.
func (u *Uploader) claim(ctx context.Context, era int, fresh bool) error {
	if me := &u.identity; me.copied() || fresh {
		if err := me.change(func(n *note) { n.ID, n.Place = rand.Text(), me.place }); err != nil {
			return err
		}
	}
	owner := backup.Owner{Era: era, ID: u.id(), Token: rand.Text(), Shards: len(u.Host.Logs())}
	owner.Encrypted = backup.Encrypts(u.Target)
	if err := owner.Claim(ctx, u.Target); errors.Is(err, objects.ErrExists) {
		return errLater
	} else if err != nil {
		return err
	}
	u.spool.drop(func(spooled) bool { return true })
	return u.follow(owner)
}

// follow makes an era the one that this node writes.
func (u *Uploader) follow(owner backup.Owner) error {
	if owner == u.owner {
		return nil
	}
	me := &u.identity
	if err := me.change(func(n *note) { n.Target, n.Place, n.Unlogged = u.Target.String(), me.place, false }); err != nil {
		return err
	}
	u.owner = owner
	u.mu.Lock()
	clear(u.shards)
	u.mu.Unlock()
	u.Logger.Info("backing up continuously", "target", u.Target.String())
	return nil
}

// yield gives the era up for good. The sign of the rival may be gone at the next look.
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
	defer end()
	present, err := u.checkOwner(ctx)
	if refused(err) || errors.Is(err, errVanished) || errors.As(err, new(*backup.ObjectError)) {
		if err = u.claim(ctx, present.Era+1, true); err == nil {
			u.Logger.Warn("this server has taken over the history", "target", u.Target.String())
		}
	}
	if passing(err) {
		return errors.New("another server or node is claiming the target: see INFO backup, and try again")
	}
	u.report(err)
	u.wake()
	return err
}

// checkWriter finds a clone of this machine or of its disk, which has the same identity.
func (up *upload) checkWriter() error {
	switch {
	case up.Host.Cluster() == "" && up.head.Serial > 0 && !slices.Contains(up.identity.Writers, up.head.Writer):
		return errRival
	case up.Host.Alone():
		return up.awaitRival()
	}
	return nil
}

// rival watches a head that another machine, or this one before a reboot, has written.
type rival struct {
	serial uint64
	since  time.Time
	heads  int // that it has seen
}

// awaitRival returns nil once the writer of the head has shown to be gone.
func (up *upload) awaitRival() error {
	r, head := &up.sh.rival, &up.head
	if head.Serial == 0 || head.Stopped || head.Writer == up.identity.writer {
		*r = rival{}
		return nil
	}
	if r.serial != head.Serial {
		*r = rival{head.Serial, time.Now(), r.heads + 1}
	}
	switch {
	case r.heads > 2 && up.Host.Alone(): // a former leader may finish one upload
		return errRival
	case time.Since(r.since) < up.Interval*5/4:
		return errLater
	}
	return nil
}
