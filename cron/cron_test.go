package cron

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestErrorsNameThePlace(t *testing.T) {
	for text, want := range map[string]string{
		"61 * * * *":      "minute 61 is no number from 0 to 59",
		"0 24 * * *":      "hour 24",
		"0 0 0 * *":       "day 0",
		"0 0 L * *":       "day l",
		"0 0 * 13 *":      "month 13",
		"0 0 * * mo":      "weekday mo is no number from 0 to 7, and no name such as mon",
		"0 0 * * fri-mon": "weekday fri-mon ends before it begins",
		"*/0 * * * *":     "minute */0 needs a step from 1 to 60",
		"*/90 * * * *":    "minute */90 needs a step",
		"-5 * * * *":      "minute -5",
		"1,,2 * * * *":    "a minute is missing",
		"0 0 30 2 *":      "day 30 does not exist in month 2",
		"0 0 0 * * *":     "5 fields (minute hour day month weekday), not 6",
		"":                "not 0",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestZones(t *testing.T) {
	for name, want := range map[string]bool{
		"": true, "UTC": true, "Europe/Berlin": true, "America/Argentina/Buenos_Aires": true, "Etc/GMT+5": true,
		"Local": false, "localtime": false, "Europe": false, "Europe//Berlin": false, "../UTC": false, "Mars/Olympus": false,
	} {
		if _, ok := LoadZone(name); ok != want {
			t.Errorf("%q: %v", name, ok)
		}
	}
}

func TestNext(t *testing.T) {
	const layout = "2006-01-02 15:04 -0700"
	for _, c := range []struct{ rule, zone, times string }{
		{"0 9 * * MON-Fri", "Europe/Berlin", "2027-01-01 09:00 +0100, 2027-01-04 09:00 +0100"},
		{"0 0 13 * fri", "", "2027-01-08 00:00 +0000, 2027-01-13 00:00 +0000, 2027-01-15 00:00 +0000"},
		{"0 0 29 feb *", "", "2096-02-29 00:00 +0000, 2104-02-29 00:00 +0000"},
		{"5/20 0 ? * sat-sun", "", "2027-01-02 00:25 +0000, 2027-01-02 00:45 +0000, 2027-01-03 00:05 +0000"},
		{"@weekly", "Asia/Kathmandu", "2027-01-01 00:00 +0545, 2027-01-03 00:00 +0545"},
		{"30 2 * * *", "Europe/Berlin", "2027-03-27 02:30 +0100, 2027-03-28 03:00 +0200, 2027-03-29 02:30 +0200"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-30 02:30 +0200, 2027-10-31 02:30 +0200, 2027-11-01 02:30 +0100"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-31 02:10 +0100, 2027-11-01 02:30 +0100"},
		{"30 * * * *", "Europe/Berlin", "2027-10-31 02:30 +0200, 2027-10-31 02:30 +0100, 2027-10-31 03:30 +0100"},
		{"0 12 * * *", "Pacific/Apia", "2011-12-29 12:00 -1000, 2011-12-31 00:00 +1400, 2011-12-31 12:00 +1400"},
	} {
		rule, err := Parse(c.rule)
		zone, _ := LoadZone(c.zone)
		times := strings.Split(c.times, ", ")
		for i := 1; i < len(times) && err == nil; i++ {
			var after time.Time
			after, err = time.Parse(layout, times[i-1])
			if got := time.UnixMilli(rule.Next(after.UnixMilli(), zone)).In(zone).Format(layout); got != times[i] {
				t.Errorf("%s after %s: %s, want %s", c.rule, times[i-1], got, times[i])
			}
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// TestDecadesAhead: far in the future, zones are computed from a formula instead of a table.
func TestDecadesAhead(t *testing.T) {
	zone, _ := LoadZone("America/New_York")
	rule, _ := Parse("0 6,20 * * *")
	var got []int
	for ms := time.Date(2060, 12, 29, 0, 0, 0, 0, zone).UnixMilli(); len(got) < 10; {
		ms = rule.Next(ms, zone)
		at := time.UnixMilli(ms).In(zone)
		got = append(got, 100*at.Day()+at.Hour())
	}
	if want := []int{2906, 2920, 3006, 3020, 3106, 3120, 106, 120, 206, 220}; !slices.Equal(got, want) {
		t.Errorf("days and hours %v, want %v", got, want)
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"0 9 * * 1-5", "*/5 1-3,7 29 feb sun", "@daily", "0 0 31 4,6 *"} {
		f.Add(text, uint32(1<<31))
	}
	zone, _ := LoadZone("Australia/Lord_Howe")
	f.Fuzz(func(t *testing.T, text string, seconds uint32) {
		rule, err := Parse(text)
		if err != nil {
			return
		}
		const nineYearsMS = 9 * 366 * 24 * 3600 * 1000
		if after := int64(seconds) * 1000; rule.Next(after, zone) <= after || rule.Next(after, zone) > after+nineYearsMS {
			t.Errorf("%q after %d: %d", text, after, rule.Next(after, zone))
		}
	})
}
