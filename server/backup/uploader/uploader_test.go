package uploader

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/tests/suite"
)

// withRig runs a test in fake time, on a server that has uploaded a write.
func withRig(t *testing.T, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t, newWorld(), crashfs.New())
		r.write()
		r.catchUp()
		r.write()
		r.catchUp()
		test(r)
	})
}

func away(int64) bool { return true }

func TestFaultsLeaveNoGap(t *testing.T) {
	for seed := range suite.Pick[uint64](2, 4) {
		withRig(t, func(r *rig) {
			random := rand.New(rand.NewPCG(seed, 0))
			sometimes := func(n int64) bool { return rand.NewPCG(seed, uint64(n)).Uint64()%3 == 0 }
			for range 100 {
				switch n := random.IntN(20); {
				case n < 7:
					r.write()
				case n < 15:
					r.nowMS.Add(1000)
					_ = r.round()
				case n < 17:
					r.save()
				case n < 18:
					r.boot(r.fs.Killed())
				default:
					r.fails = []func(int64) bool{nil, away, sometimes, sometimes}[random.IntN(4)]
				}
			}
			r.fails = sometimes
			r.catchUp()
			r.check(1)
			if bases, spool := r.history().Bases(), r.u.Status().SpoolBytes; len(bases) != 1 || spool != 0 {
				r.t.Errorf("seed %d: %d bases, %d bytes in the spool", seed, len(bases), spool)
			}
		})
	}
}

func TestEveryThirdRequestFails(t *testing.T) {
	withRig(t, func(r *rig) {
		r.fails = func(n int64) bool { return n%3 == 0 }
		r.write()
		r.catchUp()
		r.check(1)
	})
}

func TestIdleServerAddsNoObjects(t *testing.T) {
	withRig(t, func(r *rig) {
		var counts []int
		for range 4 {
			r.digests[r.nowMS.Add(rigKeep.Milliseconds())] = r.state.Digest()
			r.catchUp()
			counts = append(counts, len(r.objects()))
		}
		r.check(1)
		if len(slices.Compact(counts)) != 1 {
			r.t.Errorf("numbers of objects: %v", counts)
		}
	})
}

func TestPowerCutTakesNothingBack(t *testing.T) {
	withRig(t, func(r *rig) {
		for seed := range uint64(10) {
			r.write()
			r.catchUp()
			r.write()
			clear(r.digests) // the last write may be lost
			r.boot(r.fs.PowerCut(rand.New(rand.NewPCG(seed, 0))))
			r.write()
			r.catchUp()
			r.check(1)
		}
	})
}

func TestBreaksBeginWithASnapshot(t *testing.T) {
	truncate := func(writes int, spooled bool) func(*rig) {
		return func(r *rig) {
			earlier := r.fs.Fork()
			r.write()
			r.write()
			r.catchUp()
			r.boot(earlier)
			for range writes {
				r.write()
			}
			if spooled {
				r.save()
			}
		}
	}
	for name, cause := range map[string]func(*rig){
		"shorter log": truncate(0, false), "other log": truncate(2, false),
		"longer log": truncate(3, false), "other spool": truncate(3, true),
		"no room": func(r *rig) {
			r.free = 100
			r.write()
			r.save()
		},
		"room needed": func(r *rig) {
			r.write()
			r.save()
			r.free = 10
			r.u.makeRoom()
		},
		"no log": func(r *rig) {
			r.must(Off(r.fs, "/data", false))
			r.boot(r.fs.Killed())
		},
		"clock set back": func(r *rig) { r.nowMS.Add(-10 * maxSetBackMS) },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				before := r.check(1)[0]
				cause(r)
				r.nowMS.Add(1000)
				r.catchUp()
				r.write()
				r.catchUp()
				r.check(2)
				h := r.history()
				r.must(r.restore(h, before.UntilMS))
				if h.NewestMS() != r.nowMS.Load() {
					r.t.Errorf("the newest moment is %d, want %d", h.NewestMS(), r.nowMS.Load())
				}
			})
		})
	}
}

func TestSmallStepBackOfTheClock(t *testing.T) {
	withRig(t, func(r *rig) {
		r.nowMS.Add(5000)
		r.write()
		r.nowMS.Add(-20_000)
		r.write()
		r.must(r.round())
		h := r.history()
		r.digests = map[int64][20]byte{h.NewestMS(): r.state.Digest()}
		r.check(1)
	})
}

