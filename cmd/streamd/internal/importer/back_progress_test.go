package importer

import (
	"testing"
	"time"
)

func TestBackProgress(t *testing.T) {
	began := time.Unix(1000, 0)
	for want, step := range map[string]backStep{
		"round 1, while clients write: copied 4 of 4 keys in 2s":                  {round: 1, changed: allKeys},
		"round 2, while clients write: copied 1 of 3 changed keys in 2s, 4s left": {round: 2, changed: 3, before: 4},
		"writes have waited for 2s: copied 0 of 3 changed keys in 2s":             {changed: 3, before: 5, pausedSince: began},
		"writes have waited for 2s: the target saves the copy":                    {saving: true, pausedSince: began},
	} {
		step.began = began
		if got := step.text(5, 4, began.Add(2*time.Second)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
