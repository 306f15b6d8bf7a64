package integration

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestReadmeExample pastes the README's example into a shell. It must print the lines that the
// README shows, and then one dead letter.
func TestReadmeExample(t *testing.T) {
	t.Parallel()
	tool(t, "redis-cli")
	p := startStreamd(t, binary)
	alias := fmt.Sprintf("alias redis-cli='redis-cli -s %q'\n", p.sock)
	out := runTool(t, alias+readmeBlock(t, "sh"), "sh")

	_, dead, found := strings.Cut(out, readmeBlock(t, "text"))
	if !found {
		t.Fatalf("the worker does not print the lines of the README:\n%s", out)
	}
	if !strings.Contains(dead, "to\nnobody\n") || strings.Count(dead, "dlq-deliveries\n3\n") != 1 {
		t.Errorf("want one dead letter to nobody, after three deliveries:\n%s", dead)
	}
}

// readmeBlock returns the README's first fenced block in a language.
func readmeBlock(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../README.md")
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
