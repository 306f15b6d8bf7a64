package executor

import (
	"time"

	"github.com/streamd/streamd/internal/clusterclock"
)

// batchClock supplies the time for the commands of a batch. It reads the wall clock once per batch.
// After that it reads only the elapsed time, which costs half as much.
type batchClock struct {
	now     func() time.Time
	real    bool                // elapsed time comes from time.Since, not from now
	cluster *clusterclock.Clock // corrects the wall clock; nil outside of clusters

	batchStart time.Time     // wall clock at the beginning of the batch
	rawStart   time.Time     // batchStart without the correction, for elapsed time
	startMS    int64         // batchStart in Unix ms, rounded down
	startRest  time.Duration // sub-millisecond part of batchStart
	at         time.Duration // time of the command under way, counted from batchStart
	nowMS      int64         // time of the command under way in Unix ms
	lastMono   time.Duration // time of the last call of advance, counted from batchStart

	inExec bool // a transaction or script runs: its ops share one frame, and nowMS stays the same

	opened   time.Time
	uptime   time.Duration // time since opened, whatever the wall clock does; deadlines of waiters use it
	offsetMS int64         // nowMS minus uptime, which changes only when the wall clock is set
	jumpedMS int64         // by how much the wall clock was set forward since the last absorbClockJump
}

func newClock(now func() time.Time, cluster *clusterclock.Clock) batchClock {
	if cluster != nil {
		return batchClock{now: cluster.Now, real: true, cluster: cluster, opened: time.Now()}
	}
	c := batchClock{now: now, real: now == nil}
	if c.real {
		c.now = time.Now
	}
	c.opened = c.now()
	return c
}

// startBatch reads the wall clock for a new batch.
func (c *batchClock) startBatch() {
	if c.cluster != nil {
		c.rawStart = time.Now()
		c.batchStart = c.cluster.Correct(c.rawStart)
	} else {
		c.rawStart = c.now()
		c.batchStart = c.rawStart
	}
	c.startMS = c.batchStart.UnixMilli()
	c.startRest = time.Duration(c.batchStart.Nanosecond()) % time.Millisecond
	c.at, c.nowMS, c.uptime = 0, c.startMS, c.rawStart.Sub(c.opened)
	if offset := c.startMS - c.uptime.Milliseconds(); offset != c.offsetMS {
		c.clockSet(offset)
	}
	c.lastMono = 0
}

// minJumpMS is how far the wall clock must jump forward before consumers get more time for their
// deliveries. Smaller jumps come from clock corrections.
const minJumpMS = 1000

// clockSet notes that the wall clock was set. If the clock jumped forward, deliveries are extended
// by the skipped time, which consumers could not use.
func (c *batchClock) clockSet(offsetMS int64) {
	if jump := offsetMS - c.offsetMS; c.offsetMS != 0 && jump >= minJumpMS {
		c.jumpedMS += jump
	}
	c.offsetMS = offsetMS
}

// readClock sets the time of the command under way to the present, and returns how long ago the
// batch began. Within EXEC and scripts the time of the command does not advance, so that no key
// expires halfway.
func (c *batchClock) readClock() time.Duration {
	var mono time.Duration
	if c.real {
		mono = time.Since(c.rawStart) // half the price of time.Now
	} else {
		mono = c.now().Sub(c.rawStart)
	}
	if !c.inExec {
		c.at, c.nowMS = mono, c.startMS+(c.startRest+mono).Milliseconds()
	}
	return mono
}

// advance reads the clock and returns the time since its last call.
func (c *batchClock) advance() time.Duration {
	mono := c.readClock()
	took := mono - c.lastMono
	c.lastMono = mono
	c.uptime = c.rawStart.Sub(c.opened) + mono
	return took
}
