package spill

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// Host is the server whose streams are spilled. Its other methods are called under its lock.
type Host interface {
	sync.Locker
	Shards() []*shard.Shard
	// NowMS returns the time for ops.
	NowMS() int64
	// Age returns the time since the server started, whatever the wall clock does.
	Age() time.Duration
	// StateBytes estimates the memory of the keys and values of all shards.
	StateBytes() int64
	// Crowd returns the number of shards on the fullest node that has a replica of sh. They share
	// that node's memory.
	Crowd(sh *shard.Shard) int
	// Rewrite proposes a StreamRewrite, or gives it up if a block is damaged. It returns false if
	// it has to load blocks first, and is then called again.
	Rewrite(sh *shard.Shard, op *machine.Op) (done bool)
}

// Saver writes the snapshots of the server, see saving.Saver.
type Saver interface {
	Running() <-chan struct{}
	Schedule()
	Status() session.LogStatus
}

// Options are what a Spiller is built from.
type Options struct {
	Store       *bundles.Store // nil: the Spiller does nothing
	Settings    *settings.Settings
	Logger      *slog.Logger
	Workers     *workers.Pool
	Memory      *memwatch.Watch
	Disk        Disk
	Payment     *room.Payment
	Saver       Saver
	Sooner      func()       // tells the host that Next has changed
	MemoryLimit func() int64 // returns the bytes that the process may use, 0 if unknown
}

// Spiller makes, rewrites and deletes the bundles of a server.
type Spiller struct {
	releasedDisk
	host    Host
	options Options
	store   *bundles.Store
	rules   *rules

	bundled bool          // there were bundles at the last Review
	starved bool          // delayed entries have waited for disk space since the last scan began
	unseen  int64         // bytes of unwritten bundles at the last Review, and of arrivals and merges since
	active  bool          // stream-memory is set, or there are bundles
	next    time.Duration // uptime at which the next step is due
	added   int           // bytes that clients have added since the last step
	op      machine.Op

	budget   budget
	shares   []share // indexed like host.Shards
	scan     scan
	rewrites rewrites
	sweeps   sweeps
	images   images
	damaged  int64 // damaged bundles at the last Review
	replay   replayCost
	scrub    *scrub // nil: none is under way
}

const (
	// Poll is the retry interval of work that waits for the disk.
	Poll = 2 * time.Millisecond
	// never is the value of Spiller.next while no step is due until Review asks for one.
	never time.Duration = math.MaxInt64
)

// New returns a Spiller, which knows its settings after the first Review.
func New(host Host, o Options) *Spiller {
	return &Spiller{releasedDisk: o.Disk, host: host, options: o, store: o.Store, rules: &usualRules, next: never}
}

// Active reports whether commands have to call Admit.
func (s *Spiller) Active() bool { return s.active }

// Next returns the uptime at which Tick has work to do.
func (s *Spiller) Next() time.Duration { return s.next }

// Review reads the settings and the free disk space. The host calls it at least once a second, and
// after a change of the settings. It logs no ops.
func (s *Spiller) Review() {
	if s.store == nil {
		return
	}
	st, was := s.options.Settings, s.active
	s.rules = &usualRules
	if st.TinyBundles() {
		s.rules = &tinyRules
	}
	stats := s.store.Stats()
	some := stats.Bundles > 0 || stats.PendingBytes > 0 || stats.Damaged > 0
	for _, sh := range s.host.Shards() {
		sh.Machine.CountAllAsLarge(s.rules.eager)
		some = some || sh.Machine.HasBundles()
	}
	compression, _ := bundles.ParseCompression(st.StreamCompression()) // the settings have checked it
	s.store.SetCompression(compression)
	s.store.SetForget(s.rules.eager)
	s.scan.wanted = some
	s.active = some || st.StreamMemory() != 0 || s.rules.eager || s.scan.walks != nil || s.scrub != nil
	s.bundled = some
	s.unseen = s.store.PendingBytes()
	s.options.Disk.Check(some, s.sweeps.reclaimable)
	if !s.active && !was {
		return
	}
	s.divideMemory(some)
	s.noticeDamage(stats.Damaged)
	s.boundReplay(stats.Reads)
	s.weigh()
	s.next = 0
}

