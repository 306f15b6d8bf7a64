package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// An entry is finished if DELETEACKED would delete it. The figures of this file are estimates that
// come from the counts of groups, so their cost does not grow with the stream.

// unneededEntries counts the entries of a stream that no group needs.
type unneededEntries struct {
	finished int64
	// skipped counts the entries up to skippedTo, after which all groups began. KEEP and DELETEACKED
	// leave them, although a group that no longer exists may have finished them.
	skipped   int64
	skippedTo stream.ID
}

// countFinished estimates the unneeded entries of o. It assumes that the group with the most
// unfinished entries needs all that the others need. Of the groups after the first maxGroups, only
// the positions count.
func countFinished(m *machine.Machine, o *machine.Object, maxGroups int) (n unneededEntries) {
	s := o.Stream
	if o.Groups.Len() == 0 {
		return n
	}
	var unfinished int64
	if o.Groups.Len() > maxGroups {
		unfinished = s.Len() - countUpTo(s, readTo(o))
	}
	unreceived := s.Len()
	began := stream.MaxID
	o.Groups.Ascend(func(g *groups.Group) bool {
		m.Spend(measureSteps)
		b, _ := groupBacklog(s, g)
		if !disregards(o) || !g.Idle() {
			unfinished = max(unfinished, b.Unread+b.Pending)
		}
		unreceived = min(unreceived, b.Unread)
		began = minID(began, maxID(g.Began(), g.Start()))
		maxGroups--
		return maxGroups > 0
	})
	if !began.Less(s.FirstID()) {
		n.skippedTo = minID(began, s.LastEntryID())
		n.skipped = countUpTo(s, began)
	}
	if o.Rules == nil || !o.Rules.DeleteAcked {
		n.finished = max(s.Len()-max(unfinished, unreceived)-n.skipped, 0)
	}
	n.skipped = min(n.skipped, max(s.Len()-unfinished, 0))
	return n
}

// countUpTo counts the entries of s up to id. If a block is missing, it counts all that are on
// disk.
func countUpTo(s *stream.Stream, id stream.ID) int64 {
	n := s.DiskLen()
	machine.ReadIfPossible.Read(s, func() { n = s.Count(stream.MinID, id) })
	return n
}

// bytesOfSome returns the size of n average entries, if `all` entries take allBytes.
func bytesOfSome(n, all, allBytes int64) int64 {
	if n <= 0 {
		return 0
	}
	return int64(float64(allBytes) * float64(n) / float64(all))
}

// FinishedMemory is the memory of the finished entries that stay even if memory runs short.
type FinishedMemory struct {
	Bytes          int64
	UnlimitedBytes int64 // the part of Bytes in streams without any retention
	SkippedBytes   int64 // of the entries before the start of all groups; not a part of Bytes
	SpareBytes     int64 // of those that KEEP may delete early; not a part of Bytes
}

// sampledGroups bounds the groups that are measured for each stream of a sample.
const sampledGroups = 8

// Sample adds an estimate for m. It measures about count large streams, and as many other keys.
func (f *FinishedMemory) Sample(m *machine.Machine, count int, nowMS int64) {
	sampleStreams(m, count, nowMS, f.add)
}

func sampleStreams(m *machine.Machine, count int, nowMS int64, add func(*machine.Machine, *machine.Object, float64)) {
	m.AsOf(nowMS)
	// Lookups may change the keyspace, so they come after the walks.
	for _, x := range sampleLarge(m, count) {
		if o := m.StreamAt(x.db, []byte(x.key)); o != nil {
			add(m, o, x.weight)
		}
	}
	for _, x := range sampleKeys(m, count) {
		o := m.StreamAt(x.db, []byte(x.key))
		if o != nil && !o.Stream.Bundled() && o.Stream.DataBytes() < machine.MinBundleBytes {
			add(m, o, x.weight)
		}
	}
}

func (f *FinishedMemory) add(m *machine.Machine, o *machine.Object, weight float64) {
	s, n := o.Stream, countFinished(m, o, sampledGroups)
	residentOfFirst := func(entries int64) int64 { // the oldest entries are on disk
		return int64(weight * float64(bytesOfSome(entries-s.DiskLen(), s.Len()-s.DiskLen(), s.ResidentBytes())))
	}
	f.SkippedBytes += residentOfFirst(n.skipped)
	size := residentOfFirst(n.skipped+n.finished) - residentOfFirst(n.skipped)
	if o.Rules != nil && o.Rules.DeletesFinished() && o.Groups.Keeping().LettersDueMS == 0 {
		f.SpareBytes += size
		return
	}
	f.Bytes += size
	if r := o.Rules; r == nil || !r.KeepsForever && max(r.MaxLen, r.MaxAgeMS, r.MaxBytes, r.TTLMS) == 0 {
		f.UnlimitedBytes += size
	}
}

// sampledStream is a stream that stands for `weight` streams.
type sampledStream struct {
	streamName
	weight float64
}

// sampleLarge picks large streams in proportion to their memory, so it misses none of the largest.
func sampleLarge(m *machine.Machine, count int) (list []sampledStream) {
	all, _ := m.EntryBytes()
	stride := all/int64(count) + 1
	passed := stride / 2
	for db, l := range m.LargeStreams() {
		passed += min(l.EntryBytes, stride)
		if passed >= stride {
			passed -= stride
			weight := max(float64(stride)/float64(l.EntryBytes), 1)
			list = append(list, sampledStream{streamName{db, l.Key()}, weight})
		}
	}
	return list
}

// sampleKeys picks the streams among the keys with the lowest hashes. Databases get their part of
// count by their memory.
func sampleKeys(m *machine.Machine, count int) (list []sampledStream) {
	all := max(m.SizeBytes(), 1)
	for db := range m.Databases() {
		part := int(int64(count) * m.BytesOf(db) / all)
		if part == 0 {
			continue
		}
		var keys []string
		m.WalkStreams(db, 0, part, func(key string) { keys = append(keys, key) })
		weight := max(float64(m.Len(db))/float64(part), 1)
		for _, key := range keys {
			list = append(list, sampledStream{streamName{db, key}, weight})
		}
	}
	return list
}
