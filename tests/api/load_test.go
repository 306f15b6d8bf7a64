package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// tree has the packages of one version, by their paths.
type tree map[string]*types.Package

// Import implements types.Importer.
func (tr tree) Import(path string) (*types.Package, error) {
	for _, p := range []string{path, "vendor/" + path} { // the standard library vendors
		if pkg := tr[p]; pkg != nil {
			return pkg, nil
		}
	}
	return nil, fmt.Errorf("go list has not named %s", path)
}

// importable returns the packages of the module in dir that other modules can import.
func importable(t *testing.T, dir string) (packages []string) {
	listed := run(t, dir, "go", "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	for path := range strings.FieldsSeq(string(listed)) {
		if !slices.Contains(strings.Split(path, "/"), "internal") {
			packages = append(packages, strings.TrimPrefix(path, module))
		}
	}
	return packages
}

var (
	positions = token.NewFileSet()
	standard  = tree{"unsafe": types.Unsafe} // the standard library, which all versions share
)

// load checks the declarations of some packages of the module in dir, and of all that they import.
// It compiles nothing, so it takes seconds with an empty build cache.
func load(t *testing.T, dir string, packages []string) tree {
	args := []string{"list", "-e", "-deps", "-json=ImportPath,Dir,GoFiles,Standard"}
	for _, pkg := range packages {
		args = append(args, module+pkg)
	}
	tr := tree{}
	for list := json.NewDecoder(bytes.NewReader(run(t, dir, "go", args...))); list.More(); {
		var p struct { // comes after the packages that it imports
			ImportPath, Dir string
			GoFiles         []string
			Standard        bool
		}
		if err := list.Decode(&p); err != nil {
			t.Fatal(err)
		}
		path := p.ImportPath
		tr[path] = standard[path]
		if tr[path] == nil {
			tr[path] = tr.check(t, path, p.Dir, p.GoFiles)
		}
		if p.Standard {
			standard[path] = tr[path]
		}
	}
	return tr
}

func (tr tree) check(t *testing.T, path, dir string, names []string) *types.Package {
	var files []*ast.File
	for _, name := range names {
		f, err := parser.ParseFile(positions, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	config := types.Config{Importer: tr, IgnoreFuncBodies: true}
	pkg, err := config.Check(path, positions, files, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

func run(t *testing.T, dir, program string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "CGO_ENABLED=0"), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return out
}
