package machine

import (
	"iter"
	"slices"

	"github.com/streamd/streamd/stream"
)

// BundleWalk visits the bundles of a machine in steps, between ops. When Step reports the end, it
// has visited each bundle that the machine or an unfinished Image still needs, except for those
// that were made since the walk began.
type BundleWalk struct {
	m       *Machine
	streams []*Object    // still to visit
	at      walkPosition // in streams[0]
}

// walkPosition is where a walk continues in a stream. The first id of a bundle only rises, so the
// walk misses none, but may visit one twice.
type walkPosition struct {
	delayed bool // the bundles of the entries are done
	from    stream.ID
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

// Step visits about count bundles, those of a stream as AllBundles orders them, and reports whether
// none are left.
func (w *BundleWalk) Step(count int, visit func(*Object, stream.BundleInfo)) (done bool) {
	for ; len(w.streams) > 0; w.streams, w.at = w.streams[1:], (walkPosition{}) {
		o := w.streams[0]
		count--
		if o.StreamBody == nil {
			continue
		}
		visitAll := func(bundles iter.Seq[stream.BundleInfo]) bool {
			for b := range bundles {
				count--
				if count < 0 {
					w.at = walkPosition{b.Delayed, b.First}
					return false
				}
				visit(o, b)
			}
			w.at = walkPosition{delayed: true}
			return true
		}
		if !w.at.delayed && !visitAll(o.Stream.Bundles(w.at.from)) || !visitAll(o.Stream.DelayedBundles(w.at.from)) {
			return false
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
