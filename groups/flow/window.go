package flow

import (
	"math"

	"github.com/streamd/streamd/internal/btrees"
)

// window counts the recent deliveries of keys, for a rate. Deliveries that follow each other within
// a hundredth of the rate's duration share a tally, so a key has at most about 100 tallies.
type window struct {
	totals  btrees.Map[Key, int64]
	tallies *btrees.Tree[tally]
}

// tally is a number of deliveries that count until endMS.
type tally struct {
	endMS int64
	key   Key
	n     int64
}

const (
	windowSteps = 100
	totalBytes  = 24
	tallyBytes  = 40
)

func newWindow() window {
	return window{tallies: btrees.New(func(a, b tally) bool { return a.endMS < b.endMS || a.endMS == b.endMS && a.key < b.key })}
}

func (w *window) copy() window { return window{*btrees.CopyMap(&w.totals), btrees.Copy(w.tallies)} }

func (w *window) sizeBytes() int64 {
	return totalBytes*int64(btrees.MapOf(&w.totals).Len()) + tallyBytes*int64(btrees.Of(w.tallies).Len())
}

// endOf returns until when a delivery at nowMS counts. nowMS is rounded down, so the end is more
// than perMS later wherever a hundredth of perMS allows that.
func endOf(nowMS, perMS int64) int64 {
	step := perMS / windowSteps
	if step == 0 {
		return nowMS + perMS
	}
	return (nowMS+perMS)/step*step + step
}

func (w *window) total(key Key) int64 {
	n, _ := btrees.MapOf(&w.totals).Get(key)
	return n
}

func (w *window) add(t tally) {
	btrees.MapOf(&w.totals).Set(t.key, w.total(t.key)+t.n)
	if old, found := btrees.Of(w.tallies).Set(t); found {
		t.n += old.n
		btrees.Of(w.tallies).Set(t)
	}
}

func (w *window) remove(t tally) {
	btrees.Of(w.tallies).Delete(t)
	if n := w.total(t.key) - t.n; n > 0 {
		btrees.MapOf(&w.totals).Set(t.key, n)
	} else {
		btrees.MapOf(&w.totals).Delete(t.key)
	}
}

// firstEnd returns when the oldest tally ends, Never if there is none.
func (w *window) firstEnd() int64 {
	if t, ok := btrees.Of(w.tallies).Min(); ok {
		return t.endMS
	}
	return Never
}

// stale returns a tally that has ended. Or it returns a tally that ends later than a delivery at
// nowMS would, because the clock was set back or the duration was shortened.
func (w *window) stale(nowMS, perMS int64) (t tally, ok bool) {
	if t, ok = btrees.Of(w.tallies).Min(); !ok || t.endMS <= nowMS {
		return t, ok
	}
	t, _ = btrees.Of(w.tallies).Max()
	return t, t.endMS > endOf(nowMS, perMS)
}

// refresh removes a stale tally. If the tally has not ended, its deliveries count as made at nowMS.
func (w *window) refresh(t tally, nowMS, perMS int64) {
	w.remove(t)
	if t.endMS > nowMS {
		w.add(tally{endOf(nowMS, perMS), t.key, t.n})
	}
}

// waitMS returns how long it takes until fewer than n deliveries of a key count.
func (w *window) waitMS(key Key, n, nowMS, perMS int64) (ms int64) {
	left, from := w.total(key), tally{endMS: math.MinInt64}
	for more := true; more && left >= n; from.endMS++ {
		more = false
		btrees.Of(w.tallies).Ascend(from, func(next tally) bool {
			from.endMS, more = next.endMS, true
			return false
		})
		own, _ := btrees.Of(w.tallies).Get(tally{endMS: from.endMS, key: key})
		left -= own.n
		ms = max(min(from.endMS, endOf(nowMS, perMS))-nowMS, 0)
	}
	return ms
}
