package uploader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/streamd/streamd/server/backup"
)

// pass says what a round does. The zero value uploads the shards that this node leads.
type pass struct {
	look   bool  // only read the heads of the other shards
	copies bool  // also upload the shards of which this node is a follower
	stopMS int64 // the node stops, and all heads should reach this time; 0: it keeps running
}

// takeTurn waits until no round runs.
func (u *Uploader) takeTurn(ctx context.Context) (end func(), err error) {
	select {
	case u.turn <- struct{}{}:
		return func() { <-u.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// inTurn runs work between two rounds.
func (u *Uploader) inTurn(ctx context.Context, work func() error) error {
	end, err := u.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer end()
	return work()
}

func (u *Uploader) round(ctx context.Context, p pass) error {
	end, err := u.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer end()
	ctx, cancel := context.WithTimeout(ctx, roundWithin)
	defer cancel()
	logs := u.Host.Logs()
	for _, log := range logs {
		sh, _, _ := u.shard(log.Group())
		sh.writing = sh.writing && log.Leads()
	}
	if led, _ := u.led(); !p.look || led == 0 || !u.owns { // otherwise the last upload has just checked the owner
		if err := u.checkOwner(ctx); err != nil {
			return err
		}
	}
	errs := make([]error, len(logs))
	if p.look {
		u.readRemoteHeads(ctx, logs, errs)
	} else {
		u.uploadAll(ctx, logs, p, errs)
	}
	u.measure(logs)
	all := errors.Join(errs...)
	if errors.Is(all, errRival) {
		return u.yield()
	}
	if errors.Is(all, errLostLog) {
		return u.resetIdentity()
	}
	if loss, ok := errors.AsType[lossError](all); ok {
		return cmp.Or(u.recoverFromLoss(ctx, u.owner, loss), errLater)
	}
	if reason, ok := errors.AsType[brokenError](all); ok {
		return cmp.Or(u.beginNewEra(ctx, reason), errLater)
	}
	if !p.look && p.stopMS == 0 {
		u.startBases(logs, errs)
		u.startCheck(logs)
		u.startExpiry(logs)
	}
	if p.stopMS == 0 {
		u.startBranchWatch(logs)
	}
	return cmp.Or(cmp.Or(slices.DeleteFunc(errs, passing)...), all)
}

// uploadAll uploads the shards of a pass. Only the first idle shard gets a new head, which carries
// Idle records for the other idle shards.
func (u *Uploader) uploadAll(ctx context.Context, logs []Log, p pass, errs []error) {
	idle, proofs, due := make([]bool, len(logs)), make([]backup.Idle, len(logs)), make([]bool, len(logs))
	if p.stopMS == 0 && len(logs) > 1 && u.Host.Level() >= idleLevel {
		each(logs, func(at int, log Log) { proofs[at], idle[at] = u.proveIdle(ctx, log) })
	}
	carrier, carried := slices.Index(idle, true), map[int][]backup.Idle{}
	for at, log := range logs {
		if idle[at] && at != carrier {
			carried[carrier] = append(carried[carrier], proofs[at])
		} else {
			due[at] = p.copies || log.Leads()
		}
	}
	each(logs, func(at int, log Log) {
		if due[at] {
			errs[at] = u.readHead(ctx, log, true)
		}
	})
	u.extendHeads()
	each(logs, func(at int, log Log) {
		if due[at] && errs[at] == nil {
			errs[at] = u.serve(ctx, log, p, carried[at])
		}
	})
	u.extendHeads()
}

// each calls do for all logs, a few at a time.
func each(logs []Log, do func(at int, log Log)) {
	running := make(chan struct{}, workers)
	var working sync.WaitGroup
	for at, log := range logs {
		running <- struct{}{}
		working.Go(func() {
			do(at, log)
			<-running
		})
	}
	working.Wait()
}
