package entryfile

import (
	"bytes"
	"fmt"
	"io"
)

const (
	bufferBytes = 256 << 10
	mark        = "\ufeff" // also in the middle of files that were concatenated
	end         = -1       // instead of a byte
)

// LineError is a mistake in a file.
type LineError struct {
	Line int64
	Text string
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

func badLine(line int64, format string, args ...any) error {
	return &LineError{line, fmt.Sprintf(format, args...)}
}

// source is buffered input. It reads only when a caller needs a byte that has not arrived.
type source struct {
	r     io.Reader
	buf   []byte // buf[at:] is unread
	at    int
	err   error // why r has ended
	line  int64
	crEnd int // index in buf after the last CR, where an LF ends no further line
	limit int // maximum of Entry.size
}

func newSource(r io.Reader, limit int) source {
	return source{r: r, buf: make([]byte, 0, bufferBytes), line: 1, crEnd: -1, limit: limit}
}

func sourceOf(text []byte, line int64) source {
	return source{buf: text, err: io.EOF, line: line, crEnd: -1, limit: 1<<31 - 1}
}

func (s *source) rest() []byte { return s.buf[s.at:] }

// fill reads once more, and reports whether bytes have arrived.
func (s *source) fill() bool {
	if s.err != nil {
		return false
	}
	s.buf, s.crEnd, s.at = s.buf[:copy(s.buf, s.rest())], max(s.crEnd-s.at, -1), 0
	n := 0
	for n == 0 && s.err == nil && len(s.buf) < cap(s.buf) {
		n, s.err = s.r.Read(s.buf[len(s.buf):cap(s.buf)])
	}
	s.buf = s.buf[:len(s.buf)+n]
	return n > 0
}

// peek returns the next byte, or end.
func (s *source) peek() int {
	if s.at < len(s.buf) {
		return int(s.buf[s.at])
	}
	return s.peekAt(0)
}

func (s *source) peekAt(n int) int {
	for s.at+n >= len(s.buf) {
		if !s.fill() {
			return end
		}
	}
	return int(s.buf[s.at+n])
}

// has reports whether text comes next.
func (s *source) has(text string) bool {
	for i := range len(text) {
		if s.peekAt(i) != int(text[i]) {
			return false
		}
	}
	return true
}

// take passes over text, and reports whether it came next.
func (s *source) take(text string) bool {
	ok := s.has(text)
	if ok {
		s.at += len(text)
	}
	return ok
}

// endLine passes over a CR or an LF.
func (s *source) endLine() {
	if s.buf[s.at] == '\r' {
		s.line, s.crEnd = s.line+1, s.at+1
	} else if s.at != s.crEnd {
		s.line++
	}
	s.at++
}

// byteSet holds the bytes at which copyUntil stops.
type byteSet [256]bool

func setOf(members string) *byteSet {
	var set byteSet
	for i := range len(members) {
		set[members[i]] = true
	}
	return &set
}

// copyUntil appends input to e, and returns the byte of stops that comes next. It returns end at
// the end of the input, or if e is too large.
func (s *source) copyUntil(e *Entry, stops *byteSet) int {
	for e.size() <= s.limit {
		rest := s.rest()
		for i, c := range rest {
			if stops[c] {
				e.Data, s.at = append(e.Data, rest[:i]...), s.at+i
				return int(c)
			}
		}
		if need := len(e.Data) + len(rest); need > cap(e.Data) { // append's small steps would leave far more garbage
			e.Data = append(make([]byte, 0, need+min(need, s.limit-len(e.Data))), e.Data...)
		}
		e.Data, s.at = append(e.Data, rest...), len(s.buf)
		if !s.fill() {
			break
		}
	}
	return end
}

// Read hands the unread input to a decoder.
func (s *source) Read(p []byte) (int, error) {
	if s.peek() == end {
		return 0, s.err
	}
	n := copy(p, s.rest())
	s.at += n
	return n, nil
}

// restOfLine returns the part of the current line that has arrived.
func (s *source) restOfLine() []byte {
	if i := bytes.IndexAny(s.rest(), "\r\n"); i >= 0 {
		return s.rest()[:i]
	}
	return s.rest()
}
