package streams

import (
	"cmp"

	"github.com/streamd/streamd/server/internal/cron"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

const (
	// maxLateMS is how late a run may be without counting as missed.
	maxLateMS = 60_000
	// missedAtOnce bounds how many missed runs of a cron rule one step counts. missedPerStep is how
	// many of them take as long as one entry.
	missedAtOnce  = 256
	missedPerStep = 2
)

// calendar computes the times of a schedule.
type calendar struct {
	stream.Timing
	rule cron.Rule
	zone *cron.Zone
}

// calendarOf returns the calendar for a timing. XSCHEDULE SET may have accepted the timing on
// another node, whose release or time zones differ.
func calendarOf(m *machine.Machine, key []byte, t stream.Timing) calendar {
	c := calendar{Timing: t}
	if t.EveryMS > 0 {
		return c
	}
	var err error
	var known bool
	if c.rule, err = cron.ParseAs(t.Cron, t.Revised); err != nil {
		trouble(m, key, "a schedule ends, because this streamd cannot read its rule: "+err.Error())
	} else if c.zone, known = cron.LoadZone(t.Zone); !known {
		trouble(m, key, "a schedule uses UTC, because this streamd does not know the time zone "+t.Zone)
		c.zone, _ = cron.LoadZone("")
	}
	return c
}

// after returns the first run after a time, 0 if there is none.
func (c *calendar) after(ms int64) (next int64) {
	switch {
	case ms >= stream.Forever:
	case c.EveryMS > 0:
		next = (ms/c.EveryMS + 1) * c.EveryMS
	case c.zone != nil:
		next = c.rule.Next(ms, c.zone)
	}
	if c.UntilMS > 0 && next > c.UntilMS {
		return 0
	}
	return next
}

// follow decides whether the run that was due at dueMS takes place. missed counts the runs,
// starting with that one, that are skipped because they are too late. next is the run after the
// skipped ones, or after this run if it takes place.
func (c *calendar) follow(dueMS, nowMS int64) (next, missed int64) {
	late := func(ms int64) bool { return ms != 0 && ms < nowMS-maxLateMS }
	if c.EveryMS > 0 {
		lastLate := min(nowMS-maxLateMS-1, cmp.Or(c.UntilMS, machine.Never))
		missed = max(lastLate-dueMS, 0) / c.EveryMS
		dueMS += missed * c.EveryMS
	}
	for next = c.after(dueMS); late(next); next = c.after(dueMS) {
		dueMS = next
		missed++
		if missed == missedAtOnce {
			return dueMS, missed
		}
	}
	switch { // dueMS is the newest of the late runs, or is not late
	case late(dueMS) && c.NoMissed:
		return next, missed + 1
	case missed > 0:
		return dueMS, missed
	}
	return next, 0
}
