package streams

import (
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// bundleAsEntries is the cost of dropping a bundle, as a number of examined entries.
const bundleAsEntries = 4

// dropBundles is the part of keepWithin that removes whole bundles without reading them. It stops
// at a bundle that has to be read, because only some of its entries may be removed or count as
// lost.
func dropBundles(m *machine.Machine, op *machine.Op, o *machine.Object, young stream.ID, limit int64) (n int64) {
	s, mode := o.Stream, o.Rules.TrimMode
	for ; n < limit; n += bundleAsEntries + int64(o.Groups.Len()) {
		b, _, ok := s.BundleAt(0)
		// The last entry of the bundle takes at least one byte.
		if !ok || !b.Last.Less(young) && !exceeds(o.Rules, s.Len()-b.Entries+1, s.DataBytes()-b.DataBytes+1) {
			break
		}
		use := o.Groups.UseOf(b.First, b.Last)
		m.Spend(o.Groups.Len())
		switch {
		case use.AllUnread && (mode == policy.KeepRef || mode == policy.DelRef && !use.Pending):
			s.Counters().Lost += b.Entries
		case use.SomeUnread || use.Pending || b.Letters:
			return n
		}
		s.Counters().Trimmed += trimCountingUnread(m, op, o, stream.Trim{MaxLen: s.Len() - b.Entries})
	}
	return n
}

// releaseBundle implements Trim.Unasked for ACKED and DELREF. It reports whether a bundle may be
// removed, which is the case unless one of its entries is pending.
func releaseBundle(m *machine.Machine, o *machine.Object, first, last stream.ID, acked bool) bool {
	use := o.Groups.UseOf(first, last)
	m.Spend(o.Groups.Len())
	if use.Pending {
		return false
	}
	if acked && use.SomeUnread { // only idle groups have not read them
		o.Groups.GoneRange(first, last)
	}
	if h := o.Stream.History(); h != nil && acked { // trimEntries records the range of DELREF
		h.Append(&stream.Record{MS: m.AtMS(), Event: stream.TrimmedRange, ID: first, LastID: last})
	}
	return true
}
