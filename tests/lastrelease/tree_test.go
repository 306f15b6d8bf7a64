package lastrelease

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// released has Git's patterns for the files that come from the release.
var released = []string{
	"tests", "queue/*_test.go", "clients/python/tests", "clients/node/test", "examples", "docs", "README.md",
}

// mixScript takes a directory, a commit and the patterns. The directory becomes a clone, because
// the tests read earlier releases from the history. The release's workspace gets today's version of Go.
const mixScript = `
	dir=$1 commit=$2
	shift 2
	git clone -q --shared --no-checkout . "$dir"
	git ls-files -z --cached --others --exclude-standard -- . "${@/#/:!}" |
		while IFS= read -r -d '' file; do [ ! -e "$file" ] || printf '%s\0' "$file"; done |
		tar -c --null -T - | tar -x -C "$dir"
	git archive "$commit" -- "$@" | tar -x -C "$dir"
	go -C "$dir/tests/integration/clients" work use
	for modules in {clients,tests/integration}/node/node_modules; do
		ln -s "$PWD/$modules" "$dir/$modules"
	done`

// tree is a directory with tests to run.
type tree struct {
	dir  string
	tier string // a key of tiers
}

// mix returns a directory with the tests of a release, and all other files of the working tree.
func mix(t *testing.T, r suite.Release) string {
	root, err := filepath.Abs("../..")
	must(t, err)
	dir := t.TempDir()
	cmd := exec.Command("bash", append([]string{"-e", "-o", "pipefail", "-c", mixScript, "mix", dir, r.Commit}, released...)...)
	cmd.Dir = root
	cmd.Stderr = t.Output()
	must(t, cmd.Run())
	if *overlay != "" {
		var files struct{ Replace map[string]string }
		must(t, json.Unmarshal([]byte(read(t, *overlay)), &files))
		for path, other := range files.Replace {
			write(t, filepath.Join(dir, strings.TrimPrefix(path, root)), read(t, other))
		}
	}
	return dir
}

// correct applies corrections, and returns a function that undoes them.
func (tr tree) correct(t *testing.T, list []correction) (undo func()) {
	originals := map[string]string{}
	for _, c := range list {
		paths, err := filepath.Glob(filepath.Join(tr.dir, c.files))
		must(t, err)
		paths = slices.DeleteFunc(paths, func(path string) bool { return !strings.Contains(read(t, path), c.old) })
		if len(paths) == 0 {
			t.Fatalf("%s lacks %q", c.files, c.old)
		}
		for _, path := range paths {
			text := read(t, path)
			originals[path] = cmp.Or(originals[path], text)
			write(t, path, strings.ReplaceAll(text, c.old, c.new))
		}
	}
	return func() {
		for path, text := range originals {
			write(t, path, text)
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
