package streams

import "github.com/streamd/streamd/server/machine"

// A stream without groups is a plain log, unless a policy sets RETRY for it. Then its entries are
// jobs, whose worker has never started.

// mayLackGroup reports whether grouplessFrom has to see a packed stream.
func mayLackGroup(m *machine.Machine, key string, s *machine.Sketch) bool {
	return s.Groups == 0 && s.Entries > 0 && expectsGroup(m, key)
}

func expectsGroup(m *machine.Machine, key string) bool {
	policies := m.PoliciesInForce()
	m.Spend(policies.Len() / scannedPerStep)
	return policies.SetsRetry(key)
}

// grouplessFrom returns from when the entries of o have waited too long for a group.
func grouplessFrom(m *machine.Machine, o *machine.Object) int64 {
	if o.Groups.Len() > 0 || o.Stream.Len() == 0 || !expectsGroup(m, o.Key()) || beginsWithLetters(o) {
		return machine.Never
	}
	return timeOf(o.Stream.FirstID()) + unattendedMS
}

// beginsWithLetters reports whether o, which has entries, is a stream of dead letters. It reads no
// bundle.
func beginsWithLetters(o *machine.Object) bool {
	if b, _, bundled := o.Stream.BundleAt(0); bundled {
		return b.Letters
	}
	_, ok := queueOf(o, o.Key())
	return ok
}
