package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
)

// newest returns the newest era if it has this number, and else nil.
func (h *History) newest(number int) era {
	if n := len(h.eras); n > 0 && h.eras[n-1][0].Era == number {
		return h.eras[n-1]
	}
	return nil
}

// Broken returns the fault that keeps the end of the newest era from being restored, or nil.
func (h *History) Broken(number int) *ObjectError {
	e := h.newest(number)
	_, err := h.plan(e, e.endMS())
	fault, _ := errors.AsType[*ObjectError](err)
	return fault
}

// Expire deletes the objects that no moment within the retention period `keep` needs, and then the
// bundles that no backup needs. The newest moment of each branch stays. The caller must own the
// era with this number.
func (h *History) Expire(ctx context.Context, number int, now time.Time, keep time.Duration) error {
	e := h.newest(number)
	if e == nil {
		return nil
	}
	spans := h.spans(e)
	if len(spans) == 0 {
		return nil // the earlier eras are all that there is
	}
	if _, err := h.PinBranches(ctx, number); err != nil {
		return err
	}
	// If the store has a clock of its own, both have to agree.
	last := slices.MaxFunc(h.objects, func(a, b objects.Info) int { return a.Modified.Compare(b.Modified) })
	if !last.Modified.IsZero() && last.Modified.Before(now) {
		now = last.Modified
	}
	horizon := now.Add(-keep)
	if err := h.deleteBefore(ctx, number, min(horizon.UnixMilli(), spans[len(spans)-1].UntilMS)); err != nil {
		return err
	}
	_ = h.store.Tidy(ctx, now.Add(-abandonedAfter)) // a backup works without the permissions for it
	return sweepBundles(ctx, h.store, horizon)
}

// Outdated reports whether bases or changes have left the target since the listing, as by expiry.
func (h *History) Outdated(ctx context.Context) bool {
	now, err := ReadHistory(ctx, h.store)
	if err != nil {
		return false
	}
	for l, sh := range h.lines {
		if left := now.line(l).bases; len(sh.bases) > 0 && (len(left) == 0 || left[0].Name != sh.bases[0].Name) {
			return true
		}
	}
	left := map[string]bool{}
	for _, info := range now.objects {
		left[info.Name] = true
	}
	return slices.ContainsFunc(h.objects, func(info objects.Info) bool {
		kind, _, _ := parseName(info.Name)
		return kind != headKind && !left[info.Name]
	})
}

// lastStates returns the eras that outlast backup-keep, each with its last restorable moment or 0.
// For every branch except the owner's, these are the last era with such a moment and all later
// eras.
func (h *History) lastStates(newest int) map[int]int64 {
	branches := h.branches()
	last := map[int]int64{}
	done := map[Branch]bool{branches[newest]: true}
	for _, e := range slices.Backward(h.eras) {
		number := e[0].Era
		if name, ok := branches[number]; ok && !done[name] {
			last[number] = 0
			if spans := h.spans(e); len(spans) > 0 {
				last[number], done[name] = spans[len(spans)-1].UntilMS, true
			}
		}
	}
	return last
}

// deleteBefore deletes the objects that only moments before ms need, and the leftovers of writers.
func (h *History) deleteBefore(ctx context.Context, newest int, ms int64) error {
	first, kept, lastStates := map[Line]*Base{}, map[int]bool{}, h.lastStates(newest)
	for _, e := range h.eras {
		number, fromMS := e[0].Era, ms
		kept[number] = slices.ContainsFunc(e, func(sh *shardHistory) bool { return sh.head.UntilMS >= ms })
		if lastMS, ok := lastStates[number]; ok {
			kept[number], fromMS = true, min(ms, lastMS)
		}
		// A moment that lacks an object stays too, because the object may come back.
		if p, err := h.plan(e, fromMS); err == nil {
			for _, t := range p.Tracks {
				first[t.Base.Line] = t.Base
			}
		}
	}
	firstConfigMS := map[Line]int64{}
	for l, base := range first {
		if h.line(l).head.ConfigMS > 0 {
			firstConfigMS[l] = configAt(h.configs(l.Era), base.AtMS)
		}
	}
	return h.deleteMatching(ctx, func(kind string, l Line, n []uint64) bool {
		return l.Era < newest && !kept[l.Era] || kind == headKind && n[0] < h.line(l).head.Serial ||
			first[l] != nil && first[l].replaces(kind, n) || kind == configKind && int64(n[0]) < firstConfigMS[l]
	})
}