func TestOthersLeaveTheHistoryAlone(t *testing.T) {
	clone := func(r *rig, edit func(*identity)) *rig {
		other := startRig(r.t, r.world, r.fs.Fork())
		id := &other.u.identity
		r.must(id.load(other.fs, other.u.spool.dir))
		id.writer, id.Writers = "clone", append(id.Writers, "clone")
		edit(id)
		return other
	}
	for want, start := range map[refusal]func(*rig) *rig{
		errRestoreFirst: func(r *rig) *rig { return startRig(r.t, r.world, crashfs.New()) },
		errCopy:         func(r *rig) *rig { return clone(r, func(id *identity) { id.location = location{7, "elsewhere"} }) },
		errRival:        func(r *rig) *rig { return clone(r, func(*identity) {}) },
	} {
		withRig(t, func(r *rig) {
			other := start(r)
			for n := range 6 {
				if n < 3 { // the refusal outlasts the owner
					r.catchUp()
				}
				before := r.objects()
				if err := other.round(); n >= 2 && err != want || !slices.Equal(before, r.objects()) {
					r.t.Fatalf("round %d: %v, want %v; objects %v", n, err, want, r.objects())
				}
				<-time.After(r.u.Interval)
			}
			r.must(r.u.TakeOver(r.t.Context()))
			r.catchUp()
			r.check(1)

			r.must(other.u.TakeOver(r.t.Context()))
			if err := r.round(); !refused(err) {
				r.t.Errorf("the former owner: %v", err)
			}
			other.nowMS.Add(1000)
			other.catchUp()
			other.write()
			other.catchUp()
			r.check(2)
			other.check(2)
		})
	}
}

func TestRebootGoesOn(t *testing.T) {
	withRig(t, func(r *rig) {
		id := &r.u.identity
		id.writer, id.Writers = "next boot", append(id.Writers, "next boot")
		r.write()
		r.catchUp()
		r.check(1)
	})
}

func TestEmptiedTarget(t *testing.T) {
	withRig(t, func(r *rig) {
		for _, name := range r.objects() {
			r.must(r.Delete(r.t.Context(), name))
		}
		r.boot(r.fs.Killed())
		if err := r.round(); err != errVanished || len(r.objects()) > 0 {
			r.t.Fatal(err, r.objects())
		}
		r.must(r.u.TakeOver(r.t.Context()))
		r.catchUp()
		r.check(1)
	})
}

func TestExpiry(t *testing.T) {
	withRig(t, func(r *rig) {
		first := r.nowMS.Load()
		for n := range int64(24) {
			r.nowMS.Add(rigKeep.Milliseconds() / 3)
			r.write()
			r.catchUp()
			spans := 1
			if n == 10 {
				_ = r.u.beginNewEra(r.t.Context(), errAway)
				r.catchUp()
			}
			if n >= 10 && n < 13 {
				spans = 2
			}
			breakAt := r.requests.Load() + n%9
			r.fails = func(request int64) bool { return request > breakAt }
			_ = r.u.expire(r.t.Context(), r.u.owner)
			r.check(len(r.history().Spans()))
			r.fails = nil
			r.must(r.u.expire(r.t.Context(), r.u.owner))
			if from := r.check(spans)[0].FromMS; from > max(first, r.nowMS.Load()-rigKeep.Milliseconds()) || len(r.objects()) > 20 {
				r.t.Fatalf("step %d: from %d, objects %v", n, from, r.objects())
			}
		}
		last := r.nowMS.Load()
		r.nowMS.Add(100 * rigKeep.Milliseconds())
		r.must(r.u.expire(r.t.Context(), r.u.owner))
		r.must(r.restore(r.history(), last))
	})
}

func TestBadObjectsAreNamed(t *testing.T) {
	withRig(t, func(r *rig) {
		for range 3 {
			r.write()
			r.catchUp()
		}
		for _, name := range r.objects() {
			if !slices.Contains([]string{".changes", ".state", ".base"}, path.Ext(name)) {
				continue
			}
			file := "/target/" + name
			good := r.disk.ReadFile(file)
			flipped := slices.Clone(good)
			flipped[len(good)/2] ^= 1
			for _, bad := range [][]byte{flipped, good[:len(good)-1], {}, nil} {
				r.disk.WriteFile(file, bad)
				if bad == nil {
					r.must(r.disk.Remove(file))
				}
				h := r.history()
				err := r.restore(h, h.NewestMS())
				fault, _ := errors.AsType[*backup.ObjectError](err)
				if fault == nil || fault.Name != name {
					r.t.Fatalf("%s with %d bytes: %v", name, len(bad), err)
				}
				h.Exclude(fault)
				if whole, ok := h.WholeBefore(h.NewestMS()); ok != strings.HasSuffix(name, ".changes") {
					r.t.Errorf("%s: the newest whole moment is %d", name, whole)
				} else if ok {
					r.must(r.restore(r.history(), whole))
				}
			}
			r.disk.WriteFile(file, good)
		}
	})
}

func TestLostObjectIsMadeUpFor(t *testing.T) {
	withRig(t, func(r *rig) {
		r.must(r.Delete(r.t.Context(), r.history().Bases()[0].Name))
		_ = r.u.expire(r.t.Context(), r.u.owner)
		r.catchUp()
		last := r.write()
		r.catchUp()
		r.must(r.restore(r.history(), last))
	})
}

func TestLostHead(t *testing.T) {
	withRig(t, func(r *rig) {
		last := r.write()
		r.catchUp()
		_, head, _ := r.u.shard(0)
		r.must(r.Delete(r.t.Context(), fmt.Sprintf("history/now/1-0-%d.head", head.Serial)))
		if faults := r.history().Faults(); len(faults) != 1 || path.Ext(faults[0].Name) != ".head" {
			r.t.Errorf("faults: %v", faults)
		}
		r.boot(r.fs.Killed())
		r.write()
		r.catchUp()
		r.must(r.restore(r.history(), last))
	})
}
