package restore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/streamd/streamd/server/backup"
)

// The line of a lineage consists of its own moments, and of those of each ancestor up to the moment
// that was restored from it.

// markCurrent marks the current lineage and the settled ones. None counts as settled while the
// current one has no complete state, so that a restore offers them all.
func (c *Catalog) markCurrent(ctx context.Context) error {
	ofSingles, settledBySingles, err := c.followSingles(ctx)
	if err != nil {
		return err
	}
	current := ofSingles
	var standing backup.Standing
	if c.history != nil {
		standing = c.history.Standing()
		current = c.withEra(standing.Current)
	}
	if current == nil {
		return nil
	}
	current.current = true
	if len(c.lineages) == 1 || current.planNewest(math.MaxInt64) == nil {
		return nil
	}
	for _, l := range c.lineages {
		era := cmp.Or(l.last((*record).isEra), new(record))
		single := cmp.Or(l.last(func(r *record) bool { return !r.isEra() }), new(record))
		bySingles := current == ofSingles && l.history == nil && settledBySingles[l]
		l.settled = !l.current && (bySingles || standing.Settled(era.Number, single.FromMS))
	}
	return nil
}

// find returns the newest lineage that matches, or nil.
func (c *Catalog) find(matches func(*lineage) bool) *lineage {
	for _, l := range slices.Backward(c.lineages) {
		if matches(l) {
			return l
		}
	}
	return nil
}

func (c *Catalog) withEra(number int) *lineage {
	return c.find(func(l *lineage) bool {
		return l.last(func(r *record) bool { return r.isEra() && r.Number == number }) != nil
	})
}

// current returns the current lineage, or nil: a target with only single backups may have none.
func (c *Catalog) current() *lineage { return c.find(func(l *lineage) bool { return l.current }) }

// owned returns the lineage that the owner of the target writes, or nil.
func (c *Catalog) owned() *lineage {
	newest := 0
	for _, l := range c.lineages {
		if era := l.last((*record).isEra); era != nil {
			newest = max(newest, era.Number)
		}
	}
	return c.withEra(newest)
}

// role returns the words that follow the name of a lineage in a choice.
func (l *lineage) role() string {
	switch {
	case l.current:
		return " (current)"
	case l.settled:
		return " (abandoned)"
	}
	return ""
}

// covers reports whether a backup of the lineage was written at a time. It may have a gap there.
func (l *lineage) covers(ms int64) bool {
	return l.last(func(r *record) bool { return r.FromMS <= ms && ms <= r.UntilMS() }) != nil
}

// writerAt returns the lineage whose era was the last to begin up to a time, or else the first one.
func writerAt(all []*lineage, ms int64) *lineage {
	number := func(l *lineage) int {
		return cmp.Or(l.last(func(r *record) bool { return r.isEra() && r.FromMS <= ms }), new(record)).Number
	}
	return slices.MaxFunc(all, func(a, b *lineage) int { return number(a) - number(b) })
}

// parent returns the moment from which a lineage was restored, or 0, and the lineage that still has
// this moment, or nil.
func (c *Catalog) parent(l *lineage) (*lineage, int64) {
	first := l.records[0]
	return c.find(func(p *lineage) bool {
		return p.root == l.root && p.records[0].FromMS < first.FromMS && p.covers(first.RestoredMS)
	}), first.RestoredMS
}

// lineAt returns the newest moment up to ms in the line of l, and the lineage that has it. The
// lineage is nil if it is unknown, as for the time before a start from an old disk image.
func (c *Catalog) lineAt(l *lineage, ms int64) (*lineage, int64) {
	for l != nil && ms < l.records[0].FromMS {
		var restoredMS int64
		l, restoredMS = c.parent(l)
		ms = min(ms, cmp.Or(restoredMS, ms))
	}
	return l, ms
}

// inLine returns the lineage that has a moment of the line of l, or nil.
func (c *Catalog) inLine(l *lineage, ms int64) *lineage {
	if from, newestMS := c.lineAt(l, ms); newestMS == ms {
		return from
	}
	return nil
}

// offerLine returns the requests for the newest moment up to r.UntilMS in the line of l.
func (c *Catalog) offerLine(l *lineage, r Request) []Offer {
	from, ms := c.lineAt(l, r.UntilMS)
	if from == nil {
		return nil
	}
	r.History = l.shortID()
	r.UntilMS = ms
	offers := from.offers(r)
	for at := range offers {
		offers[at].About = fmt.Sprintf("history %s%s: its last state before that time", r.History, l.role())
	}
	return offers
}

// leavesLine returns an error if a request names no history, and its moment in l is known not to
// lie in the current line.
func (c *Catalog) leavesLine(l *lineage, r Request) error {
	current := c.current()
	if r.History != "" || r.UntilMS < l.records[0].FromMS || current == nil || l == current {
		return nil
	}
	if from, ms := c.lineAt(current, r.UntilMS); ms == r.UntilMS && (from == nil || from == l) {
		return nil
	}
	return fmt.Errorf("%s lies in the abandoned part of history %s: the current history %s never had that state",
		ShowMoment(r.UntilMS), l.shortID(), current.shortID())
}

// offerSides returns the choices for a request that leavesLine objects to, the current line first.
func (c *Catalog) offerSides(l *lineage, r Request) []Offer {
	return append(c.offerLine(c.current(), r), c.offerLineage(l, r)...)
}

// refuseAbandoned keeps changes that a recovery has undone out of a running server, unless the
// request names their history.
func (c *Catalog) refuseAbandoned(r Request) error {
	l, _ := c.chooseLineage(r) // the restore reports an error
	if l == nil {
		return nil
	}
	if reason := c.leavesLine(l, r); reason != nil {
		return &UnsureError{reason, c.offerSides(l, r)}
	}
	return nil
}
