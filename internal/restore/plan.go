package restore

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/backup"
)

// Request says which state of a target is wanted. The zero value asks for the newest one.
type Request struct {
	Number    int    // of a single backup
	History   string // the beginning of the id of a lineage, or of a cluster in it
	UntilMS   int64  // a moment of the continuous backup
	EachShard bool   // each shard as far as it reaches, at most to UntilMS
	// AllowDamage accepts lost heads, and with EachShard the loss of whole shards.
	AllowDamage bool
}

func (r Request) limitMS() int64 { return cmp.Or(r.UntilMS, math.MaxInt64) }

// UnsureError refuses a request that has no answer, or more than one.
type UnsureError struct {
	Reason error
	Offers []Offer
}

// Offer is a request that can be met.
type Offer struct {
	Request
	About string
}

func (e *UnsureError) Error() string { return e.Reason.Error() }
func (e *UnsureError) Unwrap() error { return e.Reason }

// plan is the answer to a Request: a state of all shards at one time, with newer states of some.
type plan struct {
	lineage  *lineage
	record   *record         // nil if there are only parts
	ms       int64           // the result has all writes before it
	tracks   []*backup.Track // if the record is an era
	parts    []part          // they take the place of the record's slots
	furthest []*backup.Track // the tracks that the parts were chosen from
	notes    []string
}

// roundMS is how far apart the shards of one round of uploads may end.
const roundMS = 1000

// plan decides what a restore takes. It fails with an *UnsureError rather than pass over data that
// the request asks for.
func (c *Catalog) plan(r Request) (*plan, error) {
	if r.Number != 0 {
		for _, l := range c.lineages {
			if p := l.planSingle(func(s *backup.Single) bool { return s.Number == r.Number }); p != nil {
				return p, nil
			}
		}
		return nil, errors.Join(c.Faults()...)
	}
	l, err := c.chooseLineage(r)
	if err != nil {
		return nil, err
	}
	var p *plan
	switch {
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
		return nil, c.refuse(l, r, err)
	}
	newer, serious := c.newerThan(p, r)
	if serious && r.UntilMS == 0 && !r.EachShard {
		return nil, c.refuse(l, r, fmt.Errorf("%s has traces of newer data than it can restore in full:%s",
			c.target, listed(newer)))
	}
	for _, text := range newer {
		p.notes = append(p.notes, "passed over: "+text)
	}
	p.notes = append(p.notes, c.caveats(p)...)
	return p, nil
}

