package executor

import (
	"context"

	"github.com/streamd/streamd/server/session"
)

// ServeBackups makes b carry out XBACKUP.
func (ex *Executor) ServeBackups(b session.Backups) {
	ex.Lock()
	defer ex.Unlock()
	ex.node.Backups = b
}

// ServePurges makes purge carry out XPURGE.
func (ex *Executor) ServePurges(purge session.Purge) {
	ex.Lock()
	defer ex.Unlock()
	ex.node.Purge = purge
}

// FreshSnapshot returns once the newest snapshot contains every change that was acknowledged before
// the call. The caller does not hold the lock.
func (ex *Executor) FreshSnapshot(ctx context.Context) error { return ex.saver.Fresh(ctx) }

// FinalSnapshot writes a snapshot after the loops have stopped. The caller does not hold the lock.
func (ex *Executor) FinalSnapshot(ctx context.Context) { ex.saver.Final(ctx) }

// ServeUploader makes INFO and XBACKUP ask u about the continuous backup.
func (ex *Executor) ServeUploader(u session.Uploader) {
	ex.Lock()
	defer ex.Unlock()
	ex.node.Uploader = u
}

// DiskReserve returns the disk space that must stay free for bundles. It is safe without the lock.
func (ex *Executor) DiskReserve() int64 { return ex.space.Reserve() }
