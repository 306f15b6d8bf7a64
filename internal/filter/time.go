package filter

import (
	"bytes"
	"cmp"

	"github.com/streamd/streamd/internal/rfc3339"
)

// compareTime orders the value of a field and a time. A date without a clock equals each time of
// that day. ordered is false if the value is no time.
func compareTime(value []byte, to *rfc3339.Time) (order int, ordered bool) {
	t, ok := rfc3339.Parse(value)
	if !ok {
		t.MS, ok = unixMS(value)
		t.Day = t.MS / rfc3339.DayMS
	}
	if to.HasClock {
		return cmp.Compare(t.MS, to.MS), ok
	}
	return cmp.Compare(t.Day, to.Day), ok
}

// unixMS reads a Unix time between the years 2001 and 2286. In that range the number of digits
// tells the unit: seconds, milliseconds, microseconds or nanoseconds.
func unixMS(text []byte) (ms int64, ok bool) {
	const secondDigits, milliDigits, nanoDigits = 10, 13, 19
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if len(whole) < secondDigits || len(whole) > nanoDigits || (len(whole)-secondDigits)%3 != 0 {
		return 0, false
	}
	digits := 0
	for _, part := range [...][]byte{whole, fraction, []byte("000")} {
		for _, c := range part {
			if !isDigit(c) {
				return 0, false
			}
			digits++
			if digits <= milliDigits {
				ms = 10*ms + int64(c-'0')
			}
		}
	}
	return ms, true
}
