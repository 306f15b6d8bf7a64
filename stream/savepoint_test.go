package stream

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"testing"
)

// Images from before, during and after a savepoint stay as they are; run with -race too.
func TestConcurrentImagesAmongSavepoints(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	s := numbered(t, 3*maxFlagged, tens)
	var readers sync.WaitGroup
	var checks []func()
	change := func() {
		last := s.LastID().MS
		switch n := r.IntN(60); {
		case n == 0:
			image, want := s.Freeze(), s.Encode(nil)
			check := func() {
				if err := image.Check(); err != nil || !bytes.Equal(image.Encode(nil), want) {
					t.Errorf("an image changed: %v", err)
				}
			}
			readers.Go(check)
			checks = append(checks, check)
		case n < 20:
			mustAppend(t, s, ID{last + 1, 0}, tens)
			s.Idmp().Record([]byte("p"), []byte(s.LastID().String()), s.LastID())
		case n < 30:
			s.Delete(s.FirstID())
		case n < 40:
			s.Delete(ID{last - r.Uint64N(3), 0})
		default:
			s.Delete(ID{r.Uint64N(last), 0})
		}
	}
	for round := range 500 {
		want := s.Encode(nil)
		saved, p := s.Savepoint()
		for round == 0 && s.Len() > 0 { // more than maxFlagged
			s.Delete(s.FirstID())
		}
		for range r.IntN(12) {
			change()
		}
		if round%5 == 0 {
			p.Rollback()
			s = saved
			if err := s.Check(); err != nil || !bytes.Equal(s.Encode(nil), want) {
				t.Errorf("round %d: the rollback is not exact: %v", round, err)
			}
		} else {
			p.Release()
		}
		change()
	}
	readers.Wait()
	for _, check := range checks {
		check()
	}
}
