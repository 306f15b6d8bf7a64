package spill

import (
	"time"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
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

// measureFiles reports false if the free space is unknown. A snapshot that is being written counts
// as free space, because the reserve is there for it.
func (s *Spiller) measureFiles() (f room.Files, known bool) {
	f.Free, known = s.freeSpace()
	f.Log = s.host.Shards()[0].LogBytes()
	f.Bundles = s.store.Stats().FileBytes
	for _, sh := range s.host.Shards() {
		entries := int64(0)
		if f.Bundles > 0 {
			entries, _ = sh.Machine.EntryBytes()
		}
		f.AddShard(sh.SnapshotBytes(), sh.Machine.SizeBytes(), entries/8*7)
	}
	if s.options.Saver.Running() == nil {
		s.turnover.idleUsable = f.Usable()
	}
	f.Free += min(max(s.turnover.idleUsable-f.Usable(), 0), f.Disk().Snapshot)
	return f, known
}

// sampledKeys is about how many keys of a database countJobs looks at.
const sampledKeys = 512

// countJobs estimates room.Disk.Jobs for a single server.
func (s *Spiller) countJobs() (jobs int64) {
	m := s.host.Shards()[0].Machine
	for db := range m.Databases() {
		if m.BytesOf(db) > m.SizeBytes()/100 {
			machine.SampleKeys(m, db, sampledKeys, func(k machine.SampledKey) { jobs += int64(k.Weight * float64(k.Jobs)) })
		}
	}
	return jobs
}

// SnapshotCannotFit reports whether the entries of a single server's streams alone exceed the free
// space. They take about as much in a snapshot as in memory, unlike small keys.
func (s *Spiller) SnapshotCannotFit() bool {
	disk := s.reserve.own
	if !disk.Lenient || !disk.Below(disk.Snapshot) {
		return false
	}
	entries, _ := s.entryBytes()
	return disk.Below(min(entries, disk.Snapshot) / 8 * 7)
}

// SaveEarly begins a snapshot if the disk cannot wait for the next automatic one. The host calls it
// after Review, between commands.
func (s *Spiller) SaveEarly() {
	disk, first := s.reserve.own, s.host.Shards()[0]
	if !disk.Guarded || !first.Logged() {
		return
	}
	logBytes := first.LogBytes()
	t, saver, state := &s.turnover, s.options.Saver, s.host.StateBytes()
	running := saver.Running()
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
	again := disk.SnapshotDue(logBytes/2) && s.host.Age() >= t.retryAt
	if !due && !again || !saver.StartEarly() {
		return
	}
	t.saving = saver.Running()
	t.logged = 0
	t.peakState = state
	if due {
		t.backoff = 0
	}
	t.backoff = min(2*t.backoff+time.Second, time.Minute)
	t.retryAt = s.host.Age() + t.backoff
}
