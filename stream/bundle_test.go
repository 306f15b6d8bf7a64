package stream

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// shelf is a Source that parses a part at each read, so it notices any change of a kept block.
type shelf struct {
	bundles             map[BundleName]*Bundle
	directories, blocks int // reads
}

func newShelf() *shelf { return &shelf{bundles: map[BundleName]*Bundle{}} }

func (s *shelf) Keep(b *Bundle)          { s.bundles[b.Directory.Name()] = b }
func (s *shelf) ForImage(*Stream) Source { return s }

func (s *shelf) Directory(name BundleName) *Directory {
	s.directories++
	d, err := ParseDirectory(name, s.bundles[name].Encoded)
	if err != nil {
		panic(err)
	}
	return d
}

func (s *shelf) Block(d *Directory, n int) *Block {
	s.blocks++
	b, err := d.ParseBlock(n, s.bundles[d.Name()].Blocks[n])
	if err != nil {
		panic(err)
	}
	return b
}

func TestBundlesModel(t *testing.T) {
	r := rand.New(rand.NewPCG(suite.Seed(t), 0))
	for range suite.Pick(1, 12) {
		run := r.Uint64()
		disturbed, err := bundlesRun(run, true)
		calm, calmErr := bundlesRun(run, false)
		err = errors.Join(err, calmErr)
		if err != nil {
			t.Fatalf("run %d: %.600v", run, err)
		}
		if !bytes.Equal(disturbed, calm) {
			t.Fatalf("run %d: images and restoring show in the encoded stream", run)
		}
	}
}

// bundlesRun is modelRun with bundles.
func bundlesRun(seed uint64, disturb bool) (encoded []byte, err error) {
	r, src := rand.New(rand.NewPCG(seed, 1)), newShelf()
	lim := Limits{NodeMaxBytes: int64(r.IntN(3)) * 300, NodeMaxEntries: int64(r.IntN(4)) * 3}
	kinds := 1 + r.IntN(12)
	all := []follower{{New(), &model{}}}
	var images []follower
	for op := range 300 {
		f := &all[r.IntN(len(all))]
		if err = errors.Join(modelOp(r, f, lim, kinds), bundleOp(r, f, src), delayedBundleOp(r, f, src)); err != nil {
			return nil, fmt.Errorf("op %d: %w", op, err)
		}
		switch pick := r.IntN(30); {
		case pick == 0 && len(all) < 2:
			all = append(all, follower{f.s.Clone(), f.m.clone()})
		case pick == 1 && disturb:
			images = append(images, follower{f.s.Freeze(), f.m.clone()})
		case pick == 2 && disturb:
			f.s, err = DecodeBundled(bytes.NewReader(f.s.Encode(nil)), nil, src)
		case pick > 26 && disturb:
			err = sameWithBundles(*f)
		}
		if err != nil {
			return nil, fmt.Errorf("op %d: %w", op, err)
		}
	}
	for _, f := range append(images, all...) {
		err = errors.Join(err, sameWithBundles(f))
	}
	for _, f := range all {
		encoded = f.s.Encode(encoded)
	}
	return encoded, err
}

func bundleOp(r *rand.Rand, f *follower, src *shelf) error {
	s, bundles := f.s, slices.Collect(f.s.Bundles(MinID))
	switch pick := r.IntN(40); {
	case pick < 4:
		data := s.DataBytes()
		s.MakeBundle(src, r.Int64N(20000), r.IntN(2) == 0)
		if s.DataBytes() != data {
			return fmt.Errorf("a bundle changed DataBytes from %d to %d", data, s.DataBytes())
		}
	case pick == 4 && len(bundles) > 0:
		some := bundles[r.IntN(len(bundles)):]
		s.RewriteBundles(some[0].First, some[r.IntN(len(some))].Last)
	case pick == 5 && len(bundles) > 0 && s.DiskLen() < s.Len():
		b := bundles[r.IntN(len(bundles))]
		blocks := slices.Collect(b.Blocks(src.Directory(b.Name), MinID))
		blocks = blocks[r.IntN(len(blocks)):]
		first, last := blocks[0].First, blocks[r.IntN(len(blocks))].Last
		src.blocks = 0
		left := s.DropBundled(first, last)
		for _, e := range f.m.live() {
			if !e.id.Less(first) && !last.Less(e.id) && f.m.delete(e.id) {
				left--
			}
		}
		if left != 0 || src.blocks != 0 {
			return fmt.Errorf("drop of %v to %v: %d too many, %d reads", first, last, left, src.blocks)
		}
	case pick == 15:
		for at, ok := s.NextDeleted(MinID); ok; at, ok = s.NextDeleted(at) {
			if !s.RewriteBlock(at) {
				return fmt.Errorf("the block at %v was not rewritten", at)
			}
		}
		if s.dead != 0 {
			return fmt.Errorf("%d deleted bytes are left", s.dead)
		}
	case pick < 15 && s.tail != nil:
		s.seal() // more blocks in a bundle
	}
	return nil
}

