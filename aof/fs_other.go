//go:build unix && !linux

package aof

import (
	"os"

	"golang.org/x/sys/unix"
)

// Sync is os.File.Sync, which on macOS also empties the drive's cache.
func (f osFile) Sync() error { return f.File.Sync() }

// Allocate refuses what does not fit. It reserves nothing: the usual file systems of these systems write to new places anyway.
func (f osFile) Allocate(size int64) error {
	if !f.hasRoom(size) {
		return unix.ENOSPC
	}
	return f.Truncate(size)
}

// blockBytes returns the unit of a file system's block counts.
func blockBytes(disk *unix.Statfs_t) int64 { return int64(disk.Bsize) }

// lastReference reports false, because these systems do not tell whether another process reads a
// file.
func lastReference(*os.File) bool { return false }
