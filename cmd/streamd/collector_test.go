package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func TestGCPercent(t *testing.T) {
	for _, tt := range []struct {
		liveMiB, scannedMiB uint64
		want                int
	}{{0, 0, 100}, {20, 1, 100}, {300, 5, 10}, {2000, 30, 7}, {20_000, 10, 7}, {2000, 200, 40}, {2000, 1500, 100}} {
		if got := gcPercent(tt.liveMiB<<20, tt.scannedMiB<<20); got != tt.want {
			t.Errorf("%+v: %d", tt, got)
		}
	}
}

func TestCollectorFollowsTheHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	if adjustCollector() {
		t.Error("the setting for reading a snapshot was replaced")
	}
	debug.SetGCPercent(defaultGCPercent)
	t.Setenv("GOGC", "")
	defer tuneCollector()()
	blocks := make([]byte, 512<<20) // never touched
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for range 1000 {
		runtime.GC()
		metrics.Read(s)
		if s[0].Value.Uint64() <= 25 {
			return
		}
		runtime.KeepAlive(blocks)
	}
	t.Errorf("a heap without pointers may grow by %d %%", s[0].Value.Uint64())
}
