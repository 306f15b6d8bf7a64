package streams

import (
	"sort"
	"strings"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// If room is short, KEEP deletes finished entries before their time. The stream counts them for
// XQUEUES, and the leader counts them for its metric and its log.

// EarlyDeletions counts entries that KEEP has deleted before their time.
type EarlyDeletions struct {
	Entries int64
	Key     string // the stream of the first one
}

// TakeEarlyDeletions returns what m has deleted as a leader since the last call.
func TakeEarlyDeletions(m *machine.Machine) EarlyDeletions {
	x := scratchOf(m)
	taken := x.early
	x.early = EarlyDeletions{}
	return taken
}

// oldUpTo returns the last id for which KEEP is over at nowMS.
func oldUpTo(o *machine.Object, nowMS int64) stream.ID {
	keepMS := o.Rules.KeepMS - min(o.Rules.KeepMS/earlyShare, maxEarlyMS)
	return stream.ID{MS: uint64(nowMS - keepMS), Seq: stream.MaxID.Seq}
}

// isYoung reports whether KEEP is not over yet for the entry id.
func isYoung(o *machine.Object, id stream.ID, nowMS int64) bool {
	ms := o.Rules.KeepMS
	return ms > 0 && (ms > nowMS || o.Stream.LastID().MS < firstTimeMS || oldUpTo(o, nowMS).Less(id))
}

// countEarly counts n entries of o that op has deleted before their time.
func countEarly(m *machine.Machine, op *machine.Op, o *machine.Object, n int64) {
	if n == 0 {
		return
	}
	if op.UseLevel7() {
		k := o.Groups.Keeping()
		k.Early += n
		k.EarlyMS = op.ClockMS()
		o.Groups.SetKeeping(k)
	}
	if op.Known == 0 { // the op is from the log
		return
	}
	own := &scratchOf(m).early
	if m.MayAbort() {
		m.OnRollback(func() { own.Entries -= n })
	}
	if own.Entries == 0 {
		own.Key = strings.Clone(o.Key())
	}
	own.Entries += n
}

// deletedEarly returns how many entries of o have gone before their time. It returns 0 once the
// last of them would have gone anyway.
func deletedEarly(o *machine.Object, nowMS int64) int64 {
	if k := o.Groups.Keeping(); o.Rules != nil && nowMS-k.EarlyMS < o.Rules.KeepMS {
		return k.Early
	}
	return 0
}

// SpareBytes estimates the size of the finished entries that KEEP allows to delete. It returns 0
// only if there are none, and reads no bundle.
func SpareBytes(m *machine.Machine, o *machine.Object) int64 {
	if !KeepsFinished(o) {
		return 0
	}
	s := o.Stream
	if s.Bundled() {
		n := countRoughly(s, finishedTo(o)) - countRoughly(s, o.Groups.Marks.Review)
		return max(bytesOfSome(n, s.Len(), s.DataBytes()), 1)
	}
	n := countFinished(m, o, sampledGroups).finished
	if k := o.Groups.Keeping(); k.PassedMS != 0 || k.LettersDueMS != 0 { // those below the mark stay
		n = min(n, s.Count(o.Groups.Marks.Review, finishedTo(o)))
	}
	// Few entries fill their block only in part. SizeBytes alone would count delayed entries too.
	return max(bytesOfSome(n, s.Len(), min(s.SizeBytes(), 4*s.ResidentBytes())), 1)
}

// countRoughly counts the entries of s up to an id, but of those on disk only whole bundles.
func countRoughly(s *stream.Stream, last stream.ID) int64 {
	if s.LastBundledID().Less(last) {
		return countUpTo(s, last)
	}
	return int64(sort.Search(int(s.DiskLen()), func(position int) bool {
		b, _, _ := s.BundleAt(int64(position))
		return last.Less(b.Last)
	}))
}
