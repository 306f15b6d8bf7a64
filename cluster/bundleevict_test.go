package cluster

import "testing"

func TestMayNeedOldBundles(t *testing.T) {
	const awaited = 100
	current, behind := groupState{Applied: 99, Commit: 100}, groupState{Applied: 50, Commit: 50}
	for name, c := range map[string]struct {
		other                    groupState
		damaged, confirmed, want bool
	}{
		"current":                      {other: current, confirmed: true},
		"current, with damage":         {other: current, damaged: true},
		"behind":                       {other: behind},
		"behind, with damage":          {other: behind, damaged: true, want: true},
		"behind this node":             {other: behind, confirmed: true, want: true},
		"down":                         {},
		"down, and this node confirms": {confirmed: true, want: true},
		"without a state":              {other: groupState{Commit: 100, Needs: 70}, want: true},
	} {
		if got := mayNeedOldBundles(c.other, c.damaged, c.confirmed, awaited); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