// Tick does the work that is due.
func (s *Spiller) Tick() {
	if s.host.Age() >= s.next {
		s.step()
	}
}

// Admit is called before a command, with an estimate of the bytes that the command adds to streams.
// It reports whether the command may run. Otherwise the command has to ask again after Poll.
func (s *Spiller) Admit(bytes int) bool {
	if bytes > 0 && s.budget.behind {
		s.Tick()
	} else if s.added >= s.rules.lookBytes {
		s.step()
	}
	if bytes > 0 && s.budget.behind && s.store.WriteError() == nil {
		return false
	}
	s.added += bytes
	return true
}

// Step does the work that is due after entries were added by something other than commands.
func (s *Spiller) Step() {
	if s.active {
		s.step()
	}
}

// Behind reports whether additions have to wait for bundles being written.
func (s *Spiller) Behind() bool { return s.budget.behind }

// step does a few milliseconds of work at most.
func (s *Spiller) step() {
	s.next, s.added = never, 0
	// Rewrites come first, because producers may leave the writer no room. Joins free memory too.
	if s.scrub != nil {
		s.stepScrub()
	} else {
		s.stepRewrites()
	}
	s.makeBundles()
	s.stepScan()
	if s.scrub == nil {
		s.stepRewrites()
	}
	for s.rules.eager && s.scrub == nil && len(s.rewrites.queue) == 0 && s.scanIsDue() {
		s.stepScan()
		s.stepRewrites()
	}
	if s.rules.eager && s.store.PendingBytes() > 0 && s.store.WriteError() == nil {
		_ = s.store.Flush(s.options.Workers.Context()) // the store logs an error, and tries again
	}
	s.weigh()
}

// reschedule makes the next step run within the given time.
func (s *Spiller) reschedule(within time.Duration) { s.next = min(s.next, s.host.Age()+within) }

func (s *Spiller) locked(do func()) {
	s.host.Lock()
	defer s.host.Unlock()
	do()
}

// await makes the host run steps until done, which is called under the lock, returns true.
func (s *Spiller) await(ctx context.Context, done func() bool) error {
	for ended := false; ctx.Err() == nil; time.Sleep(5 * Poll) {
		s.locked(func() {
			s.active, s.next, ended = true, 0, done()
			s.options.Sooner()
		})
		if ended {
			return nil
		}
	}
	return ctx.Err()
}

// Status returns the figures of INFO disk.
func (s *Spiller) Status() session.DiskStatus {
	if s.store == nil {
		return session.DiskStatus{}
	}
	n := s.store.Stats()
	entries, _ := s.entryBytes()
	st := session.DiskStatus{
		Bundles: n.Bundles, FileBytes: n.FileBytes, ReclaimableBytes: min(s.sweeps.reclaimable, n.FileBytes),
		Reads: n.Reads, Damaged: n.Damaged, Healed: n.Healed, Stalls: n.Stalls, WriteErrors: n.WriteErrors,
		StreamMemory: s.budget.memory, EntryBytes: entries, CachedBytes: n.CachedBytes, PendingBytes: n.PendingBytes,
		RefusedMS: s.budget.refusedMS, LackedRoomMS: s.lackedRoomMS(),
	}
	s.options.Disk.Status(&st)
	return st
}

func (s *Spiller) lackedRoomMS() (ms int64) {
	for _, sh := range s.host.Shards() {
		ms = max(ms, sh.LackedRoomMS)
	}
	return ms
}

// DelayReads makes each read of a bundle take longer.
func (s *Spiller) DelayReads(by time.Duration) { s.store.SetReadDelay(by) }
