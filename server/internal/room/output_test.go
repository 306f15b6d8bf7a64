package room

import "testing"

func TestOutputIsCriticalEarlierInASmallProcess(t *testing.T) {
	for _, c := range []struct{ limit, safe, critical int64 }{ // MiB; the last two are live
		{32, 23, 25},
		{64, 47, 49},
		{128, 110, 111},
		{1024, 880, 881},
	} {
		for live, want := range map[int64]Stage{c.safe: Tight, c.critical: Critical} {
			b := Process{Limit: c.limit * mib, Live: live * mib}.Budget(0)
			if got := b.OutputStage(c.limit*mib, 0); got != want {
				t.Errorf("%d of %d MiB: %v, want %v", live, c.limit, got, want)
			}
		}
	}
}
