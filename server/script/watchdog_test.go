package script

import (
	"sync/atomic"
	"testing"
	"time"
)

// TestLimitCountsWhatIsComputed: the time limit of a script does not count time in which the
// process was stopped or had no processor.
func TestLimitCountsWhatIsComputed(t *testing.T) {
	for _, told := range []bool{true, false} {
		var clock, cpu atomic.Int64
		d := newWatchdog()
		d.clock = func() time.Time { return time.Unix(0, clock.Load()) }
		d.cpu = func() (time.Duration, bool) { return time.Duration(cpu.Load()), told }
		pass := func(wall, computed time.Duration) (ended bool) {
			clock.Add(int64(wall))
			cpu.Add(int64(computed))
			d.tick()
			return d.check() != nil
		}
		d.start(5 * time.Second)
		pass(0, 0)
		for range 50 {
			if pass(7*time.Second, time.Millisecond) {
				t.Fatalf("CPU time told %v: stopped for 7 s, and ended", told)
			}
		}
		if told {
			for range 1000 { // other processes use the processor too
				if pass(10*time.Millisecond, 4*time.Millisecond) {
					t.Fatal("ended after less than 5 s of CPU time")
				}
			}
		}
		n := 0
		for ; !pass(10*time.Millisecond, 10*time.Millisecond); n++ {
			if n > 1000 {
				t.Fatalf("CPU time told %v: never ended", told)
			}
		}
		if n == 0 {
			t.Errorf("CPU time told %v: ended at once", told)
		}
		if d.stop() == nil {
			t.Error("no reason why it ended")
		}
	}
}
