package shell

import (
	"errors"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/rfc3339"
	"github.com/streamd/streamd/stream"
)

var (
	likeID   = regexp.MustCompile(`^\d+-\d+$|^\d{13}$`)
	likeDate = regexp.MustCompile(`^20\d\d-1[012]$|^0\d+-|-0\d`)

	errMoment = errors.New("it takes an age such as 2h or 7d, a day such as 2026-12-01, " +
		"a time such as '2026-12-01 09:30' or 09:30, or an id such as 1798400000000-0")
)

// ParseMoment returns the first and the last id of an age, a day, a time or an id. A day or time
// without a zone is in the zone of now.
func ParseMoment(text string, now time.Time) (first, last stream.ID, err error) {
	if likeID.MatchString(text) && !likeDate.MatchString(text) {
		if first, ok := stream.ParseID([]byte(text), 0); ok {
			last, _ = stream.ParseID([]byte(text), math.MaxUint64)
			return first, last, nil
		}
	}
	t, ok := rfc3339.Parse([]byte(text))
	if !ok {
		t, ok = rfc3339.Parse([]byte(now.Format(time.DateOnly+" ") + text))
	}
	from, to := t.MS, t.MS
	switch {
	case !ok:
		text = strings.TrimSuffix(text, " ago")
		age, err := policy.ParseDuration("", []byte(text))
		if err != nil || strings.Trim(text, "0123456789") == "" {
			return first, last, errMoment
		} else if policy.LooksLikeMonths(text) {
			return first, last, errors.New(policy.Minutes{Given: text}.Advice())
		}
		from, to = now.UnixMilli()-age, now.UnixMilli()-age
	case !t.HasZone:
		u := time.UnixMilli(t.MS).UTC()
		local := time.Date(u.Year(), u.Month(), u.Day(), u.Hour(), u.Minute(), u.Second(), u.Nanosecond(), now.Location())
		if from, to = local.UnixMilli(), local.UnixMilli(); !t.HasClock {
			to = local.AddDate(0, 0, 1).UnixMilli() - 1
		}
	}
	return stream.ID{MS: uint64(max(from, 0))}, stream.ID{MS: uint64(max(to, 0)), Seq: math.MaxUint64}, nil
}
