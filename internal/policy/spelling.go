package policy

import (
	"math/big"
	"strconv"
	"strings"
)

// People write amounts in more ways than the canonical one (kinds.go). DELAYFIELD and TTLFIELD read
// durations from entries on each replica, so a further spelling of those needs a feature level.

// maxSpelled bounds the bytes of an amount that is not in canonical form.
const maxSpelled = 64

// Names of units, in lower case, with their sizes.
var (
	durationNames = byEachName([]unit{
		{"w wk week weeks", 7 * dayMS}, {"d day days", dayMS}, {"h hr hrs hour hours", 60 * minuteMS},
		{"m min mins minute minutes", minuteMS}, {"s sec secs second seconds", 1000}, {"ms msec millis millisecond milliseconds", 1},
	})
	sizeNames = byEachName([]unit{
		{"tb tib ti", 1 << 40},
		{"gb gib gi", 1 << 30},
		{"mb mib mi", 1 << 20},
		{"kb kib ki", 1 << 10},
		{"b byte bytes", 1},
	})
)

func byEachName(units []unit) map[string]int64 {
	sizes := map[string]int64{}
	for _, u := range units {
		for name := range strings.FieldsSeq(u.name) {
			sizes[name] = u.n
		}
	}
	return sizes
}

const (
	blanks       = " \t\r\n"
	numberSigns  = "0123456789."
	smallLetters = "abcdefghijklmnopqrstuvwxyz"
)

// lower returns s without blanks around it, and with small letters. It returns "" if s is too long.
func lower(s string) string {
	if len(s) > maxSpelled {
		return ""
	}
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, strings.Trim(s, blanks))
}

// cutRun splits off the bytes of a set that s begins with, and drops the blanks after them.
func cutRun(s, set string) (run, rest string) {
	rest = strings.TrimLeft(s, set)
	return s[:len(s)-len(rest)], strings.TrimLeft(rest, blanks)
}

// cutAmount splits "1.5h 10m" into 3/2, "h" and "10m". n is nil if s begins with no number.
func cutAmount(s string) (n *big.Rat, name, rest string) {
	digits, rest := cutRun(s, numberSigns)
	name, rest = cutRun(rest, smallLetters)
	if !strings.HasSuffix(digits, ".") {
		n, _ = new(big.Rat).SetString(digits)
	}
	return n, name, rest
}

func whole(n int64) *big.Rat { return new(big.Rat).SetInt64(n) }

// parseDuration reads a duration in any spelling.
func parseDuration(s string) (ms int64, ok bool) {
	if ms, ok = ParsePlainDuration(s); ok {
		return ms, true
	}
	sum, _ := sumOfParts(s)
	if sum == nil || !sum.IsInt() || sum.Cmp(whole(maxDurationMS)) > 0 {
		return 0, false
	}
	return sum.Num().Int64(), true
}

// sumOfParts reads 1m30s, 1.5 hours or PT90S as milliseconds. The sum is nil if s is no duration.
// hint is a sentence for an error, or "".
func sumOfParts(s string) (sum *big.Rat, hint string) {
	const noMonths = "Months and years differ in length: give days"
	s = lower(s)
	if period, iso := strings.CutPrefix(s, "p"); iso {
		date, clock, _ := strings.Cut(period, "t")
		s = date + clock
		if strings.Contains(date, "m") {
			return nil, noMonths
		}
		if date != "" && !strings.ContainsAny(date[len(date)-1:], "ywd") {
			return nil, ""
		}
	}
	sum = new(big.Rat)
	for before, more := int64(maxDurationMS), true; more; more = s != "" {
		n, name, rest := cutAmount(s)
		size := durationNames[name]
		switch {
		case strings.HasPrefix(name, "mo") || n != nil && strings.HasPrefix(name, "y"):
			return nil, noMonths
		case n == nil || size == 0:
			return nil, ""
		case size >= before:
			return nil, "Larger units come first, each once"
		}
		sum.Add(sum, n.Mul(n, whole(size)))
		s, before = rest, size
	}
	if !sum.IsInt() {
		hint = "It counts whole milliseconds"
	}
	return sum, hint
}

// durationHint returns the end of the error for a text that is no duration.
func durationHint(s string) string {
	if _, hint := sumOfParts(s); hint != "" {
		return ". " + hint
	}
	return ""
}

// parseSize reads a size in any spelling. It drops a part of a byte, but never rounds to 0, which
// means no limit.
func parseSize(s string) (int64, bool) {
	if n, ok := parseUnits(s, sizeUnits, maxSize); ok {
		return n, true
	}
	n, name, rest := cutAmount(lower(s))
	if n == nil || rest != "" || sizeNames[name] == 0 || n.Mul(n, whole(sizeNames[name])).Cmp(whole(maxSize)) > 0 {
		return 0, false
	}
	size := new(big.Int).Quo(n.Num(), n.Denom()).Int64()
	return size, n.IsInt() || size > 0 && sizeNames[name] > 1
}

// parseLimit reads a rate: 100/1s, 100/s, or 0.5/s for 1/2s.
func parseLimit(s string) (Limit, bool) {
	if n, rest, ok := number(s); ok && rest == "" {
		return Limit{}, n == 0
	}
	times, per, _ := strings.Cut(s, "/")
	ms, ok := parseDuration(per)
	if !ok {
		ms = durationNames[lower(per)]
	}
	if n, rest, ok := number(times); ok && rest == "" {
		return Limit{n, ms}, n > 0 && n <= maxCount && ms > 0
	}
	n, name, rest := cutAmount(lower(times))
	if n == nil || n.Sign() == 0 || name+rest != "" || ms == 0 ||
		n.Num().Cmp(big.NewInt(maxCount)) > 0 || n.Denom().Cmp(big.NewInt(maxDurationMS/ms)) > 0 {
		return Limit{}, false
	}
	return Limit{n.Num().Int64(), ms * n.Denom().Int64()}, true
}

// LooksLikeMonths reports whether a valid duration or rate has the unit M alone. That is minutes
// here, and months in other programs.
func LooksLikeMonths(given string) bool {
	amount, capital := strings.CutSuffix(strings.TrimRight(given, blanks), "M")
	return capital && len(given) <= maxSpelled &&
		strings.Trim(amount, numberSigns+blanks+"/") == "" && strings.ContainsAny(amount, "123456789")
}

// Minutes is a value of an option that LooksLikeMonths.
type Minutes struct{ Option, Given string }

// Advice says how to write the value unambiguously.
func (m Minutes) Advice() string {
	given := strings.Trim(m.Given, blanks)
	advice := "M means minutes, not months: write " + strings.ToLower(given) + " for minutes, or "
	if ms, ok := parseDuration(given); ok && ms%minuteMS == 0 {
		return advice + strconv.FormatInt(30*ms/minuteMS, 10) + "d for months"
	}
	return advice + "30d for each month"
}

// Warning returns the warning about the value.
func (m Minutes) Warning() Warning {
	return Warning{m.Option, "in " + m.Option + " " + strings.Trim(m.Given, blanks) + ", " + m.Advice()}
}
