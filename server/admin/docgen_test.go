package admin

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

var update = flag.Bool("update", false, "rewrite docs/reference/commands.md and testdata/command-info.txt")

func TestDocsPage(t *testing.T) {
	path := filepath.Join("..", "..", "docs", "reference", "commands.md")
	want := NewTable().Markdown()
	if *update {
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Error("docs/reference/commands.md is stale: run go test ./server/admin -run DocsPage -update")
	}
}

// TestCommandInfoPage compares the output of COMMAND INFO, by which clients route commands, with
// that of Redis 8.12. testdata/command-info.txt has a line for each command of Redis: arity, flags,
// first and last key and the step between them, tips.
func TestCommandInfoPage(t *testing.T) {
	r := newRig(t)
	var b strings.Builder
	var list func(rows []resp.Value)
	list = func(rows []resp.Value) {
		for _, row := range rows {
			e := row.Elems
			if strings.HasPrefix(r.table.Lookup(e[0].Text).Since, "0.") {
				continue // a command that only streamd has
			}
			b.WriteString(string(e[0].Text))
			for _, part := range append(e[1:6:6], e[7]) {
				b.WriteString(" " + part.String())
			}
			b.WriteByte('\n')
			list(e[9].Elems)
		}
	}
	v, err := resp.ParseReply(reply(r, "a", "command"))
	if err != nil {
		t.Fatal(err)
	}
	list(v.Elems)
	path := filepath.Join("testdata", "command-info.txt")
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for line := range strings.Lines(string(want)) {
		known[line] = true
	}
	for line := range strings.Lines(b.String()) {
		if !known[line] {
			t.Errorf("not in %s: %s", path, line)
		}
		delete(known, line)
	}
	for line := range known {
		t.Errorf("in %s alone: %s", path, line)
	}
}
