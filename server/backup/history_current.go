package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/server/backup/objects"
)

const (
	settlementPrefix = historyFolder + "settled-"
	settlementFormat = settlementPrefix + "%d-%d-%d"
)

// settlement records that an operator has given up some branches for the branch of one era. It is
// stored as an empty object that belongs to no era, so that it does not expire.
type settlement struct {
	from, era int // the last era of each such branch is at least from, and below era
	atMS      int64
}

func (s settlement) name() string { return fmt.Sprintf(settlementFormat, s.from, s.era, s.atMS) }

func (s settlement) covers(era int) bool { return s.from <= era && era < s.era }

func parseSettlement(name string) (s settlement, ok bool) {
	_, err := fmt.Sscanf(name, settlementFormat, &s.from, &s.era, &s.atMS)
	return s, err == nil && name == s.name()
}

// Standing says which branch of a target is current, and which of the others need no decision.
type Standing struct {
	Current int // an era of the current branch; 0: the target has no era

	settlements []settlement
}

// Settled reports whether a branch was given up on purpose, and has had no backup since. The
// arguments are its last era and the time of its last single backup, or 0 if it has none.
func (s Standing) Settled(lastEra int, singleMS int64) bool {
	return slices.ContainsFunc(s.settlements, func(x settlement) bool { return x.covers(lastEra) && singleMS <= x.atMS })
}

// settle adds the settlement that a takeover implies, unless it is stored already.
func (s *Standing) settle(from int, e Era) {
	if !slices.ContainsFunc(s.settlements, func(x settlement) bool { return x.era == e.Number }) {
		s.settlements = append(s.settlements, settlement{from, e.Number, e.FromMS})
	}
}

// Standing follows the takeovers and settlements of the target in their order.
func (h *History) Standing() (s Standing) {
	eras := h.Eras()
	branches := h.branches()
	lineages := h.Lineages()
	previous := 0
	for at, e := range eras {
		for _, x := range h.settlements {
			if previous < x.era && x.era <= e.Number {
				s.settlements = append(s.settlements, x)
				s.Current = e.Number
			}
		}
		related := func(era int) bool { return lineages[era] == lineages[e.Number] }
		continues := func(era int) bool { return branches[era] == branches[e.Number] }
		diverges := func(other Era) bool { return related(other.Number) && !continues(other.Number) }
		switch {
		case at == 0:
			s.Current = e.Number
		case e.takeover.Contested && !continues(e.takeover.Resumes):
		case e.takeover.Restored:
			s.Current = e.Number
			if slices.ContainsFunc(eras[:at], diverges) {
				s.settle(0, e)
			}
		case continues(previous): // a repair or a move decides nothing
		case continues(e.takeover.Resumes):
			s.Current = e.Number
			if !s.Settled(e.takeover.Resumes, 0) && slices.ContainsFunc(eras[:at], diverges) {
				s.settle(e.takeover.Resumes, e)
			}
		case related(s.Current):
			s.Current = e.Number
		}
		previous = e.Number
	}
	return s
}

// Settle makes the branch of an era current, and gives up all branches that have ended before it.
func (h *History) Settle(ctx context.Context, era int, now time.Time) error {
	return putOnce(ctx, h.store, settlement{era: era, atMS: now.UnixMilli()}.name(), nil)
}

// storeSettlements stores those that takeovers up to an era imply, before their records expire.
func (h *History) storeSettlements(ctx context.Context, s Standing, era int) error {
	for _, x := range s.settlements {
		if x.era <= era && !slices.Contains(h.settlements, x) {
			if err := putOnce(ctx, h.store, x.name(), nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropSettlements deletes the settlements whose era numbers will be used again once some eras are
// deleted.
func (h *History) dropSettlements(ctx context.Context, deleted []int) error {
	var names []string
	for _, x := range h.settlements {
		stays := func(e era) bool { return e[0].Era >= x.era && !slices.Contains(deleted, e[0].Era) }
		if !slices.ContainsFunc(h.eras, stays) {
			names = append(names, x.name())
		}
	}
	return deleteAll(ctx, h.store, names...)
}

// Unsettled reports whether the target still has the branch, and no settlement for it.
func (a Abandoned) Unsettled(ctx context.Context, s objects.Store) (bool, error) {
	for info, err := range s.List(ctx, settlementPrefix) {
		if x, ok := parseSettlement(info.Name); err != nil || ok && x.covers(a.era) {
			return false, err
		}
	}
	return a.Exists(ctx, s)
}
