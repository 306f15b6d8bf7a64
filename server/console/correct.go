package console

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// correctView is the page on which a user corrects a dead letter.
type correctView struct {
	Key, ID string
	Letter  *letter
	Editor  *editor
	LeftOut int64 // fields that the editor does not show
}

var errNoLetter = errors.New("there is no such dead letter: it may have been sent back or deleted")

func correctPage(v *visit) any {
	v.noRefresh = true
	fields, letter := readFields(v.entryOf())
	p := &correctView{Key: v.param("key"), ID: v.param("id"), Letter: letter}
	switch {
	case len(v.Problems) > 0:
	case letter == nil:
		v.problem(errNoLetter)
	case v.CorrectLink(p.Key, letter.Stream, p.ID) == "":
		v.problem(errors.New("this user may not correct the letter, or not all nodes are upgraded"))
	default:
		if b := v.Button("correct", "key", p.Key, "id", p.ID, "then", v.Link("dead", "key", p.Key)); b != nil {
			p.Editor = &editor{Label: b.Label, URL: b.URL, Back: v.Link("entry", "key", p.Key, "id", p.ID), Rows: rowsOf(fields)}
			p.LeftOut = int64(len(fields) - len(p.Editor.Rows))
		}
	}
	return p
}

// CorrectLink returns the address of the page that corrects a letter, "" if the user cannot do so.
func (v *visit) CorrectLink(key, stream, id string) string {
	if !v.may("XCORRECT", key, id, "SET", "f", "v") || !v.upgraded() {
		return ""
	}
	if !v.may("XCORRECT", stream, id, "SET", "f", "v") && !v.may("XREDRIVE", key, "TO", stream) { // both need the permission to write there
		return ""
	}
	return v.Link("correct", "key", key, "id", id)
}

// correctWords returns the command for the form of correctPage.
func correctWords(v *visit, f form) ([]string, error) {
	old, letter := readFields(v.entryOf())
	if problems := v.Problems; len(problems) > 0 {
		v.Problems = nil // the notice shows the error
		return nil, errors.New("nothing was done: " + problems[0])
	}
	if letter == nil {
		return nil, errNoLetter
	}
	fields, err := editedFields(f, old)
	if err != nil {
		return nil, err
	}
	if slices.Equal(fields, old) {
		return nil, errors.New("no field is changed. To deliver the message as it is, go back and press “Send back”")
	}
	if err := warnOfBrokenJSON(f, old, fields); err != nil {
		return nil, err
	}
	if changed, ok := changesOf(old, fields); ok {
		return appendFields([]string{"XCORRECT", f.key(), f.get("id"), "SET"}, changed), nil
	}
	return appendFields([]string{"XCORRECT", f.key(), f.get("id"), "REPLACE"}, fields), nil
}

// warnOfBrokenJSON fails if a field that had a JSON object or array is no JSON any more. It notes
// the warning in the form, so that the same message passes when it is sent again.
func warnOfBrokenJSON(f form, old, fields []messageField) error {
	wasJSON := map[string]bool{}
	for _, field := range old {
		wasJSON[field.Name] = strings.IndexAny(strings.TrimSpace(field.Value), "{[") == 0 && json.Valid([]byte(field.Value))
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", fields)))
	for _, field := range fields {
		if !wasJSON[field.Name] || f.get("warned") == digest {
			continue
		}
		if err := json.Unmarshal([]byte(field.Value), new(json.RawMessage)); err != nil && !slices.Contains(old, field) {
			f["warned"] = []string{digest}
			return fmt.Errorf("nothing was sent: “%s” is no longer valid JSON (%w). "+
				"Fix it, or press the button again to send it as it is", cut(field.Name, nameBytes), err)
		}
	}
	return nil
}

// changesOf returns the fields that SET needs to turn one message into another. ok is false if SET
// cannot do that.
func changesOf(old, fields []messageField) (changed []messageField, ok bool) {
	seen := map[string]bool{}
	for i, f := range fields {
		if seen[f.Name] || i < len(old) && f.Name != old[i].Name {
			return nil, false
		}
		seen[f.Name] = true
		if i >= len(old) || f != old[i] {
			changed = append(changed, f)
		}
	}
	return changed, len(fields) >= len(old)
}
