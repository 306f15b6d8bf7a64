package entryfile

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// AppendText appends a line for people: the local time, the id, and name=value for each field. The
// line is safe on a terminal.
func AppendText(b []byte, e *Entry) []byte {
	if at, ok := timeOf(e.ID); ok {
		b = at.AppendFormat(b, "2006-01-02 15:04:05  ")
	}
	b = append(e.ID.Append(b), ' ')
	for i := range e.Words() {
		b = append(b, " ="[i%2])
		word := e.Word(i)
		bare := len(word) > 0 && (!bytes.ContainsAny(word, ` ="`) || (word[0] == '{' || word[0] == '[') && json.Valid(word))
		if text := string(word); bare && resp.Printable(text, "") == text {
			b = append(b, word...)
		} else {
			b = appendQuoted(b, word)
		}
	}
	return append(b, '\n')
}

// timeOf returns the time in an id. An id outside the years 2001 to 2286 is taken for a counter.
func timeOf(id stream.ID) (time.Time, bool) {
	return time.UnixMilli(int64(id.MS)), id.MS >= 1e12 && id.MS < 1e13
}
