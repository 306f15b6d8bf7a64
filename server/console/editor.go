package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// editor is the form for the fields of a message.
type editor struct {
	Label, URL, Back string
	Rows             []editorRow
	Escapes          bool   // the user writes bytes as \xHH in all rows
	Warned           string // see warnOfBrokenJSON
}

// editorInputs are the parameters of an editor. Each row has the first four.
var editorInputs = []string{"field", "value", "was", "shown", "escapes"}

// editorRow is a field as a browser has it.
type editorRow struct {
	Name, Value string
	Was         string // the field's index in the dead letter; "" for a new field
	Shown       string // "" for text, or one of the constants below
}

const (
	shownEscaped = "escaped" // the name or the value has bytes that are no text
	shownNot     = "not"     // the value is too long for a form
)

// Lines returns the height of the row's value.
func (r editorRow) Lines() int { return min(1+strings.Count(r.Value, "\n")+len(r.Value)/60, 12) }

// withLF undoes what browsers do to the ends of lines.
func withLF(s string) string { return strings.ReplaceAll(s, "\r\n", "\n") }

func allText(s, also string) bool {
	all := true
	eachRun(s, also, func(_ string, text bool) { all = all && text })
	return all
}

// rowsOf returns the rows for the first fields of a message.
func rowsOf(fields []messageField) (rows []editorRow) {
	room := entryBytes
	for i, f := range fields[:min(len(fields), entryFields)] {
		r := editorRow{Name: f.Name, Was: strconv.Itoa(i)}
		if len(f.Value) > min(valueBytes, room) {
			r.Name, r.Shown = escape(f.Name), shownNot
		} else {
			r.Value = withLF(f.Value)
			if !allText(r.Name, "") || !allText(r.Value, "\n\t") {
				r.Name, r.Value, r.Shown = escape(f.Name), escape(f.Value), shownEscaped
			}
		}
		rows, room = append(rows, r), room-len(r.Value)
	}
	return rows
}

func submittedRows(f form) (rows []editorRow) {
	for i, name := range f["field"] {
		get := func(input string) string {
			if i < len(f[input]) {
				return f[input][i]
			}
			return ""
		}
		rows = append(rows, editorRow{name, withLF(get("value")), get("was"), get("shown")})
	}
	return rows
}

// editedFields returns the message of an editor that has begun with rowsOf(old). A name or value
// that the user has not touched keeps its bytes.
func editedFields(f form, old []messageField) (fields []messageField, err error) {
	before := rowsOf(old)
	for _, r := range submittedRows(f) {
		field := messageField{strings.TrimSpace(r.Name), r.Value}
		if r.Shown != "" || f["escapes"] != nil {
			field = messageField{unescape(field.Name), unescape(field.Value)}
		}
		named := field.Name != ""
		if i, err := strconv.Atoi(r.Was); err == nil && i >= 0 && i < len(before) {
			if r.Name == before[i].Name {
				field.Name, named = old[i].Name, true
			}
			if r.Value == before[i].Value {
				field.Value = old[i].Value
			} else if r.Shown == "" && strings.Contains(old[i].Value, "\r\n") {
				field.Value = strings.ReplaceAll(field.Value, "\n", "\r\n")
			}
		}
		if named {
			fields = append(fields, field)
		} else if r.Value != "" {
			return nil, fmt.Errorf("the value “%s” needs the name of a field, such as data", cut(r.Value, nameBytes))
		}
	}
	fields = append(fields, old[len(before):]...)
	if len(fields) == 0 {
		return nil, errors.New("a message needs at least one field")
	}
	return fields, nil
}

func appendFields(words []string, fields []messageField) []string {
	for _, f := range fields {
		words = append(words, f.Name, f.Value)
	}
	return words
}

// addEditor returns the form for a new message with these names, nil if the user may add none.
func (v *visit) addEditor(key string, names []string) *editor {
	b := v.Button("add", "key", key)
	if b == nil {
		return nil
	}
	e := &editor{Label: b.Label, URL: b.URL, Back: v.Here(), Rows: make([]editorRow, max(len(names), 1))}
	for i, name := range names {
		e.Rows[i].Name = name
	}
	return e
}

// addWords returns the command for the form of addEditor.
func addWords(_ *visit, f form) ([]string, error) {
	fields, err := editedFields(f, nil)
	if !slices.ContainsFunc(fields, func(f messageField) bool { return f.Value != "" }) {
		return nil, cmp.Or(err, errors.New("no field has a value: write each name on the left, and its value on the right"))
	}
	return appendFields([]string{"XADD", f.key(), "*"}, fields), nil
}
