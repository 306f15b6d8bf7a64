package console

import (
	"crypto/rand"
	"sync"
	"time"
)

// Limits of a tokenCache.
const (
	maxRecent  = 1000
	recentTime = time.Hour
)

// tokenCache keeps values under tokens that nobody can guess. It forgets a value that was not used
// for an hour, and the oldest one if there are too many. The zero value is ready.
type tokenCache[V any] struct {
	mu   sync.Mutex // guards kept
	kept map[string]*tokenEntry[V]
}

type tokenEntry[V any] struct {
	value V
	used  time.Time
}

// put keeps a value, and returns its token.
func (r *tokenCache[V]) put(value V, now time.Time) (token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.kept == nil {
		r.kept = map[string]*tokenEntry[V]{}
	}
	oldest := ""
	for token, k := range r.kept {
		if now.Sub(k.used) >= recentTime {
			delete(r.kept, token)
		} else if oldest == "" || k.used.Before(r.kept[oldest].used) {
			oldest = token
		}
	}
	if len(r.kept) >= maxRecent {
		delete(r.kept, oldest)
	}
	token = rand.Text()
	r.kept[token] = &tokenEntry[V]{value, now}
	return token
}

// get returns the value of a token. If use is set, the value's expiry time starts over.
func (r *tokenCache[V]) get(token string, now time.Time, use bool) (value V, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.kept[token]
	if k == nil || now.Sub(k.used) >= recentTime {
		return value, false
	}
	if use {
		k.used = now
	}
	return k.value, true
}

func (r *tokenCache[V]) forget(token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.kept, token)
}
