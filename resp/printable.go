package resp

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isControl reports whether the first character of text controls a terminal or ends a line. size is
// its length in bytes. The control characters from 0x80 on have this effect both in UTF-8 and, on
// terminals without UTF-8, as single bytes.
func isControl(text string) (size int, control bool) {
	r, size := utf8.DecodeRuneInString(text)
	if r == utf8.RuneError && size == 1 {
		return size, text[0] <= 0x9f
	}
	return size, unicode.IsControl(r)
}

// mayHaveControls is a quick check of the bytes. If it returns false, there are no control
// characters.
func mayHaveControls(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c >= 0x7f && c <= 0x9f {
			return true
		}
	}
	return false
}

// Blanked returns text with spaces in place of control characters.
func Blanked(text string) string {
	if !mayHaveControls(text) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		size, control := isControl(text)
		if control {
			b.WriteByte(' ')
		} else {
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return b.String()
}

// Printable returns text in a form that is safe on a terminal. Letters of any language stay.
// Printable escapes characters that would control the terminal, end the line or reorder the text
// around them, and invalid bytes. The escapes look like \u001b, \u202e or \xff. Characters in keep
// are not escaped. Text that is already safe is returned unchanged, so calling Printable twice does
// no harm.
func Printable(text, keep string) string {
	var b strings.Builder
	done := 0
	for at := 0; at < len(text); {
		if c := text[at]; c >= ' ' && c < 0x7f {
			at++
			continue
		}
		r, size := utf8.DecodeRuneInString(text[at:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `%s\x%02x`, text[done:at], text[at])
		case (unicode.IsControl(r) || reorders(r)) && !strings.ContainsRune(keep, r):
			fmt.Fprintf(&b, `%s\u%04x`, text[done:at], r)
		default:
			at += size
			continue
		}
		at += size
		done = at
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}

// reorders reports whether a character changes the order of others, or moves them to another line.
func reorders(r rune) bool {
	return r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 || r == 0x2028 || r == 0x2029
}
