package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

const settledPrefix = "settled-"

// settledName names the empty object that makes the lineage of a single backup current. It includes
// the time, because the number of a deleted backup may be used again.
func settledName(s *backup.Single) string {
	return fmt.Sprintf("%s%d-%d", settledPrefix, s.Number, s.AtMS)
}

// withSingle returns the lineage of a single backup, or nil if its manifest cannot be read.
func (c *Catalog) withSingle(s *backup.Single) *lineage {
	return c.find(func(l *lineage) bool { return l.last(func(r *record) bool { return r.single == s }) != nil })
}

// followSingles is backup.Standing for single backups, which have no takeover. The first backup of
// a restored server stands for one, and settles the related lineages. current is nil if there has
// been neither a recovery nor a settlement.
func (c *Catalog) followSingles(ctx context.Context) (current *lineage, settled map[*lineage]bool, err error) {
	if len(c.lineages) < 2 {
		return nil, nil, nil
	}
	stored := map[string]bool{}
	for info, err := range c.target.List(ctx, settledPrefix) {
		if err != nil {
			return nil, nil, err
		}
		stored[info.Name] = true
	}
	settled = map[*lineage]bool{} // has all lineages that have begun
	for at, s := range c.singles {
		l := c.withSingle(s)
		if l == nil {
			continue
		}
		sameOrigin := func(earlier *backup.Single) bool { return earlier.Origin == s.Origin }
		recovered := s.Origin.RestoredMS > 0 && !slices.ContainsFunc(c.singles[:at], sameOrigin)
		for earlier := range settled {
			if stored[settledName(s)] || recovered && earlier.root == l.root {
				settled[earlier] = true
				current = l
			}
		}
		settled[l] = false
		if current != nil && current.root == l.root {
			current = l
		}
	}
	return current, settled, nil
}

// settleSingles is Settle for a target without an owner. It chooses the newest backup's lineage.
func (c *Catalog) settleSingles(ctx context.Context) (string, error) {
	newest := c.singles[len(c.singles)-1]
	if newest.Fault != nil {
		return "", fmt.Errorf("%w: take a new backup of the server that has the right data first", newest.Fault)
	}
	about, needed := c.describeSettled(c.withSingle(newest))
	if !needed {
		return about, nil
	}
	if err := c.target.Put(ctx, settledName(newest), nil); !errors.Is(err, objects.ErrExists) {
		return about, err
	}
	return about, nil
}
