package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// Catalog lists the contents of a target: whose backups it has, how far each shard reaches, and
// what is missing.
type Catalog struct {
	target     objects.Store
	history    *backup.History  // nil: there is none
	singles    []*backup.Single // by number
	lineages   []*lineage       // the oldest first
	unfinished []int            // single backups without a manifest
	orphans    []*backup.Single // the newest first
	encrypted  bool             // set by Examine
	findings   []error          // problems that Verify has found, and that concern no single object
}

// readCatalog lists a target, or only the backup with a number other than 0. It reads manifests and
// records, but no data.
func readCatalog(ctx context.Context, target objects.Store, number int) (c *Catalog, err error) {
	c = &Catalog{target: target}
	numbers := []int{number}
	if number == 0 {
		if numbers, err = backup.Numbers(ctx, target); err != nil {
			return nil, err
		}
		if c.unfinished, err = backup.WithoutManifest(ctx, target, numbers); err != nil {
			return nil, err
		}
		if c.history, err = backup.ReadHistory(ctx, target); err == nil {
			c.history.FollowPastHeads()
		} else if !errors.Is(err, backup.ErrNoHistory) {
			return nil, err
		}
	}
	if c.history == nil && len(numbers) == 0 {
		return nil, fmt.Errorf("%s has no complete backup", target)
	}
	if c.singles, err = backup.ReadSingles(ctx, target, numbers); err != nil {
		return nil, err
	}
	c.lineages = lineagesOf(c.history, c.singles)
	if err := c.markCurrent(ctx); err != nil {
		return nil, err
	}
	return c, c.findOrphans(ctx)
}

// single returns the single backup with a number, or nil.
func (c *Catalog) single(number int) *backup.Single {
	if at := slices.IndexFunc(c.singles, func(s *backup.Single) bool { return s.Number == number }); at >= 0 {
		return c.singles[at]
	}
	return nil
}

// maxListings bounds how often Examine starts over.
const maxListings = 5

// Examine lists a target, and calls count to look for problems. It starts over if the problems may
// stem from old backups that have expired meanwhile.
func Examine(ctx context.Context, target objects.Store, number int, r Report,
	count func(context.Context, *Catalog) (int, error),
) (c *Catalog, problems int, err error) {
	for listings := 1; ; listings++ {
		if c, err = readCatalog(ctx, target, number); err == nil {
			err = c.findMissingBundles(ctx)
		}
		if err == nil {
			c.encrypted, err = backup.IsEncrypted(ctx, target)
		}
		if err != nil {
			return nil, 0, err
		}
		problems, err = count(ctx, c)
		if problems == 0 && err == nil || c.history == nil || !c.history.Outdated(ctx) {
			return c, problems, err
		}
		if listings == maxListings {
			r.note("backups expire faster than they can be read, so a missing object may just have expired")
			return c, problems, err
		}
		r.note("old backups have expired meanwhile: starting over")
	}
}

// findMissingBundles reads the front of each state, and excludes those that lack a bundle.
func (c *Catalog) findMissingBundles(ctx context.Context) error {
	stored, err := backup.StoredBundles(ctx, c.target)
	if err != nil {
		return err
	}
	present := func(names []string, err error) error {
		if at := slices.IndexFunc(names, func(name string) bool { return stored[name] == 0 }); at >= 0 {
			return &bundles.DamageError{File: objects.Path(c.target, names[at]), Err: fs.ErrNotExist}
		}
		return err
	}
	for _, s := range c.singles {
		if s.Fault == nil {
			s.Exclude(present(s.BundleObjects(ctx)))
		}
	}
	if c.history == nil {
		return ctx.Err()
	}
	for _, base := range c.history.Bases() {
		if err := excludeBase(ctx, c.history, base, present(base.BundleObjects(ctx))); err != nil {
			return err
		}
	}
	return nil
}

// excludeBase excludes a base from a history if err reports damage. It returns any other error.
func excludeBase(ctx context.Context, h *backup.History, base *backup.Base, err error) error {
	if LostBundle(err) != nil {
		err = lacksBundle(base, err)
	}
	if exclude(ctx, h, err) {
		return nil
	}
	return err
}

// Faults returns an error for each object that is known to be missing or damaged.
func (c *Catalog) Faults() []error {
	all := slices.Clone(c.findings)
	for _, s := range c.singles {
		if s.Fault != nil {
			all = append(all, s.Fault)
		}
	}
	if c.history != nil {
		for _, fault := range c.history.Faults() {
			all = append(all, fault)
		}
	}
	return all
}

// lacksManifest describes a backup without a manifest. Such a backup is no fault, because a lost
// manifest looks the same as one that was never written.
func lacksManifest(number int) string {
	return fmt.Sprintf("backup %d lacks manifests/%08[1]d.json: it still runs, was cut off, or has lost that file", number)
}
