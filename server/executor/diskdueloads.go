package executor

const (
	// maxLoading bounds the memory of the loads for the timed work of all streams. One stream counts
	// for half of it at most, so that it cannot hold up the others.
	maxLoading = 4 << 20
	// minLoadBytes is the least that a load counts for. It has goroutines and buffers besides its
	// blocks, whose size is unknown until their directory is loaded.
	minLoadBytes = 64 << 10
)

// dueLoads bounds the loads for timed work, because thousands of streams may fall due together. A
// load counts until its work has run. One that a command waits for passes the queue.
type dueLoads struct {
	bytes int64       // sum of dueLoad.counted
	queue []dueStream // oldest first; some of them may no longer be queued
}

// loadOrQueue loads the blocks that timed work has missed, now or when other loads have ended.
func (d *diskReads) loadOrQueue(name dueStream, l *dueLoad) {
	q := &d.arrivals.loads
	grows := l.countsFor() > l.counted
	if l.urgent || !grows || q.bytes-l.counted < maxLoading {
		d.startDueLoad(name, l)
		return
	}
	d.endDueLoad(l)
	l.busy = true
	l.queued = true
	q.queue = append(q.queue, name)
}

func (l *dueLoad) countsFor() int64 { return min(max(l.job.SizeBytes(), minLoadBytes), maxLoading/2) }

// startDueLoad starts a load. A queued one has no Job, so its work first runs again to find out what
// it misses.
func (d *diskReads) startDueLoad(name dueStream, l *dueLoad) {
	if l.queued {
		l.queued = false
		l.job = d.newJob()
	}
	d.arrivals.loads.bytes += l.countsFor() - l.counted
	l.counted = l.countsFor()
	d.startLoad(&l.load, func() { d.dueLoaded(name, l) })
}

// hurry is called when a command begins to wait for a load.
func (d *diskReads) hurry(name dueStream, l *dueLoad) {
	l.urgent = true
	if l.queued {
		d.startDueLoad(name, l)
	}
}

// endDueLoad drops the blocks of a load, and starts the queued loads that fit then.
func (d *diskReads) endDueLoad(l *dueLoad) {
	q := &d.arrivals.loads
	q.bytes -= l.counted
	l.counted = 0
	l.job = nil
	for len(q.queue) > 0 && q.bytes < maxLoading {
		name := q.queue[0]
		q.queue = q.queue[1:]
		if next := d.due[name]; next != nil && next.queued {
			d.startDueLoad(name, next)
		}
	}
}
