// Package saving decides when the shards of a server write snapshots, and runs them one at a time.
// BGSAVE, BGREWRITEAOF and automatic snapshots all do the same here.
package saving

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

const (
	errSaveReplicated   resp.Error = "ERR SAVE would hold up the shard; use BGSAVE, every node writes snapshots of its own"
	errReloadReplicated resp.Error = "ERR DEBUG RELOAD and LOADAOF are not available in a cluster; restart the node"
)

// Host is the server whose shards are saved. Its lock is held for the calls of its other methods.
type Host interface {
	sync.Locker
	Shards() []*shard.Shard
	// InTransaction reports whether a transaction or script is running.
	InTransaction() bool
	// Stopping reports whether the server has stopped running commands.
	Stopping() bool
	// Shutdown begins a clean stop, after a snapshot if save is true.
	Shutdown(save bool) error
}

// Options are what a Saver is built from.
type Options struct {
	Settings   *settings.Settings
	Logger     *slog.Logger
	Log        *aof.Log // nil in a cluster
	Replicated bool     // the server is a node of a cluster
	Clock      func() time.Time
	Background func(func()) // runs work on a goroutine of low priority
	// CannotFit reports whether a snapshot is expected to fail for lack of disk space. It may be nil.
	CannotFit func() bool
}

// Saver writes the snapshots of a server. Callers of its methods hold the host's lock.
type Saver struct {
	host    Host
	options Options

	running bool
	rewrite bool // the snapshot under way was requested as a rewrite
	final   bool // the server is stopping, and waits for this snapshot
	early   bool // StartEarly is running

	// These requests wait for the end of the current snapshot or transaction.
	wantSave, wantRewrite, thenStop bool

	started  time.Time
	lastTry  time.Time
	last     time.Time // end of the last successful snapshot
	lastSecs int64     // duration of the last snapshot in seconds, -1 if there was none
	lastErr  error
	saved    int64 // result of changes at the beginning of the last successful snapshot
	saves    int64
	rewrites int64
	baseSize int64 // size of the log after the last snapshot
	done     chan struct{}
}

// New returns the Saver of a server that started at the given time.
func New(host Host, o Options, started time.Time) *Saver {
	return &Saver{host: host, options: o, last: started, lastTry: started, lastSecs: -1}
}

// Running returns a channel that is closed when the snapshot under way ends, nil if there is none.
func (v *Saver) Running() <-chan struct{} {
	if !v.running {
		return nil
	}
	return v.done
}

// ThenShutdown makes the end of the snapshot under way call Host.Shutdown.
func (v *Saver) ThenShutdown() { v.thenStop = true }

// changes counts the changes since the server started.
func (v *Saver) changes() (n int64) {
	for _, sh := range v.host.Shards() {
		n += sh.Changes()
	}
	return n
}

// Background starts a snapshot now, or as soon as the snapshot or transaction under way ends.
func (v *Saver) Background(rewrite bool) error {
	switch {
	case !v.running && !v.host.InTransaction():
		return v.start(rewrite)
	case rewrite:
		v.wantRewrite = true
	default:
		v.wantSave = true
	}
	return nil
}

// Schedule makes the next Tick start a snapshot, as for a log that has grown.
func (v *Saver) Schedule() { v.wantRewrite = true }

// StartEarly starts an automatic snapshot now, because the disk is short of space. It reports
// whether it did.
func (v *Saver) StartEarly() bool {
	percentage, _ := v.options.Settings.AutoRewrite()
	if percentage == 0 || v.waits() || v.host.InTransaction() || v.host.Stopping() {
		return false
	}
	v.early = true
	defer func() { v.early = false }()
	return v.start(true) == nil // the error is in lastErr and in the log
}

// tryUnfitEvery is how often a snapshot begins in spite of Options.CannotFit, which is an estimate.
const tryUnfitEvery = 5 * time.Minute

// waits reports whether no automatic snapshot may begin now.
func (v *Saver) waits() bool {
	sinceTry := v.options.Clock().Sub(v.lastTry)
	if v.running || sinceTry < 5*time.Second && v.lastErr != nil {
		return true
	}
	if sinceTry < tryUnfitEvery && v.options.CannotFit != nil && v.options.CannotFit() {
		return true // until it fails, it would take the room of the log
	}
	// A restart discards a partial copy, and the log is no larger than that copy.
	return !v.options.Replicated && v.host.Shards()[0].Machine.Source().Partial && !v.hasBundles()
}

