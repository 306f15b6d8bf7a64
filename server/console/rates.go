package console

import (
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

// rates are the messages a second that a queue takes in and finishes.
type rates struct {
	Added, Done curve
}

// curve is one rate.
type curve struct {
	Now    string // the rate of the last minute or two; "" if the server has not watched long enough
	Points string // the last hour, for a polyline
}

// A curve is drawn in a box of this size. Its newest point is at the right.
const (
	curveWidth  = 60
	curveHeight = 20
)

// minWatchedMS is the shortest time from which a rate is worked out.
const minWatchedMS = 2000

// ratesOf returns the rates of a stream, or of one of its groups. It returns nil if the user may
// not see them, or the queue has just gone.
func (v *visit) ratesOf(key string, group ...string) *rates {
	return v.summedRates([]string{key}, group)
}

// summedRates is ratesOf for several streams together.
func (v *visit) summedRates(keys, group []string) *rates {
	var added, done []float64
	for _, key := range keys {
		words := append([]string{"XRATES", key}, group...)
		if !v.may(words...) || v.waited && len(v.Problems) > 0 {
			return nil
		}
		reply, err := v.send(key, words)
		if err != nil {
			v.problem(err)
		}
		if err != nil || reply.Err() != nil {
			return nil
		}
		stepMS, runningMS := intOf(named(reply, "step-ms")), intOf(named(reply, "running-ms"))
		added = addCurves(added, perSecond(named(reply, "added"), stepMS, runningMS))
		done = addCurves(done, perSecond(named(reply, "done"), stepMS, runningMS))
	}
	top := slices.Max(slices.Concat(added, done, []float64{0}))
	return &rates{draw(added, top), draw(done, top)}
}

// addCurves adds the shorter of two lists of rates to the longer one. Both end at the present.
func addCurves(a, b []float64) []float64 {
	if len(a) < len(b) {
		a, b = b, a
	}
	for i, rate := range b {
		a[len(a)-len(b)+i] += rate
	}
	return a
}

// perSecond turns the counts of XRATES into rates. The running step is joined with the step before
// it, because it may have just begun.
func perSecond(counts resp.Value, stepMS, runningMS int64) (list []float64) {
	for i, count := range counts.Elems {
		n, ms := intOf(count), stepMS
		if i == len(counts.Elems)-1 {
			ms = runningMS
			if i > 0 {
				n, ms = n+intOf(counts.Elems[i-1]), ms+stepMS
			}
		}
		if ms >= minWatchedMS {
			list = append(list, float64(n)*1000/float64(ms))
		}
	}
	return list
}

// draw returns the curve of some rates, with top at its upper edge.
func draw(rates []float64, top float64) (c curve) {
	if len(rates) == 0 {
		return c
	}
	switch now := rates[len(rates)-1]; {
	case now == 0 || now >= 10:
		c.Now = strconv.FormatFloat(now, 'f', 0, 64)
	default:
		c.Now = strconv.FormatFloat(max(now, 0.01), 'g', 2, 64)
	}
	if top == 0 {
		return c
	}
	var points strings.Builder
	for i, rate := range rates {
		points.WriteString(strconv.Itoa(curveWidth+1-len(rates)+i) + "," + strconv.Itoa(curveHeight-1-int(rate/top*(curveHeight-2))) + " ")
	}
	c.Points = points.String()
	return c
}
