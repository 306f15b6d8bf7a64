package field

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// maxWraps bounds the marks and strings around one JSON value, because each costs a copy.
const maxWraps = 8

// Unwrap returns the JSON in a text, without the white space before it. The JSON may follow a
// byte-order mark, or inside a JSON string: both happen when a producer encodes a message twice or
// reads it from a file.
func Unwrap(text []byte) []byte {
	for range maxWraps {
		text = skipSpace(text)
		switch {
		case len(text) == 0 || text[0] == '{' || text[0] == '[':
			return text
		case text[0] == '"':
			quoted, rest := next(text)
			if len(quoted) == 0 || len(skipSpace(rest)) > 0 {
				return text
			}
			text = unquote(quoted)
		case bytes.HasPrefix(text, []byte("\xef\xbb\xbf")):
			text = text[3:]
		case bytes.HasPrefix(text, []byte("\xff\xfe")):
			text = fromUTF16(text[2:], binary.LittleEndian)
		case bytes.HasPrefix(text, []byte("\xfe\xff")):
			text = fromUTF16(text[2:], binary.BigEndian)
		default:
			return text
		}
	}
	return text
}

func fromUTF16(text []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}
