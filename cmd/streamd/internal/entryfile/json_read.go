package entryfile

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io"
)

// jsonReader reads objects that follow each other, or that stand in arrays.
type jsonReader struct {
	*Reader
	inArray bool
	begun   bool   // an entry was read
	list    string // wrappedList of the only entry so far
	objects int    // members of the last entry that are objects
	inner   Entry  // the fields of an exported entry
}

// exportFactor is the maximum number of exported bytes for one byte of an entry, as in \u0001.
const exportFactor = 6

func (r *jsonReader) read(e *Entry) error {
	if err := r.seek(); err != nil {
		if err == io.EOF && r.list != "" {
			r.remark("the input is one object, so it makes one entry: %s", unwrapAdvice(r.list))
		}
		return err
	}
	first := r.token()
	e.Line = r.line
	var err error
	var nested bool
	switch {
	case r.options.Field != "":
		e.add([]byte(r.options.Field))
		err = r.value(e, 0)
		e.EndWord()
	case first == end || first == ']':
		return r.unexpected("an object")
	case first != '{':
		return badLine(r.line, "%s is not a JSON object; --field NAME stores each line whole",
			excerpt(string(r.restOfLine())))
	default:
		nested, err = r.members(e)
		r.limit = r.options.fitting(int64(r.options.MaxBytes))
	}
	if err != nil {
		return blame(e.Line, err)
	}
	r.list = ""
	if !r.begun && !r.inArray && !nested && r.options.Field == "" && r.options.Format != "objects" {
		r.list = r.wrappedList(e)
	}
	r.begun = true
	if err := r.checkText(e); err != nil || !nested || r.options.Format == "objects" {
		return err
	}
	return r.unwrap(e)
}

// blame adds the first line of the object to an error, because a truncated line causes an error
// only in the next line.
func blame(line int64, err error) error {
	if bad := new(LineError); errors.As(err, &bad) && bad.Line != line {
		return badLine(line, "the object that begins here is incomplete or wrong (%v)", bad)
	}
	return err
}

// seek goes to the next value.
func (r *jsonReader) seek() (err error) {
	if r.inArray {
		r.inArray, err = r.more(']')
	}
	for !r.inArray && err == nil {
		switch c := r.token(); {
		case c == '{':
			return nil
		case c == end:
			return io.EOF
		case c == '[' && (r.options.Field == "" || r.options.Format != "jsonl"):
			r.inArray = r.enter(']')
		case !r.take(mark) && !r.take("\x1e") && !r.take("\x1a"): // jq --seq, and the end mark of DOS
			return nil
		}
	}
	return err
}

// members reads an object. nested reports whether its member "fields" is an object or an array.
func (r *jsonReader) members(e *Entry) (nested bool, err error) {
	s := &r.source
	r.objects = 0
	for more := s.enter('}'); more; more, err = s.more('}') {
		if err := s.name(e, false); err != nil {
			return false, err
		}
		e.EndWord()
		c := s.token()
		if (c == '{' || c == '[') && string(e.Word(e.Words()-1)) == "fields" {
			nested = true
			s.limit = r.options.fitting(exportFactor * int64(r.options.MaxBytes))
		}
		switch {
		case c == '"':
			err = s.text(e, false)
		case (c == '{' || c == '[') && r.options.Format != "objects" && string(e.Word(e.Words()-1)) != "fields":
			err = r.boundedValue(e)
		default:
			err = s.value(e, 1)
		}
		if err != nil {
			return false, err
		}
		e.EndWord()
		if c == 'n' { // filters take a missing field for null
			e.cut(e.Words() - 2)
		}
	}
	return nested, err
}

// unwrap replaces e by the entry that it describes, if e has the form of AppendJSON.
func (r *jsonReader) unwrap(e *Entry) (err error) {
	text, _ := e.Field("id", nil)
	id, ok := exactID(text)
	if !ok || e.Words() != 4 {
		return nil
	}
	fields, _ := e.Field("fields", nil)
	s, to := sourceOf(fields, e.Line), &r.inner
	to.Reset()
	to.ID, to.Line = id, e.Line
	closing := int(fields[len(fields)-1])
	for more := s.enter(closing); more; more, err = s.more(closing) {
		if err := s.exportedField(to, closing == ']'); err != nil {
			return err
		}
	}
	*e, *to = *to, *e
	return err
}

// exportedField reads "name":value, or [name,value] if paired is set.
func (s *source) exportedField(e *Entry, paired bool) error {
	if !paired {
		if err := s.name(e, false); err != nil {
			return err
		}
		e.EndWord()
		return s.exportedWord(e)
	}
	for _, sign := range []string{"[", ",", "]"} {
		if !s.take(sign) {
			return badLine(s.line, `this looks like an export, but "fields" is not a list of [name, value]; `+
				"--format objects takes it as it is")
		}
		if sign != "]" {
			if err := s.exportedWord(e); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *source) exportedWord(e *Entry) (err error) {
	from := len(e.Data)
	switch {
	case s.peek() == '"':
		err = s.text(e, false)
	case s.has(binaryKey + `"`):
		s.at += len(binaryKey)
		if err = s.text(e, false); err == nil {
			e.Data, err = base64.StdEncoding.AppendDecode(e.Data[:from], bytes.Clone(e.Data[from:]))
		}
		if err != nil || !s.take("}") {
			err = badLine(s.line, `a binary value must have the form {"base64":"/w=="}`)
		}
	default:
		err = s.value(e, 1)
	}
	e.EndWord()
	return err
}
