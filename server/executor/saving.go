package executor

import (
	"errors"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

const (
	errSaveReplicated   resp.Error = "ERR SAVE would hold up the shard; use BGSAVE, every node writes snapshots of its own"
	errReloadReplicated resp.Error = "ERR DEBUG RELOAD and LOADAOF are not available in a cluster; restart the node"
)

// saving is the state of snapshots. BGSAVE, BGREWRITEAOF and automatic snapshots all do the same
// here.
type saving struct {
	running bool
	rewrite bool // the snapshot under way was requested as a rewrite

	// Work that begins when the snapshot or transaction under way ends.
	wantSave, wantRewrite, thenStop bool

	started  time.Time
	lastTry  time.Time
	last     time.Time // end of the last successful snapshot
	lastSecs int64     // duration of the last snapshot in seconds, -1 if there was none
	lastErr  error
	changes  int64 // Executor.changes at the beginning of the last successful snapshot
	saves    int64
	rewrites int64
	baseSize int64 // size of the log after the last snapshot
	done     chan struct{}
}

func (v *saving) init(now time.Time) {
	v.last, v.lastSecs = now, -1
}

// changes counts the changes since the executor was made.
func (ex *Executor) changes() (n int64) {
	for _, sh := range ex.shards {
		n += sh.Changes()
	}
	return n
}

// background starts a snapshot now, or as soon as the snapshot or transaction under way ends.
func (ex *Executor) background(rewrite bool) error {
	switch v := &ex.save; {
	case !v.running && !ex.inExec:
		return ex.startSave(rewrite)
	case rewrite:
		v.wantRewrite = true
	default:
		v.wantSave = true
	}
	return nil
}

// startScheduled starts a snapshot that had to wait.
func (ex *Executor) startScheduled() {
	v := &ex.save
	switch {
	case v.running || ex.stopping:
	case v.wantSave:
		v.wantSave = false
		_ = ex.startSave(false) // the error is in lastErr and in the log
	case v.wantRewrite:
		v.wantRewrite = false
		_ = ex.startSave(true) // the error is in lastErr and in the log
	}
}

// startSave begins snapshots of all shards on a goroutine of its own. No snapshot may be running.
func (ex *Executor) startSave(rewrite bool) error {
	v := &ex.save
	v.lastTry = ex.now()
	list := make([]*shard.Snapshot, len(ex.shards))
	for at, sh := range ex.shards {
		var err error
		if list[at], err = sh.BeginSnapshot(); err == shard.ErrNoState {
			return err
		} else if err != nil {
			// This is a server without a cluster. In a cluster the snapshots begin later.
			v.lastErr = err
			sh.Saved(err)
			ex.logger.Error("the snapshot could not be begun", "err", err)
			return err
		}
	}
	v.running, v.rewrite, v.started = true, rewrite, ex.now()
	v.done = make(chan struct{})
	go ex.runSave(list, ex.changes())
	return nil
}

// runSave writes the snapshots one after the other, and then starts the shutdown or snapshot that
// was waiting.
func (ex *Executor) runSave(list []*shard.Snapshot, changes int64) {
	defer close(ex.save.done)
	run, end := ex.aside()
	errs := make([]error, len(list))
	for at, snapshot := range list {
		errs[at] = snapshot.Write(&ex.mu, run)
	}
	end()
	ex.Lock()
	defer ex.Unlock()
	for at, snapshot := range list {
		snapshot.End(errs[at])
	}
	ex.save.running = false
	ex.endSave(errors.Join(errs...), changes)
	if ex.save.thenStop {
		ex.save.thenStop = false
		if ex.Shutdown(true) != nil && ex.shards[0].Logged() { // Shutdown has logged the error
			_ = ex.Shutdown(false) // the client expects a shutdown, and the log has everything
		}
		return
	}
	ex.startScheduled()
}

// aside returns a function that runs tasks on a goroutine of low priority, until end is called. The
// caller waits for each task, and takes the executor's lock itself. On few cores the kernel may
// stop a low-priority thread for milliseconds; if it held the lock, the loops would wait as long.
func (ex *Executor) aside() (run shard.Runner, end func()) {
	tasks, results := make(chan func() error), make(chan error)
	ex.options.Background(func() {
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

func (ex *Executor) endSave(err error, changes int64) {
	v := &ex.save
	now := ex.now()
	v.lastErr = err
	v.lastSecs = int64(now.Sub(v.started).Seconds())
	if err != nil {
		ex.logger.Error("the snapshot failed; the log before it is kept", "err", err)
		return
	}
	v.last = now
	v.saves++
	if v.rewrite {
		v.rewrites++
	}
	v.baseSize = ex.logSize()
	v.changes = changes
	if ex.log != nil {
		ex.logger.Info("snapshot written", "index", ex.log.Snapshot().Index, "bytes", ex.log.Snapshot().Size, "seconds", now.Sub(v.started).Seconds())
	}
}

// saveNow writes a snapshot and returns when it is complete (SAVE, SHUTDOWN SAVE). The caller holds
// the lock.
func (ex *Executor) saveNow() error {
	if ex.save.running {
		return shard.ErrSaving
	}
	if ex.replicated {
		return errSaveReplicated
	}
	snapshot, err := ex.shards[0].BeginSnapshot()
	if err != nil {
		ex.logger.Error("the snapshot could not be begun", "err", err)
		return err
	}
	ex.save.started, ex.save.rewrite = ex.now(), false
	err = snapshot.Write(shard.Unlocked{}, shard.Here)
	snapshot.End(err)
	ex.endSave(err, ex.changes())
	return err
}

// reload rebuilds the state, as a restart would. With save (DEBUG RELOAD), it writes a snapshot to
// disk, then rebuilds from an image in memory. Without save (DEBUG LOADAOF), or while another
// snapshot is being written, it rebuilds from disk, or from the image if there is no log. In a
// transaction it uses only the image, because the transaction's ops must stay in one frame.
func (ex *Executor) reload(save bool) (err error) {
	sh := ex.call.shard
	from := sh.Machine
	switch {
	case ex.inExec:
	case ex.replicated:
		return errReloadReplicated
	case save && !ex.save.running:
		err = ex.saveNow()
	case sh.Logged():
		from, err = sh.Replayed()
	}
	if err == nil {
		err = sh.Reload(from)
	}
	if err != nil {
		ex.logger.Error("the state could not be read back", "err", err)
	}
	return err
}

// logSize returns how many bytes of the log a start has to read. Groups share one log.
func (ex *Executor) logSize() int64 { return ex.shards[0].LogBytes() }

// tickSave starts a snapshot when a save point is reached or the log has grown enough.
func (ex *Executor) tickSave() {
	v := &ex.save
	if v.running || ex.now().Sub(v.lastTry) < 5*time.Second && v.lastErr != nil {
		return
	}
	if !ex.replicated && ex.shards[0].Machine.Source().Partial {
		return // a restart discards a partial copy, and the log is no larger than that copy
	}
	for _, p := range ex.node.Settings.SavePoints() {
		if ex.changes()-v.changes >= max(p.Changes, 1) && ex.now().Sub(v.last) >= time.Duration(p.Seconds)*time.Second {
			_ = ex.startSave(false) // the error is in lastErr and in the log
			return
		}
	}
	if !ex.shards[0].Logged() {
		return
	}
	percentage, minSize := ex.node.Settings.AutoRewrite()
	size := ex.logSize()
	if percentage == 0 || size < minSize {
		return
	}
	// As in Redis, the growth is compared with all data that a start reads, including the snapshot.
	// So a large state is not written again because of a small log.
	base := v.baseSize
	for _, sh := range ex.shards {
		snapshot := sh.SnapshotBytes()
		base += snapshot
		size += snapshot
	}
	if size < base+base*percentage/100 {
		return
	}
	_ = ex.startSave(true) // the error is in lastErr and in the log
}

// logStatus returns the figures of INFO persistence.
func (ex *Executor) logStatus() session.LogStatus {
	v := &ex.save
	buffered := 0
	for _, sh := range ex.shards {
		buffered += sh.FrameBytes()
	}
	st := session.LogStatus{
		Enabled: ex.shards[0].Logged(), Size: ex.logSize(), BaseSize: v.baseSize, BufferLength: int64(buffered),
		SnapshotBusy: v.running && !v.rewrite, LastSaveUnix: v.last.Unix(), LastSaveErr: v.lastErr, LastSaveSecs: v.lastSecs,
		RewriteBusy: v.running && v.rewrite, RewriteWaits: v.wantRewrite, SaveSecs: -1, Saves: v.saves, Rewrites: v.rewrites, ChangesSince: ex.changes() - v.changes, KeysLoaded: ex.options.Loaded,
	}
	if ex.log != nil {
		st.LastWriteErr, st.FsyncedIndex, st.WrittenIndex = ex.shards[0].Refuses(), ex.log.Synced(), ex.log.Written()
	}
	st.Refuses = ex.shards[0].Refuses()
	st.DelayedFsyncs = ex.shards[0].DelayedFsyncs()
	if f := ex.following.links[ex.shards[0]]; f != nil && f.muted != nil && !ex.replicated {
		p := f.progress()
		st.Loading, st.LoadingSince, st.LoadingBytes, st.LoadedBytes = true, f.since.Unix(), p.Total, p.Loaded
	}
	if v.running {
		st.SaveSecs = int64(ex.now().Sub(v.started).Seconds())
	}
	if t := ex.node.Topology.Load(); t != nil && t.Loading {
		// It is unknown how many bytes there are to read.
		st.Loading, st.LoadingSince = true, ex.node.StartMS/1000
	}
	return st
}

// Shutdown begins a clean stop, as the SHUTDOWN command does. The caller holds the lock.
func (ex *Executor) Shutdown(save bool) error { return host{ex}.Shutdown(save) }

// Close ends a snapshot under way and writes the rest of the open frame. No loop may run any more.
func (ex *Executor) Close() {
	ex.quitFollowing()
	ex.stopActions()
	ex.Lock()
	ex.stopping = true
	ex.reviewHolds()
	running, done := ex.save.running, ex.save.done
	var err error
	for _, sh := range ex.shards {
		err = errors.Join(err, sh.Close())
	}
	for _, s := range ex.node.Clients.All() {
		if c, ok := s.Conn.(*clientConn); ok && c.ex == ex {
			c.end()
		}
	}
	ex.Unlock()
	if err == nil && running {
		<-done
	}
}
