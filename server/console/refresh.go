package console

import (
	"fmt"
	"maps"
	"sync"
	"time"
)

// A visible page refreshes itself periodically, and should take at most 2 % of a core. Half of that
// budget is for walks over long streams: a refresh reuses their results instead of repeating them.
const (
	refreshPause = 1500 * time.Millisecond
	// If a page takes seconds, the server gets overloadFactor times as long to recover.
	overloadFactor = 3
	// The result of a walk is reused for reuseFactor times as long as the walk took, up to
	// maxReuse.
	reuseFactor = 100
	maxReuse    = 30 * time.Second
	maxWalks    = 1000
)

// RefreshMS returns after how many milliseconds the browser asks for the page again, 0 for never.
func (f *frame) RefreshMS() int64 {
	switch {
	case f.noRefresh || f.User == "" || pages[f.Name] == nil:
		return 0
	case f.waited: // the time went into waiting for a node
		return refreshPause.Milliseconds()
	}
	return max(refreshPause, overloadFactor*f.console.now().Sub(f.began)).Milliseconds()
}

// refreshes reports whether a page has made the request by itself.
func (v *visit) refreshes() bool { return v.request.Header.Get(refreshHeader) != "" }

// walks keeps the results of long walks. The zero value is ready.
type walks[V any] struct {
	mu   sync.Mutex // guards kept
	kept map[string]cachedWalk[V]
}

type cachedWalk[V any] struct {
	result V // never changed
	until  time.Time
}

// reuse returns the result of walk, or for a refresh that of an earlier walk with the same command.
// walk also returns its cost, times the number of such walks on the page.
func (w *walks[V]) reuse(v *visit, command []string, walk func() (V, time.Duration)) (result V, reused bool) {
	name := fmt.Sprintf("%q %q %q %q", v.request.URL.Path, v.User, v.DB, command)
	w.mu.Lock()
	maps.DeleteFunc(w.kept, func(_ string, old cachedWalk[V]) bool { return !v.began.Before(old.until) })
	old, found := w.kept[name]
	w.mu.Unlock()
	if found && v.refreshes() && v.may(command...) {
		return old.result, true
	}
	result, cost := walk()
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.kept, name)
	if reuseFactor*cost > refreshPause && len(v.Problems) == 0 && len(w.kept) < maxWalks {
		if w.kept == nil {
			w.kept = map[string]cachedWalk[V]{}
		}
		w.kept[name] = cachedWalk[V]{result, v.began.Add(min(reuseFactor*cost, maxReuse))}
	}
	return result, false
}
