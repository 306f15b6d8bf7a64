package restore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
)

// part is the newest state of one shard.
type part struct {
	*backup.Track
	take slots.Set // fewer than the track's slots if the track ends before a split
}

// planEachShard takes each slot from the newest state that has it: that of its shard, or else the
// newest state of all shards.
func (l *lineage) planEachShard(r Request) (*plan, error) {
	p := l.planNewest(r.limitMS())
	if p == nil {
		p = &plan{lineage: l}
	}
	var tracks []*backup.Track
	if l.history != nil {
		tracks = l.history.Furthest(r.limitMS())
	}
	p.furthest = tracks
	for _, t := range tracks {
		if take := intersect(t.Slots, p.rest()); t.UntilMS() >= p.ms && take != nil {
			p.parts = append(p.parts, part{t, take})
			p.notes = append(p.notes, fmt.Sprintf("%s at %s", showShard(t.Group), ShowMoment(t.UntilMS())))
		}
	}
	slices.Reverse(p.notes)
	switch rest := p.rest(); {
	case p.parts == nil && p.record == nil:
		return nil, errors.New("no shard has a complete snapshot")
	case p.parts == nil:
		return p, nil
	case rest == nil:
		p.record, p.tracks = nil, nil
	case p.record != nil:
		p.notes = append(p.notes, fmt.Sprintf("slots %v from %v at %s", rest, p.record, ShowMoment(p.ms)))
		return p, nil
	case !r.AllowDamage:
		return nil, fmt.Errorf("no backup has the slots %v", rest)
	default:
		p.notes = append(p.notes, fmt.Sprintf("slots %v stay empty, because no backup has them", rest))
	}
	p.ms = p.newestMS()
	for _, part := range p.parts {
		p.ms = min(p.ms, part.UntilMS())
	}
	return p, nil
}

// rest returns the slots that no part has.
func (p *plan) rest() slots.Set {
	rest := slots.All()
	for _, part := range p.parts {
		rest = subtract(rest, part.take)
	}
	return rest
}

// lostSlots returns the slots that stay empty.
func (p *plan) lostSlots() slots.Set {
	if p.record != nil {
		return nil
	}
	return p.rest()
}

// newestMS returns the moment of the shard that reaches furthest.
func (p *plan) newestMS() int64 {
	ms := p.ms
	for _, part := range p.parts {
		ms = max(ms, part.UntilMS())
	}
	return ms
}

// take returns the slots that the plan takes from the end of a track, or from its single backup if
// the track is nil.
func (p *plan) take(t *backup.Track) slots.Set {
	if at := slices.IndexFunc(p.parts, func(part part) bool { return part.Track == t }); at >= 0 {
		return p.parts[at].take
	}
	if slices.Contains(p.furthest, t) {
		return nil
	}
	return p.rest()
}

// partTracks returns the tracks whose replay builds the parts.
func (p *plan) partTracks() []*backup.Track {
	return slices.DeleteFunc(slices.Clone(p.furthest), func(t *backup.Track) bool {
		return t.Base == nil || p.take(t) == nil && !t.HasChildren()
	})
}

func subtract(a, b slots.Set) slots.Set {
	for _, r := range b {
		a = a.Without(r)
	}
	return a
}

func intersect(a, b slots.Set) slots.Set { return subtract(a, subtract(a, b)) }
