package stream

import (
	"iter"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// The blocks of delayed entries are small, because the cache needs one block of each bundle whose
// entries are falling due. Small bundles come from many streams, which together have more such
// blocks than the cache holds. Each entry then costs the read of a block.
const (
	delayedBlockBytes      = midBlock
	smallDelayedBlockBytes = 4 << 10
	smallDelayedBundle     = 1 << 20
)

// delayPacker makes a bundle of delayed entries, which come in order.
type delayPacker struct {
	to         *Stream
	blockBytes int64
	rows       []delayRow
	bytes      int64
}

// newDelayPacker begins a bundle of about that size, which must be equal on all replicas.
func newDelayPacker(sizeBytes int64) *delayPacker {
	if sizeBytes < smallDelayedBundle {
		return &delayPacker{to: New(), blockBytes: smallDelayedBlockBytes}
	}
	return &delayPacker{to: New(), blockBytes: delayedBlockBytes}
}

// fits reports whether a bundle with so many entries and bytes has room for another entry.
func fits(entries int, bytes, more, maxBytes int64) bool {
	return entries == 0 || bytes+more <= min(maxBytes, maxBundleBytes) && entries < MostBundleEntries
}

// add reports whether the entry could be packed. That fails only for a note on an entry of the
// largest size.
func (p *delayPacker) add(id ID, fields [][]byte, note []byte) bool {
	if len(note) > 0 {
		fields = append(fields, nil, note)
	}
	p.to.packed = p.blockBytes // a stream of this size makes blocks of this size
	if p.to.Append(id, fields, Limits{}) != nil {
		return false
	}
	row := delayRow{id, p.to.packed - p.blockBytes, len(note) > 0}
	p.rows = append(p.rows, row)
	p.bytes += row.bytes
	return true
}

// finish gives the bundle to src.
func (p *delayPacker) finish(src Source) *delayBundle {
	made, ordinal := &Bundle{Directory: &Directory{}}, uint32(0)
	p.to.eachBlock(func(b *block) {
		made.Directory.blocks = append(made.Directory.blocks, listBlock(b, ordinal))
		made.Blocks = append(made.Blocks, slices.Clip(b.buf))
		ordinal += b.live
	})
	made.Encoded = made.Directory.seal()
	src.Keep(made)
	return newDelayBundle(newDelayIndex(made.Directory.name, p.rows))
}

func (s *Stream) addDelayBundle(src Source, b *delayBundle) {
	if s.ext.delayDisk == nil {
		s.ext.delayDisk = newDelayDisk(src)
	}
	s.ext.delayDisk.add(b)
}

// BundleDelayed moves the delayed entries in memory from an id on into a bundle, which it gives to
// src. It takes about maxBytes, or one larger entry. The next runs of schedules stay in memory. The
// result describes the bundle; ok is false if there was no entry. It reads no bundle.
func (s *Stream) BundleDelayed(src Source, from ID, maxBytes int64) (made BundleInfo, ok bool) {
	if s.ext == nil || s.ext.delayed.n == 0 {
		return made, false
	}
	q, size := &s.ext.delayed, int64(0)
	q.each(from, func(_ *delayPage, at delayPos) bool {
		size += int64(at.end - at.texts)
		return size < min(maxBytes, smallDelayedBundle)
	})
	packer := newDelayPacker(size)
	var fields [][]byte
	var note []byte
	q.each(from, func(p *delayPage, at delayPos) bool {
		if _, isRun := s.ScheduleOf(at.id); isRun {
			return true
		}
		if !fits(len(packer.rows), packer.bytes, int64(at.end-at.texts), maxBytes) {
			return false
		}
		fields, note = appendTexts(fields[:0], p.texts(at))
		packer.add(at.id, fields, note)
		return true
	})
	if len(packer.rows) == 0 {
		return made, false
	}
	b := packer.finish(src)
	q.removeRows(packer.rows)
	s.addDelayBundle(src, b)
	return b.info(), true
}

// removeRows removes entries, which are in order, and reads only the pages that keep some.
func (q *delayQueue) removeRows(rows []delayRow) {
	q.n -= int64(len(rows))
	var places []delayPos
	for len(rows) > 0 {
		x, _ := q.floor(rows[0].id)
		if n := int(x.page.n); n <= len(rows) {
			if end, _ := q.floor(rows[n-1].id); end.page == x.page {
				rows = rows[n:]
				q.drop(x)
				continue
			}
		}
		places = slices.DeleteFunc(x.page.positions(places[:0]), func(at delayPos) bool {
			goes := len(rows) > 0 && rows[0].id == at.id
			if goes {
				rows = rows[1:]
			}
			return goes
		})
		q.replace(x, x.page.part(places, 0, q.epoch))
	}
	q.findFirst()
}

// MovableDelayedBytes estimates the memory that BundleDelayed can free in all.
func (s *Stream) MovableDelayedBytes() int64 {
	if s.ext == nil {
		return 0
	}
	return s.withoutRuns(s.ext.delayed.memory)
}

// MovableDelayedBytesFrom estimates the bytes that BundleDelayed can move from an id on. It stops
// counting at about limit.
func (s *Stream) MovableDelayedBytesFrom(from ID, limit int64) (bytes int64) {
	if s.MovableDelayedBytes() == 0 {
		return 0
	}
	q := &s.ext.delayed
	first, _ := q.floor(from)
	btrees.Of(q.pages).Ascend(first, func(x delayItem) bool {
		if !x.from.Less(from) {
			bytes += int64(x.page.used)
		} else if !x.page.last.Less(from) {
			for _, at := range x.page.positions(nil) {
				if !at.id.Less(from) {
					bytes += int64(at.end - at.from)
				}
			}
		}
		return bytes < limit
	})
	return s.withoutRuns(bytes)
}

// withoutRuns takes the share of the schedules from a size of delayed entries in memory.
func (s *Stream) withoutRuns(bytes int64) int64 {
	if runs := s.NumSchedules(); runs > 0 {
		return int64(float64(bytes) * float64(s.ext.delayed.n-runs) / float64(s.ext.delayed.n))
	}
	return bytes
}

// nextMerge returns the entries that MergeDelayed moves.
func (s *Stream) nextMerge(ids []ID, maxBytes int64) (entries []diskEntry) {
	var h delayMerge
	opened := map[*delayBundle]bool{}
	for _, id := range ids {
		if b, _ := s.delayDisk().find(id); b != nil && !opened[b] {
			opened[b] = true
			h.open(b, MinID)
		}
	}
	for bytes := int64(0); len(h) > 0 && fits(len(entries), bytes, h[0].bytes, maxBytes); {
		bytes += h[0].bytes
		entries = append(entries, h.next())
	}
	return entries
}

// MergeDelayed takes the bundles that have the delayed entries with these ids. It moves their
// lowest live entries, about maxBytes, into a new bundle. So calls until those bundles are gone
// leave bundles without deleted entries, whose ranges do not overlap. ok is false if there is no
// such bundle. It reads the parts that MergedParts names.
func (s *Stream) MergeDelayed(ids []ID, maxBytes int64) (made BundleInfo, ok bool) {
	entries := s.nextMerge(ids, maxBytes)
	if len(entries) == 0 {
		return made, false
	}
	size := int64(0)
	for _, e := range entries {
		size += e.bytes
	}
	l, packer := s.ext.delayDisk, newDelayPacker(size)
	var c Cursor
	var fields [][]byte
	var note []byte
	for _, e := range entries {
		fields, note = l.read(e, &c, fields[:0])
		if !packer.add(e.id, fields, note) {
			panic("stream: a delayed entry cannot be packed again")
		}
	}
	b := packer.finish(l.source)
	for _, last := range lastOfEach(entries) {
		l.change(last.b, func(b *delayBundle) bool {
			for b.live > 1 && b.from <= last.i {
				b.remove(b.from)
			}
			return b.from > last.i
		})
	}
	l.add(b)
	return b.info(), true
}

// lastOfEach returns the last entry of each bundle.
func lastOfEach(entries []diskEntry) (last []diskEntry) {
	seen := map[*delayBundle]bool{}
	for _, e := range slices.Backward(entries) {
		if !seen[e.b] {
			seen[e.b] = true
			last = append(last, e)
		}
	}
	return last
}

// MergedParts yields the bundles from which MergeDelayed would take entries. Last is the last of
// those entries. It reads no bundle.
func (s *Stream) MergedParts(ids []ID, maxBytes int64) iter.Seq[BundleInfo] {
	return func(yield func(BundleInfo) bool) {
		for _, last := range lastOfEach(s.nextMerge(ids, maxBytes)) {
			part := last.b.info()
			part.Last = last.id
			if !yield(part) {
				return
			}
		}
	}
}

// DelayedBundles yields the bundles of delayed entries whose First is at or above `from`, in that
// order. It reads none of them.
func (s *Stream) DelayedBundles(from ID) iter.Seq[BundleInfo] {
	return func(yield func(BundleInfo) bool) {
		if l := s.delayDisk(); l != nil {
			btrees.Of(l.byHead).Ascend(headItem{first: from}, func(x headItem) bool { return yield(x.b.info()) })
		}
	}
}

// DelayedBundleOf returns the bundle that has a delayed entry.
func (s *Stream) DelayedBundleOf(id ID) (info BundleInfo, ok bool) {
	if b, _ := s.delayDisk().find(id); b != nil {
		return b.info(), true
	}
	return info, false
}

// CurrentDelayedBundle describes a bundle of delayed entries again, after the stream has changed. ok
// is false if it is gone.
func (s *Stream) CurrentDelayedBundle(was BundleInfo) (info BundleInfo, ok bool) {
	if l := s.delayDisk(); l != nil {
		if x, ok := btrees.Of(l.bySeq).Get(was.delayed.seqItem()); ok {
			return x.b.info(), true
		}
	}
	return info, false
}

// DelayedIDs returns the ids of the live entries in a range of a bundle of delayed entries.
func (b BundleInfo) DelayedIDs(first, last ID) (ids []ID) {
	x := b.delayed
	for i := x.liveFrom(x.search(first)); i < x.to && !last.Less(x.row(i).id); i = x.liveFrom(i + 1) {
		ids = append(ids, x.row(i).id)
	}
	return ids
}

// DelayedOnDisk reports whether some delayed entries are in bundles.
func (s *Stream) DelayedOnDisk() bool { return s.delayDisk() != nil }

// DelayedDiskBytes returns the packed size of the delayed entries in bundles.
func (s *Stream) DelayedDiskBytes() int64 {
	if l := s.delayDisk(); l != nil {
		return l.data
	}
	return 0
}

// FirstDelayedOnDisk is FirstDelayed for the entries in bundles.
func (s *Stream) FirstDelayedOnDisk() (id ID, ok bool) {
	if l := s.delayDisk(); l != nil {
		return l.first, true
	}
	return id, false
}

// FirstDelayedIsOnDisk reports whether TakeDelayed would read a bundle.
func (s *Stream) FirstDelayedIsOnDisk() bool {
	l := s.delayDisk()
	return l != nil && (s.ext.delayed.n == 0 || l.first.Less(s.ext.delayed.first))
}
