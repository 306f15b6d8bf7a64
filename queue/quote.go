package queue

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	plainWord    = regexp.MustCompile(`^[\w.:/-]+$`)
	needsEscapes = regexp.MustCompile(`['\\\pC]`)
)

// quoteWord quotes a name in an advised command, for the prompt of redis-cli. A shell reads it the
// same way, unless it needs escapes.
func quoteWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	if utf8.ValidString(word) && !needsEscapes.MatchString(word) {
		return "'" + word + "'"
	}
	var escaped []byte
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || strings.IndexByte("\"\\$`!", c) >= 0 {
			escaped = fmt.Appendf(escaped, `\x%02x`, c)
		} else {
			escaped = append(escaped, c)
		}
	}
	return `"` + string(escaped) + `"`
}
