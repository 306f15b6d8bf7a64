package machine

import "github.com/streamd/streamd/groups"

// bucketsAhead is how many buckets a lookahead takes at a time.
const bucketsAhead = 16

// lookahead brings the streams that a Ranking will rate next into the processor's cache. The way
// from a bucket to a group has seven cache misses in a row. Each loop here follows one pointer for
// many streams, so that their misses overlap.
type lookahead struct {
	to      uint64 // the last hash that is fetched; 0: none
	buckets []*bucket
	streams []*StreamBody
	groups  []*groups.Group
	read    int64 // keeps the compiler from dropping the reads
}

// fetch reads some buckets from the cursor on, up to the hash `last`, unless it has done so.
func (a *lookahead) fetch(t *table, q *Question, cursor, last uint64) {
	if cursor < a.to {
		return
	}
	for range bucketsAhead {
		s := t.segment(cursor)
		if b := s.slots[s.slot(cursor)]; len(a.buckets) == 0 || a.buckets[len(a.buckets)-1] != b {
			a.buckets = append(a.buckets, b)
		}
		cursor = (cursor | (1<<(64-s.depth-s.bits) - 1)) + 1
		if cursor-1 >= last {
			break
		}
	}
	a.to = cursor - 1
	a.fetchKeys(!q.OnlyDelayed)
	for _, s := range a.streams {
		a.read += int64(s.Groups.Len())
	}
	if q.Pattern == "*" { // most streams do not match another pattern
		a.fetchStreams(!q.OnlyDelayed)
	}
	a.buckets, a.streams, a.groups = emptied(a.buckets), emptied(a.streams), emptied(a.groups)
}

func (a *lookahead) fetchKeys(packedToo bool) {
	for _, b := range a.buckets {
		a.read += int64(b.depth)
	}
	for _, b := range a.buckets {
		for i := 0; i < len(b.entries); i += 4 { // four entries fit into a cache line
			a.read += int64(b.entries[i].hash)
		}
		for i := 0; packedToo && i < len(b.packed); i += 2 {
			a.read += int64(b.packed[i].upper)
		}
	}
	for _, b := range a.buckets {
		for i := 0; packedToo && i < len(b.packed); i++ {
			a.read += int64(*b.packed[i].first)
		}
	}
	for _, b := range a.buckets {
		for _, e := range b.entries {
			if o := e.o; o.kind == TypeStream && o.key != "" {
				a.read += int64(o.key[0])
				a.streams = append(a.streams, o.StreamBody)
			}
		}
	}
}

func (a *lookahead) fetchStreams(groupsToo bool) {
	for _, s := range a.streams {
		a.read += s.Stream.Len() + s.Stream.NumDelayed() + int64(s.Stream.FirstID().MS)
	}
	if !groupsToo {
		return
	}
	for _, s := range a.streams {
		s.Groups.Ascend(func(g *groups.Group) bool {
			a.groups = append(a.groups, g)
			return false
		})
	}
	for _, g := range a.groups {
		a.read += g.NumPending() + g.EntriesRead() + g.NumStuck()
	}
}
