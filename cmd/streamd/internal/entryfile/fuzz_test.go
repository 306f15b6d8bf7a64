package entryfile

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// FuzzRead compares the scanner with encoding/json, and reads any bytes as a file.
func FuzzRead(f *testing.F) {
	f.Add([]byte(`{"id":"1-0","fields":[["a",{"base64":"/w=="}],["\u00fc",-1.5e+3]]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var e Entry
		var want bytes.Buffer
		s := sourceOf(text, 1)
		valid := s.value(&e, 1) == nil && s.token() == end
		if err := json.Compact(&want, text); valid != (err == nil) || valid && !bytes.Equal(e.Data, want.Bytes()) {
			t.Errorf("valid: %v, %q; encoding/json has %q, %v", valid, e.Data, &want, err)
		}
		for _, o := range []Options{{}, {Format: "csv"}, {Field: "d", MaxBytes: 50}} {
			_, _ = readAll(bytes.NewReader(text), o)
		}
	})
}

// FuzzRoundTrip writes an entry, whose words the input separates by bars, and reads it again.
func FuzzRoundTrip(f *testing.F) {
	f.Add(uint64(1798400000000), `id|=1+1|fields|'=x|=|-5|ü|a;"b",`+"\r\n")
	f.Fuzz(func(t *testing.T, ms uint64, text string) {
		e, words := &Entry{ID: stream.ID{MS: ms, Seq: 1}}, strings.Split(text+"|x", "|")
		for _, word := range words[:len(words)&^1] {
			e.add([]byte(word))
		}
		line := AppendJSON(nil, e)
		for _, shown := range [][]byte{line, AppendText(nil, e)} {
			if s := string(shown[:len(shown)-1]); resp.Printable(s, "") != s || !json.Valid(line) {
				t.Fatalf("written as %q", shown)
			}
		}
		readsAs(t, line, e)

		table, err := OpenTable("", separators[ms%4])
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		var file bytes.Buffer
		if table.Add(e) != nil {
			t.Skip("too many columns")
		}
		if err := table.Finish(t.Context(), &file); err != nil {
			t.Fatal(err)
		}
		if table.Escaped == 0 && !slices.Contains(words, "") {
			readsAs(t, file.Bytes(), e)
		}
		other := csv.NewReader(&file)
		other.Comma = rune(table.separator)
		rows, err := other.ReadAll()
		if err != nil || slices.ContainsFunc(slices.Concat(rows...), func(cell string) bool { return strings.IndexAny(cell, "=+@") == 0 }) {
			t.Errorf("%q, %v", rows, err)
		}
	})
}

func readsAs(t *testing.T, file []byte, want *Entry) {
	var got Entry
	r, err := NewReader(bytes.NewReader(file), "", Options{MaxBytes: 1 << 24})
	if err == nil {
		err = r.Read(&got)
	}
	if err != nil || got.ID != want.ID || !bytes.Equal(got.Data, want.Data) || !slices.Equal(got.ends, want.ends) {
		t.Fatalf("%q is read as %v %q, %v", file, got.ID, show(&got), err)
	}
}
