package restore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/machine"
)

// Extraction is a request to read from a backup the shards that a cluster has lost.
type Extraction struct {
	Histories   []string            // the backup must have one of these ids, as for Request.History
	Shards      [][]facts.SlotRange // the backup may be from before a split
	AllowDamage bool                // bundles may be damaged or missing
}

// Extracted is the state of one shard of an Extraction.
type Extracted struct {
	State *machine.Machine
	About string // the backup and its moment
}

// Extract builds the shards of an Extraction. Their bundles stay in a temporary store until use
// returns.
func (s *Source) Extract(ctx context.Context, e Extraction, o Options, use func([]Extracted, *bundles.Store) error) error {
	if err := s.chooseHistory(e.Histories); err != nil {
		return err
	}
	shelf, err := openScratch(ctx, o.Scratch, s.origin)
	if err != nil {
		return err
	}
	defer shelf.close()
	shelf.allowDamage = e.AllowDamage
	b := &builder{Options: o, bundleCache: shelf}
	if err := s.run(b, func() error {
		if err := b.keepSlots(e.Shards); err != nil {
			return err
		}
		return b.complete(o.Report)
	}); err != nil {
		return err
	}
	s.noteFaults(o.Report)
	var list []Extracted
	for _, sh := range b.shards {
		list = append(list, Extracted{sh.Machine, s.describeSlots(sh.own)})
	}
	return use(list, shelf.Store)
}

// chooseHistory limits the request to the first of the ids that the backup has.
func (s *Source) chooseHistory(ids []string) error {
	var others []string
	for _, id := range ids {
		if s.catalog == nil {
			if has := s.ancestry.Lineage; strings.HasPrefix(cmp.Or(has, id), id) {
				return nil
			}
			others = []string{"history " + s.ancestry.Lineage}
			continue
		}
		others = nil
		for _, l := range s.catalog.lineages {
			if l.hasID(id) {
				s.request.History = s.catalog.narrowID(id)
				return nil
			}
			others = append(others, l.String())
		}
	}
	if others == nil {
		return nil // the run reports why nothing is usable
	}
	return fmt.Errorf("%v is not a backup of this cluster. To use it anyway, give --history with one of these:%s",
		s, listed(others))
}

// narrowID returns the id of the only lineage that a cluster has written, or else the given id. The
// id of a cluster also names all that were restored from it, of which another may be current.
func (c *Catalog) narrowID(id string) string {
	written := slices.DeleteFunc(c.named(id), func(l *lineage) bool {
		return l.last(func(r *record) bool { return r.Cluster == id }) == nil
	})
	if len(written) == 1 {
		return written[0].id
	}
	return id
}

// keepSlots replaces the built shards by the wanted ones.
func (b *builder) keepSlots(wanted [][]facts.SlotRange) error {
	old, states := b.shards, []*machine.Machine(nil)
	for _, sh := range old {
		states = append(states, sh.Machine)
	}
	b.reset()
	for _, ranges := range wanted {
		own := slotsOf(ranges)
		sh := shard{machine.EmptyOfAll(states), own}
		for _, from := range old {
			if slices.Equal(from.own, own) {
				sh = from
			} else if intersect(from.own, own) != nil {
				if err := from.MoveKeys(sh.Machine, own); err != nil {
					return err
				}
			}
		}
		b.shards, b.states[sh.Machine] = append(b.shards, sh), true
	}
	return nil
}

// describeSlots is like String, but for some slots only. These may be restored to a later moment
// than the others.
func (s *Source) describeSlots(own slots.Set) string {
	if s.plan == nil || intersect(own, s.plan.rest()) != nil {
		return s.String()
	}
	ms := int64(math.MaxInt64)
	for _, part := range s.plan.parts {
		if intersect(own, part.take) != nil {
			ms = min(ms, part.UntilMS())
		}
	}
	return fmt.Sprintf("%s at %s", s.target, ShowMoment(ms))
}
