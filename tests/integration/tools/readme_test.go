package tools

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestReadmeExample pastes the README's example into a shell. It must print the lines that the
// README shows, and send one dead letter back.
func TestReadmeExample(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	alias := fmt.Sprintf("set -e; streamd() { tool=$1; shift; %q $tool --addr %q \"$@\"; }\n", kit.Binary, p.Sock)
	out := kit.RunTool(t, alias+readmeBlock(t, "sh")+"streamd redrive mail\n", "sh")
	for _, want := range []string{
		readmeBlock(t, "text"),
		`"to":"nobody"`,
		`"dlq-error":"the address has no @"`,
		"sent back 1 dead letter\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q:\n%s", want, out)
		}
	}
}

// readmeBlock returns the README's first fenced block in a language.
func readmeBlock(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
	block, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatalf("README.md has no block in %s", language)
	}
	return block
}
