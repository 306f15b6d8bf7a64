package rdb

import "encoding/binary"

// TextOf returns the text in a payload that has no checksum and contains a string. ok is false for
// other payloads. The text may be a part of the payload.
func TextOf(payload []byte) (text []byte, ok bool) {
	end := len(payload) - tailBytes
	if end < 2 || payload[0] != typeString || binary.LittleEndian.Uint64(payload[end+2:]) != 0 {
		return nil, false
	}
	r := reader{b: payload[1:end]}
	text = r.text()
	return text, !r.bad && len(r.b) == 0
}

// Recount corrects the entry count in a stream's payload that has no checksum. Redis before 5.0.0
// could miscount the entries, and later versions have kept the wrong count. Recount returns any
// other payload unchanged.
func Recount(payload []byte) []byte {
	end := len(payload) - tailBytes
	if end < 1 || !isStream(payload[0]) || binary.LittleEndian.Uint64(payload[end+2:]) != 0 {
		return payload
	}
	counted, said, there := recount(payload[:end:end])
	if said == there {
		return payload
	}
	return append(counted, payload[end:]...)
}

// IsString reports whether a payload has a string.
func IsString(payload []byte) bool { return len(payload) > 0 && payload[0] == typeString }

// IsCollection reports whether a payload has neither a string nor a stream.
func IsCollection(payload []byte) bool {
	return len(payload) > 0 && payload[0] != typeString && !isStream(payload[0])
}
