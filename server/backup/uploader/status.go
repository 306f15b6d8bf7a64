package uploader

import (
	"cmp"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/session"
)

// work is a kind of work that can fail.
type work int

const (
	roundWork work = iota
	keyWork
	baseWork
	repairWork // fails from a loss until the new snapshots are in the target
)

// complainEvery is how often a lasting failure is logged.
const complainEvery = 10 * time.Minute

var errBehind = errors.New("it is behind, because the target is slow, a snapshot is still on its way, " +
	"or the leader of a shard does not upload to this target")

// figures are the numbers of INFO backup.
type figures struct {
	startMS                     int64
	newestMS, baseMS            atomic.Int64
	uploadedBytes, errors, gaps atomic.Int64
	spoolFails                  atomic.Bool
	watchesBranches             atomic.Bool // this node leads the first shard, and is not refused

	mu         sync.Mutex // guards what follows
	errs       [repairWork + 1]error
	complained time.Time // zero: no failure was logged since the last success
}

func (f *figures) lastError() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.errs[:]...)
}

// report notes the result of a round.
func (u *Uploader) report(err error) {
	if !passing(err) {
		u.setError(roundWork, err)
	}
	led, _ := u.led()
	u.figures.watchesBranches.Store(led&1 != 0 && !refused(err))
	if led == 0 {
		u.setError(baseWork, nil)
	}
}

func (u *Uploader) setError(w work, err error) {
	if u.closing.Load() {
		return
	}
	f := &u.figures
	f.mu.Lock()
	complain := err != nil && (time.Since(f.complained) >= complainEvery || refused(err) && !refused(f.errs[w]))
	f.errs[w] = err
	recovered := cmp.Or(f.errs[:]...) == nil && !f.complained.IsZero()
	if complain {
		f.complained = time.Now()
	} else if recovered {
		f.complained = time.Time{}
	}
	f.mu.Unlock()
	if err != nil {
		f.errors.Add(1)
	}
	if complain {
		u.Logger.Error("the continuous backup fails", "target", u.Target.String(), "err", err)
	} else if recovered {
		u.Logger.Info("the continuous backup works again")
	}
}

// measure notes the newest moment that all shards have reached.
func (u *Uploader) measure(logs []Log) {
	newest, base := int64(math.MaxInt64), int64(math.MaxInt64)
	for _, log := range logs {
		_, head, _ := u.shard(log.Group())
		newest, base = min(newest, head.WholeMS), min(base, head.BaseMS)
	}
	if u.ownKeyRestores(logs, newest) && newest > 0 {
		u.setError(repairWork, nil)
		u.figures.newestMS.Store(newest)
	}
	if base > 0 {
		u.figures.baseMS.Store(base)
	}
}

// Status returns the figures of INFO backup. It does not wait for the disk or the target.
func (u *Uploader) Status() session.BackupStatus {
	f := &u.figures
	newest, err := f.newestMS.Load(), f.lastError()
	behindMS := max(u.nowMS()-cmp.Or(newest, f.startMS), 0)
	if err == nil && newest > 0 && behindMS > (3*u.Interval+time.Minute).Milliseconds() {
		err = errBehind
	}
	var abandoned string
	if f.watchesBranches.Load() {
		abandoned, _ = u.branches.ids.Load().(string)
	}
	return session.BackupStatus{
		Enabled: true, Refused: refused(err), Err: err,
		NewestMS: newest, BehindMS: behindMS, SnapshotMS: f.baseMS.Load(),
		UploadedBytes: f.uploadedBytes.Load(), SpoolBytes: u.spool.bytes.Load(),
		Errors: f.errors.Load(), Gaps: f.gaps.Load(), Abandoned: abandoned,
	}
}
