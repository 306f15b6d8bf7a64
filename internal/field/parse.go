package field

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// Options and filters have one grammar of paths:
//
//	path  [ . | $. ] name { . name | [ index ] | [ quoted ] }
//	name  quoted | bare
//
// In a filter the first dot is needed, and a bare name ends before a blank or an operator.

// SyntaxError is a mistake in a path or in a quoted text.
type SyntaxError struct {
	At  int // offset of the mistake
	Why string
}

// Parse reads the path of an option in the Revised grammar.
func Parse(text string) (Path, Difference, error) {
	s := pathScanner{text: text}
	s.scan()
	switch {
	case s.err != nil && strings.Contains(text, "."):
		return Path{}, Other, errors.New(s.err.Why)
	case s.err != nil || s.difference == Same: // a field may be named tags[]
		return Path{Text: text}, Same, nil
	}
	r := newRoute(text, s.names)
	if strings.HasPrefix(text, "$.") {
		r.starts = append(r.starts, start{"$", s.names})
	}
	return Path{text, r}, s.difference, nil
}

// ParseAs reads the path of an option in a grammar.
func ParseAs(text string, g Grammar) (Path, error) {
	if g == Original {
		return Path{Text: text}, nil
	}
	p, _, err := Parse(text)
	return p, err
}

// Differs returns how far the grammars disagree about the path of an option.
func Differs(text string) Difference {
	_, d, _ := Parse(text)
	return d
}

// Scan reads the path at an offset of a filter in the Revised grammar, and returns where it ends.
func Scan(filter string, at int) (p Path, d Difference, end int, err *SyntaxError) {
	s := pathScanner{text: filter, at: at, inFilter: true}
	s.scan()
	if s.err != nil {
		return p, Other, at, s.err
	}
	if s.difference == Same {
		return Path{Text: s.names[0]}, Same, s.at, nil
	}
	_, whole, _ := strings.Cut(filter[at:s.at], ".")
	if strings.ContainsAny(whole, `"'`) {
		whole = strings.Join(s.names, ".")
	}
	return Path{filter[at:s.at], newRoute(whole, s.names)}, s.difference, s.at, nil
}

// pathScanner splits a path into its names. It stops at the first mistake.
type pathScanner struct {
	text     string
	at       int
	inFilter bool

	names      []string
	difference Difference
	err        *SyntaxError
}

// peek returns the byte that is n bytes ahead, 0 after the end.
func (s *pathScanner) peek(n int) byte {
	if s.at+n < len(s.text) {
		return s.text[s.at+n]
	}
	return 0
}

func (s *pathScanner) differs(d Difference, does bool) {
	if does {
		s.difference = max(s.difference, d)
	}
}

func (s *pathScanner) scan() {
	if s.peek(0) == '$' && s.peek(1) == '.' {
		s.at, s.difference = s.at+1, Other
	}
	if s.peek(0) == '.' {
		s.differs(Other, !s.inFilter)
		s.at++
	}
	for s.name(); s.err == nil && s.at < len(s.text); s.name() {
		switch {
		case s.peek(0) == '.':
			s.at++
		case s.atBracket():
		case s.inFilter:
			return
		default:
			s.err = &SyntaxError{s.at, "a dot goes between two names"}
			return
		}
	}
}

// name reads the name, index or bracket that is next.
func (s *pathScanner) name() {
	var name string
	switch from := s.at; {
	case s.atBracket():
		name, s.difference = s.bracket(), Other
	case isQuote(s.peek(0)):
		name, s.at, s.err = Quoted(s.text, s.at)
		s.differs(Other, !s.inFilter)
	default:
		for s.at < len(s.text) && s.inBareName() {
			s.at++
		}
		name = s.text[from:s.at]
		if name == "" {
			s.err = &SyntaxError{max(from-1, 0), `a dot goes before a name: .amount or ."unit price"`}
		}
		if name == "*" {
			s.err = &SyntaxError{from, `a path names one value, so it has no *: give an index, or ."*" for a name`}
		}
		s.differs(Other, s.inFilter && strings.ContainsAny(name, signsInNames))
	}
	_, isIndex := index(name)
	inner, dotted := len(s.names) > 0, strings.Contains(name, ".")
	s.differs(Wider, inner || dotted)
	s.differs(Other, inner && (isIndex || dotted))
	s.names = append(s.names, name)
}

// signsInNames are common in JSON names (@type, $oid), and are not operators of filters.
const signsInNames = "@$:#"

func (s *pathScanner) inBareName() bool {
	c := s.peek(0)
	if !s.inFilter {
		return c != '.' && !s.atBracket()
	}
	return isLetter(c) || isDigit(c) || c == '-' || strings.IndexByte(signsInNames, c) >= 0
}

// atBracket reports whether an index or a quoted name in brackets is next. In an option, user[id]
// is one name, as in web forms.
func (s *pathScanner) atBracket() bool {
	return s.peek(0) == '[' && (s.inFilter || !isLetter(s.peek(1)))
}

func (s *pathScanner) bracket() (name string) {
	from, valid := s.at, true
	s.at++
	if isQuote(s.peek(0)) {
		name, s.at, s.err = Quoted(s.text, s.at)
	} else {
		name, _, _ = strings.Cut(s.text[s.at:], "]")
		_, valid = index(name)
		s.at += len(name)
	}
	if s.err == nil && (!valid || s.peek(0) != ']') {
		s.err = &SyntaxError{from, `a path names one value, so brackets take an index or a quoted name: [0] or ["unit price"]`}
	}
	s.at++
	return name
}

func isDigit(c byte) bool  { return '0' <= c && c <= '9' }
func isQuote(c byte) bool  { return c == '"' || c == '\'' }
func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' || c >= utf8.RuneSelf }

// inQuotes maps the letter after a backslash to its byte.
var inQuotes = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', '\\': '\\', '"': '"', '\'': '\''}

// Quoted reads the text in the quotes that begin at an offset, and returns where they end.
func Quoted(source string, from int) (text string, end int, err *SyntaxError) {
	var b strings.Builder
	for at := from + 1; at < len(source); at++ {
		c := source[at]
		if c == source[from] {
			return b.String(), at + 1, nil
		}
		if c == '\\' {
			if at+1 == len(source) || inQuotes[source[at+1]] == 0 {
				return "", at, &SyntaxError{at, "a backslash goes before a quote, a backslash, n, r or t"}
			}
			at++
			c = inQuotes[source[at]]
		}
		b.WriteByte(c)
	}
	return "", from, &SyntaxError{from, "the closing quote is missing"}
}