// chooseLineage returns the only lineage that a request can mean.
func (c *Catalog) chooseLineage(r Request) (*lineage, error) {
	if len(c.lineages) == 0 {
		return nil, errors.Join(append(c.Faults(), fmt.Errorf("%s has no complete backup", c.target))...)
	}
	var found []*lineage
	for at, l := range c.lineages {
		begun := at == 0 || r.History != "" || l.records[0].FromMS <= r.limitMS()
		if begun && l.hasID(r.History) {
			found = append(found, l)
		}
	}
	if len(found) == 1 {
		return found[0], nil
	}
	text := "has unrelated histories, as after a start with an empty data directory"
	if found == nil {
		found, text = c.lineages, fmt.Sprintf("has no history %q, only", r.History)
	}
	unsure, names := new(UnsureError), []string(nil)
	for _, l := range found {
		names = append(names, l.String())
		if r.History = l.shortID(); r.History == "" {
			continue
		}
		var offers []Offer
		if p, err := c.only(l).plan(r); err == nil {
			offers = []Offer{{r, fmt.Sprintf("its state at %s, from %d bytes", ShowMoment(p.ms), p.bytes())}}
		} else {
			offers = l.offers(r)
		}
		for _, o := range offers {
			unsure.Offers = append(unsure.Offers, Offer{o.Request, "history " + r.History + ": " + o.About})
		}
	}
	unsure.Reason = fmt.Errorf("%s %s:%s", c.target, text, listed(names))
	return nil, unsure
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
		return nil, fmt.Errorf("%v: %w, which the setting backup-target begins", l, backup.ErrNoHistory)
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

// planNewest returns the newest whole state up to a time, or nil. Indexes decide where they can,
// because the time of a single backup is that of another clock, before its snapshots.
func (l *lineage) planNewest(limitMS int64) *plan {
	moment, single := l.candidates(limitMS)
	if moment == nil || single == nil {
		return cmp.Or(moment, single)
	}
	if s, era := single.record, moment.record; l.sameLogs(s, era) && moment.ms <= single.ms+maxSkewMS {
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

// newerThan describes the traces of data that a plan lacks. serious is false if that is no more than
// the rest of the last round of uploads.
func (c *Catalog) newerThan(p *plan, r Request) (traces []string, serious bool) {
	l := p.lineage
	for _, s := range c.singles {
		own := s.Shards == nil || l.last(func(r *record) bool { return r.single == s }) != nil
		if own && s.Fault != nil && p.precedes(s) {
			traces, serious = append(traces, s.Fault.Error()), true
		}
	}
	moment, single := l.candidates(math.MaxInt64)
	if single != nil && p.precedes(single.record.single) {
		traces = append(traces, fmt.Sprintf("%v of %s", single.record, ShowMoment(single.ms)))
	}
	newest := l.last((*record).isEra)
	for _, era := range l.records {
		if !era.isEra() || moment != nil && era.Number < moment.record.Number && era != p.record {
			continue
		}
		slackMS := int64(0)
		if moment != nil && era == moment.record && len(era.Shards) > 1 && moment.ms == l.history.NewestMS() {
			slackMS = roundMS
		}
		var ahead []uint16
		for _, sh := range era.Shards {
			if sh.LostHead != nil && era == newest {
				traces = append(traces, fmt.Sprintf("%v, so %s may have later changes", sh.LostHead, showShard(sh.Group)))
				serious = serious || !r.AllowDamage
			}
			if p.lacks(era, sh) {
				ahead, serious = append(ahead, sh.Group), serious || slackMS == 0 || sh.ChangedMS > p.ms+slackMS
			}
		}
		if ahead != nil {
			traces = append(traces, fmt.Sprintf("changes of %s up to %s", showShards(ahead), ShowMoment(era.changedMS())))
		}
	}
	return traces, serious
}

func showShards(groups []uint16) string {
	if len(groups) == 1 {
		return showShard(groups[0])
	}
	return "shards " + strings.ReplaceAll(strings.Trim(fmt.Sprint(groups), "[]"), " ", ", ")
}

// precedes reports whether a single backup may be newer than the plan.
func (p *plan) precedes(s *backup.Single) bool {
	if taken := p.single(); taken != nil {
		return s.Number > taken.Number
	}
	return s.AtMS > p.ms
}

// lacks reports whether a shard of an era has changes that the plan does not restore.
func (p *plan) lacks(era *record, sh backup.Reach) bool {
	for _, part := range p.parts {
		if part.Group == sh.Group {
			return sh.ChangedMS > part.UntilMS()
		}
	}
	if p.record != nil && p.lineage.sameLogs(p.record, era) && sh.ChangedMS <= p.ms+maxSkewMS {
		return sh.LastIndex > p.record.shard(sh.Group).LastIndex
	}
	return sh.ChangedMS > p.ms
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
		for _, sh := range s.Shards {
			n += sh.Bytes
		}
	}
	for _, t := range slices.Concat(p.tracks, p.partTracks()) {
		n += t.Base.Bytes + t.Bytes()
	}
	return n
}

// caveats returns what else an operator has to know of a plan.
func (c *Catalog) caveats(p *plan) []string {
	notes := p.lineage.abandoned(cmp.Or(p.record, p.lineage.last((*record).isEra)))
	for _, l := range c.lineages {
		if l != p.lineage {
			notes = append(notes, fmt.Sprintf("passed over: the unrelated %v", l))
		}
	}
	if p.lineage.guessed() {
		notes = append(notes, "warning: backups of release 0.4.0 do not tell their origin, so the newest state "+
			"may be that of an empty or unrelated server. `streamd backup list` shows the earlier ones")
	}
	for _, n := range c.unfinished {
		notes = append(notes, lacksManifest(n))
	}
	return notes
}

// refuse adds the known causes and the offers to an error.
func (c *Catalog) refuse(l *lineage, r Request, reason error) *UnsureError {
	causes := l.lagging(r.limitMS())
	for _, fault := range c.Faults() {
		if text := fault.Error(); !strings.Contains(reason.Error(), text) { // print each only once
			causes = append(causes, text)
		}
	}
	if causes != nil {
		reason = fmt.Errorf("%w\nWhat is wrong:%s", reason, listed(causes))
	}
	return &UnsureError{reason, l.offers(r)}
}

// lagging describes the shards of the newest era that end before the others and before a time.
func (l *lineage) lagging(beforeMS int64) (texts []string) {
	era := l.last((*record).isEra)
	if era == nil || len(era.Shards) == 1 || beforeMS < era.FromMS {
		return nil
	}
	for _, sh := range era.Shards {
		switch {
		case sh.LostHead != nil || sh.UntilMS >= min(era.untilMS()-roundMS, beforeMS):
		case sh.UntilMS == 0:
			texts = append(texts, showShard(sh.Group)+" lags: it has no upload")
		default:
			texts = append(texts, fmt.Sprintf("%s lags: its uploads end at %s", showShard(sh.Group), ShowMoment(sh.UntilMS)))
		}
	}
	return texts
}

// offers returns the requests that come closest to one that cannot be met.
func (l *lineage) offers(r Request) (list []Offer) {
	moment, single := l.candidates(r.limitMS())
	each := Request{History: r.History, UntilMS: r.UntilMS, EachShard: true, AllowDamage: true}
	if p, err := l.planEachShard(each); err == nil && p.parts != nil && (p.record != nil || moment == nil || p.newestMS() > moment.ms) {
		each.AllowDamage = r.AllowDamage || p.lostSlots() != nil
		list = append(list, Offer{each, "each shard's newest state: " + strings.Join(p.notes, "; ")})
	}
	if single != nil && (moment == nil || single.ms >= moment.ms-maxSkewMS) {
		list = append(list, Offer{
			Request{Number: single.single().Number, AllowDamage: r.AllowDamage},
			fmt.Sprintf("%v, of %s", single.record, ShowMoment(single.ms)),
		})
	}
	if moment != nil {
		list = append(list, Offer{
			Request{History: r.History, UntilMS: moment.ms, AllowDamage: r.AllowDamage},
			"the newest whole moment of the continuous backup before that",
		})
	}
	return list
}
