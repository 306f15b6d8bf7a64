package bundles

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/stream"
)

func TestUnusedStoreTouchesNothing(t *testing.T) {
	disk := newDisk(t)
	before := disk.Ops()
	s := open(t, disk, Options{})
	_, err := s.Sweep(s.Mark(), unused)
	noError(t, errors.Join(err, s.NoteDamage()))
	s.running.Wait()
	if disk.Ops() != before {
		t.Fatal("it changed the disk")
	}
}

// live keeps, installs and sweeps bundles, and returns those that it was told are durable. It makes
// two attempts at each step.
func live(t *testing.T, s *Store, made []*stream.Bundle) (durable []*stream.Bundle) {
	for i, b := range made {
		var err error
		for range 2 {
			if i%2 == 0 {
				s.Keep(b)
				err = s.Flush(t.Context())
			} else if !s.Has(b.Directory.Name()) {
				err = s.Install(b.Directory.Name(), copyOf(b, S2))
			}
			if err == nil {
				break
			}
		}
		if err == nil && i > 0 {
			durable = append(durable, b)
		}
		synctest.Wait()
	}
	for range 2 {
		_, _ = s.Sweep(s.Mark(), func(n Name) bool { return n != made[0].Directory.Name() })
	}
	return durable
}

func TestFaultAtEveryOperation(t *testing.T) {
	_, made := bundled(t, 6, 1)
	synctest.Test(t, func(t *testing.T) {
		whole := newDisk(t)
		live(t, open(t, whole, Options{}), made)
		for n := 2; n <= whole.Ops(); n++ {
			for kind := range uint64(8) {
				disk, r := newDisk(t), rand.New(rand.NewPCG(uint64(n), kind))
				if kind < 2 {
					disk.FailAt(n, syscall.EIO)
				} else {
					disk.CrashAt(n)
				}
				s := open(t, disk, Options{})
				durable := live(t, s, made)
				if kind < 2 && (len(durable) != len(made)-1 || s.Stats().Bundles != int64(len(durable))) {
					t.Fatalf("error at %d: %d durable, %+v", n, len(durable), s.Stats())
				}
				s.Close()
				if kind == 2 { // a replay trusts the files that a killed process left
					disk, durable = disk.Killed(), made
					open(t, disk, Options{}, made...).Close()
				}
				if kind%2 == 0 {
					r = nil
				}
				disk = disk.PowerCut(r)
				s = open(t, disk, Options{})
				if err := readAll(t, s, durable...); err != nil {
					t.Fatalf("fault %d at %d: %v", kind, n, err)
				}
				entries, _ := disk.ReadDir(s.folder)
				for _, e := range entries {
					if name, ok := ParseFileName(e.Name); !ok || s.Check(name) != nil {
						t.Fatalf("fault %d at %d left %s", kind, n, e.Name)
					}
				}
			}
		}
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, made := bundled(t, 40, 2000)
		disk := newDisk(t)
		s := open(t, disk, Options{Forget: true})
		disk.SetSpace(3000)
		for _, b := range made {
			s.Keep(b)
		}
		err := s.WaitBelow(t.Context(), 0)
		synctest.Wait() // the first bundle that failed may fit when another writer has given up
		if !errors.Is(err, syscall.ENOSPC) || s.WriteError() == nil {
			t.Fatal(err)
		}
		noError(t, readAll(t, s, made...))
		last := made[len(made)-1].Directory.Name()
		f, err := s.OpenFile(last)
		noError(t, err)
		noError(t, errors.Join(open(t, newDisk(t), Options{}).Install(last, f), f.Close()))

		synctest.Wait()
		disk.SetSpace(0)
		noError(t, errors.Join(s.Flush(t.Context()), s.WriteError()))
		if stats := s.Stats(); stats.PendingBytes != 0 || stats.CachedBytes != 0 || stats.WriteErrors == 0 {
			t.Fatalf("%+v", stats)
		}
		noError(t, readAll(t, open(t, disk.PowerCut(nil), Options{}), made...))
	})
}

