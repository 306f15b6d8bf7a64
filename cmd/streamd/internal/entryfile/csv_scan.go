package entryfile

import (
	"bytes"
	"io"
)

// Package encoding/csv has no limit for a row whose quote is never closed, changes line ends within
// cells, and takes no lone CR for the end of a row. So this file has its own scanner.

const maxRowBytes = 32 << 20

var quotedStops = setOf("\"\r\n")

// dialect says how a file separates its cells.
type dialect struct {
	separator byte
	stops     *byteSet
	padded    bool     // blanks around a cell are not part of it
	literal   bool     // a quote is a character like any other
	last      spelling // spelling of the row that was read last
}

// spelling has the facts about a row that its cells do not show.
type spelling struct {
	tight     bool // some separator has no blank after it
	quoted    bool // the first cell is in quotes
	multiline bool // a cell has a line break
}

const quotingAdvice = "--quoting off takes quotes as text"

func dialectOf(separator byte, o *Options) dialect {
	return dialect{separator: separator, literal: o.Quoting == "off", stops: setOf(string([]byte{separator, '\r', '\n'}))}
}

// row reads the next row that is not empty. Each cell becomes a word.
func (s *source) row(cells *Entry, d *dialect) error {
	for s.take(mark) || s.peek() != end {
		cells.Reset()
		cells.Line, d.last = s.line, spelling{}
		c, err := s.cell(cells, d)
		for ; c == int(d.separator) && err == nil; c, err = s.cell(cells, d) {
			s.at++
		}
		switch {
		case cells.size() > s.limit:
			return badLine(cells.Line, "the row is larger than %d bytes: is a closing quote missing?", s.limit)
		case err != nil:
			return err
		case c != end:
			s.endLine()
		}
		if text := bytes.TrimSpace(cells.Data); len(text) > 0 && string(text) != "\x1a" { // the end mark of DOS
			return nil
		}
	}
	return io.EOF
}

// cell reads a cell, and returns the byte that follows it.
func (s *source) cell(cells *Entry, d *dialect) (next int, err error) {
	blanks := 0
	for d.separator != ' ' && s.peekAt(blanks) == ' ' {
		blanks++
	}
	d.last.tight = d.last.tight || blanks == 0 && cells.Words() > 0
	if s.peekAt(blanks) == '"' && !d.literal {
		d.last.quoted = d.last.quoted || cells.Words() == 0
		s.at += blanks + 1
		return s.quotedCell(cells, d)
	}
	from := len(cells.Data)
	next = s.copyUntil(cells, d.stops)
	if d.padded {
		cells.Data = append(cells.Data[:from], bytes.Trim(cells.Data[from:], " ")...)
	}
	cells.EndWord()
	return next, nil
}

func (s *source) quotedCell(cells *Entry, d *dialect) (next int, err error) {
	line := s.line
	for {
		c := s.copyUntil(cells, quotedStops)
		if c == end {
			return end, badLine(line, "a cell lacks its closing quote; %s", quotingAdvice)
		}
		if c != '"' {
			d.last.multiline = true
			s.endLine()
		} else {
			s.at++
			if !s.take(`"`) {
				break
			}
		}
		cells.Data = append(cells.Data, byte(c))
	}
	cells.EndWord()
	for next = s.peek(); next == ' ' && d.separator != ' '; next = s.peek() {
		s.at++
	}
	if next != end && !d.stops[next] {
		return next, badLine(line, `%s follows the closing quote of a cell: a quote is missing, or one within `+
			`the cell is not written as ""; %s`, excerpt(string(s.restOfLine())), quotingAdvice)
	}
	return next, nil
}

// skipLine goes to the next line, and reports whether there is one.
func (s *source) skipLine() bool {
	for c := s.peek(); c != end; c = s.peek() {
		if c == '\r' || c == '\n' {
			s.endLine()
			return true
		}
		s.at++
	}
	return false
}
