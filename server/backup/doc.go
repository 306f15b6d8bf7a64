// Package backup writes and reads the directory of `streamd backup`, its target:
//
//	streamd-backup            marks the directory, and is locked while a backup is written
//	bundles/NAME.bundle       shared by all backups
//	snapshots/N-GROUP.snap    the state of each shard in backup N
//	manifests/N.json          written last: backup N is complete
//	history/, holds/          the continuous backup: see History and HoldBundles
//
// Each file gets its name when it is whole, and never changes. So an interrupted backup damages no
// earlier one, and leaves its bundles to the next.
//
// A target is plain or encrypted from its first backup on: see WithRecipients and WithIdentities.
//
// This package is not meant for use by other programs.
package backup
