package entryfile

import (
	"bytes"
	"encoding/base64"
	"unicode/utf8"

	"github.com/streamd/streamd/resp"
)

// binaryKey begins a name or value that is not UTF-8.
const binaryKey = `{"base64":`

// AppendJSON appends a line like {"id":"1-0","fields":{"a":"1"}}. If a name is repeated or binary,
// the fields are a list like [["a","1"],["a","2"]], because other programs drop repeated members.
// The line is safe on a terminal.
func AppendJSON(b []byte, e *Entry) []byte {
	b = append(b, '{')
	if !e.ID.IsZero() {
		b = append(e.ID.Append(append(b, `"id":"`...)), `",`...)
	}
	b = append(b, `"fields":`...)
	opening, within, between, closing := "{", ":", ",", "}}\n"
	if !namesFitObject(e) {
		opening, within, between, closing = "[[", ",", "],[", "]]}\n"
	}
	b = append(b, opening...)
	for i := 0; i < e.Words(); i += 2 {
		if i > 0 {
			b = append(b, between...)
		}
		b = appendWord(append(appendWord(b, e.Word(i)), within...), e.Word(i+1))
	}
	return append(b, closing...)
}

func namesFitObject(e *Entry) bool {
	const few = 32 // words that are compared without a map
	var later map[string]bool
	if e.Words() > few {
		later = map[string]bool{}
	}
	for i := 0; i < e.Words(); i += 2 {
		name := e.Word(i)
		if !utf8.Valid(name) || later[string(name)] {
			return false
		}
		for j := 0; j < min(i, few); j += 2 {
			if bytes.Equal(name, e.Word(j)) {
				return false
			}
		}
		if i >= few {
			later[string(name)] = true
		}
	}
	return true
}

func appendWord(b, word []byte) []byte {
	if utf8.Valid(word) {
		return appendQuoted(b, word)
	}
	return append(base64.StdEncoding.AppendEncode(append(b, binaryKey+`"`...), word), `"}`...)
}

// appendQuoted appends text in quotes. The result is a JSON string if text is UTF-8.
func appendQuoted(b, text []byte) []byte {
	from, plain := len(b), true
	b = append(b, '"')
	for _, c := range text {
		switch c {
		case '"', '\\':
			b = append(b, '\\', c)
		case '\n':
			b = append(b, `\n`...)
		case '\r':
			b = append(b, `\r`...)
		case '\t':
			b = append(b, `\t`...)
		default:
			b, plain = append(b, c), plain && c >= ' ' && c < 0x7f
		}
	}
	if !plain {
		b = append(b[:from], resp.Printable(string(b[from:]), "")...)
	}
	return append(b, '"')
}
