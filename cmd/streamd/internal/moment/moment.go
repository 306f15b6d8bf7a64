// Package moment reads the values of --since and --until: an age, "now", a day, a time or an id.
// A day or time without a zone is in the zone of now.
package moment

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/rfc3339"
	"github.com/streamd/streamd/stream"
)

var (
	likeID    = regexp.MustCompile(`^\d+-\d+$|^\d{13}$`)
	likeDate  = regexp.MustCompile(`^20\d\d-1[012]$|^0\d+-|-0\d`)
	shortHour = regexp.MustCompile(`(^|[ t])(\d:)`)
	toRFC3339 = strings.NewReplacer(" utc", "z", " z", "z", " +", "+", " -", "-", ",", ".")

	errMoment = errors.New("that is not a time: give an age such as 2h or 7d, a day such as 2026-12-01, " +
		"a time such as '2026-12-01 09:30' or 09:30, or an id such as 1798400000000-0")
)

// Span is the range of ids that a moment covers: a whole day, a whole second, a millisecond, or one
// id.
type Span struct {
	First, Last stream.ID
	Yesterday   bool // the text has no date, and today's time would be too late

	ambiguous error // the local clock skipped the time, or showed it twice
}

func between(fromMS, toMS int64) Span {
	return Span{First: stream.ID{MS: uint64(max(fromMS, 0))}, Last: stream.ID{MS: uint64(max(toMS, 0)), Seq: math.MaxUint64}}
}

// Start returns the first millisecond of a moment. A time without a date is within the last 24
// hours. Start refuses a local time that a change of the clocks makes ambiguous.
func Start(text string, now time.Time) (ms int64, err error) {
	if age, ok := strings.CutSuffix(strings.ToLower(strings.TrimSpace(text)), "ago"); ok {
		if ms, err := policy.ParseDuration("", []byte(strings.TrimSpace(age))); err == nil {
			return now.UnixMilli() - ms, nil // for compatibility, restore reads "10M ago" as minutes
		}
	}
	s, err := Parse(text, now, now)
	return int64(min(s.First.MS, math.MaxInt64)), cmp.Or(err, s.ambiguous)
}

// Parse reads a moment. A time without a date is today's, or yesterday's if that is after latest.
func Parse(given string, now, latest time.Time) (Span, error) {
	text := strings.ToLower(strings.TrimSpace(given))
	if first, ok := stream.ParseID([]byte(text), 0); ok && likeID.MatchString(text) && !likeDate.MatchString(text) {
		last, _ := stream.ParseID([]byte(text), math.MaxUint64)
		return Span{First: first, Last: last}, nil
	}
	clock := shortHour.ReplaceAllString(toRFC3339.Replace(text), "${1}0$2")
	if t, ok := rfc3339.Parse([]byte(clock)); ok {
		return spanOf(t, clock, now.Location()), nil
	}
	if t, ok := rfc3339.Parse([]byte(now.Format(time.DateOnly+" ") + clock)); ok {
		_, offset := latest.In(now.Location()).Zone()
		if t.HasZone {
			offset = 0
		}
		yesterday := t.MS/1000 > latest.Unix()+int64(offset)
		if yesterday {
			t.MS -= rfc3339.DayMS
		}
		s := spanOf(t, clock, now.Location())
		s.Yesterday = yesterday
		return s, nil
	}
	age := strings.TrimSpace(strings.TrimSuffix(strings.TrimSuffix(strings.TrimSpace(given), "ago"), "AGO"))
	ms, err := policy.ParseDuration("", []byte(age))
	if err != nil && text != "now" || strings.Trim(age, "0123456789") == "" {
		return Span{}, errMoment
	} else if policy.LooksLikeMonths(age) {
		return Span{}, errors.New(policy.Minutes{Given: age}.Advice())
	}
	return between(now.UnixMilli()-ms, now.UnixMilli()-ms), nil
}

func spanOf(t rfc3339.Time, text string, zone *time.Location) Span {
	if t.HasZone {
		zone = time.UTC
	}
	u := time.UnixMilli(t.MS).UTC()
	from := time.Date(u.Year(), u.Month(), u.Day(), u.Hour(), u.Minute(), u.Second(), u.Nanosecond(), zone)
	end := from.Add(time.Second)
	if !t.HasClock {
		end = from.AddDate(0, 0, 1)
	} else if strings.Contains(text, ".") {
		end = from.Add(time.Millisecond)
	}
	s := between(from.UnixMilli(), end.UnixMilli()-1)
	s.ambiguous = checkUnique(u, zone)
	return s
}

// checkUnique returns an error unless the clocks of a zone show the date and time of wall once.
func checkUnique(wall time.Time, zone *time.Location) error {
	var found []string
	for _, days := range []int{-1, 1} {
		_, offset := wall.AddDate(0, 0, days).In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, then := t.Zone(); then == offset {
			found = append(found, t.Format(time.RFC3339Nano))
		}
	}
	if found == nil {
		return fmt.Errorf("the local clock skipped %s: add a zone, such as Z or +01:00", wall.Format(time.DateTime))
	} else if found[0] != found[len(found)-1] {
		return fmt.Errorf("that local time occurred twice, because the clocks changed: give %s or %s",
			found[0], found[1])
	}
	return nil
}
