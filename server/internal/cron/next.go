package cron

import (
	"math/bits"
	"time"
)

// Next returns the first time of the rule after afterMS. Times are Unix milliseconds.
//
// A rule with `*` or a step in its hours runs whenever the clock shows a matching time, so it runs
// in both of two hours that have the same number. A rule with fixed hours runs only in the first of
// them. If the clock skips its time, the rule runs when the clock jumps.
func (r *Rule) Next(afterMS int64, zone *Zone) int64 {
	for from := afterMS/1000 + 1; ; {
		at := time.Unix(from, 0).In(zone)
		start, end := at.ZoneBounds()
		offset := offsetOf(at)
		wall := from + offset
		if r.fixedHours && !start.IsZero() {
			// Just before the jump, the clock was about to show this time.
			reached := start.Unix() + offsetOf(start.Add(-time.Second))
			if from == start.Unix() || wall < reached {
				wall = reached
			}
		}
		next := max(r.onClock(wall)-offset, from)
		if end.IsZero() || next < end.Unix() {
			return next * 1000
		}
		if end.Unix() <= from { // ZoneBounds ends a leap year one day early
			end = time.Date(end.UTC().Year()+1, 1, 1, 0, 0, 0, 0, time.UTC)
			if next < end.Unix() {
				return next * 1000
			}
		}
		from = end.Unix()
	}
}

func offsetOf(t time.Time) int64 {
	_, seconds := t.Zone()
	return int64(seconds)
}

// onClock returns the first matching time from `wall` on, for a clock that never jumps. Both times
// are seconds since the start of 1970 on that clock.
func (r *Rule) onClock(wall int64) int64 {
	const daySeconds = 24 * 3600
	for wall = (wall + 59) / 60 * 60; ; {
		t := time.Unix(wall, 0).UTC()
		year, month, day := t.Date()
		hour, minute, _ := t.Clock()
		midnight := wall - int64(hour*3600+minute*60)
		switch {
		case !has(r.months, int(month)):
			wall = time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC).Unix()
		case !r.hasDay(day, t.Weekday()) || r.hours>>hour == 0:
			wall = midnight + daySeconds
		case !has(r.hours, hour) || r.minutes>>minute == 0:
			wall = midnight + int64(hour+1)*3600
		default:
			return wall + 60*int64(bits.TrailingZeros64(r.minutes>>minute))
		}
	}
}

func (r *Rule) hasDay(day int, weekday time.Weekday) bool {
	if r.eitherDay {
		return has(r.days, day) || has(r.weekdays, int(weekday))
	}
	return has(r.days, day) && has(r.weekdays, int(weekday))
}