// StartScheduled starts a snapshot that had to wait.
func (v *Saver) StartScheduled() {
	switch {
	case v.running || v.host.Stopping():
	case v.wantSave:
		v.wantSave = false
		_ = v.start(false) // the error is in lastErr and in the log
	case v.wantRewrite:
		v.wantRewrite = false
		_ = v.start(true) // the error is in lastErr and in the log
	}
}

// start begins snapshots of all shards on a goroutine of its own. No snapshot may be running.
func (v *Saver) start(rewrite bool) error {
	v.lastTry = v.options.Clock()
	list := make([]*shard.Snapshot, len(v.host.Shards()))
	for at, sh := range v.host.Shards() {
		var err error
		if list[at], err = sh.BeginSnapshot(); err == shard.ErrNoState {
			return err
		} else if err != nil {
			// This is a server without a cluster. In a cluster the snapshots begin later.
			v.lastErr = err
			sh.Saved(err)
			v.options.Logger.Error("cannot start a snapshot", "err", err)
			return err
		}
	}
	v.running, v.rewrite, v.started = true, rewrite, v.options.Clock()
	v.done = make(chan struct{})
	// With bundles the log can outgrow the state many times while a snapshot waits for a processor.
	go v.run(list, v.changes(), v.final || v.early || v.hasBundles() && v.logSize() > 2*v.snapshotBytes())
	return nil
}

// run writes the snapshots one after the other, and then starts the shutdown or snapshot that
// was waiting. Urgent snapshots have the usual priority.
func (v *Saver) run(list []*shard.Snapshot, changes int64, urgent bool) {
	defer close(v.done)
	run, end := shard.Runner(shard.Here), func() {}
	if !urgent {
		run, end = v.lowPriority()
	}
	errs := make([]error, len(list))
	for at, snapshot := range list {
		errs[at] = snapshot.Write(v.host, run)
	}
	end()
	v.host.Lock()
	defer v.host.Unlock()
	for at, snapshot := range list {
		snapshot.End(errs[at])
	}
	v.running = false
	v.end(errors.Join(errs...), changes)
	if v.thenStop {
		v.thenStop = false
		if v.host.Shutdown(true) != nil && v.host.Shards()[0].Logged() { // Shutdown has logged the error
			_ = v.host.Shutdown(false) // the client expects a shutdown, and the log has everything
		}
		return
	}
	v.StartScheduled()
}

// lowPriority returns a function that runs tasks on a goroutine of low priority, until end is
// called. The caller waits for each task, and takes the host's lock itself. On few cores the kernel
// may stop a low-priority thread for milliseconds; if it held the lock, the loops would wait as
// long.
func (v *Saver) lowPriority() (run shard.Runner, end func()) {
	tasks, results := make(chan func() error), make(chan error)
	v.options.Background(func() {
		for task := range tasks {
			results <- task()
		}
	})
	run = func(task func() error) error {
		tasks <- task
		return <-results
	}
	return run, func() { close(tasks) }
}

func (v *Saver) end(err error, changes int64) {
	now := v.options.Clock()
	v.lastErr = err
	v.lastSecs = int64(now.Sub(v.started).Seconds())
	if err != nil {
		v.options.Logger.Error("the snapshot failed; the log before it is kept", "err", err)
		return
	}
	v.last = now
	v.saves++
	if v.rewrite {
		v.rewrites++
	}
	v.baseSize = v.logSize()
	v.saved = changes
	if v.options.Log != nil {
		v.options.Logger.Info("snapshot written",
			"index", v.options.Log.Snapshot().Index,
			"bytes", v.options.Log.Snapshot().Size,
			"seconds", now.Sub(v.started).Seconds())
	}
	if !v.rewrite && v.hasBundles() {
		v.options.Logger.Warn("the snapshot alone is not a backup, because old entries are in bundles: " +
			"use streamd backup")
	}
}

func (v *Saver) hasBundles() bool {
	return slices.ContainsFunc(v.host.Shards(), func(sh *shard.Shard) bool {
		for range sh.Machine.BundledStreams() {
			return true
		}
		return false
	})
}

// Save writes a snapshot and returns when it is complete (SAVE, SHUTDOWN SAVE). The caller holds
// the lock.
func (v *Saver) Save() error {
	if v.running {
		return shard.ErrSaving
	}
	if v.options.Replicated {
		return errSaveReplicated
	}
	snapshot, err := v.host.Shards()[0].BeginSnapshot()
	if err != nil {
		v.options.Logger.Error("cannot start a snapshot", "err", err)
		return err
	}
	v.started, v.rewrite = v.options.Clock(), false
	err = snapshot.Write(shard.Unlocked{}, shard.Here)
	snapshot.End(err)
	v.end(err, v.changes())
	return err
}

