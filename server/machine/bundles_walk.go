package machine

import (
	"slices"

	"github.com/streamd/streamd/stream"
)

// BundleWalk visits the bundles of a machine in steps, between ops. When Step reports the end, it
// has visited each bundle that the machine or an unfinished Image still needs, except for those
// that were made since the walk began.
type BundleWalk struct {
	m       *Machine
	streams []*Object // still to visit
	from    stream.ID // where the walk continues in streams[0]
}

// WalkBundles begins a walk, which replaces the one under way.
func (m *Machine) WalkBundles() *BundleWalk {
	w := &BundleWalk{m: m, streams: m.listBundled()}
	if m.image != nil {
		w.streams = append(w.streams, m.image.bundled...) // their database may have been flushed
	}
	m.disk.walk, m.disk.used = w, len(w.streams) > 0
	return w
}

// Step visits about count bundles, those of a stream in order, and reports whether none are left.
func (w *BundleWalk) Step(count int, visit func(*Object, stream.BundleInfo)) (done bool) {
	for ; len(w.streams) > 0; w.streams, w.from = w.streams[1:], (stream.ID{}) {
		o := w.streams[0]
		count--
		if o.StreamBody == nil {
			continue
		}
		for b := range o.Stream.Bundles(w.from) {
			count--
			if count < 0 {
				w.from = b.First
				return false
			}
			visit(o, b)
		}
	}
	w.streams = nil
	return true
}

// End makes the machine forget the walk.
func (w *BundleWalk) End() {
	if w.m.disk.walk == w {
		w.m.disk.walk = nil
	}
}

// DatabaseOf returns the database of o. ok is false if o has left the keyspace.
func (m *Machine) DatabaseOf(o *Object) (db int, ok bool) {
	db = slices.Index(m.dbs, o.home)
	return db, db >= 0
}
