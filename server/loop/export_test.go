package loop

import (
	"runtime"
	"time"
)

// RefusalPause is the shortest pause after which input may be an answer to a refusal.
const RefusalPause = refusalPause

// MaxRefusalTime is the time after which a refusal ends in any case.
const MaxRefusalTime = maxRefusalTime

// Unacknowledged is how many bytes that were written to a socket the other side has not taken.
func Unacknowledged(fd int) (int, error) { return unacknowledged(fd) }

// WatchRests returns how many replies of the loop's connections go on; gone is called for each once nothing holds what it is
// written from. Under the executor's lock, and only while none of them can go on.
func (l *Loop) WatchRests(gone func()) int {
	n := 0
	for c := range l.conns.all {
		for _, at := range c.later {
			n++
			runtime.SetFinalizer(at.gap.Rest, func(any) { gone() })
		}
	}
	return n
}

// AwaitReports lets the goroutines of a portable poller report n sockets, as epoll does at once. It
// gives up after a second, because the loop may have taken some reports already.
func (l *Loop) AwaitReports(n int) {
	p, ok := l.poller.(*portable)
	if !ok {
		return
	}
	for range 1000 { // a pause of the machine counts once
		<-time.After(time.Millisecond)
		p.mu.Lock()
		reported := len(p.stirred)
		p.mu.Unlock()
		if reported >= n {
			return
		}
	}
}

// DivertAlarms makes a loop that has not started call set instead of setting its alarm.
func (l *Loop) DivertAlarms(set func(due time.Time)) { l.poller = divertedAlarms{l.poller, set} }

type divertedAlarms struct {
	poller
	set func(due time.Time)
}

func (d divertedAlarms) alarm(now time.Time, wait time.Duration) { d.set(now.Add(wait)) }
