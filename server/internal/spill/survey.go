package spill

import (
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// surveyedAtOnce is how many bundles one step visits. This takes less than a millisecond.
const surveyedAtOnce = 4096

// survey is a walk over the bundles of all shards. It finds the bundles to rewrite, and the names
// that a sweep has to spare.
type survey struct {
	wanted bool          // there are bundles
	urgent bool          // the next survey begins at once
	number int           // of the last survey that began
	began  time.Duration // age at which the last survey began
	ops    uint64        // sum of machine.Ops at that time

	walks []*machine.BundleWalk // by the place of the shard; nil: no survey is under way
	mark  bundles.Mark
	names []bundles.Name
}

func (s *Spiller) countOps() (n uint64) {
	for _, sh := range s.host.Shards() {
		n += sh.Machine.Ops()
	}
	return n
}

// surveyIsDue reports whether a survey should begin.
func (s *Spiller) surveyIsDue() bool {
	v := &s.survey
	since := s.host.Age() - v.began
	switch {
	case !v.wanted || v.walks != nil:
		return false
	case v.urgent, since >= s.rules.surveyEvery && v.ops != s.countOps():
		return true
	case s.Full() || s.sweeps.saving:
		return since >= sweepEvery
	}
	return since >= usualRules.surveyEvery
}

// ForgetStreams drops the survey under way and the chosen streams, because some streams have left
// their shard.
func (s *Spiller) ForgetStreams() {
	v := &s.survey
	for _, w := range v.walks {
		w.End()
	}
	v.walks, v.names, s.rewrites.open, s.shares = nil, nil, run{}, nil
}

// stepSurvey begins or continues a survey.
func (s *Spiller) stepSurvey() {
	v, shards := &s.survey, s.host.Shards()
	if s.surveyIsDue() {
		v.began, v.ops, v.mark = s.host.Age(), s.countOps(), s.store.Mark()
		v.urgent, v.number = false, v.number+1
		s.rewrites.begin(s.rules, v.began, s.store.Damaged())
		for _, sh := range shards {
			v.walks = append(v.walks, sh.Machine.WalkBundles())
		}
	}
	if v.walks == nil {
		return
	}
	// All walks must end in the same step, because a shard may get another state in between.
	end := len(v.names) + surveyedAtOnce
	for at, w := range v.walks {
		sh, leads := shards[at], shards[at].MayBundle()
		if !w.Step(end-len(v.names), func(o *machine.Object, b stream.BundleInfo) {
			if v.names = append(v.names, b.Name); leads {
				s.rewrites.consider(sh, o, b)
			}
		}) {
			s.again(Poll)
			return
		}
	}
	whole := len(v.walks) == len(shards)
	for at, w := range v.walks {
		w.End()
		whole = whole && shards[at].KnowsBundles()
	}
	if s.rewrites.finish(); whole {
		s.startSweep(v.mark, v.names)
	}
	v.walks, v.names = nil, nil
}
