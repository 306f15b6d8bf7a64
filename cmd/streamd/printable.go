package main

import (
	"encoding/json"
	"io"

	"github.com/streamd/streamd/resp"
)

// printable replaces characters that a terminal would interpret. The commands write through it,
// because much of their output comes from untrusted servers and files. Newlines and tabs pass
// unchanged, so cli.Table and clusterctl.Label must remove them from names.
type printable struct{ w io.Writer }

// lineAndColumn are the control characters that the program itself writes.
const lineAndColumn = "\n\t"

// Write implements io.Writer.
func (p printable) Write(text []byte) (int, error) {
	if _, err := io.WriteString(p.w, resp.Printable(string(text), lineAndColumn)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// printJSON writes the output of --json.
func printJSON(w io.Writer, v any) error {
	out := json.NewEncoder(w)
	out.SetIndent("", "  ")
	return out.Encode(v)
}
