//go:build linux

package packaging

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestOtherSystems checks the types of the sources and their tests for the systems that CI lacks.
// That takes seconds. Builds for these systems take minutes, and are left to `make suites`.
func TestOtherSystems(t *testing.T) {
	suite.Long(t, "it reads the sources of all dependencies")
	for system, arch := range map[string]string{"darwin": "arm64", "freebsd": "amd64"} {
		t.Run(system, func(t *testing.T) {
			list := exec.Command("go", "list", "-deps", "-test", "-json=ImportPath,ForTest,Dir,GoFiles,ImportMap,Module", "../../...")
			list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0"), os.Stderr
			out, err := list.Output()
			if err != nil {
				t.Fatal(err)
			}
			positions, checked := token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}
			for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
				p := listedPackage{checked: checked}
				if err := decoder.Decode(&p); err != nil {
					t.Fatal(err)
				}
				if checked[p.ImportPath] == nil && !strings.HasSuffix(p.ImportPath, ".test") {
					checked[p.ImportPath] = p.check(t, positions)
				}
			}
		})
	}
}

// listedPackage is a package as `go list -deps` prints it, after all packages that it imports.
type listedPackage struct {
	ImportPath, Dir string
	ForTest         string // the package for whose tests this is a variant
	GoFiles         []string
	ImportMap       map[string]string
	Module          struct{ Main bool }

	checked map[string]*types.Package // the packages before it, by their paths
}

// Import implements types.Importer.
func (p listedPackage) Import(path string) (*types.Package, error) {
	return p.checked[cmp.Or(p.ImportMap[path], path)], nil
}

// check checks a package of streamd wholly, and the declarations of any other.
func (p listedPackage) check(t *testing.T, positions *token.FileSet) *types.Package {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	repeated := p.ForTest != "" && p.ForTest != strings.TrimSuffix(path, "_test")
	config := types.Config{Importer: p, IgnoreFuncBodies: !p.Module.Main || repeated}
	result, err := config.Check(path, positions, files, nil)
	if err != nil {
		t.Fatal(err)
	}
	return result
}
