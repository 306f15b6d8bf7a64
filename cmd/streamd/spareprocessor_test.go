package main

import (
	"math"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// TestSpareProcessor: Go has more processors from the beginning of the first background work
// until a moment after the end of the last.
func TestSpareProcessor(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	synctest.Test(t, func(t *testing.T) {
		p := &spareProcessor{}
		want := func(when string, n int) {
			t.Helper()
			if got := runtime.GOMAXPROCS(0); got != n {
				t.Errorf("%s: %d processors, want %d", when, got, n)
			}
		}
		later := func() {
			time.Sleep(spareFor)
			synctest.Wait()
		}
		first, second := p.begin(), p.begin()
		want("at work", withSpare(all))
		first()
		later()
		want("half done", withSpare(all))
		second()
		want("just done", withSpare(all))
		third := p.begin()
		later()
		want("at work again", withSpare(all))
		third()
		later()
		want("done", all)
	})
}

// TestWithSpare: the garbage collector gets whole processors. Go rounds its quarter of them, and
// takes slices of each if the rounding is off by more than 30 %.
func TestWithSpare(t *testing.T) {
	for n := 1; n <= 64; n++ {
		got := withSpare(n)
		quarter := float64(got) / 4
		if got <= n || got > n+3 || math.Abs(math.Round(quarter)/quarter-1) > 0.3 {
			t.Errorf("%d processors instead of %d", got, n)
		}
	}
}
