package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/server/backup/objects"
)

// Delete deletes single backups and eras of h, and then the bundles that no other backup needs. h
// may be nil if there are no eras.
func Delete(ctx context.Context, s objects.Store, singles []int, h *History, eras []int) error {
	var names []string
	for _, number := range singles {
		names = append(names, manifestObject(number)) // first, so that an interruption leaves no damaged backup
		for info, err := range s.List(ctx, fmt.Sprintf("%s%08d-", snapshotFolder, number)) {
			if err != nil {
				return err
			}
			names = append(names, info.Name)
		}
	}
	err := deleteAll(ctx, s, names...)
	if err == nil && len(eras) > 0 {
		err = h.dropSettlements(ctx, eras)
	}
	if err == nil && len(eras) > 0 {
		err = h.deleteMatching(ctx, func(_ string, l Line, _ []uint64) bool { return slices.Contains(eras, l.Era) })
	}
	if err != nil {
		return err
	}
	return sweepBundles(ctx, s, time.Now())
}
