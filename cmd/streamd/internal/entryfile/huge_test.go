package entryfile

import (
	"io"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

func TestEntryMustFitIntoMemory(t *testing.T) {
	const memory = 1 << 20
	for _, c := range []struct {
		head, repeated string
		o              Options
	}{
		{`{`, `"id":{"a":1},`, Options{}},
		{`{`, `"id":{"a":1},`, Options{Format: "objects"}},
		{`{`, `"":1,`, Options{}},
		{`{"a":"`, "x", Options{}},
		{`{"a":"`, `\n`, Options{}},
		{`{"`, "x", Options{}},
		{`{"a":`, "1", Options{}},
		{`{"a":[`, "[],", Options{}},
		{`{"id":"1-0","fields":{"a":"`, "x", Options{}},
		{`{"a":"`, "x", Options{Field: "d"}},
		{``, "x", Options{Field: "d"}},
	} {
		c.o.MaxBytes = 512 << 20
		c.o.MemoryBytes = memory
		rest := &endless{text: c.repeated}
		_, err := readAll(io.MultiReader(strings.NewReader(c.head), io.LimitReader(rest, memory)), c.o)
		if err == nil || !strings.Contains(err.Error(), "1 MiB of memory") || rest.read == memory {
			t.Errorf("%s%s…: %v, after %d bytes", c.head, c.repeated, err, rest.read)
		}
	}
}

func TestRecordsByKey(t *testing.T) {
	few := "{" + strings.Repeat(`"k":{"a":1},`, 9) + `"k":{"a":1}}`
	checkFiles(t, []fileCase{
		{few, Options{}, strings.Repeat(`k={"a":1} `, 10) + "|", "to_entries"},
		{`{"a":{},"b":{}}`, Options{}, "a={} b={} |", ""},
	})
}

func TestHugeRecordsByKey(t *testing.T) {
	suite.Long(t, "reads 64 MiB")
	rest := &endless{text: `"id":{"a":"` + strings.Repeat("x", 1000) + `"},`}
	_, err := readAll(io.MultiReader(strings.NewReader("{"), io.LimitReader(rest, 70<<20)), Options{MaxBytes: 512 << 20})
	if err == nil || !strings.Contains(err.Error(), "to_entries") {
		t.Error(err)
	}
}

// endless repeats a text for ever.
type endless struct {
	text string
	read int
}

func (e *endless) Read(p []byte) (n int, _ error) {
	for n < len(p) {
		n += copy(p[n:], e.text[(e.read+n)%len(e.text):])
	}
	e.read += n
	return n, nil
}
