package nettest

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// raceEnabled reports whether the race detector is on.
var raceEnabled bool

// Bubble is synctest.Test. With the race detector it uses one processor.
//
// There, goroutines whose timers are due use one context of the detector together with those that run timers, and the detector crashes
// when two do it at once (golang/go#78156, Go 1.26). It finds races by order, not by chance: one processor will do.
func Bubble(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if raceEnabled {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	synctest.Test(t, f)
}
