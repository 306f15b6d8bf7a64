package backup

import (
	"cmp"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/aof/bundles"
)

// Workers is how many bundles are copied or checked at a time.
const Workers = 4

// Each calls do for each name, from workers that are numbered from 0, until a call fails.
func Each(names []bundles.Name, do func(worker int, name bundles.Name) error) error {
	var next atomic.Int64
	var workers sync.WaitGroup
	errs, end := make([]error, Workers), int64(len(names))
	for w := range errs {
		workers.Go(func() {
			for at := next.Add(1) - 1; at < end; at = next.Add(1) - 1 {
				errs[w] = do(w, names[at])
				if errs[w] != nil {
					next.Store(end)
				}
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}

// CopyBundle installs the first good copy of a bundle. If there is none, it returns the
// *bundles.DamageError of the first source.
func CopyBundle(to *bundles.Store, name bundles.Name, from ...*bundles.Store) error {
	return firstGood(name, from, to.Install)
}

func firstGood(name bundles.Name, from []*bundles.Store, use func(bundles.Name, io.Reader) error) (first error) {
	for _, s := range from {
		f, err := s.OpenFile(name)
		if err == nil {
			return errors.Join(use(name, f), f.Close())
		}
		first = cmp.Or(first, err)
	}
	return first
}
