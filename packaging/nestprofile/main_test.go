package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

// frame is a function of a stack. Its start and the line that it has reached count from 1.
type frame struct {
	name        string
	start, line int64
}

// recording returns a CPU profile with count samples of a stack, whose innermost frame comes first.
func recording(count int64, stack ...frame) *profile.Profile {
	cpu := &profile.ValueType{Type: "cpu", Unit: "nanoseconds"}
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, cpu},
		PeriodType: cpu,
		Period:     1e7,
	}
	for i, f := range stack {
		id := uint64(i + 1)
		function := &profile.Function{ID: id, Name: f.name, StartLine: f.start}
		p.Function = append(p.Function, function)
		line := []profile.Line{{Function: function, Line: f.line}}
		p.Location = append(p.Location, &profile.Location{ID: id, Line: line})
	}
	p.Sample = []*profile.Sample{{
		Location: slices.Clone(p.Location),
		Value:    []int64{count, count * p.Period},
	}}
	return p
}

func TestHotCalls(t *testing.T) {
	a, b, c := frame{module + "x.a", 1, 5}, frame{module + "x.b", 10, 12}, frame{module + "x.c", 20, 21}
	tree, other := frame{trees + "Get", 1, 2}, frame{"sort.Search", 1, 2}
	for name, test := range map[string]struct {
		p    *profile.Profile
		want string
	}{
		"under each outer caller":  {recording(2, c, b, a), "b:12 c, a:12 c, a:5 b"},
		"a single sample":          {recording(1, c, b, a), ""},
		"a search of a tree":       {recording(2, tree, c, b, a), "a:5 b"},
		"a call by another module": {recording(2, c, other, a), "a:5 sort.Search"},
	} {
		var got []string
		for _, c := range hotCalls(test.p) {
			text := fmt.Sprintf("%s:%d %s", c.outer.Name, c.line, c.callee.Name)
			got = append(got, strings.ReplaceAll(text, module+"x.", ""))
		}
		if got := strings.Join(got, ", "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestCompilerInlinesNestedCall compiles a package in which A calls b, and b calls c. Both b and c
// are too large to be inlined without a profile.
func TestCompilerInlinesNestedCall(t *testing.T) {
	dir := t.TempDir()
	source, recorded := filepath.Join(dir, "x.go"), filepath.Join(dir, "recorded")
	prepared := filepath.Join(dir, "prepared")
	work := strings.Repeat("n = n*n + 3; ", 30)
	code := "package x\n" +
		"func A(n int) int { return b(n) }\n" +
		"func b(n int) int { " + work + "return c(n) }\n" +
		"func c(n int) int { " + work + "return n }\n"
	p := recording(9, frame{module + "x.c", 4, 4}, frame{module + "x.b", 3, 3}, frame{module + "x.A", 2, 2})
	var data strings.Builder
	if err := p.Write(&data); err != nil {
		t.Fatal(err)
	}
	for path, content := range map[string]string{source: code, recorded: data.String()} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := prepare(recorded, prepared); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "go", "tool", "compile", "-m", "-p", module+"x",
		"-pgoprofile", prepared, "-o", filepath.Join(dir, "x.o"), source).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "x.go:2:29: inlining call to c\n") {
		t.Errorf("c is not inlined into A: %v\n%s", err, out)
	}
}
