package shard

// Fate waits until the outcome of some changes is known, and returns nil if they are committed. If
// stop is closed first, it returns ErrUnknown. The caller does not hold the lock.
type Fate func(stop <-chan struct{}) error