// Reload rebuilds the state, as a restart would. With save (DEBUG RELOAD), it writes a snapshot to
// disk, then rebuilds from an image in memory. Without save (DEBUG LOADAOF), or while another
// snapshot is being written, it rebuilds from disk, or from the image if there is no log. In a
// transaction it uses only the image, because the transaction's ops must stay in one frame.
func (v *Saver) Reload(sh *shard.Shard, save bool) (err error) {
	from := sh.Machine
	switch {
	case v.host.InTransaction():
	case v.options.Replicated:
		return errReloadReplicated
	case save && !v.running:
		err = v.Save()
	case sh.Logged():
		from, err = sh.Replayed()
	}
	if err == nil {
		err = sh.Reload(from)
	}
	if err != nil {
		v.options.Logger.Error("cannot reload the data for DEBUG RELOAD", "err", err)
	}
	return err
}

// logSize returns how many bytes of the log a start has to read. Groups share one log.
func (v *Saver) logSize() int64 { return v.host.Shards()[0].LogBytes() }

func (v *Saver) snapshotBytes() (n int64) {
	for _, sh := range v.host.Shards() {
		n += sh.SnapshotBytes()
	}
	return n
}

// Tick starts a snapshot when a save point is reached or the log has grown enough.
func (v *Saver) Tick() {
	v.StartScheduled()
	if v.waits() {
		return
	}
	for _, p := range v.options.Settings.SavePoints() {
		if v.changes()-v.saved >= max(p.Changes, 1) && v.options.Clock().Sub(v.last) >= time.Duration(p.Seconds)*time.Second {
			_ = v.start(false) // the error is in lastErr and in the log
			return
		}
	}
	if !v.host.Shards()[0].Logged() {
		return
	}
	percentage, minSize := v.options.Settings.AutoRewrite()
	size := v.logSize()
	if v.options.Replicated {
		v.baseSize = min(v.baseSize, size) // the log was kept for a node that has caught up since
	}
	if v.options.Replicated && percentage != 0 && v.rewrite && v.lastErr != nil {
		// A split or a move refuses snapshots, and then shortens the log itself. Without this
		// retry, no later snapshot would clear the error.
		_ = v.start(true) // the error is in lastErr and in the log
		return
	}
	if percentage == 0 || size < minSize {
		return
	}
	// As in Redis, the growth is compared with all data that a start reads, including the snapshot.
	// So a large state is not written again because of a small log.
	snapshots := v.snapshotBytes()
	base := v.baseSize + snapshots
	if !v.options.Replicated && v.hasBundles() {
		base = min(base, 2*snapshots) // a log that grew during a slow snapshot must not delay the next
	}
	if size+snapshots < base+base*percentage/100 {
		return
	}
	_ = v.start(true) // the error is in lastErr and in the log
}

// Status returns the figures of INFO persistence.
func (v *Saver) Status() session.LogStatus {
	buffered := 0
	for _, sh := range v.host.Shards() {
		buffered += sh.FrameBytes()
	}
	st := session.LogStatus{
		Enabled:      v.host.Shards()[0].Logged(),
		Size:         v.logSize(),
		BaseSize:     v.baseSize,
		BufferLength: int64(buffered),
		SnapshotBusy: v.running && !v.rewrite,
		LastSaveUnix: v.last.Unix(),
		LastSaveErr:  v.lastErr,
		LastSaveSecs: v.lastSecs,
		RewriteBusy:  v.running && v.rewrite,
		RewriteWaits: v.wantRewrite,
		SaveSecs:     -1,
		Saves:        v.saves,
		Rewrites:     v.rewrites,
		ChangesSince: v.changes() - v.saved,
	}
	if v.options.Log != nil {
		st.LastWriteErr, st.FsyncedIndex, st.WrittenIndex = v.host.Shards()[0].Refuses(), v.options.Log.Synced(), v.options.Log.Written()
	}
	st.Refuses = v.host.Shards()[0].Refuses()
	st.DelayedFsyncs = v.host.Shards()[0].DelayedFsyncs()
	if v.running {
		st.SaveSecs = int64(v.options.Clock().Sub(v.started).Seconds())
	}
	return st
}
