package spill

import (
	"cmp"
	"time"

	"github.com/streamd/streamd/server/settings"
)

const (
	// minAuto and unknownAuto are the lowest result of `stream-memory auto`, and its result if no
	// limit is known.
	minAuto, unknownAuto = 64 << 20, 1 << 30
	// offMemory stands in for stream-memory while that is 0. A quarter of it is the cache.
	offMemory = 256 << 20
	// minMemory is what streams get if other keys take nearly all of maxmemory.
	minMemory = 4 << 20
	// maxSetting caps stream-memory, so that sums of sizes cannot overflow.
	maxSetting = 1 << 56
	// maxPending bounds the bytes of the bundles that wait for the writer. A longer queue would not
	// make the writer faster.
	maxPending = 32 << 20
	// maxPendingFiles bounds the number of waiting bundles, which matters if they are small.
	// Further entries stay in their streams, which later make fewer and larger files.
	maxPendingFiles = 256
)

// budget divides stream-memory: three quarters are for entries, and one quarter is for the cache.
// Another quarter on top absorbs bursts in which the disk is slower than the producers.
type budget struct {
	setting int64 // stream-memory in bytes; 0: off
	memory  int64 // the part of setting that fits beside the other keys
	behind  bool  // additions have to wait

	// Streams too small for a bundle of a good size may exceed memory, because each file costs a
	// sync and some memory. Above maxEntries they get bundles too. That is less than half of the
	// free memory, because a snapshot may keep as many entries again, and each file needs
	// bookkeeping.
	maxEntries int64
	exhausted  bool // a command lacks memory, so every entry that can move to disk does
	backlogged bool // the last step has left streams that are due for a bundle

	// grace is added to the limit after the setting was lowered. It shrinks half as fast as entries
	// move to disk, so that additions need not wait for all of them.
	grace int64

	// A snapshot keeps entries in memory after they were bundled. snapshot identifies the running
	// one, imaged is the size of its entries, and moved is the size of the entries bundled since it
	// began.
	snapshot      <-chan struct{}
	imaged, moved int64

	refusedMS int64         // see session.DiskStatus
	adviseAt  time.Duration // uptime from which the next refusal is logged
}

// streamMemory returns the setting in bytes. A limit of 0 is none.
func streamMemory(setting, maxMemory, processLimit int64) int64 {
	if setting == settings.Auto {
		setting = max(cmp.Or(maxMemory, processLimit, 3*unknownAuto)/3, minAuto)
	}
	return min(setting, maxSetting)
}

// fitted lowers memory until it fits into the limit maxMemory, together with the other keys and the
// extra quarter (see budget). A maxMemory of 0 is no limit.
func fitted(memory, maxMemory, others int64) int64 {
	if maxMemory == 0 {
		return memory
	}
	return min(memory, max((maxMemory-others)/3*2, minMemory))
}

// entryBytes sums up machine.EntryBytes, with the delayed entries that may move to disk.
func (s *Spiller) entryBytes() (all, excess int64) {
	for _, sh := range s.host.Shards() {
		n, over := sh.Machine.EntryBytes()
		all, excess = all+n+s.delayedBytes(sh), excess+over
	}
	return all, excess
}

// divideMemory sets the sizes for entries, the cache and Go's heap.
func (s *Spiller) divideMemory(hasBundles bool) {
	b, o := &s.budget, &s.options
	setting := streamMemory(o.Settings.StreamMemory(), o.Settings.MaxMemory(), o.MemoryLimit())
	entries, _ := s.entryBytes()
	state, maxMemory := s.host.StateBytes(), o.Memory.Most()
	b.memory = fitted(setting, maxMemory, state-entries)
	b.maxEntries = (cmp.Or(maxMemory, maxSetting) - (state - entries)) / 5 * 2
	if setting != b.setting {
		b.setting, b.grace = setting, max(entries-b.memory/2, 0)
	}
	s.store.SetCacheBytes(cmp.Or(b.memory, fitted(offMemory, maxMemory, state)) / 4)
	heap := int64(0)
	if setting > 0 && hasBundles {
		heap = 2*(state-entries) + max(entries, b.memory)/4*5
	}
	o.Memory.AimAt(heap)
}

// weigh accounts for the memory of the store, and decides whether additions have to wait.
func (s *Spiller) weigh() {
	b, n := &s.budget, s.store.Stats()
	s.options.Memory.CountBundles(n.CachedBytes + n.PendingBytes)
	entries, excess := s.entryBytes()
	if running := s.options.Saver.Running(); running != b.snapshot || running == nil {
		b.snapshot, b.imaged, b.moved = running, entries, 0
	}
	b.grace = min(b.grace, max(entries+n.PendingBytes-b.memory/4*3, 0))
	kept := max(min(b.imaged, b.moved, b.memory/2)-b.grace, 0)
	// Many small streams may take all the memory, and waiting does not free them.
	b.behind = b.memory > 0 && n.PendingBytes > 0 && (b.backlogged || excess+n.PendingBytes > b.memory/4) &&
		entries+n.PendingBytes+kept > b.memory+b.grace
	if b.behind && s.store.WriteError() == nil {
		s.reschedule(Poll)
	}
}

// writerHasRoom reports whether another bundle may be made now. If not, it asks for another step.
// A rewrite may exceed maxPendingFiles, because it saves files.
func (s *Spiller) writerHasRoom(rewrite bool) bool {
	if s.store.PendingBytes() < min(cmp.Or(s.budget.memory, offMemory)/4, maxPending) &&
		(rewrite || s.rules.eager || s.store.NumPending() < maxPendingFiles) {
		return true
	}
	if s.store.WriteError() == nil {
		s.reschedule(Poll)
	}
	return false
}

// Spills reports whether old entries move to disk.
func (s *Spiller) Spills() bool { return s.budget.setting > 0 && s.store.WriteError() == nil }

// MakeRoom is called when a command lacks memory. It shrinks the cache and moves entries to disk.
// It reports whether the command should try again after Poll; otherwise no more entries can move to
// disk.
func (s *Spiller) MakeRoom() bool {
	b, memory := &s.budget, s.options.Memory
	if !s.Spills() {
		return false
	}
	s.divideMemory(s.scan.wanted)
	s.weigh()
	if memory.Used()-s.store.PendingBytes() > memory.Most() {
		b.exhausted = true
		s.makeBundles()
		b.exhausted = false
	}
	writing := s.store.PendingBytes() > 0
	s.weigh()
	return writing || b.backlogged || memory.Used() <= memory.Most()
}

// Refused notes that a write to a stream was refused for lack of memory. Once a minute it logs
// what can be done about that.
func (s *Spiller) Refused() {
	b := &s.budget
	b.refusedMS = s.host.NowMS()
	if s.host.Age() < b.adviseAt || s.store == nil {
		return
	}
	b.adviseAt = s.host.Age() + time.Minute
	advice := "set stream-memory (such as to auto), so that old entries move to disk"
	switch {
	case !s.options.Settings.AppendOnly():
		advice = "with appendonly yes and stream-memory, old entries would move to disk"
	case b.setting > 0:
		advice = "stream-memory is set, but up to 4 KiB of each stream, pending entries, the ids of delayed entries and other keys stay in memory"
	}
	entries, _ := s.entryBytes()
	s.options.Logger.Warn("writes to streams are refused for lack of memory; "+advice, "entries", entries, "used", s.options.Memory.Used())
}
