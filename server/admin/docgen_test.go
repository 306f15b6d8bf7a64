package admin

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

var update = flag.Bool("update", false, "rewrite the lists of commands in docs, and testdata/command-info.txt")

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

// TestAddedCommandsInDocsPage: docs/compatibility.md lists the commands that Redis lacks.
func TestAddedCommandsInDocsPage(t *testing.T) {
	const path, begin, end = "../../docs/compatibility.md", "<!-- added: begin -->", "\n<!-- added: end -->"
	table := NewTable()
	var names []string
	for _, s := range table.Specs() {
		container, _, isSub := strings.Cut(s.Name, "|")
		if isSub && strings.HasPrefix(table.Lookup([]byte(container)).Since, "0.") {
			continue // the container stands for its subcommands
		}
		if strings.HasPrefix(s.Since, "0.") {
			names = append(names, "`"+strings.ToUpper(strings.ReplaceAll(s.Name, "|", " "))+"`")
		}
	}
	slices.Sort(names)
	want := ""
	for line := range slices.Chunk(names, 5) {
		want += "\n" + strings.Join(line, " ")
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(page), begin)
	got, after, found := strings.Cut(rest, end)
	if *update && found {
		if err := os.WriteFile(path, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Error("docs/compatibility.md is stale: run go test ./server/admin -run DocsPage -update")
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
