package bundles

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
)

func TestDamageIsListedAndRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, name := small(t)
		disk, bad := newDisk(t), Part{name, len(b.Blocks) - 1}
		s := open(t, disk, Options{Forget: true}, b)
		spoil(disk, s.Path(name))
		err := Catch(func() error { s.Source().Block(b.Directory, bad.Block); return nil })
		if e, ok := errors.AsType[*DamageError](err); !ok || e.Part != bad || s.Has(name) {
			t.Fatal(err)
		}
		if _, err := s.OpenFile(name); err == nil {
			t.Fatal("a damaged file is handed on")
		}
		_, err = s.Block(t.Context(), name, 0)
		noError(t, errors.Join(err, s.NoteDamage()))
		s.Close()

		disk = disk.PowerCut(nil)
		if s = open(t, disk, Options{}); s.Damage(bad) == nil || len(s.Damaged()) != 1 {
			t.Fatal(s.Damaged())
		}
		if _, err := s.Sweep(s.Mark(), unused); err != nil || s.Damaged() != nil {
			t.Fatal(err, s.Damaged())
		}
	})
}

func TestSweptWhileBeingMended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, name := small(t)
		disk := newDisk(t)
		s := open(t, disk, Options{}, b)
		spoil(disk, s.Path(name))
		if s.Check(name) == nil {
			t.Fatal("the damage is not found")
		}
		synctest.Wait()
		s.SetReadDelay(slowRead)
		time.Sleep(repairEvery + slowRead/2)
		_, err := s.Sweep(s.Mark(), unused)
		time.Sleep(time.Second)
		if err != nil || s.Damaged() != nil {
			t.Fatal(err, s.Damaged())
		}
	})
}

func TestHealer(t *testing.T) {
	for _, takes := range []time.Duration{time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			b, name := small(t)
			disk := newDisk(t)
			s := open(t, disk, Options{}, b)
			s.SetHealer(func(_ context.Context, name Name) error {
				time.Sleep(takes)
				return s.Install(name, copyOf(b, Uncompressed))
			})
			spoil(disk, s.Path(name))
			began := time.Now()
			for range 3 {
				if err := readAll(t, s, b); (err == nil) != (takes < healWait) {
					t.Fatal(takes, err)
				}
			}
			if time.Since(began) != min(takes, healWait) {
				t.Fatal("waited", time.Since(began))
			}
			time.Sleep(takes)
			noError(t, readAll(t, s, b))
			if s.Stats().Healed != 1 || s.Stats().Damaged != 0 {
				t.Fatalf("%+v", s.Stats())
			}
		})
	}
}

func TestOperatorPutsAFileBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, name := small(t)
		disk := newDisk(t)
		s := open(t, disk, Options{})
		s.Expect(slices.Values([]Name{name}))
		if err := readAll(t, s, b); !errors.Is(err, fs.ErrNotExist) || s.Stats().Damaged != 1 {
			t.Fatal(err)
		}
		noError(t, disk.MkdirAll(s.folder))
		disk.WriteFile(s.Path(name), fileOf(b, S2))
		time.Sleep(2 * repairEvery)
		if !s.Has(name) {
			t.Fatal(s.Damaged())
		}
		_, err := s.Directory(t.Context(), name)
		disk.WriteFile(s.Path(name), fileOf(b, Zstd)) // the cached rows are now wrong
		noError(t, errors.Join(err, readAll(t, s, b)))
	})
}

func TestOneFailedReadIsNoDamage(t *testing.T) {
	b, _ := small(t)
	for failing := range int64(3) {
		disk := newDisk(t)
		s := open(t, disk, Options{}, b)
		var reads atomic.Int64
		disk.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Read && reads.Add(1) == failing+1 {
				return syscall.EIO
			}
			return nil
		})
		noError(t, readAll(t, s, b))
		if s.Damaged() != nil {
			t.Fatal(s.Damaged())
		}
	}
}

func TestWeeklyCheckGoesOnAfterRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, made := bundled(t, 30, 1)
		disk := newDisk(t)
		s := open(t, disk, Options{}, made...)
		files := map[Name][]byte{}
		for _, b := range made {
			files[b.Directory.Name()] = fileOf(b, S2)
			spoil(disk, s.Path(b.Directory.Name()))
		}
		var found atomic.Int64
		for range 8 { // the server runs for two hours a day
			s.SetHealer(func(_ context.Context, name Name) error {
				found.Add(1)
				disk.WriteFile(s.Path(name), files[name])
				return s.Check(name)
			})
			time.Sleep(2 * time.Hour)
			s.Close()
			time.Sleep(22 * time.Hour)
			s = open(t, disk, Options{})
		}
		if found.Load() != int64(len(made)) {
			t.Fatalf("%d of %d", found.Load(), len(made))
		}
	})
}
