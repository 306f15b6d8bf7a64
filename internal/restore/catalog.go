package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/streamd/streamd/internal/backup"
	"github.com/streamd/streamd/internal/bundles"
	"github.com/streamd/streamd/internal/objects"
)

// Catalog lists the backups of a target.
type Catalog struct {
	target     objects.Store
	history    *backup.History // nil: there is none
	backups    []*backup.Reader
	unusable   []error // about single backups
	unfinished []int   // single backups without a manifest
}

// mostListings bounds how often Examine begins.
const mostListings = 5

// Examine lists a target, and lets count look for problems. It begins again if they may stem from
// old backups that have expired meanwhile.
func Examine(ctx context.Context, target objects.Store, number int, r Report,
	count func(context.Context, *Catalog) (int, error),
) (c *Catalog, problems int, err error) {
	for listings := 1; ; listings++ {
		if c, err = readCatalog(ctx, target, number); err != nil {
			return nil, 0, err
		}
		problems, err = count(ctx, c)
		if problems == 0 && err == nil || c.history == nil || !c.history.Outdated(ctx) {
			return c, problems, err
		}
		if listings == mostListings {
			r.note("backups expire faster than they can be read, so a missing object need not be damage")
			return c, problems, err
		}
		r.note("old backups have expired meanwhile: beginning again")
	}
}

// readCatalog lists a target, or only the backup with a number other than 0. It finds missing
// objects, but reads too little to find all damaged ones.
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
		if c.history, err = backup.ReadHistory(ctx, target); err != nil && !errors.Is(err, backup.ErrNoHistory) {
			return nil, err
		}
	}
	if c.history == nil && len(numbers) == 0 {
		return nil, fmt.Errorf("%s has no complete backup", target)
	}
	stored, err := backup.StoredBundles(ctx, target)
	if err != nil {
		return nil, err
	}
	present := func(names []string, err error) error {
		if at := slices.IndexFunc(names, func(name string) bool { return stored[name] == 0 }); at >= 0 {
			return &bundles.DamageError{File: objects.Path(target, names[at]), Err: fs.ErrNotExist}
		}
		return err
	}
	for _, n := range numbers {
		r, err := backup.Open(ctx, target, n)
		if err == nil {
			err = present(r.BundleObjects(ctx))
		}
		if err != nil {
			c.unusable = append(c.unusable, fmt.Errorf("backup %d: %w", n, err))
		} else {
			c.backups = append(c.backups, r)
		}
	}
	if c.history == nil {
		return c, ctx.Err()
	}
	for _, base := range c.history.Bases() {
		if err := excludeBase(ctx, c.history, base, present(base.BundleObjects(ctx))); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// excludeBase makes a history do without a base if err is about damage. It returns other errors.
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
	all := slices.Clone(c.unusable)
	if c.history != nil {
		for _, fault := range c.history.Faults() {
			all = append(all, fault)
		}
	}
	return all
}

// Print writes a table of the times that can be restored and of the gaps, and then the faults.
func (c *Catalog) Print(w io.Writer, now time.Time) error {
	text := "\tFROM\tUNTIL\tAGE\tOF\n"
	age := func(ms int64) time.Duration { return max(now.Sub(time.UnixMilli(ms)), 0).Round(time.Second) }
	of := func(cluster string) string {
		if cluster == "" {
			return "a server"
		}
		return fmt.Sprintf("cluster %.8s", cluster)
	}
	for _, r := range c.backups {
		ms := r.Created.UnixMilli()
		text += fmt.Sprintf("manifests/%08d.json\t\t%s\t%v\t%s\n", r.Number, ShowMoment(ms), age(ms), of(r.Cluster))
	}
	if c.history != nil {
		var endMS int64
		for _, s := range c.history.Spans() {
			if endMS != 0 && endMS+1 < s.FromMS {
				text += fmt.Sprintf("gap\t%s\t%s\t\t\n", ShowMoment(endMS+1), ShowMoment(s.FromMS-1))
			}
			text += fmt.Sprintf("any moment\t%s\t%s\t%v\t%s\n", ShowMoment(s.FromMS), ShowMoment(s.UntilMS), age(s.UntilMS), of(s.Cluster))
			endMS = max(endMS, s.UntilMS)
		}
		if endMS == 0 {
			text += new(backup.GapError).Error() + "\n"
		}
	}
	for _, n := range c.unfinished {
		text += lacksManifest(n) + "\n"
	}
	for _, fault := range c.Faults() {
		text += fmt.Sprintf("damage: %v\n", fault)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, err := io.WriteString(table, text)
	return errors.Join(err, table.Flush())
}

// lacksManifest describes a backup without a manifest. That is no fault, because a lost manifest
// cannot be told from one that was never written.
func lacksManifest(number int) string {
	return fmt.Sprintf("backup %d lacks manifests/%08[1]d.json: it still runs, was cut off, or has lost that file", number)
}
