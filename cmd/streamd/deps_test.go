package main

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/streamd/streamd/"

// doors names the packages through which each foreign module is used.
var doors = map[string][]string{
	"github.com/tidwall/redcon":         {"resp"},
	"github.com/tidwall/btree":          {"internal/btrees"},
	"github.com/redis/go-redis":         {"queue", "cmd/streamd/internal/work", "tests/internal/fleet", "tests/integration", "tests/packaging"},
	"github.com/creack/pty":             {"tests/integration"},
	"github.com/google/pprof":           {"packaging/nestprofile"},
	"go.yaml.in/yaml":                   {"cmd/streamd/internal/definitions", "tests/packaging"},
	"github.com/anishathalye/porcupine": {"tests/history"},
	"github.com/zeebo/xxh3":             {"cmd/streamd/internal/importer", "stream", "groups/flow", "server/machine", "server/machine/strings", "server/internal/fieldmap", "server/machine/set", "server/machine/zset"},
	"github.com/klauspost/compress":     {"aof/bundles", "server/backup"},
	"github.com/minio/minio-go":         {"server/backup/objects", "tests/s3test"},
	"filippo.io/age":                    {"server/backup", "tests/integration", "tests/packaging"},
	"gopkg.in/ini.v1":                   {"server/backup/objects"},
	"github.com/spf13/pflag":            {"cmd/streamd"},
	"github.com/spf13/cobra":            {"cmd/streamd"},
	"github.com/yuin/gopher-lua":        {"server/script/lua"},
	"golang.org/x/text":                 {"cmd/streamd/internal/entryfile"},
	"github.com/HdrHistogram":           {"bench"},
	"github.com/KimMachineGun":          {"cmd/streamd"},
	"github.com/prometheus":             {"server/http"},
	"github.com/hashicorp":              {"cluster", "cluster/store", "cluster/peer", "cluster/group", "tests/simulation"}, // raft, and what its API asks for: go-hclog, go-metrics
	"golang.org/x/sys":                  {"pages", "bench", "internal/slowlink", "aof", "aof/crashfs", "server/admin", "server/internal/nextstart", "server/script", "server/loop", "server", "cmd/streamd", "cmd/streamd/internal/progress", "cmd/streamd/internal/sysmon", "tests/integration", "tests/torture", "tests/packaging/internal/box"},
}

// layers lists the top-level folders from the bottom up, so that no two import each other.
var layers = strings.Fields(`pages resp internal stream groups rdb aof cluster queue server bench cmd
	packaging tests`)

func layerOf(pkg string) int {
	folder, _, _ := strings.Cut(pkg, "/")
	return slices.Index(layers, folder)
}

// pure rooms hold state machines: their outcome is a function of their input. Packages below them
// are pure, too.
var pure = []string{"internal/btrees", "server/internal/budget", "internal/decimal", "internal/field", "server/internal/fieldmap", "internal/filter", "internal/totals", "internal/policy", "internal/library", "server/acl", "stream", "groups", "rdb", "server/machine"}

var impure = []string{"time", "context", "sync", "os", "net", "math/rand", "math/rand/v2", "log/slog"}

