package machine

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/stream"
)

// A snapshot of bundledVersion names its bundles right after the version:
//
//	number of bundles | names of 32 bytes, ascending | XXH3-64 of the snapshot so far, u64 LE
//
// So an image takes the streams with bundles before all other keys.
const bundledVersion = 6

// SnapshotBundles returns the bundles that a snapshot needs, sorted, each once. It reads only the
// head of what Restore would read.
func SnapshotBundles(r io.Reader) ([]stream.BundleName, error) {
	in := newSnapshotReader(r, nil)
	if _, err := in.head(); err != nil {
		return nil, err
	}
	return in.bundles, nil
}

// bundleNames reads the names into in.bundles.
func (in *snapshotReader) bundleNames() error {
	var name stream.BundleName
	for n := in.uvarint(); n > 0 && in.err == nil; n-- {
		in.full(name[:])
		in.bundles = append(in.bundles, name)
	}
	want := in.hashed.sum64()
	var sum [8]byte
	in.full(sum[:])
	if in.err != nil {
		return in.failed()
	}
	if binary.LittleEndian.Uint64(sum[:]) != want {
		return badSnapshot("the checksum of its list of bundles is wrong")
	}
	return nil
}

// appendBundleList appends names to the beginning of a snapshot.
func appendBundleList(b []byte, names []stream.BundleName) []byte {
	b = binary.AppendUvarint(b, uint64(len(names)))
	for i := range names {
		b = append(b, names[i][:]...)
	}
	return binary.LittleEndian.AppendUint64(b, xxh3.Hash(b))
}

func appendBundleNames(names []stream.BundleName, s *stream.Stream) []stream.BundleName {
	for b := range s.AllBundles() {
		names = append(names, b.Name)
	}
	return names
}

func sortedNames(names []stream.BundleName) []stream.BundleName {
	slices.SortFunc(names, func(a, b stream.BundleName) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(names)
}

// bundleNames returns the bundles of the keys, sorted, each once.
func (k *Taken) bundleNames() (names []stream.BundleName) {
	for i := range k.frozen {
		if s := k.frozen[i].stream; s != nil && s.HasBundles() {
			names = appendBundleNames(names, s)
		}
	}
	return sortedNames(names)
}

// stepBundled adds streams with bundles to the image, and returns what is left of budget.
func (img *Image) stepBundled(budget int) int {
	for ; len(img.bundled) > 0 && budget > 0; budget -= streamSteps {
		if o := img.bundled[0]; o.epoch != img.m.epoch { // else the image got it before a change
			img.m.catchUp(o)
			img.m.show(o)
		}
		img.bundled = img.bundled[1:]
	}
	return budget
}

// Bundles returns the bundles that the snapshot needs. The list is empty until Objects has got
// some keys, and complete from then on.
func (e *Encoder) Bundles() []stream.BundleName { return e.bundles }
