package streams

import "github.com/streamd/streamd/server/machine"

// A group is failing if over failingPercent of its recent deliveries have failed, and there were at
// least minOutcomes of them.
const (
	failingPercent = 90
	minOutcomes    = 20
	outcomeMinutes = 15 // longer than the longest BACKOFF of RETRY
	minuteMS       = 60_000
)

// outcomes counts how the deliveries of a group have ended in each of the last minutes.
type outcomes struct {
	minute int64 // Unix minute of counts[0]; the earlier minutes follow
	counts [outcomeMinutes]struct{ acked, failed uint32 }
}

// advance makes nowMS the current minute.
func (o *outcomes) advance(nowMS int64) {
	minute := nowMS / minuteMS
	if minute > o.minute {
		passed := min(minute-o.minute, outcomeMinutes)
		copy(o.counts[passed:], o.counts[:])
		clear(o.counts[:passed])
	}
	if minute != o.minute-1 { // a scrape may be a little older than the last op
		o.minute = minute
	}
}

// add counts n deliveries that have ended with this value of machine.NackMode. Those that were
// given back do not count.
func (o *outcomes) add(mode, n int64) {
	switch mode {
	case machine.DeliveryAck:
		o.counts[0].acked += uint32(n)
	case machine.NackFail, machine.NackFatal:
		o.counts[0].failed += uint32(n)
	}
}

// failing reports whether the group has been failing since any of the last minutes. So the
// successes before an incident do not hide it.
func (o *outcomes) failing(nowMS int64) bool {
	o.advance(nowMS)
	var all, failed int64
	for _, c := range &o.counts {
		failed += int64(c.failed)
		all += int64(c.failed) + int64(c.acked)
		if all >= minOutcomes && 100*failed > failingPercent*all {
			return true
		}
	}
	return false
}

// countFailing counts the failing groups of db among the timed ones. It heeds AsOf and MayRead.
func countFailing(m *machine.Machine, db int) (n int64) {
	timed := scratchOf(m).timings.groups
	m.Spend(len(timed))
	for name, t := range timed {
		if name.db == db && t.outcomes.failing(m.AsOfMS()) && (m.MayRead == nil || m.MayRead([]byte(name.key))) {
			n++
		}
	}
	return n
}
