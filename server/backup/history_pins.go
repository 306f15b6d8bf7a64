package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/streamd/streamd/server/backup/objects"
)

// A pin is an empty object that records the branch of an era. Without it, expiry would delete the
// evidence that two branches differ, and then the abandoned one.

func (b Branch) pinName(era int) string {
	return fmt.Sprintf("%s%d-%d.%s", Line{Era: era}.folder(), b.id, b.sinceMS, branchKind)
}

func (e *Era) pinned() bool { return e.pin != Branch{} }

// byLineage returns the eras of each lineage.
func (h *History) byLineage() map[string][]Era {
	names := h.Lineages()
	all := map[string][]Era{}
	for _, e := range h.Eras() {
		all[names[e.Number]] = append(all[names[e.Number]], e)
	}
	return all
}

// branches returns the branch of each era, by its number.
func (h *History) branches() map[int]Branch {
	all := map[int]Branch{}
	for _, eras := range h.byLineage() {
		for at, b := range Branches(eras) {
			all[eras[at].Number] = b
		}
	}
	return all
}

// Abandoned is a branch with changes that the owner of the target lacks.
type Abandoned struct {
	Branch
	era int // its last one
}

// Exists reports whether the target still has the branch.
func (a Abandoned) Exists(ctx context.Context, s objects.Store) (bool, error) {
	return exists(ctx, s, a.pinName(a.era))
}

// PinBranches pins the eras of all lineages that have ever had two branches, up to the era with
// this number. It returns the other branches of that era's lineage that are not settled. The caller
// must own that era, and it must have its bases.
func (h *History) PinBranches(ctx context.Context, number int) (others []Abandoned, err error) {
	standing := h.Standing()
	for _, eras := range h.byLineage() {
		eras = slices.DeleteFunc(eras, func(e Era) bool { return e.Number > number })
		branches := Branches(eras)
		forked := slices.ContainsFunc(branches, func(b Branch) bool { return b != branches[0] })
		if len(eras) == 0 || !forked && !eras[0].pinned() {
			continue
		}
		own := eras[len(eras)-1].Number == number
		for at, e := range eras {
			if e.pin != branches[at] {
				if err := putOnce(ctx, h.store, branches[at].pinName(e.Number), nil); err != nil {
					return nil, err
				}
			}
			if own && e.Number != number && !slices.Contains(branches[at+1:], branches[at]) && !standing.Settled(e.Number, 0) {
				others = append(others, Abandoned{branches[at], e.Number})
			}
		}
	}
	return others, h.storeSettlements(ctx, standing, number)
}
