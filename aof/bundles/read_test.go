package bundles

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/stream"
)

const slowRead = 20 * time.Millisecond

func TestCacheIsBoundedAndKeepsPins(t *testing.T) {
	_, made := bundled(t, 1000, 64<<10)
	s, name := open(t, newDisk(t), Options{CacheBytes: 100 << 10}, made...), made[0].Directory.Name()
	p := s.NewPins()
	if first := p.Block(name, 1); first != nil || p.Block(name, 1) != nil || len(p.Missing()) != 1 {
		t.Fatal("missing:", p.Missing())
	}
	noError(t, errors.Join(p.Load(t.Context()), readAll(t, s, made...)))
	if size := s.Stats().CachedBytes; size > 100<<10 || size < 50<<10 {
		t.Fatal(size)
	}
	if n := testing.AllocsPerRun(10, func() { p.Release(); p.Block(name, 1) }); n > 0 {
		t.Fatal("allocations of a hit:", n)
	}
	s.SetForget(true)
	if s.CachedBlock(name, 1) == nil || s.Stats().CachedBytes != p.Bytes() {
		t.Fatalf("%+v", s.Stats())
	}
	p.Release()
	if len(s.items) != 0 || s.Stats().CachedBytes != 0 {
		t.Fatalf("%+v", s.Stats())
	}
}

func TestReadersShareOneLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, name := small(t)
		s := open(t, newDisk(t), Options{Forget: true}, b)
		s.SetReadDelay(slowRead)
		hasty, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := s.Block(hasty, name, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		var readers sync.WaitGroup
		for range 20 {
			readers.Go(func() {
				if _, err := s.Block(t.Context(), name, 1); err != nil {
					t.Error(err)
				}
			})
		}
		readers.Wait()
		if s.Stats().Reads != 1 || s.Stats().CachedBytes != 0 {
			t.Fatalf("%+v", s.Stats())
		}
		s.Close()
		if _, err := s.Block(t.Context(), name, 1); !errors.Is(err, ErrClosed) {
			t.Fatal(err)
		}
	})
}

// The reader takes 50 MB a second. Time is simulated.
func TestReadAheadKeepsUp(t *testing.T) {
	const entries = 40_000
	for _, bundleBytes := range []int64{512 << 10, 4 << 20} {
		st, made := bundled(t, entries, bundleBytes)
		disk := newDisk(t)
		open(t, disk, Options{}, made...).Close()
		for _, down := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s := open(t, disk, Options{CacheBytes: 16 << 20})
				s.SetReadDelay(slowRead)
				st.SetSource(s.Source())
				c := st.Scan(stream.MinID, stream.MaxID)
				if down {
					c = st.ScanReverse(stream.MinID, stream.MaxID)
				}
				var half time.Time
				for n := 1; c.Next(); n++ {
					if n%100 == 0 {
						s.ReadAhead(st, c.ID(), down)
						time.Sleep(time.Millisecond)
					}
					if n == entries/2 {
						half = time.Now()
					}
				}
				if waited := time.Since(half) - entries/200*time.Millisecond; waited != 0 {
					t.Errorf("bundles of %d, down %v: waited %v in the second half", bundleBytes, down, waited)
				}
			})
		}
	}
}

func TestNoReadAheadAfterAJump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, made := bundled(t, 1000, 4<<20)
		s, id := open(t, newDisk(t), Options{}, made...), stream.ID{MS: 300}
		st.SetSource(s.Source())
		c := st.Scan(id, id)
		c.Next()
		s.ReadAhead(st, id, false)
		synctest.Wait()
		if s.Stats().Reads != 2 {
			t.Fatalf("%+v", s.Stats())
		}
	})
}

func BenchmarkPinnedHit(b *testing.B) {
	bundle, name := small(b)
	s := open(b, newDisk(b), Options{}, bundle)
	noError(b, readAll(b, s, bundle))
	for p := s.NewPins(); b.Loop(); p.Release() {
		p.Block(name, 1)
	}
}