// TestImports parses the files itself: a test that asked the go command would be answered from the test cache.
func TestImports(t *testing.T) {
	allowed := transitive(readOrder(t))
	root := filepath.Join("..", "..")
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, path)
		if d.IsDir() {
			if name := d.Name(); name == "node_modules" || name == "examples" || name == "testdata" || strings.HasPrefix(name, ".") && rel != "." {
				return filepath.SkipDir
			}
			if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil && rel != "." {
				return filepath.SkipDir // another module
			}
			return nil
		}
		if !strings.HasSuffix(rel, ".go") {
			return nil
		}
		checkFile(t, allowed, path, filepath.ToSlash(rel))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func checkFile(t *testing.T, allowed map[string]map[string]bool, path, rel string) {
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	if err != nil {
		t.Error(err)
		return
	}
	pkg := filepath.ToSlash(filepath.Dir(rel))
	if strings.HasPrefix(pkg, "tests/integration/") {
		pkg = "tests/integration" // its packages share one place in the order
	}
	test := strings.HasSuffix(rel, "_test.go")
	if allowed[pkg] == nil || layerOf(pkg) < 0 {
		t.Errorf("%s: package %s has no place in the order", rel, pkg)
		return
	}
	for _, imp := range f.Imports {
		name := strings.Trim(imp.Path.Value, `"`)
		if own, ok := strings.CutPrefix(name, module); ok {
			if strings.HasPrefix(own, "tests/integration/") {
				own = "tests/integration"
			}
			if !test && layerOf(own) > layerOf(pkg) {
				t.Errorf("%s imports %s from a folder above its own", rel, own)
			}
			if own != pkg && !allowed[pkg][own] && (!test || !strings.HasPrefix(own, "aof") && own != "cluster/nettest" && own != "cluster/grouptest" && own != "cluster/store" && own != "server/servertest" && own != "tests/race" && own != "tests/suite" && own != "tests/s3test" && own != "server/machine/types" &&
				own != "tests/executortest" && own != "tests/inprocess" && f.Name.Name != "machine_test") {
				t.Errorf("%s imports %s: the order does not allow it", rel, own)
			}
			continue
		}
		within := func(room string) bool { return pkg == room || strings.HasPrefix(pkg, room+"/") }
		if slices.ContainsFunc(pure, within) && !test && slices.Contains(impure, name) {
			t.Errorf("%s imports %s: %s is a pure room", rel, name, pkg)
		}
		if strings.Contains(name, ".") && !throughDoor(pkg, name) {
			t.Errorf("%s imports %s: not through its door", rel, name)
		}
	}
}

func throughDoor(pkg, name string) bool {
	for prefix, rooms := range doors {
		if strings.HasPrefix(name, prefix) {
			return slices.Contains(rooms, pkg)
		}
	}
	return false
}

// mostInChain is the number of packages in the longest chain of imports, cmd/streamd included. The
// packages of a chain are compiled one after the other, however many cores there are.
const mostInChain = 16

// TestLongestChain measures the order. TestImports keeps the code within the order.
func TestLongestChain(t *testing.T) {
	direct := readOrder(t)
	chains := map[string][]string{"NONE": nil}
	var chainTo func(pkg string) []string
	chainTo = func(pkg string) []string {
		if chain, known := chains[pkg]; known {
			return chain
		}
		chains[pkg] = nil // ends a cycle
		var longest []string
		for _, imported := range direct[pkg] {
			if chain := chainTo(imported); len(chain) > len(longest) {
				longest = chain
			}
		}
		chains[pkg] = append(slices.Clone(longest), pkg)
		return chains[pkg]
	}
	if chain := chainTo("cmd/streamd"); len(chain) > mostInChain {
		t.Errorf("a chain of imports has %d packages, more than %d: %s", len(chain), mostInChain, strings.Join(chain, " < "))
	}
}

func TestValueTypesAreIndependent(t *testing.T) {
	direct := readOrder(t)
	allowed, types := transitive(direct), direct["server/machine/types"]
	for _, pkg := range types {
		for _, other := range types {
			if allowed[pkg][other] {
				t.Errorf("the order lets %s import %s: move the shared code to a package below both", pkg, other)
			}
		}
	}
}

// readOrder parses importOrder: package → the packages on its left.
func readOrder(t *testing.T) map[string][]string {
	direct := map[string][]string{}
	for line := range strings.Lines(importOrder) {
		left, right, ok := strings.Cut(strings.TrimSpace(line), " < ")
		if !ok {
			continue
		}
		for pkg := range strings.SplitSeq(right, ", ") {
			if _, err := os.Stat(filepath.Join("..", "..", pkg)); err != nil {
				t.Errorf("the order names %s: %v", pkg, err)
			}
			direct[pkg] = append(direct[pkg], strings.Split(left, ", ")...)
		}
	}
	return direct
}

// transitive returns for each package all that it may import.
func transitive(direct map[string][]string) map[string]map[string]bool {
	all := map[string]map[string]bool{}
	var visit func(pkg string) map[string]bool
	visit = func(pkg string) map[string]bool {
		if all[pkg] != nil {
			return all[pkg]
		}
		set := map[string]bool{}
		all[pkg] = set
		for _, d := range direct[pkg] {
			if d == "NONE" {
				continue
			}
			set[d] = true
			for dd := range visit(d) {
				set[dd] = true
			}
		}
		return set
	}
	for pkg := range direct {
		visit(pkg)
	}
	return all
}
