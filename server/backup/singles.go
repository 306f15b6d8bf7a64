package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup/objects"
)

// Single is a single backup in the listing of a target. If its manifest cannot be read, it has a
// Number and a Fault, but no Shards.
type Single struct {
	Reader
	// AtMS is the time at which it began. Without a manifest, that is an upper bound.
	AtMS  int64
	Fault error // why it cannot be restored
}

// Exclude sets Fault, unless err is nil.
func (s *Single) Exclude(err error) {
	if err != nil {
		s.Fault = fmt.Errorf("backup %d: %w", s.Number, err)
	}
}

// ReadSingles reads the manifests with these numbers, which ascend.
func ReadSingles(ctx context.Context, store objects.Store, numbers []int) ([]*Single, error) {
	all, errs := make([]*Single, len(numbers)), make([]error, objectsAhead)
	var readers sync.WaitGroup
	for first := range min(objectsAhead, len(numbers)) {
		readers.Go(func() {
			for at := first; at < len(numbers) && errs[first] == nil; at += objectsAhead {
				all[at], errs[first] = readSingle(ctx, store, numbers[at])
			}
		})
	}
	readers.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	for at, s := range slices.Backward(all) {
		if s.Fault != nil && at+1 < len(all) {
			s.AtMS = min(s.AtMS, all[at+1].AtMS)
		}
	}
	return all, nil
}

func readSingle(ctx context.Context, store objects.Store, number int) (*Single, error) {
	r, err := Open(ctx, store, number)
	if err == nil {
		return &Single{Reader: *r, AtMS: r.Created.UnixMilli()}, nil
	}
	if !errors.As(err, new(*ObjectError)) && !errors.Is(err, aof.ErrVersion) && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s := &Single{AtMS: snapshotMS(ctx, store, number)}
	s.Number, s.Store = number, store
	s.Exclude(err)
	return s, nil
}

// snapshotMS returns an upper bound for the time of a backup, from the snapshot of its first shard.
func snapshotMS(ctx context.Context, store objects.Store, number int) int64 {
	info, err := objects.Stat(ctx, store, snapshotObject(number, 1))
	if err != nil {
		return math.MaxInt64
	}
	if from, err := store.Open(ctx, info.Name, 0); err == nil {
		defer func() { _ = from.Close() }() // it was only read
		if state, err := aof.ReadSealed(from, info.Bytes, info.Name); err == nil {
			return state.Info().Created().UnixMilli()
		}
	}
	if info.Modified.IsZero() {
		return math.MaxInt64
	}
	return info.Modified.UnixMilli() // the snapshot is encrypted or damaged
}

// OfHistory reports whether the object belongs to the continuous backup.
func (e *ObjectError) OfHistory() bool { return strings.HasPrefix(e.Name, historyFolder) }

// OpenOrphan describes a backup whose manifest is lost from its snapshots. The result has the
// Version 0, and its shards have their stored sizes, but no slots. A shard without a snapshot goes
// unnoticed.
func OpenOrphan(ctx context.Context, store objects.Store, number int) (*Single, error) {
	s := &Single{AtMS: snapshotMS(ctx, store, number)}
	s.Number = number
	s.Store = store
	for info, err := range store.List(ctx, fmt.Sprintf("%s%08d-", snapshotFolder, number)) {
		if err != nil {
			return nil, err
		}
		var sh Shard
		if _, err := fmt.Sscanf(info.Name, snapshotFolder+"%d-%d.snap", new(int), &sh.Group); err == nil {
			sh.Bytes = info.Bytes
			s.Shards = append(s.Shards, sh)
		}
		s.HasConfig = s.HasConfig || strings.HasSuffix(info.Name, "."+configKind)
	}
	return s, nil
}
