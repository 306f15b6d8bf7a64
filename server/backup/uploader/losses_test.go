package uploader

import (
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// wantHealed runs the rounds of ten minutes, and then restores the present.
func (r *rig) wantHealed() {
	r.t.Helper()
	for range 10 * time.Minute / r.u.Interval {
		<-time.After(r.u.Interval)
		r.nowMS.Add(1000)
		_ = r.round()
	}
	r.digests[r.nowMS.Load()] = r.state.Digest()
	r.must(errors.Join(r.u.Status().Err, r.restore(r.history(), r.nowMS.Load())))
}

// fileOf returns the first file of a kind in the target.
func (r *rig) fileOf(ext string) string {
	names := r.objects()
	return "/target/" + names[slices.IndexFunc(names, func(name string) bool { return path.Ext(name) == ext })]
}

func (r *rig) cut(file string) {
	good := r.disk.ReadFile(file)
	r.disk.WriteFile(file, good[:len(good)-1])
}

func (r *rig) remove(file string) { r.must(r.disk.Remove(file)) }

func TestLossesAreNoticed(t *testing.T) {
	for _, ext := range []string{".changes", ".state", ".base", ".head", ".owner"} {
		for name, harm := range map[string]func(*rig, string){"lost": (*rig).remove, "cut": (*rig).cut} {
			t.Run(name+ext, func(t *testing.T) {
				for _, restarts := range []bool{false, ext != ".owner"} {
					withRig(t, func(r *rig) {
						r.write()
						r.wantHealed()
						harm(r, r.fileOf(ext))
						if restarts {
							r.boot(r.fs.Killed())
						}
						r.wantHealed()
						if gaps := r.u.Status().Gaps; gaps > 1 {
							t.Errorf("the backup began again %d times", gaps)
						}
					})
				}
			})
		}
	}
}

func TestLossIsNoticedBetweenRareUploads(t *testing.T) {
	withRig(t, func(r *rig) {
		r.u.Interval = 24 * time.Hour
		r.u.Start()
		defer r.u.Close()
		<-time.After(time.Hour + time.Second)
		r.remove(r.fileOf(".changes"))
		<-time.After(10 * time.Minute)
		r.must(r.restore(r.history(), r.nowMS.Load()))
	})
}

func TestRolledBackTarget(t *testing.T) {
	for variant := range 4 {
		withRig(t, func(r *rig) {
			earlier := r.disk.Fork()
			r.write()
			if variant&1 != 0 {
				r.must(r.u.beginNewEra(r.t.Context(), errAway))
			}
			r.catchUp()
			r.save()
			r.Store = objects.Dir(earlier, "/target")
			if variant&2 != 0 {
				r.boot(r.fs.Killed())
			}
			r.wantHealed()
		})
	}
}

func TestRepairOnRequest(t *testing.T) {
	withRig(t, func(r *rig) {
		repair := func(force bool, want string, gaps int64) {
			t.Helper()
			reply, err := r.u.Repair(r.t.Context(), force)
			if s := r.u.Status(); err != nil || !strings.Contains(reply, want) || s.Gaps != gaps || (s.Err != nil) != (gaps > 0) {
				r.t.Fatalf("%q, %v, %+v", reply, err, s)
			}
			r.catchUp()
			r.must(errors.Join(r.u.Status().Err, r.restore(r.history(), r.nowMS.Load())))
		}
		repair(false, "no object", 0)
		r.remove(r.fileOf(".changes"))
		repair(false, ".changes is missing", 1)
		repair(true, "new snapshots", 2)
	})
}

// age lets all but the newest moments expire.
func (r *rig) age() {
	for range 3 {
		r.nowMS.Add(rigKeep.Milliseconds())
		r.write()
		r.catchUp()
		r.must(r.u.expire(r.t.Context(), r.u.owner))
	}
}

func TestEmptyReplacement(t *testing.T) {
	for name, disk := range map[string]func(*rig) *crashfs.FS{
		"new disk": func(*rig) *crashfs.FS { return crashfs.New() },
		"only the log is lost": func(r *rig) *crashfs.FS {
			fs := crashfs.New()
			r.must(fs.MkdirAll("/data/backup"))
			for _, file := range []string{"/data/backup/identity", "/data/backup/origin"} {
				fs.WriteFile(file, r.fs.ReadFile(file))
			}
			return fs
		},
		"the owner is lost too": func(r *rig) *crashfs.FS {
			r.remove(r.fileOf(".owner"))
			return crashfs.New()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.age()
				last, ctx := r.write(), r.t.Context()
				r.catchUp()
				last++
				r.digests[last] = r.state.Digest()
				empty := startRig(r.t, r.world, disk(r))
				for range 2 {
					empty.write()
					if empty.round() == nil || !strings.Contains(empty.u.Status().Err.Error(), "restore first") {
						r.t.Fatal(empty.u.Status().Err)
					}
				}
				r.must(empty.u.TakeOver(ctx))
				empty.age()
				h := r.history()
				r.must(r.restore(h, last))
				if h.Bases()[1].Era != 2 {
					r.t.Errorf("more than the last state stays: %v", r.objects())
				}
			})
		})
	}
}

func TestRestoredServerLetsItsPastExpire(t *testing.T) {
	withRig(t, func(r *rig) {
		next := startRig(r.t, r.world, crashfs.New())
		r.must(backup.SaveOrigin(next.fs, "/data", backup.Origin{Lineage: r.u.owner.Lineage, RestoredMS: r.nowMS.Load()}))
		if err := next.round(); !errors.Is(err, errForeign) {
			r.t.Fatal(err)
		}
		r.must(next.u.TakeOver(r.t.Context()))
		next.age()
		next.check(1)
	})
}

func TestAbandonedStateStays(t *testing.T) {
	for name, meanwhile := range map[string]func(*rig){
		"shorter log": func(*rig) {},
		"other log":   func(r *rig) { r.write() },
		"other spool": func(r *rig) {
			r.write()
			r.write()
			r.save()
		},
		"old clock": func(r *rig) { r.nowMS.Add(-10 * maxSetBackMS) },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				image := r.fs.Fork()
				last := r.write()
				r.catchUp()
				r.boot(image)
				meanwhile(r)
				r.nowMS.Add(1000)
				r.catchUp()
				r.age()
				r.must(r.u.beginNewEra(r.t.Context(), errAway))
				r.age()
				r.must(r.restore(r.history(), last))
				if eras := r.history().Eras(); len(eras) != 2 || len(r.u.Status().Abandoned) != 8 {
					r.t.Errorf("eras %+v, status %+v", eras, r.u.Status())
				}
			})
		})
	}
}
