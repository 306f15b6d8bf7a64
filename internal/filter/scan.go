package filter

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
)

// scanner reads the words and values of an expression. It keeps the first error, and then behaves
// as at the end of the text.
type scanner struct {
	text string
	at   int // offset of the next byte, which is not a space
	err  error
}

// shownBytes is how much of the expression an error quotes.
const shownBytes = 16

// fail records an error at an offset.
func (s *scanner) fail(at int, why string) {
	if s.err != nil {
		return
	}
	place := "at its end"
	if at < len(s.text) {
		shown := strings.ToValidUTF8(s.text[at:min(at+shownBytes, len(s.text))], "")
		place = fmt.Sprintf("at character %d (%s)", utf8.RuneCountInString(s.text[:at])+1, shown)
	}
	s.err, s.at = fmt.Errorf("%s, %s", place, why), len(s.text)
}

// skip passes over n bytes and the spaces after them.
func (s *scanner) skip(n int) {
	s.at = len(s.text) - len(strings.TrimLeft(s.text[min(s.at+n, len(s.text)):], " \t\r\n"))
}

// peek returns the byte that is n bytes ahead, 0 after the end.
func (s *scanner) peek(n int) byte {
	if s.at+n < len(s.text) {
		return s.text[s.at+n]
	}
	return 0
}

func isDigit(c byte) bool  { return '0' <= c && c <= '9' }
func isQuote(c byte) bool  { return c == '"' || c == '\'' }
func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' }

// inName reports whether a name of a field may have the byte without quotes.
func inName(c byte) bool { return isLetter(c) || isDigit(c) || c == '-' || c >= utf8.RuneSelf }

// take passes over one of the given signs or words, and reports whether one was next. Words may be
// in upper case.
func (s *scanner) take(options ...string) bool {
	for _, word := range options {
		rest, after := s.text[s.at:], s.peek(len(word))
		if len(rest) >= len(word) && strings.EqualFold(rest[:len(word)], word) &&
			(!isLetter(word[0]) || !isLetter(after) && !isDigit(after)) {
			s.skip(len(word))
			return true
		}
	}
	return false
}

// quoted appends the text between the quotes that are next. It leaves the spaces after them.
func (s *scanner) quoted(dst []byte) []byte {
	text, end, err := field.Quoted(s.text, s.at)
	s.at = end
	if err != nil {
		s.fail(err.At, err.Why)
	}
	return append(dst, text...)
}

// name reads the name of a field, such as .data."unit price", in the grammar field.Original.
func (s *scanner) name() string {
	var name []byte
	for start := s.at; s.peek(0) == '.'; {
		if s.at > start {
			name = append(name, '.')
		}
		s.at++
		switch {
		case isQuote(s.peek(0)):
			name = s.quoted(name)
		case !inName(s.peek(0)):
			s.fail(s.at-1, `a dot goes before a name: .amount or ."unit price"`)
		default:
			for ; inName(s.peek(0)); s.at++ {
				name = append(name, s.peek(0))
			}
		}
	}
	s.skip(0)
	return string(name)
}

// number reads the number that is next.
func (s *scanner) number() decimal.Number {
	size := 0
	for c := s.peek(0); isDigit(c) || isLetter(c) || c == '.' || (c == '-' || c == '+') && s.peek(size-1)|0x20 == 'e'; c = s.peek(size) {
		size++
	}
	n, ok := decimal.Parse([]byte(s.text[s.at : s.at+size]))
	if !ok {
		s.fail(s.at, "this is no number; text goes in quotes")
	}
	s.skip(size)
	return n
}
