package spill

// A group that drains a backlog logs few bytes, but a replay of them reads all its blocks again. So
// the size of the log alone does not tell when a snapshot is due.
const (
	// readBytes is the usual size of a block.
	readBytes = 64 << 10
	// A snapshot is due when the bytes read reach both minReplayed and replayedStates times the
	// size of the state.
	minReplayed    = 512 << 20
	replayedStates = 8
)

// replayCost counts the reads since the last snapshot. Reads of queries count too.
type replayCost struct {
	saves int64 // snapshots so far
	reads int64 // the store's read count at the last snapshot
}

// due reports whether a snapshot of stateBytes should begin. If so, it resets the count.
func (c *replayCost) due(reads, saves, changes, stateBytes int64) bool {
	if saves != c.saves {
		c.saves, c.reads = saves, reads
	}
	if changes == 0 || (reads-c.reads)*readBytes < max(minReplayed, replayedStates*stateBytes) {
		return false
	}
	c.reads = reads
	return true
}

// boundReplay asks for a snapshot if a start would have to read too many blocks.
func (s *Spiller) boundReplay(reads int64) {
	saver := s.options.Saver
	if percentage, _ := s.options.Settings.AutoRewrite(); percentage == 0 || reads == 0 || saver.Running() != nil {
		return
	}
	if log := saver.Status(); log.Enabled && s.replay.due(reads, log.Saves, log.ChangesSince, s.host.StateBytes()) {
		saver.Schedule()
	}
}
