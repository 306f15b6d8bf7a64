package session

// Watches knows which sessions WATCH which keys.
type Watches struct {
	keys  map[WatchKey]map[*Session]watch
	look  func(db int, key []byte) presence
	saved *savepoint
}

// presence tells whether a key is there.
type presence uint8

const (
	missing presence = iota
	expired          // its deadline has passed, but nobody has removed it yet
	present
)

// watch is one session's interest in one key.
type watch struct {
	existed bool // when WATCH was called; any change since then has made the session dirty
	expired bool // it was there only to be removed, which is no change
}

func newWatches(look func(db int, key []byte) presence, saved *savepoint) *Watches {
	return &Watches{keys: make(map[WatchKey]map[*Session]watch), look: look, saved: saved}
}

// spoil makes s dirty.
func (x *Watches) spoil(s *Session) {
	if x.saved.on && !s.WatchDirty {
		x.saved.undo(func() { s.WatchDirty = false })
	}
	s.WatchDirty = true
}

// note replaces what is known of a key that s watches.
func (x *Watches) note(sessions map[*Session]watch, s *Session, w watch) {
	if before := sessions[s]; x.saved.on && w != before {
		x.saved.undo(func() { sessions[s] = before })
	}
	sessions[s] = w
}

// Add makes s watch a key.
func (x *Watches) Add(s *Session, db int, key []byte) {
	k := WatchKey{DB: db, Key: string(key)}
	if _, ok := s.Watching[k]; ok {
		return
	}
	if s.Watching == nil {
		s.Watching = make(map[WatchKey]struct{})
	}
	s.Watching[k] = struct{}{}
	if x.keys[k] == nil {
		x.keys[k] = make(map[*Session]watch)
	}
	now := x.look(db, key)
	x.keys[k][s] = watch{existed: now == present, expired: now == expired}
}

// Touch makes every session that watches the key dirty: its EXEC will answer null.
func (x *Watches) Touch(db int, key []byte) {
	if len(x.keys) > 0 {
		x.touch(db, key)
	}
}

func (x *Watches) touch(db int, key []byte) {
	sessions := x.keys[WatchKey{DB: db, Key: string(key)}]
	for s, w := range sessions {
		if w.expired && x.look(db, key) == missing {
			x.note(sessions, s, watch{})
			continue
		}
		x.spoil(s)
	}
}

// Flushed makes the sessions dirty that watch a key of db (-1: of any) which was there before the database was emptied or
// swapped, or is there now. A key that was and stays missing did not change, nor one whose deadline had passed.
func (x *Watches) Flushed(db int) {
	for k, sessions := range x.keys {
		if db >= 0 && k.DB != db {
			continue
		}
		now := x.look(k.DB, []byte(k.Key))
		for s, w := range sessions {
			if w.existed || now == present {
				x.spoil(s)
				continue
			}
			x.note(sessions, s, watch{expired: now == expired})
		}
	}
}

// Clear ends all watches of s and forgets that any key changed.
func (x *Watches) Clear(s *Session) {
	for k := range s.Watching {
		delete(x.keys[k], s)
		if len(x.keys[k]) == 0 {
			delete(x.keys, k)
		}
	}
	s.Watching, s.WatchDirty = nil, false
}

// Keys counts the keys that anybody watches.
func (x *Watches) Keys() int { return len(x.keys) }
