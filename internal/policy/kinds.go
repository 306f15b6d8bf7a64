package policy

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/streamd/streamd/internal/field"
)

// kind is the format of an option's values.
type kind struct {
	name  string
	takes string                                    // description of valid values
	parse func(r *Row, given string) (string, bool) // returns the canonical form of a value
}

var (
	count = &kind{"count", fmt.Sprintf("a number from 0 to %d", int64(maxCount)), func(_ *Row, given string) (string, bool) {
		n, unit, ok := number(given)
		return strconv.FormatInt(n, 10), ok && unit == "" && n <= maxCount
	}}
	duration = &kind{
		"duration",
		"a duration such as 500ms, 30s, 10m, 12h or 7d, at most 36500d, or 0",
		func(_ *Row, given string) (string, bool) {
			ms, ok := parseDuration(given)
			return formatDuration(ms), ok
		},
	}
	lifetime = &kind{"duration", duration.takes + ", or forever", func(r *Row, given string) (string, bool) {
		if strings.EqualFold(given, forever) {
			return forever, true
		}
		return duration.parse(r, given)
	}}
	durations = &kind{
		"durations",
		fmt.Sprintf("durations such as 500ms, 30s, 10m, 12h or 7d with commas between them: 1s,10s,1m (at most %d)",
			maxDurations),
		parseDurations,
	}
	size = &kind{"size", "a size such as 65536, 64kb, 10mb or 1gb, at most 1048576gb", func(_ *Row, given string) (string, bool) {
		n, ok := parseSize(given)
		return formatSize(n), ok
	}}
	choice = &kind{name: "choice", parse: func(r *Row, given string) (string, bool) {
		for _, word := range r.words {
			if strings.EqualFold(word, given) {
				return word, true
			}
		}
		return "", false
	}}
	path = &kind{"text", fmt.Sprintf("a text of at most %d bytes", maxText), func(_ *Row, given string) (string, bool) {
		if len(given) > maxText {
			return "", false
		}
		_, _, err := field.Parse(given)
		return given, err == nil
	}}
	someText = &kind{"text", fmt.Sprintf("a text of 1 to %d bytes", maxText), func(_ *Row, given string) (string, bool) {
		return given, len(given) > 0 && len(given) <= maxText
	}}
)

// unit is a unit of a number. n is its size in the smallest unit.
type unit struct {
	name string
	n    int64
}

const (
	minuteMS = 60 * 1000
	dayMS    = 24 * 60 * minuteMS
)

// Units, the largest first.
var (
	durationUnits = []unit{{"d", dayMS}, {"h", 60 * 60 * 1000}, {"m", 60 * 1000}, {"s", 1000}, {"ms", 1}}
	sizeUnits     = []unit{{"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10}, {"", 1}}
)

// number splits "30s" into 30 and "s".
func number(s string) (n int64, unit string, ok bool) {
	end := 0
	for ok = true; end < len(s) && '0' <= s[end] && s[end] <= '9'; end++ {
		digit := int64(s[end] - '0')
		ok = ok && n <= (math.MaxInt64-digit)/10
		n = 10*n + digit
	}
	return n, s[end:], ok && end > 0
}

// parseUnits parses a number with a unit. The result is at most limit.
func parseUnits(s string, units []unit, limit int64) (int64, bool) {
	n, name, ok := number(s)
	if ok && n == 0 && name == "" {
		return 0, true
	}
	for _, u := range units {
		if ok && len(u.name) == len(name) && (u.name == name || strings.EqualFold(u.name, name)) {
			return n * u.n, n <= limit/u.n
		}
	}
	return 0, false
}

// formatUnits formats n with the largest unit that divides it.
func formatUnits(n int64, units []unit) string {
	for _, u := range units {
		if n != 0 && n%u.n == 0 {
			return strconv.FormatInt(n/u.n, 10) + u.name
		}
	}
	return "0"
}

func formatDuration(ms int64) string { return formatUnits(ms, durationUnits) }
func formatSize(n int64) string      { return formatUnits(n, sizeUnits) }

func parseDurations(_ *Row, given string) (string, bool) {
	list := strings.Split(given, ",")
	for i, s := range list {
		ms, ok := parseDuration(strings.Trim(s, blanks))
		if !ok || i == maxDurations {
			return "", false
		}
		list[i] = formatDuration(ms)
	}
	return strings.Join(list, ","), true
}
