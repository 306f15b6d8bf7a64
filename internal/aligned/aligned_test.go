package aligned

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsEndAtMultiples(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ now, next, pause time.Duration }{
		{0, 250 * ms, 250 * ms},
		{100 * ms, 150 * ms, 150 * ms},
		{249 * ms, ms, 251 * ms},
		{1010 * ms, 240 * ms, 240 * ms},
	} {
		synctest.Test(t, func(t *testing.T) { // its clock starts at midnight
			time.Sleep(c.now)
			if got := Next(250 * ms); got != c.next {
				t.Errorf("Next at %v = %v, want %v", c.now, got, c.next)
			}
			if got := Pause(250 * ms); got != c.pause {
				t.Errorf("Pause at %v = %v, want %v", c.now, got, c.pause)
			}
		})
	}
}

func TestRoundedPeriodsMeet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(1000*time.Hour + 59200*time.Millisecond)
		if apart := (Next(time.Second/12) - Next(time.Second/4)).Abs(); apart > time.Microsecond {
			t.Errorf("a twelfth and a quarter of a second end %v apart", apart)
		}
	})
}
