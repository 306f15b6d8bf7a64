package machine

import (
	"fmt"
	"iter"

	"github.com/streamd/streamd/stream"
)

// diskPart is a machine's bookkeeping about bundles. It is not part of the state.
type diskPart struct {
	source   stream.Source
	used     bool        // see HasBundles
	allLarge bool        // see CountAllAsLarge
	walk     *BundleWalk // nil: none is under way
	moves    uint64      // see StreamMoves
}

// StreamMoves returns a counter that grows when a stream is renamed, moved or copied. A walk over
// the keys may have missed such a stream.
func (m *Machine) StreamMoves() uint64 { return m.disk.moves }

func (m *Machine) countMove(o *Object) {
	if o.kind == TypeStream {
		m.disk.moves++
	}
}

// UseBundles makes src the Source of the machine and of all its streams.
func (m *Machine) UseBundles(src stream.Source) {
	m.disk.source = src
	for _, o := range m.BundledStreams() {
		o.Stream.SetSource(src)
	}
}

// BundleSource returns the Source of the machine. Without UseBundles, it keeps new bundles in
// memory, and panics when another one is read.
func (m *Machine) BundleSource() stream.Source {
	if m.disk.source == nil {
		m.disk.source = ownBundles{}
	}
	return m.disk.source
}

// HasBundles reports whether a stream may have bundles. After the last one has gone, it stays true
// until the next WalkBundles.
func (m *Machine) HasBundles() bool { return m.disk.used }

// BundledStreams yields the streams that have bundles, and their databases. The caller must not
// change the keyspace meanwhile.
func (m *Machine) BundledStreams() iter.Seq2[int, *Object] {
	return func(yield func(int, *Object) bool) {
		if !m.disk.used {
			return
		}
		for db, l := range m.LargeStreams() {
			if l.bundled && !yield(db, l.Object) {
				return
			}
		}
	}
}

func (m *Machine) listBundled() (list []*Object) {
	for _, o := range m.BundledStreams() {
		list = append(list, o)
	}
	return list
}

// BundleNames returns the bundles of all streams, sorted, each once.
func (m *Machine) BundleNames() (names []stream.BundleName) {
	for _, o := range m.BundledStreams() {
		names = appendBundleNames(names, o.Stream)
	}
	return sortedNames(names)
}

// tookStreams is called when the machine has taken the databases of next.
func (m *Machine) tookStreams(next *Machine) {
	m.disk.used = next.disk.used
	if m.disk.source == nil {
		m.disk.source = next.disk.source
	}
	m.disk.moves++
	m.UseBundles(m.disk.source)
	if w := m.disk.walk; w != nil {
		w.streams, w.at = m.listBundled(), walkPosition{}
	}
}

// ownBundles is the Source of a machine without files.
type ownBundles map[stream.BundleName]*stream.Bundle

func (all ownBundles) Keep(b *stream.Bundle)                 { all[b.Directory.Name()] = b }
func (all ownBundles) ForImage(*stream.Stream) stream.Source { return all }

func (all ownBundles) Directory(name stream.BundleName) *stream.Directory {
	if all[name] == nil {
		panic(fmt.Sprintf("machine: bundle %s is read without UseBundles", name))
	}
	return all[name].Directory
}

func (all ownBundles) Block(d *stream.Directory, n int) *stream.Block {
	b, err := d.ParseBlock(n, all[d.Name()].Blocks[n])
	if err != nil {
		panic(err) // the bytes have never left the memory
	}
	return b
}