// sameWithBundles also compares the copy in memory, whose decoding verifies every node.
func sameWithBundles(f follower) error {
	plain, _, err := Decode(f.s.Unbundled().Encode(nil))
	if err != nil {
		return err
	}
	return errors.Join(f.m.same(f.s), f.m.same(plain))
}

// bundledStream returns a stream with the entries 1-0 to n-0, in bundles of this size.
func bundledStream(t testing.TB, src Source, n uint64, size int64) *Stream {
	s, fields := New(), [][]byte{[]byte("f"), bytes.Repeat([]byte("v"), 500)}
	for ms := range n {
		if err := s.Append(ID{MS: ms + 1}, fields, Limits{4096, 100}); err != nil {
			t.Fatal(err)
		}
	}
	for s.DiskLen() < s.Len() {
		s.MakeBundle(src, size, true)
	}
	return s
}

func TestBundlesAreReadOnlyAtTheEdge(t *testing.T) {
	src := newShelf()
	s := bundledStream(t, src, 80000, 128<<10)
	if n := s.diskSums().count; n <= chunkBundles || s.SizeBytes() > 256*n {
		t.Fatalf("%d bundles take %d bytes", n, s.SizeBytes())
	}
	down := slices.Collect(s.BundlesDown(MaxID))
	slices.Reverse(down)
	if !slices.Equal(down, slices.Collect(s.Bundles(MinID))) {
		t.Fatal("BundlesDown differs from Bundles")
	}
	b, before, _ := s.BundleAt(75000)
	one := func(c Cursor) bool { return c.Next() && !c.Next() }
	for _, c := range []struct {
		name   string
		blocks int
		right  func(s *Stream) bool
	}{
		{"append", 0, func(s *Stream) bool { return s.Append(MaxID, [][]byte{{}, {}}, Limits{}) == nil }},
		{"encode", 0, func(s *Stream) bool { return len(s.Freeze().Encode(nil)) < 64<<10 }},
		{"count bundles", 0, func(s *Stream) bool { return s.Count(b.First, MaxID) == 80000-before }},
		{"count", 1, func(s *Stream) bool { return s.Count(MinID, b.First) == before+1 }},
		{"last of a bundle", 1, func(s *Stream) bool { return one(s.Scan(b.Last, b.Last)) }},
		{"first, in reverse", 1, func(s *Stream) bool { return one(s.ScanReverse(b.First, b.First)) }},
		{"delete", 1, func(s *Stream) bool { return s.Delete(b.Last) && !s.Has(b.Last) }},
		{"trim bundles", 0, func(s *Stream) bool { return s.Trim(Trim{MaxLen: 80000 - before}) == before }},
		{"trim", 1, func(s *Stream) bool { return s.Trim(Trim{MaxLen: 79999 - before}) == before+1 }},
		{"drop", 0, func(s *Stream) bool { return s.DropBundled(b.First, b.Last) == b.Entries }},
	} {
		src.directories, src.blocks = 0, 0
		own := s.Clone()
		if !c.right(own) || own.Check() != nil {
			t.Errorf("%s: wrong result; check: %v", c.name, own.Check())
		}
		if src.blocks != c.blocks || src.directories != c.blocks {
			t.Errorf("%s read %d directories and %d blocks, want %d", c.name, src.directories, src.blocks, c.blocks)
		}
	}
}

func TestPayloadCannotNameBundles(t *testing.T) {
	encoded := bundledStream(t, newShelf(), 100, 1<<20).Encode(nil)
	if _, _, err := Decode(encoded); !errors.Is(err, ErrDamaged) {
		t.Fatalf("got %v", err)
	}
}

// Replicas and later releases must make the same file from the same log.
func TestNameOfABundle(t *testing.T) {
	const want = "ac1f47b680f0697b1f28ff6512874a418a27ba240ff16dcde7cdc9c8b1900069"
	b, _, _ := bundledStream(t, newShelf(), 100, 1<<20).BundleAt(0)
	if name, ok := ParseBundleName(want); !ok || name != b.Name {
		t.Fatalf("the name is %v", b.Name)
	}
}

func FuzzDirectory(f *testing.F) {
	src := newShelf()
	b, _, _ := bundledStream(f, src, 30, 1<<20).BundleAt(0)
	f.Add(src.bundles[b.Name].Encoded, src.bundles[b.Name].Blocks[0])
	f.Fuzz(func(t *testing.T, encoded, raw []byte) {
		d, err := ParseDirectory(sha256.Sum256(encoded), encoded)
		if err == nil {
			_, err = d.ParseBlock(0, raw)
		}
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNewer) {
			t.Fatal(err)
		}
	})
}
