package store

import "fmt"

// DropThrough drops the entries up to an index, even those that are retained for lagging nodes. It
// fails unless the newest snapshot includes them.
func (g *GroupLog) DropThrough(index uint64) error {
	g.storing.Lock()
	defer g.storing.Unlock()
	if end, _ := g.SnapshotEnd(); end < index {
		return fmt.Errorf("the snapshot of shard %d reaches to entry %d, not to %d", g.id, end, index)
	}
	return g.trim(index + 1)
}

// Erase deletes the segments that contain records up to a count that Progress has returned. It
// first rewrites the entries that groups still have in these segments. It fails if a group was too
// busy for that, or if the next segment is not ready.
func (s *NodeLog) Erase(upTo uint64) error {
	if err := s.log.Rotate(upTo); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	need := s.log.Written() + 1
	for _, g := range s.groups {
		if err := g.move(upTo + 1); err != nil {
			return s.failed(err)
		}
		need = min(need, g.needs())
	}
	if err := s.log.Drop(need); err != nil {
		return s.failed(err)
	}
	return s.log.Erase(upTo)
}
