package restore

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// retiredAfterMS is how much newer another lineage must be to show that a server no longer uploads.
const retiredAfterMS = 60 * 60 * 1000

// Forget deletes all backups of the lineage whose id begins with id, and describes them. With
// dryRun it only describes them.
func Forget(ctx context.Context, target objects.Store, id string, dryRun bool) (string, error) {
	c, err := readCatalog(ctx, target, 0)
	if err != nil {
		return "", err
	}
	l, err := c.exactlyOne(c.named(id), Request{History: id})
	if err != nil {
		return "", err
	}
	if err := c.checkDispensable(l); err != nil {
		return "", err
	}
	var singles, eras []int
	for _, r := range l.records {
		if r.isEra() {
			eras = append(eras, r.Number)
		} else {
			singles = append(singles, r.single.Number)
		}
	}
	about := l.String()
	if p := l.planNewest(math.MaxInt64); p != nil {
		about += fmt.Sprintf(", whose newest state has %d bytes of snapshots and changes", p.bytes())
	}
	if !l.current && c.inLine(c.current(), l.records[0].FromMS) == l {
		about += ", and with it restore points of the current history from before its recovery"
	}
	if dryRun && !l.settled {
		about += ". `streamd backup settle` ends a finding or a choice, and deletes nothing"
	}
	if dryRun {
		return about, nil
	}
	return about, backup.Delete(ctx, target, singles, c.history, eras)
}

// checkDispensable returns an error for the only lineage that can be restored, and for one that a
// server still writes.
func (c *Catalog) checkDispensable(l *lineage) error {
	var othersMS int64
	for _, other := range c.lineages {
		if p := other.planNewest(math.MaxInt64); other != l && p != nil {
			othersMS = max(othersMS, p.ms)
		}
	}
	if othersMS == 0 {
		return fmt.Errorf("%s has no complete backup besides %v", c.target, l)
	}
	last := l.last((*record).isEra)
	if last != nil && othersMS < last.UntilMS()+retiredAfterMS &&
		!slices.ContainsFunc(c.history.Eras(), func(e backup.Era) bool { return e.Number > last.Number }) {
		return fmt.Errorf("history %s belongs to the server that owns the target: "+
			"first send XBACKUP TAKEOVER to the server that replaces it", l.shortID())
	}
	return nil
}
