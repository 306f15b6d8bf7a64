// Package rfc3339 reads dates and times such as 2026-12-01T09:30:00+01:00.
//
// Replicas read times from entries, and must agree about each text. Package time accepts different
// texts in different versions of Go, so this package has its own reader. Its results must never
// change.
package rfc3339

// Lengths of time.
const (
	minuteMS = 60 * 1000
	hourMS   = 60 * minuteMS
	DayMS    = 24 * hourMS
)

// Time is a date, or a time on a date.
type Time struct {
	MS       int64 // Unix time, rounded down; a time without a zone counts in UTC
	Day      int64 // the date as written, in days since 1970
	HasClock bool
	HasZone  bool
}

// Parse is Scan for a whole text.
func Parse(text []byte) (t Time, ok bool) {
	t, size := Scan(text)
	return t, size > 0 && size == len(text)
}

// Scan reads the longest date or time at the start of text, and returns its size, 0 if there is
// none. It also takes what ISO 8601 and SQL print: a blank for the T, no seconds, +0100 and +01.
func Scan(text []byte) (t Time, size int) {
	r := reader{text: text}
	t.Day = r.date()
	if r.bad {
		return Time{}, 0
	}
	t.MS, size = t.Day*DayMS, r.at
	clockMS := r.clock()
	if !r.bad {
		t.MS, t.HasClock, size = t.MS+clockMS, true, r.at
	}
	zoneMS := r.zone()
	if !r.bad {
		t.MS, t.HasZone, size = t.MS-zoneMS, true, r.at
	}
	return t, size
}

// reader reads the parts of a time. It stays bad after the first mistake.
type reader struct {
	text []byte
	at   int
	bad  bool
}

func (r *reader) check(ok bool) { r.bad = r.bad || !ok }

// take passes over the next byte if it is one of signs, and reports whether it was.
func (r *reader) take(signs string) bool {
	for i := range len(signs) {
		if r.at < len(r.text) && r.text[r.at] == signs[i] {
			r.at++
			return true
		}
	}
	return false
}

func (r *reader) atDigit() bool {
	return r.at < len(r.text) && '0' <= r.text[r.at] && r.text[r.at] <= '9'
}

func (r *reader) number(digits int, lower, upper int64) (n int64) {
	for ; digits > 0 && r.atDigit(); digits, r.at = digits-1, r.at+1 {
		n = 10*n + int64(r.text[r.at]-'0')
	}
	r.check(digits == 0 && lower <= n && n <= upper)
	return n
}

func (r *reader) date() (day int64) {
	year := r.number(4, 1, 9999)
	r.check(r.take("-"))
	month := r.number(2, 1, 12)
	r.check(r.take("-"))
	if r.bad {
		return 0
	}
	lengths := [...]int64{31, 28 + daysBefore(year+1) - daysBefore(year) - 365, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}
	for _, n := range lengths[:month-1] {
		day += n
	}
	return daysBefore(year) - daysBefore(1970) + day + r.number(2, 1, lengths[month-1]) - 1
}

// daysBefore counts the days of the years from 1 to year-1.
func daysBefore(year int64) int64 {
	n := year - 1
	return 365*n + n/4 - n/100 + n/400
}

func (r *reader) clock() (ms int64) {
	r.check(r.take("Tt "))
	ms = r.number(2, 0, 23) * hourMS
	r.check(r.take(":"))
	ms += r.number(2, 0, 59) * minuteMS
	if !r.take(":") {
		return ms
	}
	ms += r.number(2, 0, 60) * 1000
	if r.take(".") { // 60 is a leap second
		r.check(r.atDigit())
		for worth := int64(100); r.atDigit(); worth /= 10 {
			ms += r.number(1, 0, 9) * worth
		}
	}
	return ms
}

func (r *reader) zone() (aheadMS int64) {
	if r.take("Zz") {
		return 0
	}
	behind := r.take("-")
	r.check(behind || r.take("+"))
	aheadMS = r.number(2, 0, 23) * hourMS
	if r.take(":") || r.atDigit() {
		aheadMS += r.number(2, 0, 59) * minuteMS
	}
	if behind {
		return -aheadMS
	}
	return aheadMS
}
