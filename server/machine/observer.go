package machine

// Change says to an Observer what happened to a key.
type Change uint8

const (
	// Dirty: entries, existence or expiry changed: WATCH fails, tracked keys are invalidated.
	Dirty Change = 1 << iota
	// Ready: the key may now serve who waits for it (XADD, LPUSH, ZADD, XNACK, key created by
	// RENAME), or Redis tries them again (XGROUP DESTROY).
	Ready
	// Gone: the key was deleted, replaced by another type, or one of its groups destroyed: blocked
	// XREADGROUPs look again.
	Gone
)

// Observer hears what Apply changed. It is nil in replay and on followers.
type Observer interface {
	// Changed is called once per key and change, while the change is applied; key is valid during
	// the call only.
	Changed(db int, key []byte, c Change)
	// Flushed is called when a whole database was emptied or swapped (db -1: all).
	Flushed(db int)
	// Event is a keyspace event: class is its letter in notify-keyspace-events. fields are the
	// fields or members that it is about, none unless HearsFields. They are valid during the call
	// only.
	Event(db int, class byte, name string, key []byte, fields [][]byte)
	// HearsFields reports whether anybody wants to know which fields or members events are about.
	HearsFields() bool
	// Trouble is for the log: something keeps the server from doing what the options of key ask
	// for.
	Trouble(key []byte, what string)
}

// groupObserver is an Observer that can tell the readers of a stream apart.
type groupObserver interface {
	// GroupReady is Changed with Ready, for the readers of one group. That name never changes.
	GroupReady(db int, key, group []byte)
	// PauseOverridden is for the log: a policy pauses the group, but its own option wins.
	PauseOverridden(key string, group []byte)
}