func TestSweepFreesPendingBundles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := small(t)
		disk := newDisk(t)
		disk.SetSpace(1)
		s := open(t, disk, Options{})
		s.Keep(b)
		synctest.Wait()
		_, err := s.Sweep(s.Mark(), unused)
		noError(t, errors.Join(err, s.WriteError()))
		if s.PendingBytes() != 0 {
			t.Fatal("it is still pending")
		}
	})
}

func TestReplayRewritesOnlyBadFiles(t *testing.T) {
	b, name := small(t)
	disk := newDisk(t)
	path := open(t, disk, Options{}, b).Path(name)
	open(t, disk, Options{Compression: Zstd}, b)
	if !bytes.Equal(disk.ReadFile(path), fileOf(b, S2)) {
		t.Fatal("a good file was rewritten")
	}
	spoil(disk, path)
	before := disk.Ops()
	noError(t, readAll(t, open(t, disk, Options{ReadOnly: true}, b), b))
	if disk.Ops() != before {
		t.Fatal("a read-only store wrote")
	}
	noError(t, open(t, disk, Options{}, b).Check(name))
}

func TestSweepSpares(t *testing.T) {
	_, made := bundled(t, 40, 1)
	name := func(i int) Name { return made[i].Directory.Name() }
	s := open(t, newDisk(t), Options{}, made[:6]...)
	held, released := s.Hold([]Name{name(0)}), s.Hold([]Name{name(1)})
	mark := s.Mark()
	released()
	s.Keep(made[2])
	noError(t, errors.Join(s.Flush(t.Context()), s.Install(name(3), copyOf(made[3], S2))))
	size := s.FileBytes(name(5))
	if freed, err := s.Sweep(mark, func(n Name) bool { return n == name(4) }); freed != size || err != nil {
		t.Fatal(freed, err)
	}
	noError(t, readAll(t, s, made[:5]...))
	held()
	all := s.HoldAll()
	if freed, _ := s.Sweep(s.Mark(), unused); freed != 0 {
		t.Fatal("held files were deleted")
	}
	all()
	size = s.reclaimable(unused)
	if freed, _ := s.Sweep(s.Mark(), unused); freed != size || s.Stats().FileBytes+s.Stats().CachedBytes != 0 {
		t.Fatalf("%d of %d, %+v", freed, size, s.Stats())
	}
}

func TestBundleIsMadeAgainWhileItsFileIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, name := small(t)
		disk := newDisk(t)
		s := open(t, disk, Options{}, b)
		goOn := make(chan struct{})
		disk.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Remove && strings.HasSuffix(op.Name, fileSuffix) {
				<-goOn
			}
			return nil
		})
		var sweep sync.WaitGroup
		sweep.Go(func() { _, _ = s.Sweep(s.Mark(), unused) })
		synctest.Wait()
		s.Keep(b)
		synctest.Wait()
		close(goOn)
		sweep.Wait()
		noError(t, s.Wait(t.Context(), slices.Values([]Name{name})))
		noError(t, readAll(t, open(t, disk.PowerCut(nil), Options{}), b))
	})
}

func TestInstallRefusesBadCopies(t *testing.T) {
	b, name := small(t)
	s, good := open(t, newDisk(t), Options{}, b), fileOf(b, S2)
	forged := *b
	forged.Blocks = slices.Clone(b.Blocks)
	forged.Blocks[1] = make([]byte, len(b.Blocks[1]))
	for _, bad := range [][]byte{nil, good[:len(good)-1], append(slices.Clone(good), 0), fileOf(&forged, S2)} {
		if err := s.Install(name, bytes.NewReader(bad)); !errors.Is(err, ErrBadCopy) {
			t.Fatal(err)
		}
	}
	noError(t, s.Check(name))
}

// reclaimable returns the size of the files that are neither used nor held.
func (s *Store) reclaimable(used func(Name) bool) (fileBytes int64) {
	for b := range len(fileTable{}) {
		unused := slices.DeleteFunc(s.namesOf(byte(b)), used)
		s.mu.Lock()
		for _, name := range unused {
			if s.filePins[name] == 0 {
				fileBytes += s.files.get(name).bytes
			}
		}
		s.mu.Unlock()
	}
	return fileBytes
}
