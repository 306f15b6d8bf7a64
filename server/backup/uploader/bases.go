package uploader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup"
)

const (
	baseEvery = 24 * time.Hour
	// A busy shard gets a new base sooner, so that a restore replays for minutes and not for hours.
	// It gets one after replayBytes of changes, or after replayShare times the size of its state if
	// that is more.
	replayBytes = 4 << 30
	replayShare = 4
	// baseTries is how often the upload of one snapshot is tried before the snapshot is released.
	baseTries = 5
)

// task is slow work that runs beside the upload rounds. Its goroutine owns the fields until it
// closes done.
type task struct {
	done      chan struct{} // nil: it has never run
	notBefore time.Time
	failures  int // consecutive failures
}

func (t *task) ready() bool {
	if t.done != nil {
		select {
		case <-t.done:
		default:
			return false
		}
	}
	return !time.Now().Before(t.notBefore)
}

// start runs a task. After a success, the task may run again once the time `rest` has passed. After
// a failure it backs off exponentially, up to rest.
func (u *Uploader) start(t *task, rest time.Duration, work func() error) {
	done := make(chan struct{})
	t.done = done
	u.running.Go(func() {
		defer close(done)
		if err := work(); err == nil {
			t.failures = 0
		} else {
			rest = min(u.Interval<<min(t.failures, 12), cmp.Or(rest, u.Interval<<6))
			t.failures++
		}
		t.notBefore = time.Now().Add(rest)
	})
}

// needsBase reports whether a line should get a base.
func needsBase(h backup.Head, nowMS int64, keep time.Duration) bool {
	if !h.Based || h.BaseMS == 0 || h.NeedsOldKey() {
		return true
	}
	old := nowMS-h.BaseMS >= min(baseEvery, keep).Milliseconds()
	return h.At.Index > h.BaseIndex && (old || h.RawBytes >= max(replayBytes, replayShare*h.BaseBytes))
}

// startBases uploads the bases that are due, one after the other. errs are the round's results.
func (u *Uploader) startBases(logs []Log, errs []error) {
	if !u.basing.ready() {
		return
	}
	var due []func() error
	for at, log := range logs {
		sh, head, base := u.shard(log.Group())
		head.Rebase(base)
		if errs[at] == nil && head.Serial > 0 && log.Leads() && needsBase(head, u.nowMS(), u.Keep) {
			recheck := u.owner.Recheck && head.BaseMS == 0
			due = append(due, func() error { return u.uploadBase(u.ctx, log, sh, head.Line, recheck) })
		}
	}
	if len(due) == 0 {
		u.setError(baseWork, nil)
		return
	}
	u.start(&u.basing, 0, func() (failed error) {
		for _, upload := range due {
			if err := upload(); err != nil && failed == nil {
				failed = fmt.Errorf("upload a snapshot: %w", err)
			}
		}
		u.setError(baseWork, failed)
		u.wake()
		return failed
	})
}

func (u *Uploader) uploadBase(ctx context.Context, log Log, sh *shard, line backup.Line, recheck bool) error {
	if !log.Leads() || ctx.Err() != nil {
		return nil
	}
	began := time.Now()
	s, err := log.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	pause(ctx, time.Millisecond) // so that AtMS is later than all frames of the base
	base := &backup.Base{Line: line, Cluster: u.Host.Cluster(), Index: s.Index, AtMS: u.nowMS(), Slots: s.Slots}
	if base.Origin, err = u.Origin.Get(base.Cluster); err != nil {
		return err
	}
	for try := 1; ; try++ {
		if err = u.putBase(ctx, base, s, recheck); err == nil {
			break
		}
		if try == baseTries || !pause(ctx, u.Interval/ticksInInterval) {
			return err
		}
	}
	u.mu.Lock()
	sh.base = base
	u.mu.Unlock()
	u.Logger.Info("snapshot uploaded", "group", line.Group, "bytes", base.Bytes, "bundles", len(s.Bundles),
		"seconds", time.Since(began).Seconds())
	return nil
}

func (u *Uploader) putBase(ctx context.Context, base *backup.Base, s Snapshot, recheck bool) error {
	if len(s.Bundles) > 0 {
		release, err := backup.HoldBundles(ctx, u.Target)
		if err != nil {
			return err
		}
		defer release()
		if err := u.putBundles(ctx, s.Bundles, recheck); err != nil {
			return err
		}
	}
	state, err := s.State()
	if err != nil {
		return err
	}
	return base.Put(ctx, u.Target, state)
}

// putBundles uploads the bundles that the target lacks. With recheck it reads the others too.
func (u *Uploader) putBundles(ctx context.Context, names []bundles.Name, recheck bool) error {
	upload := backup.UploadBundles
	if recheck {
		upload = backup.RepairBundles
	}
	err := upload(ctx, u.Target, names, u.Bundles)
	if errors.As(err, new(*bundles.DamageError)) {
		return fmt.Errorf("%w. Replace the file, or give up its entries with XDAMAGED DROP", err)
	}
	return err
}

// awaitFirstBases waits a while for the bases under way, if the changes are of no use without them.
func (u *Uploader) awaitFirstBases(ctx context.Context, limit time.Duration) {
	end, err := u.takeTurn(ctx)
	if err != nil {
		return
	}
	done := u.basing.done
	end()
	for _, log := range u.Host.Logs() {
		if _, head, _ := u.shard(log.Group()); done != nil && (!head.Based || head.NeedsOldKey()) {
			select {
			case <-done:
			case <-time.After(limit):
			}
			return
		}
	}
}
