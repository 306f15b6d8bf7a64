package loop_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/server/loop"
)

// TestDeadlinesOnAnyLoop: a short wait sets the alarm and ends on time, whichever loop the client
// belongs to. The test is the clock and the alarm, so no regular tick can make up for a missed one.
func TestDeadlinesOnAnyLoop(t *testing.T) {
	var nowMS, alarmMS atomic.Int64
	nowMS.Store(1000)
	r := newRigOf(t, rigOptions{
		loops: 3,
		clock: func() time.Time { return time.UnixMilli(nowMS.Load()) },
		prepare: func(l *loop.Loop) {
			l.DivertAlarms(func(due time.Time) { alarmMS.Store(due.UnixMilli()) })
		},
	})
	ringAt := func(ms int64) {
		nowMS.Store(ms)
		r.all[0].Wake()
	}
	for i := range 3 {
		c := r.client()
		c.want("+PONG", "PING")
		dueMS := nowMS.Load() + 10
		c.send("XREAD", "BLOCK", "10", "STREAMS", "s", "$")
		for end := time.Now().Add(patience); alarmMS.Load() != dueMS; <-time.After(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("client %d: the alarm is set for %d ms, want %d", i, alarmMS.Load(), dueMS)
			}
		}
		ringAt(dueMS - 1)
		c.silent()
		ringAt(dueMS)
		c.want("*-1")
	}
}

// TestAlarmEndsAWait: with the real alarm no wait ends early, and a wait that the machine leaves
// undisturbed ends well before the next regular tick.
func TestAlarmEndsAWait(t *testing.T) {
	c := newRig(t, 1).client()
	hang := time.Now().Add(patience)
	for onTime := 0; onTime < 3; { // in a row
		start := time.Now()
		c.want("*-1", "XREAD", "BLOCK", "10", "STREAMS", "s", "$")
		switch took := time.Since(start); {
		case took < 10*time.Millisecond || start.After(hang):
			t.Fatalf("a wait of 10 ms took %v", took)
		case took > 40*time.Millisecond:
			onTime = 0
		default:
			onTime++
		}
	}
}
