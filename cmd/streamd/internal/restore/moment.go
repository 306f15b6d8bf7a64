package restore

import (
	"fmt"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// ShowMoment returns a time in the local zone, in a form that ParseMoment reads.
func ShowMoment(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04:05.000Z07:00") }

// ParseMoment reads RFC 3339, a date and time in the zone of now, a time of the last 24 hours, a
// duration with "ago", "now", or the id of an entry.
func ParseMoment(given string, now time.Time) (time.Time, error) {
	text := strings.ToUpper(strings.TrimSpace(given))
	if text == "NOW" {
		return now, nil
	}
	if since, ok := strings.CutSuffix(text, "AGO"); ok {
		if ms, err := policy.ParseDuration("", []byte(strings.TrimSpace(since))); err == nil {
			return time.UnixMilli(now.UnixMilli() - ms), nil
		}
	}
	if id, ok := stream.ParseID([]byte(text), 0); ok && id.MS >= 1e12 && id.MS < 1e13 {
		return time.UnixMilli(int64(id.MS)), nil
	}
	text = strings.Replace(strings.Replace(text, " UTC", "Z", 1), " ", "T", 1)
	for _, clock := range []string{"15:04:05", "15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", " Z07:00", " Z0700"} {
			if t, err := time.Parse("2006-01-02T"+clock+zone, text); err == nil {
				return t, nil
			}
		}
		if wall, err := time.Parse("2006-01-02T"+clock, text); err == nil {
			return inZone(wall, now.Location())
		}
		if wall, err := time.Parse("2006-01-02T"+clock, now.Format("2006-01-02T")+text); err == nil {
			if wall.Format(time.TimeOnly) > now.Format(time.TimeOnly) {
				wall = wall.AddDate(0, 0, -1)
			}
			return inZone(wall, now.Location())
		}
	}
	return time.Time{}, fmt.Errorf("%q is no time like 2027-03-01T14:02:00Z, '2027-03-01 14:02', 14:02:30 or '10m ago'", given)
}

// inZone returns the moment at which the clocks of a zone show the date and time of wall.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var found []time.Time
	for _, days := range []int{-1, 1} {
		_, offset := wall.AddDate(0, 0, days).In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, then := t.Zone(); then == offset {
			found = append(found, t)
		}
	}
	switch {
	case found == nil:
		return wall, fmt.Errorf("the local clock skipped %s: add a zone, such as Z or +01:00", wall.Format(time.DateTime))
	case !found[0].Equal(found[len(found)-1]):
		return wall, fmt.Errorf("the local clock showed that time twice: give %s or %s",
			found[0].Format(time.RFC3339Nano), found[1].Format(time.RFC3339Nano))
	}
	return found[0], nil
}
