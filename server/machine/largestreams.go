package machine

import (
	"iter"

	"github.com/streamd/streamd/stream"
)

const (
	// LeastBundleBytes is the size below which a stream gets a bundle only if memory is short.
	LeastBundleBytes = 64 << 10
	// MinBundleBytes is the size below which a stream gets no bundle, because the file would cost
	// as much as it saves.
	MinBundleBytes = 4 << 10
	// NewestBytes is the size above which a growing stream keeps its open block in memory.
	NewestBytes = 512 << 10
)

// LargeStream is a stream that has bundles, or is large enough to get one.
type LargeStream struct {
	*Object
	EntryBytes int64 // of the entries in memory
	AddedMS    int64 // time of the last addition; 0: there was none since the snapshot

	DelayedBytes int64     // see stream.Stream.MovableDelayedBytes
	DelayedUpTo  stream.ID // the end of the newest bundle of delayed entries; 0-0: none since the snapshot

	added   int64 // Stream.EntriesAdded at AddedMS
	bundled bool
}

// largeStreams is the index of the large streams of a database. It is not part of the state.
type largeStreams struct {
	list         []LargeStream // see StreamBody.large
	entryBytes   int64
	excessBytes  int64 // the part of entryBytes by which streams exceed NewestBytes
	delayedBytes int64
}

func (x *largeStreams) resize(l *LargeStream, entryBytes, delayedBytes int64) {
	x.delayedBytes += delayedBytes - l.DelayedBytes
	l.DelayedBytes = delayedBytes
	x.entryBytes += entryBytes - l.EntryBytes
	x.excessBytes += max(entryBytes, NewestBytes) - max(l.EntryBytes, NewestBytes)
	l.EntryBytes = entryBytes
}

func (x *largeStreams) remove(o *Object) {
	at, last := o.large-1, len(x.list)-1
	x.resize(&x.list[at], 0, 0)
	x.list[at] = x.list[last]
	x.list[at].large = o.large
	x.list[last] = LargeStream{}
	x.list, o.large = x.list[:last], 0
}

// leaveLarge is called before o is removed, or gets a value of another type.
func (o *Object) leaveLarge() {
	if o.kind == TypeStream && o.large != 0 {
		o.home.large.remove(o)
	}
}

// isLarge reports whether the stream o belongs into the index.
func (m *Machine) isLarge(o *Object) bool {
	return o.counted >= MinBundleBytes &&
		(o.Stream.DataBytes() >= MinBundleBytes || o.Stream.MovableDelayedBytes() >= MinBundleBytes) ||
		m.disk.allLarge || o.Stream.HasBundles()
}

// indexLarge brings the index up to date after a change of the stream o.
func (m *Machine) indexLarge(o *Object) {
	if o.home.large == nil {
		o.home.large = &largeStreams{}
	}
	x, s := o.home.large, o.Stream
	entryBytes, delayedBytes := s.ResidentBytes(), s.MovableDelayedBytes()
	if o.large == 0 {
		x.list = append(x.list, LargeStream{Object: o})
		o.large = int32(len(x.list))
		if w := m.disk.walk; w != nil && s.HasBundles() {
			w.streams = append(w.streams, o) // its former key may not have been visited
		}
	} else if min(o.counted, max(entryBytes, delayedBytes)) < MinBundleBytes && !m.isLarge(o) {
		x.remove(o)
		return
	}
	l := &x.list[o.large-1]
	x.resize(l, entryBytes, delayedBytes)
	if added := s.EntriesAdded(); added != l.added {
		l.added, l.AddedMS = added, m.atMS
	}
	l.bundled = s.HasBundles()
	if l.bundled {
		m.disk.used = true
	}
}

// Large returns the stream o as the index has it, or nil. It is valid until the keyspace changes.
func (o *Object) Large() *LargeStream {
	if o.large == 0 {
		return nil
	}
	return &o.home.large.list[o.large-1]
}

// MovableDelayedBytes sums up the DelayedBytes of the large streams.
func (m *Machine) MovableDelayedBytes() (bytes int64) {
	for _, d := range m.dbs {
		if d.large != nil {
			bytes += d.large.delayedBytes
		}
	}
	return bytes
}

// CountAllAsLarge switches a mode on or off in which streams of any size count as large from their
// next change.
func (m *Machine) CountAllAsLarge(on bool) { m.disk.allLarge = on }

// LargeStreams yields the large streams and their databases. The caller must not change the
// machine meanwhile.
func (m *Machine) LargeStreams() iter.Seq2[int, *LargeStream] {
	return func(yield func(int, *LargeStream) bool) {
		for db, d := range m.dbs {
			for i := 0; d.large != nil && i < len(d.large.list); i++ {
				if !yield(db, &d.large.list[i]) {
					return
				}
			}
		}
	}
}

// EntryBytes returns the size of the entries that large streams have in memory, and the part of it
// by which streams exceed NewestBytes.
func (m *Machine) EntryBytes() (all, excess int64) {
	for _, d := range m.dbs {
		if d.large != nil {
			all, excess = all+d.large.entryBytes, excess+d.large.excessBytes
		}
	}
	return all, excess
}
