package streams

import (
	"bytes"
	"unicode/utf8"

	"github.com/streamd/streamd/groups"
)

// XNACK ERROR keeps a worker's error with the pending entry, and a dead letter takes it over.

// errorLineBytes bounds the first line of an error.
const errorLineBytes = 200

// CutError returns the part of an error that a group keeps.
func CutError(text []byte) []byte { return cutText(text, groups.MaxErrorBytes) }

// ErrorLine returns the beginning of the first non-blank line of an error. Errors are counted and
// selected by this line.
func ErrorLine(text []byte) []byte {
	line, _, _ := bytes.Cut(cutText(bytes.TrimSpace(text), errorLineBytes), []byte("\n"))
	return bytes.TrimSpace(line)
}

// ErrorSummary is ErrorLine, but returns the exception if that line only announces a traceback.
func ErrorSummary(text []byte) []byte {
	line := ErrorLine(text)
	if string(line) == "Traceback (most recent call last):" {
		return ErrorLine(headline(text))
	}
	return line
}

// cutText returns at most n bytes from the beginning of text, and splits no character.
func cutText(text []byte, n int) []byte {
	if len(text) <= n {
		return text
	}
	for end := n; end > n-utf8.UTFMax; end-- {
		if utf8.RuneStart(text[end]) {
			return text[:end]
		}
	}
	return text[:n]
}

// giveBackFailed stores the worker's error with p, and then calls giveBack.
func (l *lifeOf) giveBackFailed(p groups.Pending, failure string) {
	l.g.SetError(p.ID, failure)
	l.giveBack(l.op, p)
	if _, pending := l.g.Get(p.ID); !pending { // FORCE may bury an entry that never was pending
		l.g.SetError(p.ID, "")
	}
}

// rowLength returns the length of a row of a reply, to which WITHERRORS adds a column.
func rowLength(usual int, withErrors bool) int {
	if withErrors {
		return usual + 1
	}
	return usual
}
