package entryfile

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// otherFiles are files that people mistake for text, by their first bytes.
var otherFiles = [][2]string{
	{"PK\x03\x04", "this is a workbook or a ZIP archive: save the sheet as CSV, or unpack the file"},
	{"\xd0\xcf\x11\xe0", "this is an Excel workbook: save the sheet as CSV"},
	{"\x1f\x8b", "this is compressed: unpack it with gunzip, or pipe it through zcat"},
	{"\x28\xb5\x2f\xfd", "this is compressed: unpack it with unzstd, or pipe it through zstdcat"},
	{"PAR1\x15", "this is a Parquet file: convert it to JSON Lines or CSV"},
}

func namedEncoding(name string) (encoding.Encoding, error) {
	e, err := htmlindex.Get(name)
	if err != nil {
		return nil, fmt.Errorf("--encoding cannot be %q: it takes names such as windows-1252, "+
			"iso-8859-2, macintosh, shift_jis or utf-16le", name)
	}
	return e, nil
}

// decode makes the source deliver UTF-8. A byte-order mark wins over Options.Encoding.
func (r *Reader) decode() (err error) {
	s := &r.source
	for _, other := range otherFiles {
		if s.has(other[0]) {
			return errors.New(other[1])
		}
	}
	var from encoding.Encoding
	switch {
	case s.has(mark):
	case s.has("\xff\xfe\x00\x00"), s.has("\x00\x00\xfe\xff"):
		from = utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case s.has("\xff\xfe"), s.has("\xfe\xff"):
		from = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case r.options.Encoding != "":
		from, err = namedEncoding(r.options.Encoding)
	case s.peekAt(0) > 0 && s.peekAt(1) == 0 && s.peekAt(3) == 0: // text begins with ASCII
		from = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case s.peekAt(0) == 0 && s.peekAt(1) > 0 && s.peekAt(2) == 0:
		from = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	if from != nil && from != unicode.UTF8 {
		raw := *s
		*s = newSource(from.NewDecoder().Reader(&raw), s.limit)
		r.guessed = r.options.Encoding == ""
		_, lacks := from.NewEncoder().String("\ufffd")
		r.legacy = lacks != nil
	}
	for s.has(mark) {
		s.at += len(mark)
	}
	return err
}

// checkText refuses bytes that are no text in the file's encoding.
func (r *Reader) checkText(e *Entry) error {
	switch {
	case r.guessed && bytes.Contains(e.Data, []byte("\ufffd")):
		return badLine(e.Line, "a character is damaged; --encoding utf-16 takes it as \ufffd")
	case r.legacy && bytes.Contains(e.Data, []byte("\ufffd")):
		return badLine(e.Line, "a character is not %s: the file has another encoding, or is damaged", r.options.Encoding)
	case utf8.Valid(e.Data):
		return nil
	}
	word := e.Data
	for i := e.Words() - 1; i >= 0; i-- {
		if !utf8.Valid(e.Word(i)) {
			word = e.Word(i)
		}
	}
	return badLine(e.Line, "%s is not UTF-8: name the file's encoding, such as --encoding windows-1252 "+
		"for Excel in western Europe and America", excerpt(string(word)))
}
