package uploader

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/server/backup"
)

const (
	// idleLevel is the feature level from which all nodes read backup.Head.Idle.
	idleLevel = 5
	// newWriterMargin is how many serials a node probes beyond the head that it finds, when it
	// begins to write a line.
	newWriterMargin = 8
	// staleIntervals is the age, in intervals, from which a head may be one that its writer failed
	// to delete.
	staleIntervals = 6
)

// readHead brings the known head of a shard up to date. writes is true if an upload follows.
func (u *Uploader) readHead(ctx context.Context, log Log, writes bool) error {
	sh, known, _ := u.shard(log.Group())
	line, begins := backup.Line{Era: u.owner.Era, Group: log.Group()}, writes && !sh.writing
	sh.uploaded = false
	var margin uint64
	if begins {
		margin = newWriterMargin
	}
	head, err := backup.FindHead(ctx, u.Target, line, known.Serial, margin)
	stale := u.nowMS()-max(head.UntilMS, known.UntilMS) > staleIntervals*u.Interval.Milliseconds()
	if err == nil && known.Serial > 0 && stale && (begins || !writes && time.Since(sh.listed) >= checkEvery) {
		sh.listed = time.Now()
		head, err = backup.ListHead(ctx, u.Target, line, head.Serial)
	}
	if err == nil && head.Serial == 0 && log.Leads() {
		err = backup.CheckHeadless(ctx, u.Target, line) // a new first head would make all earlier moments unreachable
	}
	switch {
	case errors.As(err, new(*backup.ObjectError)) && log.Leads():
		return lossError{err}
	case err != nil:
		return err
	case head.Serial > known.Serial:
		u.setHead(sh, head)
	}
	sh.writing = writes && log.Leads()
	return nil
}

// setHead notes a head that the target has.
func (u *Uploader) setHead(sh *shard, head backup.Head) {
	u.mu.Lock()
	sh.head = head
	u.mu.Unlock()
	u.spool.drop(func(f spooled) bool { return f.group == head.Group && f.last <= head.At.Index })
}

// extendHeads applies the Idle records of the known heads to the idle shards, and marks those
// shards as covered.
func (u *Uploader) extendHeads() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, carrier := range u.shards {
		for _, i := range carrier.head.Idle {
			if sh := u.shards[i.Group]; sh != nil && sh.head.Extend(i) {
				sh.covered = i.Serial <= sh.head.Serial
			}
		}
	}
}

// readRemoteHeads reads the heads of the shards that other nodes lead. The shards that were idle
// come last, because the other heads usually cover them again.
func (u *Uploader) readRemoteHeads(ctx context.Context, logs []Log, errs []error) {
	wasCovered := make([]bool, len(logs))
	for at, log := range logs {
		sh, _, _ := u.shard(log.Group())
		wasCovered[at], sh.covered = sh.covered, false
	}
	for _, idle := range []bool{false, true} {
		each(logs, func(at int, log Log) {
			if sh, _, _ := u.shard(log.Group()); !log.Leads() && wasCovered[at] == idle && !sh.covered {
				errs[at] = u.readHead(ctx, log, false)
			}
		})
		u.extendHeads()
	}
}

// proveIdle reports whether a new head of a shard would differ from the last only in its time.
func (u *Uploader) proveIdle(ctx context.Context, log Log) (backup.Idle, bool) {
	sh, head, base := u.shard(log.Group())
	baseMS, nowMS := head.BaseMS, u.nowMS()
	head.Rebase(base)
	if !sh.writing || !sh.uploaded || head.BaseMS != baseMS ||
		unmeasured(head) || nowMS < head.UntilMS {
		return backup.Idle{}, false
	}
	end, err := u.answered(ctx, log)
	return backup.Idle{Line: head.Line, Serial: head.Serial, At: head.At, UntilMS: nowMS}, err == nil && end == head.At
}

// mergeIdle returns the Idle records for the next head. An old record stays until its shard has a
// newer head, because it may be the only record of how far that shard reaches.
func (u *Uploader) mergeIdle(old, proven []backup.Idle) []backup.Idle {
	return append(slices.DeleteFunc(slices.Clone(old), func(i backup.Idle) bool {
		_, head, _ := u.shard(i.Group)
		return head.Serial > i.Serial || slices.ContainsFunc(proven, func(p backup.Idle) bool { return p.Line == i.Line })
	}), proven...)
}
