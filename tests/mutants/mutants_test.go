package mutants

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

const (
	// atATime is how many mutants are built and tested at a time: each build takes a core.
	atATime = 2
	// buildWithin and testWithin are generous: they are there for mutants that hang.
	buildWithin = 15 * time.Minute
	testWithin  = 3 * time.Minute
)

// edit puts a text in the place of another, which is in the file once.
type edit struct {
	file     string // from the root of the repository
	old, new string
}

// mutant is one mistake.
type mutant struct {
	name  string
	edits []edit
	pkg   string // of the test, from the root of the repository
	test  string
	// builds has the flags of a test that builds the sources itself. It gets -overlay too.
	builds []string
	says   string // a text that the failure must have
}

// Why a mutant proves nothing, or the tests do not.
var (
	errSurvived = errors.New("the test passes: it does not find what it is there for")
	errText     = errors.New("the table is about another text than there is: say what the mistake is now")
	errBuild    = errors.New("the mutant does not build")
	errOther    = errors.New("the test ended without saying that it failed")
)

// TestMutants: each mutant is found by the test that is named for it.
func TestMutants(t *testing.T) {
	suite.VeryLong(t, "each mutant is a build")
	list := mutants()
	root := repository(t)
	free := make(chan struct{}, atATime)
	tried := 0
	t.Run("of", func(t *testing.T) {
		for _, m := range list {
			tried++
			// tests/parts divides the mutants by the package in this name.
			t.Run(m.pkg+"/"+strings.ReplaceAll(m.name, " ", "-"), func(t *testing.T) {
				t.Parallel()
				free <- struct{}{}
				defer func() { <-free }()
				if out, err := m.kill(t.Context(), root, t.TempDir()); err != nil {
					t.Errorf("%s: %s in %s: %v\n%s", m.name, m.test, m.pkg, err, out[max(0, len(out)-4000):])
				}
			})
		}
	})
	if tried < 12 {
		t.Errorf("%d mutants were tried", tried)
	}
}

// TestTextsAreThere: the sources have every text that the table quotes.
func TestTextsAreThere(t *testing.T) {
	root := repository(t)
	for _, m := range mutants() {
		if _, err := m.mutate(root); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
		if _, err := os.Stat(filepath.Join(root, m.pkg)); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}

// TestTheTableIsJudged: what is no mistake survives, what does not build and what is not there count for nothing, and a test that does not
// exist has found nothing.
func TestTheTableIsJudged(t *testing.T) {
	suite.VeryLong(t, "each mutant is a build")
	root := repository(t)
	const file, line = "resp/number.go", `import "math"`
	for name, tt := range map[string]struct {
		m    mutant
		want error
	}{
		"no mistake": {mutant{edits: []edit{{file, line, line + " // as before"}}, pkg: "resp", test: "TestParseInt"}, errSurvived},
		"no test":    {mutant{edits: []edit{{file, line, line + " // as before"}}, pkg: "resp", test: "TestNothing"}, errSurvived},
		"no build":   {mutant{edits: []edit{{file, line, line + "\n\nvar x int = true"}}, pkg: "resp", test: "TestParseInt"}, errBuild},
		"no text":    {mutant{edits: []edit{{file, "no such text", ""}}, pkg: "resp", test: "TestParseInt"}, errText},
		"two texts":  {mutant{edits: []edit{{file, "return", "return"}}, pkg: "resp", test: "TestParseInt"}, errText},
		"no failure": {mutant{edits: []edit{{file, line, line + "\n\nvar _ = func() int { panic(0) }()"}}, pkg: "resp", test: "TestParseInt"}, errOther},
		"a mistake":  {mutant{edits: []edit{{file, "return int64(-n), true", "return int64(n), true"}}, pkg: "resp", test: "TestParseInt"}, nil},
	} {
		if out, err := tt.m.kill(t.Context(), root, t.TempDir()); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v\n%s", name, err, tt.want, out)
		}
	}
}

// repository is the root of the sources. It looks at all of them: the go command takes the outcome of a test from its cache unless it knows
// of what the test has seen, and it does not see what the builds read.
func repository(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs(filepath.Join("..", ".."))
	for _, dir := range []string{"aof", "cluster", "groups", "resp", "server", "stream", "tests"} {
		if err == nil {
			err = filepath.WalkDir(filepath.Join(root, dir), func(_ string, _ fs.DirEntry, err error) error { return err })
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// mutate returns the files that the mutant changes, by their path from the root.
func (m *mutant) mutate(root string) (map[string]string, error) {
	changed := map[string]string{}
	for _, e := range m.edits {
		text, ok := changed[e.file]
		if !ok {
			b, err := os.ReadFile(filepath.Join(root, e.file))
			if err != nil {
				return nil, fmt.Errorf("%w: %w", errText, err)
			}
			text = string(b)
		}
		if n := strings.Count(text, e.old); n != 1 {
			return nil, fmt.Errorf("%w: in %s this is %d times: %s", errText, e.file, n, e.old)
		}
		changed[e.file] = strings.Replace(text, e.old, e.new, 1)
	}
	return changed, nil
}

// kill runs the test on the mutant, in dir. It returns nil if the test fails, as tests do.
func (m *mutant) kill(ctx context.Context, root, dir string) (output string, err error) {
	changed, err := m.mutate(root)
	if err != nil {
		return "", err
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for file, text := range changed {
		copied := filepath.Join(dir, fmt.Sprintf("%d-%s", len(overlay.Replace), filepath.Base(file)))
		if err := os.WriteFile(copied, []byte(text), 0o600); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(root, file)] = copied
	}
	b, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	list, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "mutant.test")
	if err := os.WriteFile(list, b, 0o600); err != nil {
		return "", err
	}
	out, err := execute(ctx, buildWithin, root, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", list, "-o", binary, "./"+m.pkg)
	if err != nil {
		return out, fmt.Errorf("%w: %w", errBuild, err)
	}
	args := []string{"-test.run", "^" + m.test + "$", "-test.failfast"}
	within := testWithin
	if m.builds != nil {
		args = slices.Concat(args, m.builds, []string{"-overlay", list})
		within += buildWithin
	}
	args = append(args, "-test.timeout", within.String())
	out, err = execute(ctx, within+10*time.Second, filepath.Join(root, m.pkg), binary, args...)
	_ = os.Remove(binary)
	failed := slices.ContainsFunc(strings.Split(out, "\n"), func(line string) bool { return strings.HasPrefix(line, "--- FAIL: "+m.test+" ") })
	switch {
	case err == nil:
		return out, errSurvived
	case !failed || !strings.Contains(out, m.says) || strings.Contains(out, "panic: test timed out"):
		return out, fmt.Errorf("%w: %w", errOther, err)
	}
	return out, nil
}

// execute runs a program to its end and returns what it wrote.
func execute(ctx context.Context, within time.Duration, dir, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "TESTS=suites") // a shorter run tries some places only, and may miss a mistake
	out, err := cmd.CombinedOutput()
	return string(out), err
}
