package combinations

import (
	"testing"
	"time"
	"unsafe"
)

// firstMS is the time at which each run begins.
const firstMS = 1_700_000_000_000

// clock has a wall clock that can be set, and a monotonic one that cannot.
type clock struct {
	nowMS, ageMS int64
	turnedMS     int64 // the latest time at which the wall clock was set
}

func (c *clock) pass(ms int64) { c.nowMS, c.ageMS = c.nowMS+ms, c.ageMS+ms }

func (c *clock) jump(ms int64) { c.nowMS, c.turnedMS = c.nowMS+ms, max(c.turnedMS, c.nowMS) }

// monotonic is a time that has a monotonic reading.
var monotonic = time.Now()

// now returns both readings. The server notices a jump by their difference, and package time has no
// function that sets only one of them.
func (c *clock) now() time.Time {
	t := monotonic.Add(time.UnixMilli(c.nowMS).Sub(monotonic))
	(*[2]int64)(unsafe.Pointer(&t))[1] = c.ageMS * int64(time.Millisecond)
	return t
}

func TestClock(t *testing.T) {
	c := clock{nowMS: firstMS}
	began := c.now()
	c.pass(5)
	c.jump(-1000)
	if now := c.now(); now.Sub(began) != 5*time.Millisecond || now.UnixMilli() != firstMS-995 {
		t.Fatalf("%v after %v: the layout of time.Time has changed", now, began)
	}
}
