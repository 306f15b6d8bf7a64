package backup

import (
	"context"
	"crypto/rand"
	"path"
	"sync"
	"time"

	"github.com/streamd/streamd/server/backup/objects"
)

// A writer relies on bundles that no backup names yet, and expiry deletes such bundles. So each of
// the two first stores a marker object, called a sign, and then looks for signs of the other kind.
// At least one of them sees the other.
const (
	holdFolder             = "holds/"
	writeSign, sweepSign   = ".write", ".sweep"
	writeValid, writeRenew = 6 * time.Hour, time.Hour
	sweepValid, sweepLimit = 10 * time.Minute, 5 * time.Minute

	signPoll = 500 * time.Millisecond
)

func putSign(ctx context.Context, s objects.Store, kind string) (name string, err error) {
	name = holdFolder + rand.Text() + kind
	if err = putOnce(ctx, s, name, nil); err != nil {
		dropSign(ctx, s, name) // the write may have succeeded anyway
	}
	return name, err
}

func dropSign(ctx context.Context, s objects.Store, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpWithin)
	defer cancel()
	_ = s.Delete(ctx, name) // otherwise the sign expires
}

// otherSigns reports whether the store has a sign of the given kind that is at most `valid` older
// than the sign `own`. It compares only timestamps of the store, and deletes the older signs.
func otherSigns(ctx context.Context, s objects.Store, own, kind string, valid time.Duration) (found bool, err error) {
	var others []objects.Info
	var now time.Time
	for info, err := range s.List(ctx, holdFolder) {
		switch {
		case err != nil:
			return false, err
		case info.Name == own:
			now = info.Modified
		case path.Ext(info.Name) == kind:
			others = append(others, info)
		}
	}
	for _, info := range others {
		if now.Sub(info.Modified) > valid {
			dropSign(ctx, s, info.Name)
		} else {
			found = true
		}
	}
	return found, nil
}

// HoldBundles keeps expiry from deleting bundles until release. It waits for deletions under way.
func HoldBundles(ctx context.Context, s objects.Store) (release func(), err error) {
	own, err := putSign(ctx, s, writeSign)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; <-time.After(signPoll) {
		sweeps, err := otherSigns(ctx, s, own, sweepSign, sweepValid-time.Since(began))
		if err != nil {
			dropSign(ctx, s, own)
			return nil, err
		}
		if !sweeps {
			break
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(writeRenew):
			}
			if next, err := putSign(ctx, s, writeSign); err == nil {
				dropSign(ctx, s, own)
				own = next
			}
		}
	})
	return sync.OnceFunc(func() {
		cancel()
		renewing.Wait()
		dropSign(ctx, s, own)
	}), nil
}
