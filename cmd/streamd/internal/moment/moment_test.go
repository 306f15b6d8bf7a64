package moment

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestStart(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 3, 1, 14, 30, 0, 0, berlin)
	for given, want := range map[string]string{
		"2027-03-01T12:00:00Z":          "2027-03-01T12:00:00Z",
		"2027-03-01t12:00:00.25+02:00":  "2027-03-01T10:00:00.25Z",
		"2027-03-01 12:00:00 UTC":       "2027-03-01T12:00:00Z",
		"2027-02-01 14:02":              "2027-02-01T13:02:00Z",
		"14:02:30.5":                    "2027-03-01T13:02:30.5Z",
		"9:05":                          "2027-03-01T08:05:00Z",
		"23:50":                         "2027-02-28T22:50:00Z",
		"10m ago":                       "2027-03-01T13:20:00Z",
		"2 days ago":                    "2027-02-27T13:30:00Z",
		"now":                           "2027-03-01T13:30:00Z",
		"1800000000001-7":               "2027-01-15T08:00:00.001Z",
		"2027-01-15T09:00:00.001+01:00": "2027-01-15T08:00:00.001Z",
		"2026-10-25 02:30":              "twice, because the clocks changed: give 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00",
		"2026-03-29 02:30":              "skipped",
		"":                              "is not a time",
		"10m":                           "2027-03-01T13:20:00Z",
		"10M AGO":                       "2027-03-01T13:20:00Z",
		"6M":                            "not months",
		"2027-03-01 9:05:00,5 -0100":    "2027-03-01T10:05:00.5Z",
		"1402":                          "is not a time",
		"2027-03-01":                    "2027-02-28T23:00:00Z",
	} {
		at, err := Start(given, now)
		got := time.UnixMilli(at).UTC().Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", given, got, want)
		}
	}
}
