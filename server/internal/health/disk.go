package health

import (
	"fmt"

	"github.com/streamd/streamd/server/internal/room"
)

// diskAdvice says how to get free disk space. A single server without bundles lets its data take
// the room of the next snapshot. BGREWRITEAOF then fails, until the data is small enough.
func (s *server) diskAdvice() string {
	const trim = "`XTRIM` deletes unread jobs too, unless it has `ACKED`"
	if s.disk.SnapshotFits || s.disk.Bundles > 0 || s.Topology.Load() != nil {
		return "enlarge the disk. Or see with `streamd queues --finished` what the option KEEP can free, and then " +
			"send `BGREWRITEAOF`. " + trim
	}
	return fmt.Sprintf("enlarge the disk, or move other files off it. Or shrink the data (`used_memory`) from %d to %d MiB, "+
		"so that a snapshot fits: let workers finish their jobs, find the history with `streamd queues --finished`, "+
		"and delete its oldest part with a shorter `XCFGSET key KEEP time`. The server then frees its log by itself, "+
		"and KEEP can be raised again. %s",
		s.Host.UsedMemory()>>20, max(room.SnapshotRoom(s.disk.FreeBytes, s.env.DiskSizeBytes)>>20, 1), trim)
}

// roomAboveReserve evens out the cycle of snapshots. Otherwise a history that KEEP holds at its
// size would cause a finding before each of them.
func (s *server) roomAboveReserve() int64 {
	bytes := max(s.disk.FreeBytes-s.disk.ReserveBytes, 0)
	if host, ok := s.Host.(interface{ DiskOutlook() *room.Outlook }); ok {
		return host.DiskOutlook().LastingRoom(bytes)
	}
	return bytes
}
