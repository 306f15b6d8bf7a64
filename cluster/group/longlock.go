package group

import "sync"

// longLock is a mutex whose holder may wait for other nodes or the disk. Simulated time stands
// still while a goroutine waits for a sync.Mutex, so such a holder would never get its answer.
type longLock struct {
	once  sync.Once
	token chan struct{}
}

func (l *longLock) Lock() {
	l.once.Do(func() { l.token = make(chan struct{}, 1) })
	l.token <- struct{}{}
}

func (l *longLock) Unlock() { <-l.token }
