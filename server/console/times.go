package console

import (
	"slices"
	"strconv"
)

// times is the answer to XRATES with TIMES.
type times struct {
	Held, Retry      int64
	Buckets          []timeBucket // without the empty ones at both ends
	Waiting, Working int64        // sums of the buckets
}

// timeBucket is a row of both histograms.
type timeBucket struct {
	Label            string
	Waiting, Working int64
}

// timesOf returns the histograms of a group with so many pending messages, nil if the user may not
// see them or the leader may not know them.
func (v *visit) timesOf(key, group string, pending int64) *times {
	if !v.hasLevel(5) {
		return nil
	}
	reply := v.askIfAllowed(key, "XRATES", key, group, "TIMES")
	bounds := named(reply, "bounds-ms").Elems
	if len(bounds) == 0 {
		return nil
	}
	t := &times{Held: intOf(named(reply, "held"))}
	t.Retry = max(pending-t.Held, 0)
	var all []timeBucket
	for i := range len(bounds) + 1 {
		b := timeBucket{"longer", intOf(at(named(reply, "waiting"), i)), intOf(at(named(reply, "working"), i))}
		if i < len(bounds) {
			b.Label = "up to " + boundText(intOf(bounds[i]))
		}
		t.Waiting += b.Waiting
		t.Working += b.Working
		if t.Waiting+t.Working > 0 {
			all = append(all, b)
		}
		if b.Waiting+b.Working > 0 {
			t.Buckets = slices.Clip(all)
		}
	}
	return t
}

func boundText(ms int64) string {
	switch {
	case ms < 1000:
		return age(ms)
	case ms < 60_000:
		return strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64) + " s"
	}
	return strconv.FormatInt(ms/60_000, 10) + " min"
}
