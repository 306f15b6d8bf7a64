package timedlock

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestEstimate lets long and empty holds take turns, in fake time.
func TestEstimate(t *testing.T) {
	for _, hold := range []time.Duration{time.Microsecond, 200 * time.Microsecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const holds = 40_000
			var m Mutex
			for i := range time.Duration(2 * holds) {
				m.Lock()
				time.Sleep(i % 2 * hold)
				m.Unlock()
			}
			if held, waited := m.Times(); (held-holds*hold).Abs() > holds*hold/10 || waited != 0 {
				t.Errorf("%d holds of %v: held %v, waited %v", holds, hold, held, waited)
			}
		})
	}
}
