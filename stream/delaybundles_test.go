package stream

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// delayedBundleOp is bundleOp for the delayed entries.
func delayedBundleOp(r *rand.Rand, f *follower, src *shelf) error {
	s, bundles := f.s, slices.Collect(f.s.DelayedBundles(MinID))
	switch pick := r.IntN(10); {
	case pick < 2:
		return modelDelay(r, f, 3)
	case pick < 5:
		s.BundleDelayed(src, ID{MS: f.m.lastID.MS + r.Uint64N(80)}, 1+r.Int64N(5000))
	case pick == 5 && len(bundles) > 0:
		var ids []ID
		for range 1 + r.IntN(5) {
			ids = append(ids, bundles[r.IntN(len(bundles))].Last)
		}
		s.MergeDelayed(ids, 1+r.Int64N(8000))
	case pick == 6:
		for _, b := range bundles {
			sum := BlockInfo{}
			for block := range b.Blocks(src.Directory(b.Name), MinID) {
				sum.Entries += int64(len(b.DelayedIDs(block.First, block.Last)))
				sum.DataBytes += block.DataBytes
			}
			if sum.Entries != b.Entries || sum.DataBytes != b.DataBytes {
				return fmt.Errorf("the blocks have %+v, the bundle %+v", sum, b)
			}
		}
	}
	return nil
}

// scatteredOnDisk returns a stream whose delayed entries of 500 bytes are all in bundles that overlap.
func scatteredOnDisk(t *testing.T, src Source, n int) (*Stream, []ID) {
	r, s := rand.New(rand.NewPCG(1, 1)), New()
	var ids []ID
	for i := range n {
		ids = append(ids, delay(t, s, 1<<40+r.Uint64N(30*24*3600*1000), pair("f", strings.Repeat("v", 500)), ""))
		if i%2000 == 1999 || i == n-1 {
			s.BundleDelayed(src, MinID, 4<<20)
		}
	}
	return s, ids
}

func TestDelayedEntriesOnDiskNeedNoRead(t *testing.T) {
	const n = 40_000
	src := newShelf()
	s, ids := scatteredOnDisk(t, src, n)
	if each := s.SizeBytes() / n; each > 10 {
		t.Errorf("an entry takes %d bytes of memory", each)
	}
	image := s.Freeze()
	for i, id := range ids {
		wrong := ID{id.MS + 1, id.Seq}
		if s.CancelDelayed(wrong) || !s.IsDelayed(id) || i%10 != 0 && (!s.CancelDelayed(id) || s.IsDelayed(id)) {
			t.Fatalf("entry %d", i)
		}
	}
	restored, err := DecodeBundled(bytes.NewReader(s.Encode(nil)), nil, src)
	if err = errors.Join(err, restored.Check(), image.Check()); err != nil {
		t.Fatal(err)
	}
	if got := len(slices.Collect(restored.DelayedIDs(MinID))); got != n/10 || image.NumDelayed() != n {
		t.Errorf("%d entries are left, and %d in the image", got, image.NumDelayed())
	}
	if src.directories+src.blocks > 0 {
		t.Errorf("%d reads", src.directories+src.blocks)
	}
	if _, _, err := Decode(s.Encode(nil)); !errors.Is(err, ErrDamaged) {
		t.Errorf("a payload names bundles: %v", err)
	}
}

func TestMergedBundlesDoNotOverlap(t *testing.T) {
	src := newShelf()
	s, ids := scatteredOnDisk(t, src, 10_000)
	for _, id := range ids[:5000] {
		s.CancelDelayed(id)
	}
	before, old := s.Unbundled().Encode(nil), slices.Collect(s.DelayedBundles(MinID))
	for more := true; more; {
		var heads []ID
		for _, was := range old {
			if b, ok := s.CurrentDelayedBundle(was); ok {
				heads = append(heads, b.First)
			}
		}
		_, more = s.MergeDelayed(heads, 300<<10)
	}
	var last ID
	for b := range s.DelayedBundles(MinID) {
		if !last.Less(b.First) || b.DataBytes != b.StoredBytes || b.StoredBytes > 310<<10 {
			t.Errorf("%+v follows %v", b, last)
		}
		last = b.Last
	}
	if !bytes.Equal(before, s.Unbundled().Encode(nil)) {
		t.Error("the merge has changed the entries")
	}
}

func TestRunsOfSchedulesStayInMemory(t *testing.T) {
	s := New()
	run := delay(t, s, 7, pair("f", "run"), "")
	s.PutSchedule(&Schedule{Name: "a", Timing: Timing{EveryMS: 7}, Next: run})
	if _, ok := s.BundleDelayed(newShelf(), MinID, 1000); ok || s.MovableDelayedBytes() != 0 {
		t.Error("a run has moved, or counts as movable")
	}
	delay(t, s, 9, pair("f", "other"), "")
	if b, _ := s.BundleDelayed(newShelf(), MinID, 1000); b.Entries != 1 || s.FirstDelayedIsOnDisk() {
		t.Errorf("the bundle is %+v", b)
	}
}
