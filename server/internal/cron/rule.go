// Package cron parses the rules of cron and finds their next time in a time zone.
//
// A rule has five fields: minute, hour, day, month and weekday. A field is a list of values, ranges
// and steps. As in crontab, a date has to match both day and weekday if one of them begins with
// `*`, and else only one of them.
package cron

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Rule is a parsed rule. Each field has a bit for each of its values.
type Rule struct {
	minutes, hours, days, months, weekdays uint64

	eitherDay  bool // a date has to match only one of day and weekday
	fixedHours bool // the hour field has no `*` and no step
}

// field describes one of the five fields.
type field struct {
	name         string
	lower, upper int
	names        []string // names of the values from lower on
}

var (
	minute  = field{"minute", 0, 59, nil}
	hour    = field{"hour", 0, 23, nil}
	day     = field{"day", 1, 31, nil}
	month   = field{"month", 1, 12, strings.Fields("january february march april may june july august september october november december")}
	weekday = field{"weekday", 0, sunday, strings.Fields("sunday monday tuesday wednesday thursday friday saturday")}
)

// sunday is the second number of Sunday. The first is 0.
const sunday = 7

var shorthands = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
	"@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

// Parse parses a rule. An error names the field and the value that are wrong.
func Parse(text string) (Rule, error) { return ParseAs(text, true) }

// Differs reports whether a rule means something else if it is revised.
func Differs(text string) bool {
	old, oldErr := ParseAs(text, false)
	now, err := ParseAs(text, true)
	return oldErr != nil || err != nil || old.canonical() != now.canonical()
}

// canonical returns r in a form that is the same for all ways to write its days.
func (r *Rule) canonical() Rule {
	const allDays, allWeekdays = 1<<32 - 2, 1<<sunday - 1
	p := *r
	if p.eitherDay && (p.days == allDays || p.weekdays == allWeekdays) {
		p.eitherDay, p.days, p.weekdays = false, allDays, allWeekdays
	}
	return p
}

// ParseAs is Parse for a stored rule. A rule from before feature level 4 is not revised: there
// `*/2` restricts a day as a list does, `mon/2` goes on to Sunday, and no range wraps around.
func ParseAs(text string, revised bool) (r Rule, err error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if long, ok := shorthands[text]; ok {
		text = long
	}
	words := strings.Fields(text)
	if len(words) != 5 {
		return r, fmt.Errorf("it takes 5 fields (minute hour day month weekday), not %d", len(words))
	}
	for i, to := range [...]*uint64{&r.minutes, &r.hours, &r.days, &r.months, &r.weekdays} {
		f := [...]*field{&minute, &hour, &day, &month, &weekday}[i]
		if *to, err = f.list(words[i], revised); err != nil {
			return r, err
		}
	}
	r.eitherDay = !isAll(words[2]) && !isAll(words[4])
	if revised && (isAll(words[2][:1]) || isAll(words[4][:1])) {
		r.eitherDay = false
	}
	r.fixedHours = !strings.ContainsAny(words[1], "*?/")
	if !r.eitherDay && !r.hasDate() {
		return r, errors.New("day " + words[2] + " does not exist in month " + words[3])
	}
	return r, nil
}

// isAll reports whether a field is unrestricted. Quartz and Spring write `?` for that.
func isAll(word string) bool { return word == "*" || word == "?" }

// hasDate reports whether any month of the rule has one of its days.
func (r *Rule) hasDate() bool {
	for i, length := range [...]int{31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31} {
		if has(r.months, i+1) && r.days&(1<<(length+1)-1) != 0 {
			return true
		}
	}
	return false
}

func has(bits uint64, n int) bool { return bits&(1<<n) != 0 }

// list returns the values of a field.
func (f *field) list(word string, revised bool) (bits uint64, err error) {
	for item := range strings.SplitSeq(word, ",") {
		span, stepText, stepped := strings.Cut(item, "/")
		from, to, err := f.span(span, stepped, revised)
		if err != nil {
			return 0, err
		}
		step := 1
		if stepped {
			if step, err = strconv.Atoi(stepText); err != nil || step < 1 || step > f.upper+1 {
				return 0, fmt.Errorf("%s %s needs a step from 1 to %d", f.name, item, f.upper+1)
			}
		}
		for n := from; n <= to; n += step {
			bits |= 1 << (f.lower + (n-f.lower)%f.cycle())
		}
	}
	return bits, nil
}

// cycle counts the different values of the field.
func (f *field) cycle() int {
	if f == &weekday {
		return sunday
	}
	return f.upper - f.lower + 1
}

// span parses `*`, a value or a range. With a step, a value means the range from it to the end. In
// a range that wraps around, `to` is one cycle higher.
func (f *field) span(text string, stepped, revised bool) (from, to int, err error) {
	if isAll(text) {
		return f.lower, f.upper, nil
	}
	first, last, isRange := strings.Cut(text, "-")
	if first == "" || isRange && last == "" {
		first, isRange = text, false // the error shows all of it
	}
	switch from, err = f.value(first); {
	case err != nil:
		return 0, 0, err
	case !isRange && stepped && revised && f == &weekday:
		return from % sunday, sunday - 1, nil
	case !isRange && stepped:
		return from, f.upper, nil
	case !isRange:
		return from, from, nil
	}
	if to, err = f.value(last); f == &weekday && to == 0 && from > 0 {
		to = sunday
	}
	if to < from && revised {
		to += f.cycle()
	}
	if err == nil && to < from {
		err = fmt.Errorf("%s %s ends before it begins", f.name, text)
	}
	return from, to, err
}

// value parses a number, or a name of at least three letters.
func (f *field) value(text string) (int, error) {
	if n, err := strconv.ParseUint(text, 10, 8); err == nil && int(n) >= f.lower && int(n) <= f.upper {
		return int(n), nil
	}
	if i := slices.IndexFunc(f.names, func(name string) bool { return len(text) >= 3 && strings.HasPrefix(name, text) }); i >= 0 {
		return f.lower + i, nil
	}
	if text == "" {
		return 0, fmt.Errorf("a %s is missing in a list", f.name)
	}
	if f.names == nil {
		return 0, fmt.Errorf("%s %s is no number from %d to %d", f.name, text, f.lower, f.upper)
	}
	return 0, fmt.Errorf("%s %s is no number from %d to %d, and no name such as %.3s", f.name, text, f.lower, f.upper, f.names[1])
}
