package restore

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/streamd/streamd/server/backup"
)

// Request says which state of a target is wanted. The zero value asks for the newest one.
type Request struct {
	Number    int    // number of a single backup
	History   string // the beginning of the id of a lineage, or of a cluster in it
	UntilMS   int64  // the moment for a point-in-time recovery from the continuous backup
	EachShard bool   // each shard as far as it reaches, at most to UntilMS
	// AllowDamage accepts lost heads, and with EachShard the loss of whole shards.
	AllowDamage bool
}

func (r Request) limitMS() int64 { return cmp.Or(r.UntilMS, math.MaxInt64) }

// plan is the answer to a Request: a state of all shards at one time, with newer states of some.
type plan struct {
	lineage  *lineage
	record   *record         // nil if there are only parts
	ms       int64           // the result has all writes before it
	tracks   []*backup.Track // if the record is an era
	parts    []part          // newer states that replace some slots of the record
	furthest []*backup.Track // the tracks that the parts were chosen from
	notes    []string
}

// plan decides which objects a restore reads. It fails with an *UnsureError rather than skip data
// that the request asks for.
func (c *Catalog) plan(r Request) (*plan, error) {
	p, err := c.choose(r)
	if err != nil {
		return nil, err
	}
	newer, serious := c.newerThan(p, r)
	if serious && r.Number == 0 && r.UntilMS == 0 && !r.EachShard {
		return nil, c.refuse(p.lineage, r,
			fmt.Errorf("%s has newer data that cannot be restored completely:%s", c.target, listed(newer)))
	}
	if r.Number == 0 && r.UntilMS == 0 && r.History == "" {
		if err := c.checkOrphans(p, r); err != nil {
			return nil, err
		}
	}
	if p.single() == nil {
		p.notes = append(p.notes, p.lineage.lagging(r.limitMS())...)
	}
	for _, text := range newer {
		p.notes = append(p.notes, "passed over: "+text)
	}
	p.notes = append(p.notes, c.caveats(p)...)
	if err := c.leavesLine(p.lineage, r); err != nil {
		p.notes = append(p.notes, "warning: "+err.Error())
	}
	return p, nil
}

// choose returns the best plan for a request, even if that plan skips newer data.
func (c *Catalog) choose(r Request) (p *plan, err error) {
	if r.Number != 0 {
		for _, l := range c.lineages {
			if p := l.planSingle(func(s *backup.Single) bool { return s.Number == r.Number }); p != nil {
				return p, nil
			}
		}
		return nil, c.offerOrphan(r.Number, c.single(r.Number).Fault)
	}
	l, err := c.chooseLineage(r)
	switch {
	case err != nil:
		return nil, err
	case r.EachShard:
		p, err = l.planEachShard(r)
	case r.UntilMS != 0:
		p, err = l.planMoment(r.UntilMS)
	default:
		if p = l.planNewest(math.MaxInt64); p == nil && l.history == nil {
			return nil, errors.Join(c.Faults()...)
		} else if p == nil {
			err = new(backup.GapError)
		}
	}
	if err != nil {
		unsure := c.refuse(l, r, err)
		if c.leavesLine(l, r) != nil {
			unsure.Offers = c.offerSides(l, r)
		}
		return nil, unsure
	}
	return p, nil
}

func (c *Catalog) only(l *lineage) *Catalog {
	view := *c
	view.lineages = []*lineage{l}
	return &view
}

// planSingle returns the newest usable single backup that matches, or nil.
func (l *lineage) planSingle(matches func(*backup.Single) bool) *plan {
	r := l.last(func(r *record) bool { return !r.isEra() && r.single.Fault == nil && matches(r.single) })
	if r == nil {
		return nil
	}
	return &plan{lineage: l, record: r, ms: r.FromMS}
}

func (l *lineage) planMoment(ms int64) (*plan, error) {
	if l.history == nil {
		return nil, fmt.Errorf("%v: %w; only a server with backup-target writes one", l, backup.ErrNoHistory)
	}
	p, err := l.history.Plan(ms)
	if err != nil {
		return nil, err
	}
	era := l.last(func(r *record) bool { return r.Number == p.Tracks[0].Base.Era })
	return &plan{lineage: l, record: era, ms: ms, tracks: p.Tracks}, nil
}

// candidates returns the newest whole moment and the newest single backup up to a time, or nil.
func (l *lineage) candidates(limitMS int64) (moment, single *plan) {
	if l.history != nil {
		if ms, ok := l.history.WholeBefore(min(limitMS, l.history.NewestMS())); ok {
			moment, _ = l.planMoment(ms) // nil if a newer era has that moment too, but damaged
		}
	}
	return moment, l.planSingle(func(s *backup.Single) bool { return s.AtMS <= limitMS })
}

// planNewest returns the newest complete state up to a time, or nil. It compares log indexes where
// it can. The time of a single backup is less reliable: it comes from another clock, and is earlier
// than its snapshots.
func (l *lineage) planNewest(limitMS int64) *plan {
	moment, single := l.candidates(limitMS)
	if moment == nil || single == nil {
		return cmp.Or(moment, single)
	}
	if s, era := single.record, moment.record; l.sameLogs(s, era) && moment.ms <= single.ms+backup.MaxSkewMS {
		complete := era.changedMS() <= moment.ms
		switch {
		case !era.exceeds(s) && (s.exceeds(era) || !complete):
			return single
		case era.exceeds(s) && !s.exceeds(era) && complete:
			return moment
		}
	}
	if single.ms > moment.ms {
		return single
	}
	return moment
}

// single returns the single backup of the plan, or nil.
func (p *plan) single() *backup.Single {
	if p.record == nil {
		return nil
	}
	return p.record.single
}

// bytes returns the size of the snapshots and changes of a plan.
func (p *plan) bytes() (n int64) {
	if s := p.single(); s != nil {
		n = singleBytes(s)
	}
	for _, t := range slices.Concat(p.tracks, p.partTracks()) {
		n += t.Base.Bytes + t.Bytes()
	}
	return n
}

func singleBytes(s *backup.Single) (n int64) {
	for _, sh := range s.Shards {
		n += sh.Bytes
	}
	return n
}

func (p *plan) String() string {
	return fmt.Sprintf("its state at %s, from %d bytes", ShowMoment(p.ms), p.bytes())
}
