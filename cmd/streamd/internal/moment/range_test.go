package moment

import (
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	const hour = 3600_000
	now := time.UnixMilli(36 * hour).In(time.FixedZone("", 3600))
	for text, want := range map[string][2]uint64{
		"2h":                {34 * hour, 34 * hour},
		"7d":                {0, 0},
		"1970-01-02":        {23 * hour, 47*hour - 1},
		"09:00":             {32 * hour, 32*hour + 999},
		"1970-01-02T09:00Z": {33 * hour, 33*hour + 999},
		"9:00:00.250":       {32*hour + 250, 32*hour + 250},
		"now":               {36 * hour, 36 * hour},
		"5-1":               {5, 5},
		"1798400000000":     {1798400000000, 1798400000000},
	} {
		if s, err := Parse(text, now, now); err != nil || [2]uint64{s.First.MS, s.Last.MS} != want {
			t.Errorf("%s: %v to %v, %v", text, s.First, s.Last, err)
		}
	}
	for _, text := range []string{"", "12", "1798400000", "2026-12", "12/01/2026", "-2h", "6M", "6M ago", "12-01"} {
		if _, err := Parse(text, now, now); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
