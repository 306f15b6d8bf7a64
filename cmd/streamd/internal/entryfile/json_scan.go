package entryfile

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The decoder of encoding/json replaces damaged text silently, counts no lines, and is several
// times slower than a server adds entries. So this file has its own scanner.

const maxDepth = 10000

var (
	stringStops = func() *byteSet {
		set := setOf(`"\`)
		for c := range ' ' {
			set[c] = true
		}
		return set
	}()
	literalStops = setOf(",:{}[]\" \t\r\n")
)

// token passes over white space, and returns the next byte.
func (s *source) token() int {
	if s.at < len(s.buf) && s.buf[s.at] > ' ' {
		return int(s.buf[s.at])
	}
	for {
		switch c := s.peek(); c {
		case ' ', '\t':
			s.at++
		case '\r', '\n':
			s.endLine()
		default:
			return c
		}
	}
}

func (s *source) unexpected(want string) error {
	if s.peek() == end {
		return badLine(s.line, "the input ends where JSON needs %s", want)
	}
	return badLine(s.line, "JSON needs %s before %s", want, excerpt(string(s.restOfLine())))
}

// enter passes over an opening bracket, and reports whether an element follows.
func (s *source) enter(closing int) bool {
	s.at++
	if s.token() != closing {
		return true
	}
	s.at++
	return false
}

// more passes over what follows an element, and reports whether that is a comma.
func (s *source) more(closing int) (bool, error) {
	c := s.token()
	if c != ',' && c != closing {
		return false, s.unexpected("a comma or " + string(rune(closing)))
	}
	s.at++
	return c == ',', nil
}

// name appends the name of a member as text does, and passes over the colon.
func (s *source) name(e *Entry, asJSON bool) error {
	if s.token() != '"' {
		return s.unexpected("a name in double quotes")
	}
	if err := s.text(e, asJSON); err != nil {
		return err
	}
	if s.token() != ':' {
		return s.unexpected("a colon")
	}
	s.at++
	return nil
}

// text appends a string: as it is written if asJSON is set, else its characters.
func (s *source) text(e *Entry, asJSON bool) error {
	s.at++
	if asJSON {
		e.Data = append(e.Data, '"')
	}
	for {
		switch c := s.copyUntil(e, stringStops); c {
		case '"':
			s.at++
			if asJSON {
				e.Data = append(e.Data, '"')
			}
			return nil
		case '\\':
			if err := s.escape(e, asJSON); err != nil {
				return err
			}
		case end, '\r', '\n':
			return badLine(s.line, "a string lacks its closing quote")
		default:
			return badLine(s.line, `a string has a control character, which JSON writes as \u%04x`, c)
		}
	}
}

func (s *source) escape(e *Entry, asJSON bool) error {
	r, size := s.codeUnit(0), 6
	if i := strings.IndexByte(`"\/bfnrt`, byte(s.peekAt(1))); i >= 0 {
		r, size = rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	switch {
	case r < 0:
		return badLine(s.line, `JSON has no such escape, and writes a backslash as \\: %.6s`, s.restOfLine())
	case asJSON:
		e.Data, s.at = append(e.Data, s.rest()[:size]...), s.at+size
		return nil
	case utf16.IsSurrogate(r):
		r = utf16.DecodeRune(r, s.codeUnit(6))
		size = 12
		if r == utf8.RuneError {
			return badLine(s.line, "%.6s is only half of a character", s.rest())
		}
	}
	e.Data, s.at = utf8.AppendRune(e.Data, r), s.at+size
	return nil
}

// codeUnit returns the value of the escape \uXXXX at an offset, or -1.
func (s *source) codeUnit(at int) rune {
	if s.peekAt(at) != '\\' || s.peekAt(at+1) != 'u' || s.peekAt(at+5) == end {
		return -1
	}
	n, err := strconv.ParseUint(string(s.rest()[at+2:at+6]), 16, 16)
	if err != nil {
		return -1
	}
	return rune(n)
}

// value appends a value as it is written, without the white space between its parts.
func (s *source) value(e *Entry, depth int) (err error) {
	c := s.token()
	switch {
	case c == '"':
		return s.text(e, true)
	case c != '{' && c != '[':
		return s.literal(e)
	case depth > maxDepth || e.size() > s.limit:
		return badLine(s.line, "the JSON is nested more than %d deep", maxDepth)
	}
	closing := c + '}' - '{'
	e.Data = append(e.Data, byte(c))
	for more := s.enter(closing); more; {
		if c == '{' {
			if err := s.name(e, true); err != nil {
				return err
			}
			e.Data = append(e.Data, ':')
		}
		if err := s.value(e, depth+1); err != nil {
			return err
		}
		if more, err = s.more(closing); more {
			e.Data = append(e.Data, ',')
		}
	}
	e.Data = append(e.Data, byte(closing))
	return err
}

func (s *source) literal(e *Entry) error {
	from := len(e.Data)
	s.copyUntil(e, literalStops)
	switch word := e.Data[from:]; {
	case len(word) == 0:
		return s.unexpected("a value")
	case isNumber(word), string(word) == "true", string(word) == "false", string(word) == "null":
		return nil
	default:
		return badLine(s.line, "%s is not a JSON value: text needs double quotes", excerpt(string(word)))
	}
}

// isNumber reports whether b is a number as JSON writes it.
func isNumber(b []byte) bool {
	i := 0
	sign := func(one, other byte) bool {
		ok := i < len(b) && (b[i] == one || b[i] == other)
		if ok {
			i++
		}
		return ok
	}
	digits := func() bool {
		from := i
		for i < len(b) && b[i]-'0' <= 9 {
			i++
		}
		return i > from
	}
	sign('-', '-')
	if !sign('0', '0') && !digits() || sign('.', '.') && !digits() {
		return false
	}
	if sign('e', 'E') {
		sign('+', '-')
		return digits() && i == len(b)
	}
	return i == len(b)
}
