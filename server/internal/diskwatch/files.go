package diskwatch

import (
	"time"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// turnover follows the log and the state from one snapshot to the next.
type turnover struct {
	saving     <-chan struct{} // the snapshot that ran at the last check; nil: none
	idleUsable int64           // room.Files.Usable at the last check without one

	logBytes  int64 // at the last check
	logged    int64 // growth of the log since the last snapshot began
	peakState int64 // largest size of the state since then

	retryAt time.Duration // uptime from which a log that stays long causes another snapshot
	backoff time.Duration
}

func (w *Watch) freeSpace() (free int64, ok bool) {
	if w.options.FreeSpace == nil {
		return 0, false
	}
	return w.options.FreeSpace()
}

// Status measures the disk anew, and fills in its figures.
func (w *Watch) Status(st *session.DiskStatus) {
	files, _ := w.measureFiles()
	own := w.Own()
	disk := w.diskBudget(&files, !own.Guarded || !own.Lenient)
	disk.Jobs = own.Jobs
	disk.Guarded = own.Guarded
	st.FreeBytes, _ = w.freeSpace()
	st.ReserveBytes = disk.Floor()
	st.Full = w.Full()
	st.SnapshotFits = !disk.Below(disk.Snapshot)
	if own.Guarded {
		st.ExcessBytes = w.excess
	}
}

// measureFiles reports false if the free space is unknown. A snapshot that is being written counts
// as free space, because the reserve is there for it.
func (w *Watch) measureFiles() (f room.Files, known bool) {
	f.Free, known = w.freeSpace()
	f.Log = w.host.Shards()[0].LogBytes()
	f.Bundles = w.options.Store.Stats().FileBytes
	for _, sh := range w.host.Shards() {
		entries := int64(0)
		if f.Bundles > 0 {
			entries, _ = sh.Machine.EntryBytes()
		}
		f.AddShard(sh.SnapshotBytes(), sh.Machine.SizeBytes(), entries/8*7)
	}
	if w.options.Saving() == nil {
		w.turnover.idleUsable = f.Usable()
	}
	f.Free += min(max(w.turnover.idleUsable-f.Usable(), 0), f.Disk().Snapshot)
	return f, known
}

// sampledKeys is about how many keys of a database countJobs looks at.
const sampledKeys = 512

// countJobs estimates room.Disk.Jobs for a single server.
func (w *Watch) countJobs() (jobs int64) {
	m := w.host.Shards()[0].Machine
	for db := range m.Databases() {
		if m.BytesOf(db) > m.SizeBytes()/100 {
			machine.SampleKeys(m, db, sampledKeys, func(k machine.SampledKey) { jobs += int64(k.Weight * float64(k.Jobs)) })
		}
	}
	return jobs
}

// SaveEarly begins a snapshot if the disk cannot wait for the next automatic one. The host calls it
// after Check, between commands.
func (w *Watch) SaveEarly() {
	disk, first := w.Own(), w.host.Shards()[0]
	if !disk.Guarded || !first.Logged() {
		return
	}
	logBytes := first.LogBytes()
	t, state := &w.turnover, w.host.StateBytes()
	running := w.options.Saving()
	if running != nil && running != t.saving {
		t.logged = 0
		t.peakState = 0
	}
	t.saving = running
	t.logged += max(logBytes-t.logBytes, 0)
	t.logBytes = logBytes
	t.peakState = max(t.peakState, state)
	due := disk.SnapshotDue(min(t.logged, logBytes) + t.peakState - state)
	// The log stays long if the last snapshot failed, or began before a restarted node had applied it.
	again := disk.SnapshotDue(logBytes/2) && w.host.Age() >= t.retryAt
	if !due && !again || !w.options.StartEarly() {
		return
	}
	t.saving = w.options.Saving()
	t.logged = 0
	t.peakState = state
	if due {
		t.backoff = 0
	}
	t.backoff = min(2*t.backoff+time.Second, time.Minute)
	t.retryAt = w.host.Age() + t.backoff
}
