package uploader

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup"
)

// branchWatch knows the abandoned branches of the target that are not settled. Only its task uses
// owner and found.
type branchWatch struct {
	task
	owner backup.Owner // at the last listing
	found []backup.Abandoned
	ids   atomic.Value // string: the ids of found, separated by commas
}

// startBranchWatch looks for abandoned branches, if this node leads the first shard and all shards
// have their bases.
func (u *Uploader) startBranchWatch(logs []Log) {
	owner := u.owner
	if owner.Era > 1 && logs[0].Leads() && u.whole(logs) && u.branches.ready() {
		u.start(&u.branches.task, 0, func() error { return u.branches.update(u.ctx, &u.Options, owner) })
	}
}

// whole reports whether each shard has had a moment in this era that can be restored.
func (u *Uploader) whole(logs []Log) bool {
	for _, log := range logs {
		if _, head, _ := u.shard(log.Group()); head.WholeMS == 0 {
			return false
		}
	}
	return true
}

// update lists the history once in each era, and again when a branch has been settled or deleted.
func (w *branchWatch) update(ctx context.Context, o *Options, owner backup.Owner) error {
	current := w.owner == owner
	for _, branch := range w.found {
		unsettled, err := branch.Unsettled(ctx, o.Target)
		if err != nil {
			return err
		}
		current = current && unsettled
	}
	if current {
		return nil
	}
	h, err := backup.ReadHistory(ctx, o.Target)
	if err != nil {
		return err
	}
	found, err := h.PinBranches(ctx, owner.Era)
	if err != nil {
		return err
	}
	var ids []string
	for _, branch := range found {
		ids = append(ids, branch.String())
		o.Logger.Warn("backup-target has changes that this server lacks, and keeps them: see `streamd status`",
			"history", branch.String())
	}
	w.owner = owner
	w.found = found
	w.ids.Store(strings.Join(ids, ","))
	return nil
}

// checkPosition returns nil if a position is part of a log, and journal.ErrDiverged if it is not.
// Any other error leaves that open.
func (u *Uploader) checkPosition(ctx context.Context, log Log, at journal.Position) error {
	if at.Index == 0 || u.spool.next(log.Group(), at) != nil {
		return nil
	}
	end, err := u.answered(ctx, log)
	switch {
	case err != nil || end == at:
		return err
	case end.Index <= at.Index || u.spool.covering(log.Group(), at) != nil:
		return journal.ErrDiverged
	}
	return log.Read(at, end.Index, func(journal.Change) bool { return false })
}

// lostUploads reports whether the log of a single server lacks changes that its era has.
func (u *Uploader) lostUploads(ctx context.Context) bool {
	if u.Host.Cluster() != "" {
		return false
	}
	_, head, _ := u.shard(0)
	return errors.Is(u.checkPosition(ctx, u.Host.Logs()[0], head.At), journal.ErrDiverged)
}
