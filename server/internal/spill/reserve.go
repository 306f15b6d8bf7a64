package spill

import (
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Disk is the disk of the node, see diskwatch.Watch.
type Disk interface {
	releasedDisk
	Check(hasBundles bool, unused int64)
	Own() room.Disk
	Status(st *session.DiskStatus)
	TakesBundles(sh *shard.Shard) bool
}

// Arrived counts delayed entries that have left their bundles. They take disk space a second time
// until those files can go.
func (s *Spiller) Arrived(bytes int64) { s.unseen += bytes }

// TakesArrivals reports whether the disks of a shard have room for more such entries.
func (s *Spiller) TakesArrivals(sh *shard.Shard) bool {
	takes := s.options.Disk.Own().TakesArrivals(s.unseen) && s.options.Disk.TakesBundles(sh)
	s.starved = s.starved || !takes
	return takes
}

// roomToMerge reports whether a merge leaves room for the snapshot that frees its old files.
func (s *Spiller) roomToMerge() bool {
	disk := s.options.Disk.Own()
	disk.Free -= s.unseen
	return disk.Stage() < room.Overfull
}

func (s *Spiller) snapshotBytes() (n int64) {
	for _, sh := range s.host.Shards() {
		n += sh.SnapshotBytes()
	}
	return n
}

// SnapshotCannotFit reports whether the entries of a single server's streams alone exceed the free
// space. They take about as much in a snapshot as in memory, unlike small keys.
func (s *Spiller) SnapshotCannotFit() bool {
	disk := s.options.Disk.Own()
	if !disk.Lenient || !disk.Below(disk.Snapshot) {
		return false
	}
	entries, _ := s.entryBytes()
	return disk.Below(min(entries, disk.Snapshot) / 8 * 7)
}
