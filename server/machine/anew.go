package machine

// EmptyOfAll is EmptyCopy for the shards of a backup. The shards were saved at different moments,
// so it takes the newest policies and libraries.
func EmptyOfAll(shards []*Machine) *Machine {
	next := shards[0].EmptyCopy()
	for _, m := range shards {
		if m.policies.Revision > next.policies.Revision {
			next.policies = m.policies
		}
		if m.libraries.Revision > next.libraries.Revision {
			next.libraries = m.libraries
		}
	}
	return next
}

// BeginAnew turns a restored state into the state of a new server, or of a shard of a new cluster.
// It forgets splits. A cluster with several shards takes over only policies and libraries with a
// revision.
func (m *Machine) BeginAnew(several, inCluster bool) {
	m.slots = slotState{rules: m.slots.rules && inCluster && !several}
	revision := func(was uint64, zero bool) uint64 {
		if !several || zero {
			return 0
		}
		return max(was, 1)
	}
	m.policies.Revision = revision(m.policies.Revision, m.policies.IsZero())
	m.libraries.Revision = revision(m.libraries.Revision, m.libraries.IsZero())
}
