package session

import "context"

// Uploader is the continuous backup of a server.
type Uploader interface {
	// Status does not wait.
	Status() BackupStatus
	// TakeOver carries out XBACKUP TAKEOVER. It is called without the lock.
	TakeOver(ctx context.Context) error
}

// BackupRepairer is an Uploader that can check its target.
type BackupRepairer interface {
	Uploader
	// Repair carries out XBACKUP REPAIR, and returns its reply. It is called without the lock.
	Repair(ctx context.Context, force bool) (string, error)
}

// BackupStatus has the figures of INFO backup. In a cluster, the times are of all shards together.
type BackupStatus struct {
	Enabled bool
	Refused bool  // the history in the target is another server's
	Err     error // why uploads fail at the moment

	NewestMS   int64 // the newest moment that can be restored; 0: none is known
	BehindMS   int64 // age of NewestMS, or the time since the start
	SnapshotMS int64 // time of the newest snapshot in the target

	UploadedBytes int64
	SpoolBytes    int64 // of the changes that wait outside of the log
	Errors, Gaps  int64

	// Abandoned has the ids of the histories in the target that the server has gone back from,
	// separated by commas, until they are settled. Only the leader of the first shard knows them.
	Abandoned string
}

// BackupStatus returns the figures of the continuous backup.
func (n *Node) BackupStatus() BackupStatus {
	if n.Uploader == nil {
		return BackupStatus{Enabled: n.Settings.Backup().Target != ""}
	}
	return n.Uploader.Status()
}
