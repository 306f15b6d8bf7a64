package streams

import (
	"bytes"
	"encoding/hex"
	"math"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// NOCASE compares folded texts. Folding converts letters to lower case and writes ß as ss. It also
// reads \u00fc as ü, because many encoders of JSON write all letters beyond ASCII that way.

const (
	foldWindow    = 16 << 10 // bytes of a value that are folded at a time
	foldedPerStep = 128      // in bytes
)

// Fold returns the form of a text that NOCASE searches for.
func Fold(text []byte) []byte {
	folded, _ := appendFolded([]byte{}, text, math.MaxInt)
	return folded
}

// appendFolded folds about limit bytes of text, and returns the rest too.
func appendFolded(dst, text []byte, limit int) (folded, rest []byte) {
	i := 0
	for end := min(limit, len(text)); i < end; {
		if c := text[i]; c < utf8.RuneSelf && c != '\\' {
			if c-'A' < 26 {
				c += 'a' - 'A'
			}
			dst, i = append(dst, c), i+1
			continue
		}
		r, n := firstRune(text[i:])
		r = unicode.ToLower(unicode.ToUpper(r))
		switch {
		case n == 1: // a backslash, or invalid UTF-8
			dst = append(dst, text[i])
		case r == 'ß':
			dst = append(dst, "ss"...)
		default:
			dst = utf8.AppendRune(dst, r)
		}
		i += n
	}
	return dst, text[i:]
}

const escapeBytes = len(`\u0000`)

// firstRune is utf8.DecodeRune for a text with the \u escapes of JSON.
func firstRune(text []byte) (r rune, n int) {
	r, ok := escapedUnit(text)
	if !ok {
		return utf8.DecodeRune(text)
	}
	if low, ok := escapedUnit(text[escapeBytes:]); ok && utf16.IsSurrogate(r) {
		return utf16.DecodeRune(r, low), 2 * escapeBytes
	}
	return r, escapeBytes
}

func escapedUnit(text []byte) (r rune, ok bool) {
	if len(text) < escapeBytes || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	var unit [2]byte
	_, err := hex.Decode(unit[:], text[2:escapeBytes])
	return rune(unit[0])<<8 | rune(unit[1]), err == nil
}

// containsFolded reports whether the folded form of value contains a folded text.
func containsFolded(value, text []byte) bool {
	window := make([]byte, 0, 512)
	for len(value) > 0 {
		overlap := window[max(len(window)-len(text), 0):]
		window, value = appendFolded(append(window[:0], overlap...), value, foldWindow+len(text))
		if bytes.Contains(window, text) {
			return true
		}
	}
	return false
}
