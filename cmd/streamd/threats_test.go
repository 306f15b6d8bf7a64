package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	namedTest    = regexp.MustCompile("`((?:Test|Fuzz)\\w+)`")
)

// testFunctions returns the names of all tests in the repository, with their directories.
func testFunctions(t *testing.T) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	eachFile(t, func(path, text string) {
		if !strings.HasSuffix(path, "_test.go") {
			return
		}
		for _, m := range testFunction.FindAllStringSubmatch(text, -1) {
			all[m[1]] = append(all[m[1]], filepath.ToSlash(filepath.Dir(path))[len("../../"):])
		}
	})
	return all
}

// section returns the part of docs/internals/testing.md below a heading.
func section(t *testing.T, heading string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/internals/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	_, part, found := strings.Cut(string(text), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("docs/internals/testing.md has no section %s", heading)
	}
	part, _, _ = strings.Cut(part, "\n## ")
	return part
}

// TestThreatsHaveTests: each line in the table of threats names tests that exist, or says why there
// are none.
func TestThreatsHaveTests(t *testing.T) {
	tests := testFunctions(t)
	rows := 0
	for line := range strings.Lines(section(t, "Threats")) {
		cells := strings.Split(strings.TrimSpace(line), "|")
		if len(cells) != 5 || strings.Contains(line, "|---") || strings.TrimSpace(cells[1]) == "threat" {
			continue
		}
		rows++
		named := namedTest.FindAllStringSubmatch(cells[3], -1)
		if len(named) == 0 && !strings.Contains(cells[3], "no test:") {
			t.Errorf("no test, nor why there is none: %s", line)
		}
		for _, m := range named {
			if tests[m[1]] == nil {
				t.Errorf("there is no %s: %s", m[1], line)
			}
		}
	}
	if rows < 15 {
		t.Errorf("%d threats were found in the table", rows)
	}
}

// TestFuzzTargetsAreKept: each fuzz target is listed with its package, and has inputs in the
// repository, which every run of the tests uses.
func TestFuzzTargetsAreKept(t *testing.T) {
	list := section(t, "Fuzzing")
	for name, packages := range testFunctions(t) {
		if !strings.HasPrefix(name, "Fuzz") {
			continue
		}
		for _, dir := range packages {
			if !slices.ContainsFunc(strings.Split(list, "\n"), func(line string) bool {
				return strings.HasPrefix(line, "| `"+dir+"` |") && strings.Contains(line, "`"+name+"`")
			}) {
				t.Errorf("docs/internals/testing.md does not list %s of %s", name, dir)
			}
			if inputs, _ := os.ReadDir(filepath.Join("..", "..", dir, "testdata", "fuzz", name)); len(inputs) == 0 {
				t.Errorf("%s/testdata/fuzz/%s is empty: `make fuzz` finds inputs", dir, name)
			}
		}
	}
}

// TestUnsafePackages: only these packages use unsafe, so only they can have memory errors.
func TestUnsafePackages(t *testing.T) {
	allowed := strings.Fields("bench groups internal/totals pages server/loop server/machine server/script/lua stream")
	var using []string
	eachFile(t, func(path, text string) {
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return
		}
		head, _, _ := strings.Cut(text, "\nfunc ")
		dir := filepath.ToSlash(filepath.Dir(path))[len("../../"):]
		if strings.Contains(head, "\"unsafe\"\n") && !slices.Contains(using, dir) {
			using = append(using, dir)
		}
	})
	if !slices.Equal(using, allowed) {
		t.Errorf("packages that import unsafe: %v, want %v", using, allowed)
	}
}
