package uploader

import (
	"context"

	"github.com/streamd/streamd/server/backup"
)

// expiriesInKeep is how many times per backup-keep period the old objects are deleted.
const expiriesInKeep = 28

// startExpiry deletes old objects, if it is time and this node leads the first shard.
func (u *Uploader) startExpiry(logs []Log) {
	if !logs[0].Leads() || !u.expiring.ready() {
		return
	}
	owner := u.owner
	_, head, _ := u.shard(logs[0].Group())
	u.start(&u.expiring, max(u.Keep/expiriesInKeep, u.Interval), func() error {
		// Try one deletion first. A target that refuses deletions grows for ever, and listing it
		// would be wasted work.
		err := head.DeletePrevious(u.ctx, u.Target)
		if err == nil {
			err = u.expire(u.ctx, owner)
		}
		if err != nil && !passing(err) && u.ctx.Err() == nil {
			u.figures.errors.Add(1)
			u.Logger.Warn("old backups could not be deleted", "err", err)
		}
		return err
	})
}

// expire deletes old objects. It deletes nothing if the target has lost an object that the newest
// moment needs.
func (u *Uploader) expire(ctx context.Context, owner backup.Owner) error {
	h, err := backup.ReadHistory(ctx, u.Target)
	if err != nil {
		return err
	}
	if fault := h.Broken(owner.Era); fault != nil {
		return u.inTurn(ctx, func() error { return u.recoverFromLoss(ctx, owner, lossError{fault}) })
	}
	return h.Expire(ctx, owner.Era, u.Clock(), u.Keep)
}
