package memwatch

import "testing"

func TestFullBytes(t *testing.T) {
	for name, c := range map[string]struct{ limitMiB, scannedMiB, wantMiB int64 }{
		"entries":           {1000, 0, 800},
		"small objects":     {1000, 560, 730},
		"a small container": {128, 60, 80},
		"a tiny container":  {64, 20, 32},
	} {
		if got := fullBytes(c.limitMiB<<20, c.scannedMiB<<20) >> 20; got != c.wantMiB {
			t.Errorf("%s: full at %d MiB, want %d", name, got, c.wantMiB)
		}
	}
}
