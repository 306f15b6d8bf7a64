package stream

import (
	"bytes"
	"testing"
)

func TestEncodeUnbundled(t *testing.T) {
	src := newShelf()
	s, ids := scatteredOnDisk(t, src, 5000)
	s.SetDelayedTerms(ids[7], Terms{DeadlineMS: 1 << 50})
	s.CancelDelayed(ids[8])
	delay(t, s, ids[9].MS, pair("in", "memory"), "note")
	for _, bundled := range []bool{false, true} {
		if bundled {
			if err := s.Append(ID{MS: 1}, pair("f", "v"), Limits{}); err != nil {
				t.Fatal(err)
			}
			s.MakeBundle(src, 1<<20, true)
		}
		var got bytes.Buffer
		if err := s.EncodeUnbundled(&got); err != nil || !bytes.Equal(got.Bytes(), s.Unbundled().Encode(nil)) {
			t.Errorf("with bundled entries %t, the encoding differs: %v", bundled, err)
		}
	}
}

func TestDelayedPartsCompleteTheStream(t *testing.T) {
	s, ids := scatteredOnDisk(t, newShelf(), 5000)
	s.SetDelayedTerms(ids[7], Terms{DeadlineMS: 1 << 50})
	s.PutSchedule(&Schedule{Name: "x", Timing: Timing{EveryMS: 1000}, Next: delay(t, s, ids[9].MS, pair("a", "run"), "")})
	joined := s.WithoutDelayed()
	if joined.NumDelayed() != 1 || joined.HasBundles() {
		t.Fatalf("%d delayed entries are left", joined.NumDelayed())
	}
	parts := 0
	for part := range s.DelayedParts(1 << 20) {
		joined.Merge(part)
		parts++
	}
	if parts < 3 || !bytes.Equal(joined.Encode(nil), s.Unbundled().Encode(nil)) {
		t.Errorf("%d parts give another stream", parts)
	}
}
