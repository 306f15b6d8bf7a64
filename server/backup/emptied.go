package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup/objects"
)

// EmptiedHint says how to read the backups of a versioned bucket that somebody has emptied, or
// returns "". It looks for a deletion of the target's mark, which streamd never deletes.
//
// The hint leaves the time open: a deletion of many objects takes long, and reaches the mark last.
func EmptiedHint(ctx context.Context, store objects.Store) string {
	plainAt, plain := objects.Deleted(ctx, store, aof.BackupMark)
	at, encrypted := objects.Deleted(ctx, store, aof.EncryptedBackupMark)
	if !plain && !encrypted {
		return ""
	}
	if plainAt.After(at) {
		at = plainAt
	}
	when := ""
	if !at.IsZero() {
		when = " at about " + at.UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("%s was emptied%s, but the bucket keeps versions. To get the earlier backups, verify and "+
		"restore '%[1]s?at=TIME', with a TIME just before the deletion began (docs/restore.md)", store, when)
}
