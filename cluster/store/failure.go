package store

import "sync/atomic"

// Failure records the first write, sync or read that went wrong. A failure ends a store, a group or
// a node.
//
// hashicorp/raft logs some such errors, steps down and goes on, although the state of its log or
// its vote on disk is unknown. A second sync would report success for data that the kernel has
// already thrown away. On other errors Raft panics, and the operator does not find the cause in the
// output. So a call that meets a failure blocks until fatal has returned. In production fatal ends
// the process.
type Failure struct {
	cause atomic.Pointer[error]
	fatal func(error)
	over  chan struct{} // closed when fatal has returned
}

// NewFailure returns a Failure that calls fatal once, with the first error. The Failure must not be
// copied once it is used.
func NewFailure(fatal func(error)) Failure { return Failure{fatal: fatal, over: make(chan struct{})} }

// Err returns the cause, or nil if nothing has failed. It waits until fatal has returned, because
// its callers would go on otherwise.
func (f *Failure) Err() error {
	if f.cause.Load() == nil {
		return nil
	}
	<-f.over
	return f.Seen()
}

// Seen returns the cause, or nil. It never waits, so it suits code that only shows the cause.
func (f *Failure) Seen() error {
	if cause := f.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Set records the first error that it is given as the cause, and returns the cause.
func (f *Failure) Set(err error) error {
	if err != nil && f.cause.CompareAndSwap(nil, &err) {
		f.fatal(err)
		close(f.over)
	}
	return f.Err()
}
