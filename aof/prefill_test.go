package aof

import (
	"testing"
	"time"
)

func TestZerosPay(t *testing.T) {
	for _, tt := range []struct {
		name         string
		use          segmentUse
		single, node bool
	}{
		{"a slow log", segmentUse{64 << 20, time.Minute, 60_000, 60_000}, true, true},
		{"a fast log", segmentUse{64 << 20, 8 * time.Second, 8000, 5000}, true, false},
		{"a fast log on a slow disk", segmentUse{64 << 20, 8 * time.Second, 4000, 10}, true, true},
		{"a short burst", segmentUse{100 << 10, time.Millisecond, 5, 5}, true, true},
		{"large syncs", segmentUse{64 << 20, time.Minute, 100, 0}, false, false},
	} {
		if tt.use.zerosPay(false) != tt.single || tt.use.zerosPay(true) != tt.node {
			t.Errorf("%s: want %v for a single server, and %v for a node", tt.name, tt.single, tt.node)
		}
	}
}
