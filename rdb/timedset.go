package rdb

import (
	"encoding/binary"
	"iter"
)

// Types of sets whose members have deadlines, with the releases that write them.
const (
	typeSetTimedPack = 34 // Redis 8.12: the earliest deadline, then a listpack: member, deadline
	typeSetTimed     = 35 // Redis 8.12: as typeHashTimed, without values
	typeSetValkey    = 24 // Valkey 10: member and deadline, -1 for none

	asValkeySet = 0xfe // stands for typeSetValkey, whose number Redis uses for another type
)

const version812 = 17

// AppendTimedSet appends the payload of a set with n members and their deadlines, 0 for none.
// soonestMS is the earliest deadline. If it is 0, the payload has the form that all releases read.
func AppendTimedSet(dst []byte, n int, soonestMS int64, members iter.Seq2[[]byte, int64]) []byte {
	from, version := len(dst), uint16(version50)
	if soonestMS != 0 {
		dst, version = appendMS(append(dst, typeSetTimed), soonestMS), version812
	} else {
		dst = append(dst, typeSet)
	}
	dst = appendLength(dst, uint64(n))
	for text, ms := range members {
		if soonestMS != 0 {
			dst = appendDeadline(dst, ms, soonestMS)
		}
		dst = appendText(dst, text)
		if tooLong(dst, from) {
			return dst
		}
	}
	return seal(dst, from, version)
}

// IsTimedSet reports whether a payload has a type for sets whose members have deadlines. Release
// 0.2.0 of this server cannot read these types.
func IsTimedSet(payload []byte) bool {
	end := len(payload) - tailBytes
	if end < 1 {
		return false
	}
	if binary.LittleEndian.Uint16(payload[end:]) >= valkey {
		return payload[0] == typeSetValkey
	}
	return payload[0] == typeSetTimedPack || payload[0] == typeSetTimed
}

// timedSet reads a set with deadlines. It refuses an empty set, duplicates, and deadlines that
// Redis cannot store.
func (r *reader) timedSet(kind byte, v *Value) {
	v.Type, v.Packed = Set, kind == typeSetTimedPack
	switch kind {
	case typeSetTimedPack:
		r.ms()
		u := r.unpack(r.text())
		for !u.bad && len(u.b) > 0 {
			v.Texts = append(v.Texts, u.text())
			v.DeadlinesMS = append(v.DeadlinesMS, u.number())
		}
		r.bad = r.bad || u.bad
		r.short = r.short || u.short
	case typeSetTimed:
		soonest := r.ms()
		for n := r.count(2); n > 0 && !r.bad; n-- {
			v.DeadlinesMS = append(v.DeadlinesMS, r.deadline(soonest))
			v.Texts = append(v.Texts, r.text())
		}
	case asValkeySet:
		for n := r.count(1 + 8); n > 0 && !r.bad; n-- {
			v.Texts = append(v.Texts, r.text())
			v.DeadlinesMS = append(v.DeadlinesMS, r.valkeyDeadline())
		}
	}
	if len(v.Texts) == 0 || !distinct(v.Texts, 1) || !v.soundDeadlines() {
		r.fail()
	}
}

// valkeyDeadline reads the deadline of a member, 0 for none. Valkey writes -1 for none, so its 0 is
// a deadline that has passed.
func (r *reader) valkeyDeadline() int64 {
	ms := r.ms()
	if ms < 0 {
		return 0
	}
	return min(max(ms, 1), MaxDeadlineMS)
}
