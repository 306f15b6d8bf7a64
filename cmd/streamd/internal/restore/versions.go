package restore

import (
	"context"
	"fmt"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// WithVersions calls read for a target that may be a versioned bucket. It shows the progress of
// listing an earlier state. It also names an emptied bucket, even one that has new backups: they
// may come from a server that has lost its data.
func WithVersions(ctx context.Context, target objects.Store, report Report, read func() error) error {
	step := report.Progress.Start("listed", "versions", 0)
	err := objects.ListVersions(ctx, target, step.Add)
	step.Stop()
	if err != nil {
		return err
	}
	err = read()
	switch hint := backup.EmptiedHint(ctx, target); {
	case hint == "":
	case err != nil:
		err = fmt.Errorf("%w\n%s", err, hint)
	default:
		report.note("%s", hint)
	}
	return err
}
