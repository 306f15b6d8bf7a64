package spill

// noticeDamage asks for a snapshot when the number of damaged bundles has grown. The log may
// contain ops that read these bundles, and a restart could not replay such ops.
func (s *Spiller) noticeDamage(damaged int64) {
	if damaged > s.damaged {
		s.replaceLog()
	}
	s.damaged = damaged
}

func (s *Spiller) replaceLog() {
	if saver := s.options.Saver; saver.Status().Enabled {
		saver.Schedule()
	}
}

// DropsDamage is called when damaged entries are about to be deleted. The cache may have served
// them to ops since the damage was found.
func (s *Spiller) DropsDamage() {
	s.replaceLog()
	s.RewriteDamaged()
}

// RewriteDamaged starts a scan at once if any bundle is damaged, and reports whether one is. The
// scan queues a rewrite for each bundle whose bad blocks contain no live entries.
func (s *Spiller) RewriteDamaged() bool {
	if s.store == nil || s.store.Stats().Damaged == 0 {
		return false
	}
	s.scan.urgent = true
	s.reschedule(0)
	return true
}

// Rewriting reports whether the work of RewriteDamaged may still be under way.
func (s *Spiller) Rewriting() bool {
	return s.scan.urgent || s.scan.walks != nil || len(s.rewrites.queue) > 0
}
