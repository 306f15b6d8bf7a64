// Package aligned makes the periodic work of a process fall due at the same moments, the multiples
// of each period on the clock. Waking an idle process costs more than most of that work.
package aligned

import "time"

// Next returns the time until the next multiple of period. It is above 0, and at most period.
// Multiples count from the full minute, so that a rounded period, such as a twelfth of a second,
// does not drift away from the others.
func Next(period time.Duration) time.Duration {
	now := time.Now()
	return period - now.Sub(now.Truncate(time.Minute))%period
}

// Pause is like Next, but skips a multiple that is less than half a period away. So two runs never
// follow closely, even if the first was late or the clock was set.
func Pause(period time.Duration) time.Duration {
	next := Next(period)
	if next < period/2 {
		next += period
	}
	return next
}
