package suite

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestChangedPackages(t *testing.T) {
	root := withScript(t, "tests/changed")
	inShell(t, root, `git init -q; git checkout -qb main
		git config user.name test; git config user.email test@example.com
		mkdir -p a/gone a/pages b/testdata/x
		for p in a a/gone b; do echo 'func TestOld(' >$p/old_test.go; done
		git add .; git commit -qm first`)
	// Each step builds on the one before it.
	for _, step := range []struct{ name, commands, want string }{
		{"no change", "", ""},
		{"a page", "touch README.md", ""},
		{"a deleted package", "rm -r a/gone", ""},
		{"an embedded file", "touch 'a/pages/a b.html'", "a"},
		{"a moved test", "mv a/old_test.go a/moved_test.go", "a"},
		{"untracked tests", `printf 'func %s(\n' TestMain TestNew FuzzNew helper >a/new_test.go`, "a FuzzNew TestNew"},
		{"the last commit", "git add .; git commit -qm second", "a FuzzNew TestNew"},
		{"a given base", "export BASE=HEAD", ""},
		{"a branch", "git checkout -qb topic; touch b/testdata/x/x.go", "b"},
		{"an uncommitted test", "echo 'func TestMore(' >>b/old_test.go", "b TestMore"},
		{"an upstream", "git branch up HEAD~1; git branch -qu up", "a FuzzNew TestNew\nb TestMore"},
		{"a wrong base", "BASE=none bash tests/changed || echo $?; exit", "2"},
	} {
		if got := inShell(t, root, step.commands+"\nbash tests/changed"); got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}

func TestKindsOfPackages(t *testing.T) {
	root := withScript(t, "tests/packages")
	for name, text := range map[string]string{
		"go.mod":             "module m",
		"pool/p.go":          "package p; func f() { go f() }",
		"user/p.go":          `package p; import _ "m/pool"`,
		"indirect/p_test.go": `package p; import _ "m/user"`,
		"own/p.go":           "package p",
		"own/p_test.go":      "package p; func f() { wg.Go(f) }",
		"none/p_test.go":     `package p; import _ "m/own"`,
	} {
		writeSource(t, root, name, text)
	}
	const want = "concurrent own\npure none\nconcurrent indirect"
	if got := inShell(t, root, "GOWORK=off bash tests/packages"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestPartsRunEachTestOnce plays tests/parts with a small table, on a module of its own.
func TestPartsRunEachTestOnce(t *testing.T) {
	VeryLong(t, "it builds a test for each part")
	root := withScript(t, "tests/parts")
	const tests = `package p
		import "testing"
		func ran(t *testing.T) { println("RAN", t.Name()) }
		func TestA(t *testing.T) { t.Run("x/1", ran); t.Run("x/2", ran); t.Run("y", ran) }
		func TestB(t *testing.T) { ran(t) }`
	writeSource(t, root, "go.mod", "module m")
	writeSource(t, root, "p/p_test.go", tests)
	writeSource(t, root, "tests/integration/clients/p_test.go", strings.ReplaceAll(tests, "Test", "TestRest"))
	got := inShell(t, root, `export GOWORK=off
		table='table=$(printf "%s\\n" "one p TestA/x/1" "two p TestA" "stale p TestC" "three p")'
		sed "s|^hunt_parts=|$table; &|" tests/parts >tests/small
		for part in one two stale three rest; do
			bash tests/small $part >log || echo "$part fails"
			echo $part: $(sed -n 's/^RAN Test//p' log)
		done`)
	const want = "one: A/x/1\ntwo: A/x/2 A/y\nstale fails\nstale:\nthree: B\nrest: RestA/x/1 RestA/x/2 RestA/y RestB"
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// withScript returns a new folder with a copy of one of the repository's scripts.
func withScript(t *testing.T, name string) (root string) {
	text, err := os.ReadFile("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	root = t.TempDir()
	writeSource(t, root, name, string(text))
	return root
}

func writeSource(t *testing.T, root, name, text string) {
	file := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// inShell returns the output of commands that must succeed. They do not see the user's settings of
// Git, which in a hook lead to the real repository.
func inShell(t *testing.T, dir, commands string) string {
	t.Helper()
	for _, program := range []string{"bash", "git"} {
		if _, err := exec.LookPath(program); err != nil {
			Missing(t, program+" is not installed")
		}
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-e", "-c", commands)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") })
	cmd.Env = append(cmd.Env, "BASE=", "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return strings.TrimSpace(string(out))
}
