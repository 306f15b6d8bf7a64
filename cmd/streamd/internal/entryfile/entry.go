package entryfile

import (
	"strconv"
	"strings"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/stream"
)

// Entry is an entry whose memory is used again for the next one.
type Entry struct {
	ID   stream.ID // zero if the file gives none
	Line int64     // where the entry begins in its file
	Data []byte    // the words: names and values in turn
	ends []int     // where each word ends in Data
}

// Reset empties e.
func (e *Entry) Reset() { e.ID, e.Data, e.ends = stream.ID{}, e.Data[:0], e.ends[:0] }

// EndWord makes a word of the bytes that were appended to Data since the last word.
func (e *Entry) EndWord() { e.ends = append(e.ends, len(e.Data)) }

// Words returns the number of names and values.
func (e *Entry) Words() int { return len(e.ends) }

// Word returns a name if i is even, else a value.
func (e *Entry) Word(i int) []byte { return e.Data[e.start(i):e.ends[i]] }

func (e *Entry) start(i int) int {
	if i == 0 {
		return 0
	}
	return e.ends[i-1]
}

func (e *Entry) add(word []byte) {
	e.Data = append(e.Data, word...)
	e.EndWord()
}

// cut keeps the first n words.
func (e *Entry) cut(n int) { e.Data, e.ends = e.Data[:e.start(n)], e.ends[:n] }

// size estimates the memory of e. The result is at least the size of e in a log.
func (e *Entry) size() int { return len(e.Data) + 8*len(e.ends) }

// Field implements field.Entry.
func (e *Entry) Field(name string, _ *field.Room) ([]byte, bool) {
	for i := e.Words() - 2; i >= 0; i -= 2 {
		if string(e.Word(i)) == name {
			return e.Word(i + 1), true
		}
	}
	return nil, false
}

// exactID parses an id in the form that a server writes, which a month such as 2026-01 lacks.
func exactID(text []byte) (stream.ID, bool) {
	id, ok := stream.ParseID(text, 0)
	var buf [48]byte
	return id, ok && !id.IsZero() && string(id.Append(buf[:0])) == string(text)
}

// excerpt quotes the beginning of a text for a message.
func excerpt(text string) string {
	if len(text) > 40 {
		text = strings.ToValidUTF8(text[:40], "") + "…"
	}
	return strconv.Quote(text)
}
