package suite

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/race"
)

// TestGoroutinesGetTheDetector checks the packages in which the race detector sees only the tests
// named TestConcurrent….
func TestGoroutinesGetTheDetector(t *testing.T) {
	if race.Enabled {
		t.Skip("it only reads sources, and the quick run has it")
	}
	script, err := os.ReadFile("../packages")
	if err != nil {
		t.Fatal(err)
	}
	row := regexp.MustCompile(`\t(.*)\) echo .*-run=\^TestConcurrent`).FindSubmatch(script)
	if row == nil {
		t.Fatal("tests/packages chooses no tests by name")
	}
	for folder := range strings.SplitSeq(string(row[1]), " | ") {
		tests := testsWithGoroutines(t, "../..", folder)
		if len(tests) == 0 {
			t.Errorf("%s has no test with goroutines: remove it from tests/packages", folder)
		}
		for _, name := range tests {
			if !strings.HasPrefix(name, "TestConcurrent") {
				t.Errorf("%s: %s may start goroutines, so its name must begin with TestConcurrent", folder, name)
			}
		}
	}
}

func TestGoroutinesAreFound(t *testing.T) {
	root := t.TempDir()
	writeSource(t, root, "pool/pool.go", "package pool; func Start() { go work() }")
	writeSource(t, root, "p/p.go", "package p; func (*runner) run() { go work() }; func helper() { new(runner).run() }")
	writeSource(t, root, "p/p_test.go", `package p
		import "github.com/streamd/streamd/pool"
		var table = []func(){helper}
		func TestGroup() { wg.Go(work) }
		func TestImport() { pool.Start() }
		func TestPure() { other.run() }
		func TestStatement() { go work() }
		func TestTable() { table[0]() }`)
	got := testsWithGoroutines(t, root, "p")
	if want := []string{"TestGroup", "TestImport", "TestStatement", "TestTable"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// testsWithGoroutines returns the tests that start a goroutine, or that use a function, type,
// variable or imported package of this module that does. It goes by names, so it can find too many.
func testsWithGoroutines(t *testing.T, root, folder string) []string {
	users, imports := readUsers(t, filepath.Join(root, folder), true)
	reached := []string{"go"}
	for imported, name := range imports {
		theirs, _ := readUsers(t, filepath.Join(root, imported), false)
		if len(theirs["go"]) > 0 && imported != "tests/suite" {
			reached = append(reached, name)
		}
	}
	for i := 0; i < len(reached); i++ {
		for _, user := range users[reached[i]] {
			if !slices.Contains(reached, user) {
				reached = append(reached, user)
			}
		}
	}
	slices.Sort(reached)
	isTest := regexp.MustCompile(`^(Test|Fuzz|Example)`)
	return slices.DeleteFunc(reached, func(name string) bool { return !isTest.MatchString(name) })
}

// readUsers maps each name in a package to the declarations that use it; "go" stands for the start
// of a goroutine. imports maps the imported folders of this module to their names.
func readUsers(t *testing.T, dir string, withTests bool) (users map[string][]string, imports map[string]string) {
	users = map[string][]string{}
	imports = map[string]string{}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, name := range files {
		if !withTests && strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			if folder, ok := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "github.com/streamd/streamd/"); ok {
				imports[folder] = path.Base(folder)
				if spec.Name != nil {
					imports[folder] = spec.Name.Name
				}
			}
		}
		ast.Inspect(file, func(node ast.Node) bool {
			user := declaredName(node)
			if user == "" {
				return true
			}
			for _, used := range namesIn(node) {
				users[used] = append(users[used], user)
			}
			return false
		})
	}
	return users, imports
}

// declaredName returns "" unless node is a declaration. A method has the name of its type.
func declaredName(node ast.Node) string {
	switch n := node.(type) {
	case *ast.FuncDecl:
		if n.Recv != nil {
			return namesIn(n.Recv.List[0].Type)[0]
		}
		return n.Name.Name
	case *ast.TypeSpec:
		return n.Name.Name
	case *ast.ValueSpec:
		return n.Names[0].Name
	}
	return ""
}

func namesIn(node ast.Node) (names []string) {
	for child := range ast.Preorder(node) {
		switch n := child.(type) {
		case *ast.GoStmt:
			names = append(names, "go")
		case *ast.SelectorExpr:
			if slices.Contains([]string{"Go", "AfterFunc", "Parallel"}, n.Sel.Name) {
				names = append(names, "go")
			}
		case *ast.Ident:
			if n.Name != "_" {
				names = append(names, n.Name)
			}
		}
	}
	return names
}
