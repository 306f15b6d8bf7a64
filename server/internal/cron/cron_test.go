package cron

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestErrorsNameThePlace(t *testing.T) {
	for text, want := range map[string]string{
		"61 * * * *":   "minute 61 is no number from 0 to 59",
		"0 24 * * *":   "hour 24",
		"0 0 0 * *":    "day 0",
		"0 0 L * *":    "day l",
		"0 0 * 13 *":   "month 13",
		"0 0 * * mo":   "weekday mo is no number from 0 to 7, and no name such as mon",
		"*/0 * * * *":  "minute */0 needs a step from 1 to 60",
		"*/90 * * * *": "minute */90 needs a step",
		"-5 * * * *":   "minute -5",
		"1,,2 * * * *": "a minute is missing",
		"0 0 30 2 *":   "day 30 does not exist in month 2",
		"0 0 0 * * *":  "5 fields (minute hour day month weekday), not 6",
		"":             "not 0",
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

// TestDaysAsInCrontab lists the days of a rule from Friday, 1 January 2027 to the 14th.
func TestDaysAsInCrontab(t *testing.T) {
	days := func(text string, revised bool) (list []int) {
		rule, err := ParseAs(text, revised)
		for day := 1; day <= 14 && err == nil; day++ {
			if ms := time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC).UnixMilli(); rule.Next(ms-1, time.UTC) == ms {
				list = append(list, day)
			}
		}
		return list
	}
	all := []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14}
	for text, want := range map[string][2][]int{ // stored before feature level 4, and revised
		"0 0 */1 * 3":              {all, {6, 13}},
		"0 0 */2 * 3":              {{1, 3, 5, 6, 7, 9, 11, 13}, {13}},
		"0 0 5 * */1":              {all, {5}},
		"0 0 1-31 * 3":             {all, all},
		"0 0 */1 * */1":            {all, all},
		"0 0 * * 6-7":              {{2, 3, 9, 10}, {2, 3, 9, 10}},
		"0 0 * * MON/2":            {{1, 3, 4, 6, 8, 10, 11, 13}, {1, 4, 6, 8, 11, 13}},
		"0 0 * * */4":              {{3, 7, 10, 14}, {3, 7, 10, 14}},
		"0 0 * * FRI-MON":          {nil, {1, 2, 3, 4, 8, 9, 10, 11}},
		"0 0 * * sat-mon/2":        {nil, {2, 4, 9, 11}},
		"55-5 22-2 30-2 nov-feb *": {nil, {1, 2}},
	} {
		old := days(text, false)
		now := days(text, true)
		if !slices.Equal(old, want[0]) || !slices.Equal(now, want[1]) || Differs(text) == slices.Equal(old, now) {
			t.Errorf("%s: %v and %v, differs %v, want %v", text, old, now, Differs(text), want)
		}
	}
}

func TestZonesInAnyCase(t *testing.T) {
	for _, want := range strings.Fields(
		"UTC CET Europe/Berlin America/New_York America/Port-au-Prince Etc/GMT+5 US/Eastern Antarctica/McMurdo") {
		if got, _ := ZoneName(strings.ToLower(want)); got != want {
			t.Errorf("%q, want %s", got, want)
		}
	}
	for _, given := range []string{"local", "localtime", "utc+2"} {
		if got, ok := ZoneName(given); ok {
			t.Errorf("%s is taken as %s", given, got)
		}
	}
}
