package spill

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/internal/collector"
)

// A file may be deleted when none of these refers to it:
//
//	the states           the scan has visited them
//	newer bundles        the store spares what was made or received since the scan's mark
//	images               see Track
//	snapshots, backups   they pin their bundles with Store.Hold
//
// The log needs no file besides those of its snapshot, because a replay makes the others again.

// sweepEvery is the shortest time between two sweeps.
const sweepEvery = time.Second

// collectEvery is the shortest time between two garbage collections that a sweep forces to find
// unused files.
const collectEvery = 30 * time.Second

// sweeps is the state of deleting files.
type sweeps struct {
	running     bool
	next        time.Duration // uptime from which the next sweep may begin
	collectAt   time.Duration // uptime from which a sweep may run the garbage collector; a running sweep owns it
	reclaimable int64         // bytes of the files that no state names
	saving      bool          // a snapshot was begun to free files, and no sweep has followed it
	saveAt      time.Duration // uptime from which the next such snapshot may begin
	// tried lists the files that were unused before the last snapshot made to free files. If they
	// are still there, another snapshot would not free them either.
	tried nameSet

	// asked makes sweeps begin at once. left lists the unused files that the last sweep had to
	// keep, and scan is the number of that sweep's scan.
	asked bool
	left  map[bundles.Name]int64
	scan  int
}

// Sweep deletes the files that no state names, and returns the sizes of those that a snapshot,
// backup or reply still keeps. It takes the host's lock. The caller does not change the result.
func (s *Spiller) Sweep(ctx context.Context) (left map[bundles.Name]int64, err error) {
	if err := s.store.Flush(ctx); err != nil || s.store.Stats().Bundles == 0 {
		return nil, err
	}
	w, v, before := &s.sweeps, &s.scan, 0
	s.locked(func() { w.asked, before = true, v.number })
	defer s.locked(func() { w.asked = false })
	err = s.await(ctx, func() bool {
		left = w.left
		if w.scan <= before && v.walks == nil && !w.running {
			v.wanted, v.urgent = true, true
		}
		return w.scan > before
	})
	return left, err
}

// startSweep deletes the files that are not in use, on a goroutine.
func (s *Spiller) startSweep(mark bundles.Mark, names []bundles.Name) {
	w, uptime := &s.sweeps, s.host.Age()
	if w.running || uptime < w.next && !w.asked || s.options.Workers.Context().Err() != nil {
		return
	}
	w.running, w.next = true, uptime+sweepEvery
	w.saving = w.saving && (s.options.Saver.Running() != nil || s.options.Saver.Status().RewriteWaits)
	scan := s.scan.number
	if w.asked {
		w.collectAt = min(w.collectAt, uptime+sweepEvery)
	}
	s.options.Workers.Go(func() {
		left := s.sweep(mark, names, uptime)
		s.host.Lock()
		defer s.host.Unlock()
		w.running, w.left, w.scan = false, left, scan
		s.reclaim(left)
	})
}

// sweep deletes files without the lock. It returns the sizes of the unused files that have to stay.
func (s *Spiller) sweep(mark bundles.Mark, names []bundles.Name, uptime time.Duration) (left map[bundles.Name]int64) {
	compare := func(a, b bundles.Name) int { return bytes.Compare(a[:], b[:]) }
	slices.SortFunc(names, compare) // a map of all names would take twice their memory again
	unused := nameSet{}
	_, _ = s.store.Sweep(mark, func(name bundles.Name) bool { // it deletes nothing, and so cannot fail
		if _, used := slices.BinarySearchFunc(names, name, compare); !used {
			unused[name] = true
		}
		return true
	})
	if len(unused) == 0 {
		return nil
	}
	imaged := s.images.among(unused)
	if len(imaged) > 0 && uptime >= s.sweeps.collectAt {
		s.sweeps.collectAt = uptime + collectEvery
		collector.Collect() // an idle server would keep its old images for minutes
		imaged = s.images.among(unused)
	}
	if _, err := s.store.Sweep(mark, func(name bundles.Name) bool { return !unused[name] || imaged[name] }); err != nil {
		s.options.Logger.Warn("unused bundles could not be deleted; trying again later", "err", err)
	}
	left = map[bundles.Name]int64{}
	for name := range unused {
		if size := s.store.FileBytes(name); size > 0 {
			left[name] = size
		}
	}
	return left
}

// reclaim begins a snapshot if that frees more than it writes, or if the disk is short of space.
func (s *Spiller) reclaim(unused map[bundles.Name]int64) {
	w, saver := &s.sweeps, s.options.Saver
	log := saver.Status()
	maps.DeleteFunc(w.tried, func(name bundles.Name, _ bool) bool { return unused[name] == 0 || log.LastSaveErr != nil })
	files := int64(0)
	w.reclaimable = 0
	for name, size := range unused {
		w.reclaimable += size
		if !w.tried[name] {
			files += size
		}
	}
	writes := s.host.StateBytes()
	frees := files + log.Size + max(s.snapshotBytes()-writes, 0)
	worth := files > 0 && (frees > writes || s.options.Disk.NearReserve())
	if !worth || !log.Enabled || saver.Running() != nil || s.host.Age() < w.saveAt {
		return
	}
	w.saveAt, w.saving, w.tried = s.host.Age()+usualRules.scanEvery/2, true, nameSet{}
	for name := range unused {
		w.tried[name] = true
	}
	saver.Schedule()
}
