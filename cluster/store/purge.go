package store

import "fmt"

// DropThrough drops the entries up to an index, also those that are kept for nodes that are behind.
// It fails unless the newest snapshot has them.
func (g *GroupLog) DropThrough(index uint64) error {
	g.storing.Lock()
	defer g.storing.Unlock()
	if end, _ := g.SnapshotEnd(); end < index {
		return fmt.Errorf("the snapshot of group %d reaches to entry %d, not to %d", g.id, end, index)
	}
	return g.trim(index + 1)
}

// Rotate is aof.Log.Rotate.
func (s *NodeLog) Rotate() (next uint64, err error) { return s.log.Rotate() }

// Erase deletes the segments before an index that Rotate has returned. It first writes the entries
// again that groups still have there. It fails if a group was too busy for that.
func (s *NodeLog) Erase(next uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	need := next
	for _, g := range s.groups {
		if err := g.move(next); err != nil {
			return s.failed(err)
		}
		need = min(need, g.needs())
	}
	if err := s.log.Drop(need); err != nil {
		return s.failed(err)
	}
	return s.log.Erase(next)
}
