package lua

import "strings"

// token is a piece of a program's text, as far as respell has to tell pieces apart. A string or a
// comment without an end takes the rest of the text, and the parser refuses it.
type token struct {
	kind tokenKind
	text string
}

type tokenKind uint8

const (
	symbolToken      tokenKind = iota
	blankToken                 // one blank, or a long comment
	lineCommentToken           // without the end of its line
	wordToken
	literalToken   // a string or a number
	hexFloatToken  // a hexadecimal number with an exponent
	badEscapeToken // a string up to an escape above \255
)

const (
	decimalDigits = "0123456789"
	hexDigits     = decimalDigits + "abcdefABCDEF"
	wordBytes     = hexDigits + "_ghijklmnopqrstuvwxyzGHIJKLMNOPQRSTUVWXYZ"
)

func (t token) blank() bool { return t.kind == blankToken || t.kind == lineCommentToken }

// firstToken returns the token that a text begins with. The text is not empty.
func firstToken(text string) token {
	switch c := text[0]; {
	case hasAt(text, 0, Blanks):
		return token{blankToken, text[:1]}
	case hasAt(text, 0, decimalDigits):
		return firstNumber(text)
	case hasAt(text, 0, wordBytes):
		return token{wordToken, text[:skipAll(text, 0, wordBytes)]}
	case c == '"', c == '\'':
		return firstString(text)
	case strings.HasPrefix(text, "--"):
		if n := longBrackets(text[2:]); n > 0 {
			return token{blankToken, text[:2+n]}
		}
		if end := strings.IndexAny(text, "\r\n"); end >= 0 {
			text = text[:end]
		}
		return token{lineCommentToken, text}
	case c == '.', c == ':':
		return token{symbolToken, text[:skipAll(text, 0, text[:1])]}
	}
	if n := longBrackets(text); n > 0 {
		return token{literalToken, text[:n]}
	}
	return token{symbolToken, text[:1]}
}

func firstNumber(text string) token {
	if text[0] != '0' || !hasAt(text, 1, "xX") {
		_, n := ReadNumber(text)
		return token{literalToken, text[:n]}
	}
	n := skipAll(text, 2, hexDigits)
	if n > 2 && hasAt(text, n, "pP") && hasAt(text, n+1, decimalDigits) {
		return token{hexFloatToken, text[:skipAll(text, n+1, decimalDigits)]}
	}
	return token{literalToken, text[:n]}
}

func firstString(text string) token {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case text[0]:
			return token{literalToken, text[:i+1]}
		case '\\':
			if code, _ := readDigits(text[i+1 : min(i+4, len(text))]); code > 255 {
				return token{badEscapeToken, text[:i]}
			}
			i++
		}
	}
	return token{literalToken, text}
}

// longBrackets returns the length of the `[==[ … ]==]` that text begins with, 0 if there is none.
func longBrackets(text string) int {
	if !hasAt(text, 0, "[") {
		return 0
	}
	n := skipAll(text, 1, "=")
	if !hasAt(text, n, "[") {
		return 0
	}
	_, rest, _ := strings.Cut(text, "]"+text[1:n]+"]")
	return len(text) - len(rest)
}

// hasAt reports whether text has one of the bytes of set at index i.
func hasAt(text string, i int, set string) bool {
	return i < len(text) && strings.IndexByte(set, text[i]) >= 0
}

// skipAll returns the first index from i on at which text has no byte of set.
func skipAll(text string, i int, set string) int {
	for hasAt(text, i, set) {
		i++
	}
	return i
}
