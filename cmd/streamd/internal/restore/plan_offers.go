package restore

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/server/backup"
)

// UnsureError refuses a request that cannot be met, or is ambiguous.
type UnsureError struct {
	Reason error
	Offers []Offer
}

// Offer is an alternative request that can be met.
type Offer struct {
	Request
	About  string
	Choice *Choice // replaces the keys that were asked for, unless it is nil
}

func (e *UnsureError) Error() string { return e.Reason.Error() }
func (e *UnsureError) Unwrap() error { return e.Reason }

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
		case sh.LostHead != nil || sh.UntilMS >= min(era.UntilMS()-backup.RoundMS, beforeMS):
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
		list = append(list, Offer{Request: each, About: "each shard's newest state: " + strings.Join(p.notes, "; ")})
	}
	if single != nil && l.planNewest(r.limitMS()).record == single.record {
		list = append(list, Offer{
			Request: Request{Number: single.single().Number, AllowDamage: r.AllowDamage},
			About:   fmt.Sprintf("%v, of %s", single.record, ShowMoment(single.ms)),
		})
	}
	if moment != nil {
		list = append(list, Offer{
			Request: Request{History: r.History, UntilMS: moment.ms, AllowDamage: r.AllowDamage},
			About:   "the last complete state of the continuous backup",
		})
	}
	return list
}
