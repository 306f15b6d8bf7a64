package streams

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// While the clock is ahead, a schedule performs runs that lie in the future. Once the clock is
// corrected, the schedule stalls until that time has come, because no run takes place twice.
// XSCHEDULE RESET allows these runs to be repeated.

// sampledSchedules bounds the work of SchedulesStall. A wrong clock stalls all schedules alike.
const sampledSchedules = 100

// resumesAt returns the first run of a stalled schedule after nowMS. It returns 0 if the schedule
// is not stalled.
func resumesAt(m *machine.Machine, key []byte, x *stream.Schedule, nowMS int64) int64 {
	reachedMS := max(m.LastMS(), x.LastMS)
	if reachedMS <= nowMS+maxLateMS {
		return 0
	}
	c := calendarOf(m, key, x.Timing)
	if next := c.after(nowMS); next <= reachedMS && next < int64(x.Next.MS) {
		return next
	}
	return 0
}

// SchedulesStall reports whether a sample of the schedules has one that XSCHEDULE RESET would move.
func SchedulesStall(m *machine.Machine, nowMS int64) (found bool) {
	if m.LastMS() <= nowMS+maxLateMS {
		return false
	}
	left := sampledSchedules
	for db, key := range m.ScheduledKeys {
		if o := m.StreamAt(db, key); o != nil {
			o.Stream.EachSchedule(func(x *stream.Schedule) {
				left--
				found = found || left >= 0 && resumesAt(m, key, x, nowMS) != 0
			})
		}
		if found || left <= 0 {
			break
		}
	}
	return found
}

func fitsReset(op *machine.Op) bool {
	return !slices.ContainsFunc(op.Numbers, func(ms int64) bool { return ms < 0 || ms > 2*stream.Forever })
}

// applyXScheduleReset plans the stalled schedules of a stream again from op's time, and replies
// with their number.
func applyXScheduleReset(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var all []stream.Schedule
	if o != nil {
		o.Stream.EachSchedule(func(x *stream.Schedule) { all = append(all, *x) })
	}
	p, moved := plannerFor(m, op, o), int64(0)
	m.Spend(len(all) * dueEntrySteps)
	for i := range all {
		x := &all[i]
		if i == len(op.Numbers) {
			op.Numbers = append(op.Numbers, resumesAt(m, op.Key, x, op.AtMS))
		}
		if op.Numbers[i] == 0 {
			continue
		}
		m.WillChange(o)
		fields := o.Stream.DelayedFields(x.Next)
		o.Stream.CancelDelayed(x.Next)
		x.LastMS = min(x.LastMS, op.AtMS) // XSCHEDULE SET plans from there
		p.plan(x, op.Numbers[i], fields)
		moved++
	}
	if moved > 0 {
		m.Event(op.DB, 't', "xschedule-set", op.Key)
		m.Changed(op.DB, op.Key, machine.Dirty)
	}
	w.Int(moved)
	return changedIf(moved > 0)
}
