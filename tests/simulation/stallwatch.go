package simulation

import (
	"bytes"
	"testing"
)

// stallWatch takes the log of an executor, and fails the test at a read that no attempt has
// covered.
type stallWatch struct{ t testing.TB }

func (w stallWatch) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("an unforeseen read")) {
		w.t.Errorf("%s", bytes.ReplaceAll(line, []byte(`\n`), []byte("\n")))
	}
	return len(line), nil
}
