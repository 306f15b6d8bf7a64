package cluster

import (
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
)

// splitLevel is the feature level that introduced splits.
const splitLevel = 4

var errUnderWay = errors.New("another split or a move of this shard is under way")

// metaSplit is a split in the state of the meta group. It stays there when it has ended, because a
// node that was down begins the child's group from it.
type metaSplit struct {
	From   uint16            `json:"from"`
	To     uint16            `json:"to"`
	Slots  facts.SlotRange   `json:"slots"`
	Keep   []facts.SlotRange `json:"keep"`            // the parent's slots afterwards
	Voters []string          `json:"voters"`          // the child's first members
	Phase  facts.SplitPhase  `json:"phase,omitempty"` // "": the split has ended
}

// entry returns the split as the parent logs it.
func (sp *metaSplit) entry() journal.Split {
	return journal.Split{Child: int(sp.To) - shardGroup, Keep: slotSet(sp.Keep...), Give: slotSet(sp.Slots)}
}

// pendingFor reports whether the split is yet to be applied by a parent whose state has the slots
// `own`.
func (sp *metaSplit) pendingFor(own slots.Set) bool { return own == nil || own.Has(sp.Slots.From) }

func slotSet(ranges ...facts.SlotRange) (set slots.Set) {
	for _, r := range ranges {
		set = append(set, slots.Range{First: r.From, Last: r.To})
	}
	return set
}

func slotRanges(set slots.Set) (ranges []facts.SlotRange) {
	for _, r := range set {
		ranges = append(ranges, facts.SlotRange{From: r.First, To: r.Last})
	}
	return ranges
}

// splitting returns the split that is under way, or nil.
func (s *metaState) splitting() *metaSplit {
	if last := len(s.Splits) - 1; last >= 0 && s.Splits[last].Phase != "" {
		return &s.Splits[last]
	}
	return nil
}

// origin returns the split that creates a group, or nil.
func (s *metaState) origin(group uint16) *metaSplit {
	if i := slices.IndexFunc(s.Splits, func(sp metaSplit) bool { return sp.To == group }); i >= 0 {
		return &s.Splits[i]
	}
	return nil
}

// pinned reports whether a split keeps a shard on its nodes.
func (s *metaState) pinned(group uint16) bool {
	sp := s.splitting()
	return sp != nil && (sp.From == group || sp.To == group)
}

// awaitsDefinitions reports whether the first split is under way. That split moves the policies and
// libraries from the only shard to the meta group.
func (s *metaState) awaitsDefinitions() bool { return len(s.Shards) == 1 && s.splitting() != nil }

// groupWithSlots returns the group that has exactly the slots r, or will have them after the
// current split. It returns 0 if there is none.
func (s *metaState) groupWithSlots(r facts.SlotRange) uint16 {
	sp := s.splitting()
	if sp != nil && sp.Slots == r {
		return sp.To
	}
	for _, p := range s.Shards {
		if sp != nil && sp.From == p.Group {
			p.Slots = sp.Keep
		}
		if len(p.Slots) == 1 && p.Slots[0] == r {
			return p.Group
		}
	}
	return 0
}

// planSplit returns the split that gives the slots r to a new shard.
func (s *metaState) planSplit(r facts.SlotRange) (metaSplit, error) {
	give := slotSet(r)
	at := slices.IndexFunc(s.Shards, func(p Placement) bool { return slotSet(p.Slots...).Covers(give[0]) })
	switch {
	case !give.Valid():
		return metaSplit{}, fmt.Errorf("%s is no range of slots", give)
	case s.Level < splitLevel:
		return metaSplit{}, fmt.Errorf("the cluster has feature level %d, and splits need %d: upgrade all nodes", s.Level, splitLevel)
	case at < 0:
		return metaSplit{}, errors.New("the slots are in several shards")
	case len(s.Shards) >= store.MaxShards:
		return metaSplit{}, fmt.Errorf("the cluster has %d shards", store.MaxShards)
	case s.splitting() != nil:
		return metaSplit{}, errUnderWay
	}
	p := &s.Shards[at]
	return metaSplit{
		From: p.Group, To: uint16(shardGroup + len(s.Shards)), Slots: r, Voters: p.Replicas,
		Keep: slotRanges(slotSet(p.Slots...).Without(give[0])), Phase: facts.SplitPreparing,
	}, nil
}

// beginSplit carries out metaBeginSplit.
func (s *metaState) beginSplit(r facts.SlotRange) (changed bool, err error) {
	if s.groupWithSlots(r) != 0 {
		return false, nil
	}
	sp, err := s.planSplit(r)
	if err == nil {
		s.Splits = append(s.Splits, sp)
	}
	return err == nil, err
}

// divide carries out metaDivide. A request may come twice, or late.
func (s *metaState) divide(o *metaOp) (changed bool) {
	sp := s.splitting()
	if sp == nil || sp.To != o.Child || sp.Phase != facts.SplitPreparing {
		return false
	}
	if s.awaitsDefinitions() {
		s.Policies, s.Libraries = o.Policies, o.Libraries
	}
	sp.Phase, s.shard(sp.From).Slots = facts.SplitSaving, sp.Keep
	s.Shards = append(s.Shards, Placement{Group: sp.To, Slots: []facts.SlotRange{sp.Slots}, Replicas: sp.Voters})
	return true
}

// endSplit carries out metaEndSplit.
func (s *metaState) endSplit(child uint16) (changed bool) {
	sp := s.splitting()
	changed = sp != nil && sp.To == child && sp.Phase == facts.SplitSaving
	if changed {
		sp.Phase = ""
	}
	return changed
}
