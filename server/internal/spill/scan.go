package spill

import (
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// bundlesPerScanStep is how many bundles one step visits. This takes less than a millisecond.
const bundlesPerScanStep = 4096

// scan is the compaction scan, an incremental walk over the bundles of all shards. It finds the
// bundles to rewrite, and the live bundles, whose files a sweep must not delete.
type scan struct {
	wanted bool          // there are bundles
	urgent bool          // the next scan begins at once
	number int           // sequence number of the last scan that began
	began  time.Duration // uptime at which the last scan began
	ops    uint64        // sum of machine.Ops when the last scan began

	walks []*machine.BundleWalk // indexed like host.Shards; nil between scans
	mark  bundles.Mark
	names []bundles.Name
}

func (s *Spiller) countOps() (n uint64) {
	for _, sh := range s.host.Shards() {
		n += sh.Machine.Ops()
	}
	return n
}

// scanIsDue reports whether a scan should begin.
func (s *Spiller) scanIsDue() bool {
	v := &s.scan
	since := s.host.Age() - v.began
	switch {
	case !v.wanted || v.walks != nil:
		return false
	case v.urgent, since >= s.rules.scanEvery && v.ops != s.countOps():
		return true
	case s.options.Disk.NearReserve() || s.sweeps.saving:
		return since >= sweepEvery
	}
	return since >= usualRules.scanEvery
}

// ForgetStreams drops the running scan and the chosen streams, because some streams have left
// their shard.
func (s *Spiller) ForgetStreams() {
	v := &s.scan
	for _, w := range v.walks {
		w.End()
	}
	v.walks, v.names, s.rewrites.open, s.shares = nil, nil, run{}, nil
	s.rewrites.merging = mergePlan{}
}

// stepScan begins or continues a scan.
func (s *Spiller) stepScan() {
	v, shards := &s.scan, s.host.Shards()
	if s.scanIsDue() {
		v.began, v.ops, v.mark = s.host.Age(), s.countOps(), s.store.Mark()
		v.urgent, v.number = false, v.number+1
		s.rewrites.begin(s.rules, v.began, s.host.NowMS(), s.store.Damaged())
		s.rewrites.starved = s.starved
		s.starved = false
		for _, sh := range shards {
			v.walks = append(v.walks, sh.Machine.WalkBundles())
		}
	}
	if v.walks == nil {
		return
	}
	// All walks must end in the same step, because a shard's state may be replaced between steps.
	end := len(v.names) + bundlesPerScanStep
	for at, w := range v.walks {
		sh, leads := shards[at], shards[at].MayBundle()
		if !w.Step(end-len(v.names), func(o *machine.Object, b stream.BundleInfo) {
			v.names = append(v.names, b.Name)
			if leads && b.Delayed {
				s.rewrites.considerDelayed(sh, o, b)
			} else if leads {
				s.rewrites.consider(sh, o, b)
			}
		}) {
			s.reschedule(Poll)
			return
		}
	}
	whole := len(v.walks) == len(shards)
	for at, w := range v.walks {
		w.End()
		whole = whole && shards[at].KnowsBundles()
	}
	s.rewrites.finish()
	if whole {
		s.startSweep(v.mark, v.names)
	}
	v.walks, v.names = nil, nil
}
