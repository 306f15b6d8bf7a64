package rdb

import "slices"

// MaxDeadlineMS is the latest deadline that Redis can store with a field or a member. Redis uses 48
// bits, and the highest value means no deadline.
const MaxDeadlineMS = 1<<48 - 2

// appendDeadline appends the deadline of an element as an offset from soonestMS-1. soonestMS is the
// earliest deadline. 0 means no deadline.
func appendDeadline(dst []byte, ms, soonestMS int64) []byte {
	if ms != 0 {
		ms -= soonestMS - 1
	}
	return appendLength(dst, uint64(ms))
}

// deadline reads what appendDeadline wrote.
func (r *reader) deadline(soonestMS int64) int64 {
	ms := r.number()
	if ms != 0 && soonestMS <= MaxDeadlineMS && ms <= MaxDeadlineMS {
		ms += soonestMS - 1
	}
	return ms
}

// soundDeadlines reports whether Redis can store the deadlines of all elements.
func (v *Value) soundDeadlines() bool {
	return !slices.ContainsFunc(v.DeadlinesMS, func(ms int64) bool { return ms < 0 || ms > MaxDeadlineMS })
}
