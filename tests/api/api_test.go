// Package api compares the public names of the Go packages and of the libraries for Python and Node
// with those of the last release. It is a module of its own, so that programs which embed the
// server do not depend on apidiff.
package api

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	module  = "github.com/streamd/streamd/"
	root    = "../.."
	release = "98e0dbe" // 0.8.0
)

var (
	// embedded lists the packages with which other programs start a server.
	embedded = []string{"server", "server/settings"}
	// describesRelease matches changes of the constants that number a release.
	describesRelease = regexp.MustCompile(`^(cluster: FeatureLevel|server/machine: NewestLevel|server/command: Version): value changed`)
)

// extract returns a new directory with the files of a commit that are below path.
func extract(t *testing.T, commit, path string) string {
	dir := t.TempDir()
	archive := filepath.Join(dir, "release.tar")
	run(t, root, "git", "archive", "--output", archive, commit, path)
	run(t, dir, "tar", "-xf", archive)
	return dir
}

func TestCompatibleWithRelease(t *testing.T) {
	dir := extract(t, release, ".")
	kept := importable(t, dir)
	for _, change := range breaks(load(t, dir, kept), load(t, root, kept), kept) {
		if !describesRelease.MatchString(change) {
			t.Errorf("%s; programs written for %s need it as it was", change, release)
		}
	}
}

func TestEmbeddingNeedsNoInternalType(t *testing.T) {
	for name := range surfaceOf(load(t, root, embedded), embedded) {
		if path := name.Pkg().Path(); strings.Contains(path, "/internal/") {
			t.Errorf("%s.%s is in a signature, but other programs cannot import it", path, name.Name())
		}
	}
}

func TestBreaksAreFound(t *testing.T) {
	before := map[string]string{
		"server": `import "` + module + `policy"; const Most = 1; func Open(...*policy.Options) {}`,
		"policy": `import "` + module + `disk"; type Options struct{ Loops int }
			func (*Options) Disks() map[string]disk.FS { return nil }`,
		"disk": `type FS interface{ Sync(Mode) }; type Mode int; const Always Mode = 7; type Unrelated int`,
	}
	for _, c := range []struct{ name, pkg, from, to, want string }{
		{"a new name", "server", "const", "var New int; const", ""},
		{"a type in no signature", "disk", "Unrelated", "Other", ""},
		{"a constant", "server", "= 1", "= 2", "server: Most: value changed from 1 to 2"},
		{"a function", "server", "Open", "Start", "server: Open: removed"},
		{"a field", "policy", "Loops int", "", "policy: Options.Loops: removed"},
		{"an interface", "disk", "Sync(Mode)", "Sync(Mode); Close()", "disk: FS.Close: added"},
		{"a constant of a type", "disk", "= 7", "= 8", "disk: Always: value changed from 7 to 8"},
	} {
		t.Run(c.name, func(t *testing.T) {
			after := maps.Clone(before)
			after[c.pkg] = strings.Replace(after[c.pkg], c.from, c.to, 1)
			whole := []string{"server"}
			got := breaks(load(t, writeModule(t, before), whole), load(t, writeModule(t, after), whole), whole)
			if strings.Join(got, "\n") != c.want {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

// writeModule returns the directory of a new module with the given declarations of each package.
func writeModule(t *testing.T, declarations map[string]string) string {
	files := fstest.MapFS{"go.mod": {Data: []byte("module " + strings.TrimSuffix(module, "/") + "\ngo 1.26\n")}}
	for pkg, text := range declarations {
		files[pkg+"/all.go"] = &fstest.MapFile{Data: []byte("package " + filepath.Base(pkg) + "\n" + text)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}