// deleteMatching deletes the objects whose parsed names match.
func (h *History) deleteMatching(ctx context.Context, match func(kind string, l Line, numbers []uint64) bool) error {
	// Records are deleted first, and changes from the oldest on, so that an interruption leaves no
	// hole.
	var owners, heads, records, rest []string
	for _, info := range h.objects {
		kind, l, n := parseName(info.Name)
		if !match(kind, l, n) {
			continue
		}
		switch kind {
		case ownerKind:
			owners = append(owners, info.Name)
		case headKind:
			heads = append(heads, info.Name)
		case baseKind:
			records = append(records, info.Name)
		default:
			rest = append(rest, info.Name)
		}
	}
	return deleteAll(ctx, h.store, slices.Concat(owners, heads, records, rest)...)
}

// replaces reports whether b makes an object of its line unnecessary for a restore.
func (b *Base) replaces(kind string, numbers []uint64) bool {
	switch kind {
	case baseKind, stateKind:
		return mark{numbers[0], int64(numbers[1])}.compare(mark{b.Index, b.AtMS}) < 0
	case changesKind, gapKind, idleKind:
		return numbers[2] < b.Index
	case splitKind:
		return numbers[0] < b.Index
	}
	return false
}

// sweepBundles deletes the bundles that no backup names. Bundles that were stored after the horizon
// stay, because an interrupted backup may reuse them.
func sweepBundles(ctx context.Context, s objects.Store, horizon time.Time) error {
	unused := map[string]bool{}
	for info, err := range s.List(ctx, bundles.Folder+"/") {
		if err != nil {
			return err
		}
		if _, ok := bundles.ParseFileName(path.Base(info.Name)); ok && info.Modified.Before(horizon) {
			unused[info.Name] = true
		}
	}
	users := bundleUsers{s, unused, map[string]bool{}}
	if err := users.markUsed(ctx); err != nil || len(unused) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sweepLimit)
	defer cancel()
	own, err := putSign(ctx, s, sweepSign)
	if err != nil {
		return err
	}
	defer dropSign(ctx, s, own)
	if writes, err := otherSigns(ctx, s, own, writeSign, writeValid); writes || err != nil {
		return err
	}
	if err := users.markUsed(ctx); err != nil { // again, for the backups that were completed meanwhile
		return err
	}
	return deleteAll(ctx, s, slices.Sorted(maps.Keys(unused))...)
}

// bundleUsers finds the bundles that backups name.
type bundleUsers struct {
	store  objects.Store
	unused map[string]bool // objects that no backup has named so far
	read   map[string]bool // names of the states that were read
}

// markUsed removes the bundles of all backups from u.unused. It reads the states themselves, so a
// backup with a damaged manifest keeps its bundles too.
func (u bundleUsers) markUsed(ctx context.Context) error {
	if len(u.unused) == 0 {
		return nil
	}
	numbers, err := Numbers(ctx, u.store)
	if err != nil {
		return err
	}
	for info, err := range u.store.List(ctx, snapshotFolder) {
		r := &Reader{Manifest{Shards: make([]Shard, 1)}, u.store}
		_, other := fmt.Sscanf(info.Name, snapshotFolder+"%d-%d.snap", &r.Number, &r.Shards[0].Group)
		if _, complete := slices.BinarySearch(numbers, r.Number); complete && other == nil {
			err = u.markUsedBy(ctx, info.Name, r.BundleObjects)
		}
		if err != nil {
			return err
		}
	}
	for info, err := range u.store.List(ctx, historyFolder) {
		if kind, _, _ := parseName(info.Name); err == nil && kind == stateKind {
			err = u.markUsedBy(ctx, info.Name, (&Base{Name: info.Name, store: u.store}).BundleObjects)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (u bundleUsers) markUsedBy(ctx context.Context, name string, list func(context.Context) ([]string, error)) error {
	if u.read[name] {
		return nil
	}
	names, err := list(ctx)
	for _, bundle := range names {
		delete(u.unused, bundle)
	}
	bad := errors.As(err, new(*ObjectError)) || aof.IsDamage(err) || errors.Is(err, machine.ErrBadSnapshot)
	if bad && !errors.Is(err, machine.ErrNewer) {
		err = nil // bundles are of no use without the front of their state
	}
	u.read[name] = err == nil
	return err
}
