package restore

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// Settle makes the lineage of the target's owner current, so that no restore asks about the others.
// It deletes nothing, and describes the result.
func Settle(ctx context.Context, target objects.Store) (string, error) {
	c, err := readCatalog(ctx, target, 0)
	if err != nil {
		return "", err
	}
	if c.history == nil {
		return c.settleSingles(ctx)
	}
	owned := c.owned()
	if owned == nil {
		return "", fmt.Errorf("%s: %w, so no history is current: choose one with `streamd restore --history`",
			target, backup.ErrNoHistory)
	}
	if owned.planNewest(math.MaxInt64) == nil {
		return "", fmt.Errorf("history %s of the target's owner has no complete state: "+
			"wait until its `INFO backup` shows the state ok", owned.shortID())
	}
	if !owned.current {
		if err := checkUploads(ctx, target, owned); err != nil {
			return "", err
		}
	}
	about, needed := c.describeSettled(owned)
	if !needed {
		return about, nil
	}
	return about, c.history.Settle(ctx, owned.last((*record).isEra).Number, time.Now())
}

// describeSettled describes the target after a settlement, and reports whether it needs one.
func (c *Catalog) describeSettled(chosen *lineage) (about string, needed bool) {
	about = fmt.Sprintf("%v, is current", chosen)
	for _, l := range c.lineages {
		if l != chosen {
			about += fmt.Sprintf("\n%v, is abandoned, and can still be restored with --history", l)
			needed = needed || !l.settled
		}
	}
	return about, needed
}

// SettleAdvice returns the end of an error that says how to end the choice between histories. It
// returns "" if the request needs no choice.
func (c *Catalog) SettleAdvice(r Request) string {
	if _, err := c.chooseLineage(r); err == nil || len(c.named(r.History)) < 2 {
		return ""
	}
	target := cli.Quote(c.target.String())
	claim := "send it `XBACKUP TAKEOVER`"
	if c.history == nil {
		claim = fmt.Sprintf("back it up with `streamd backup %s --addr HOST:PORT`", target)
	}
	return fmt.Sprintf(": it has several histories, so choose one with --history. To end the choice, start or "+
		"restore the server that has the right data, %s, and then run `streamd backup settle %s`", claim, target)
}

// ownerSlack allows for slow uploads, and for the skew of clocks.
const ownerSlack = 30 * time.Second

// checkUploads returns an error if the owner of a lineage has stopped, as a copy does after a drill.
func checkUploads(ctx context.Context, target objects.Store, l *lineage) error {
	era := l.last((*record).isEra)
	head, err := backup.ListHead(ctx, target, backup.Line{Era: era.Number, Group: era.Shards[0].Group}, 0)
	if err != nil {
		return err
	}
	if !head.Stopped && time.Since(time.UnixMilli(era.UntilMS()+2*head.IntervalMS)) < ownerSlack {
		return nil
	}
	return fmt.Errorf("the owner of %s, which writes history %s, has not uploaded since %s. After a drill, send "+
		"`XBACKUP TAKEOVER` to the original server. If this owner has the right data, start it first",
		target, l.shortID(), ShowMoment(era.UntilMS()))
}
