package sysmon

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDamperRunsOnlyWhileSyncsAreFrequent(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	normal := runtime.GOMAXPROCS(0)
	for _, tt := range []struct {
		name, environment string
		every             time.Duration
		before, during    int // processors
	}{
		{"frequent", "", time.Millisecond, normal + 1, normal + 2},
		{"rare", "", 10 * time.Millisecond, 2, 2},
		{"one processor", "", time.Millisecond, 1, 1},
		{"GOMAXPROCS is set", "2", time.Millisecond, 2, 2},
	} {
		t.Setenv("GOMAXPROCS", tt.environment)
		synctest.Test(t, func(t *testing.T) {
			var naps atomic.Int64
			d := &Damper{nap: func() {
				naps.Add(1)
				time.Sleep(napMS * time.Millisecond)
			}}
			for range 2 { // it starts again after a rest
				runtime.GOMAXPROCS(tt.before)
				for range 2 * linger / tt.every {
					d.Synced()
					time.Sleep(tt.every)
				}
				during := runtime.GOMAXPROCS(0)
				time.Sleep(2 * linger)
				ran := naps.Swap(0) > 0
				if during != tt.during || ran != (tt.during > tt.before) {
					t.Errorf("%s: %d processors, want %d; ran: %v", tt.name, during, tt.during, ran)
				}
				if after := runtime.GOMAXPROCS(0); ran && after != normal {
					t.Errorf("%s: %d processors afterwards, want %d", tt.name, after, normal)
				}
			}
		})
	}
}
