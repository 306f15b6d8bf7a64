package rdb

import (
	"encoding/binary"
	"fmt"
)

// Portable converts a payload to a form that every release of this server can read, because the
// payload will be logged and replicated. That form has a checksum, an RDB version no newer than
// that of Redis 8.10, and one of the older types. Portable returns a payload unchanged if it needs
// no conversion, has no such form, or is one that Decode refuses.
//
// correction is not empty if the payload of a stream had a wrong number of entries, which was
// corrected. Redis before 5.0.0 could miscount them, and later versions have kept the number.
func Portable(payload []byte) (portable []byte, correction string) {
	end := len(payload) - tailBytes
	if end < 1 {
		return payload, ""
	}
	version, want := binary.LittleEndian.Uint16(payload[end:]), binary.LittleEndian.Uint64(payload[end+2:])
	value, kind := payload[:end:end], payload[0]
	switch {
	case kind == typeHashNamesPack, kind == typeHashNames, version >= valkey && kind == typeHashValkey:
		if v, err := Decode(payload); err == nil {
			return v.appendHash(), ""
		}
		return payload, ""
	case kind > typeStream88, version >= valkey && kind > typeStream72:
		return payload, "" // Decode reports the type
	case isStream(kind):
		if counted, said, there := recount(value); said != there {
			value, correction = counted, fmt.Sprintf("%d entries, not %d as its payload says", there, said)
		}
	}
	if correction == "" && version <= newest && want != 0 || want != 0 && want != sum(payload[:end+2]) {
		return payload, ""
	}
	return seal(value, 0, min(version, newest)), correction
}

func isStream(kind byte) bool {
	switch kind {
	case typeStream, typeStream70, typeStream72, typeStream86, typeStream88:
		return true
	}
	return false
}

// soonestMS returns the earliest deadline of an element, 0 if there is none.
func (v *Value) soonestMS() (soonest int64) {
	for _, ms := range v.DeadlinesMS {
		if ms != 0 && (soonest == 0 || ms < soonest) {
			soonest = ms
		}
	}
	return soonest
}

// appendHash returns the payload of a decoded hash.
func (v *Value) appendHash() []byte {
	i, soonest := -1, v.soonestMS()
	return AppendHash(nil, len(v.Texts)/2, soonest, func() (field, value []byte, deadlineMS int64) {
		i++
		if soonest != 0 {
			deadlineMS = v.DeadlinesMS[i]
		}
		return v.Texts[2*i], v.Texts[2*i+1], deadlineMS
	})
}

// recount compares the number of entries that a stream's value states (said) with the number in its
// nodes (there). It returns the value with the count corrected to the number in its nodes. If a
// number cannot be read, both are 0, and Decode reports the error.
func recount(value []byte) (counted []byte, said, there uint64) {
	r := reader{b: value[1:]}
	for n := r.count(1 + idBytes + 1); n > 0 && !r.bad; n-- {
		r.text()
		there += r.entriesOfNode()
	}
	from := len(value) - len(r.b)
	said = r.length()
	if r.bad {
		return nil, 0, 0
	}
	if said == there {
		return value, said, there
	}
	return append(appendLength(value[:from:from], there), r.b...), said, there
}

// entriesOfNode reads a node of a stream and returns how many entries it has. It decompresses only
// the beginning.
func (r *reader) entriesOfNode() uint64 {
	const enough = packHead + 1 + 8 + 1 // bytes, for the longest number
	var node []byte
	if len(r.b) > 0 && r.b[0] == squeezed {
		r.byte()
		packed := r.length()
		r.length()
		var ok bool
		if node, _, ok = expand(nil, r.take(packed), enough, false); !ok {
			r.fail()
		}
	} else {
		node = r.text()
	}
	if len(node) < packHead {
		r.fail()
		return 0
	}
	u := unpacker{reader: reader{b: node[packHead:]}}
	n := u.number()
	r.bad = r.bad || u.bad
	return uint64(n)
}
