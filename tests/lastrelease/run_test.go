package lastrelease

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/streamd/streamd"

// result is the outcome of a test, a subtest or a package.
type result struct {
	pkg    string // such as ./queue
	test   string // empty for a package
	action string // pass, fail or skip; empty if the test did not end
	output []byte // with that of its subtests
}

func (r *result) String() string { return r.pkg + " " + r.test }

// report returns the name and the output, without the lines that only show progress.
func (r *result) report() string {
	return fmt.Sprintf("%v\n%s", r, progress.ReplaceAll(r.output, nil))
}

var (
	progress = regexp.MustCompile(`(?m)^ *(=== |--- PASS).*\n`)
	// verdict matches the line that a test program prints after it has run all its tests.
	verdict = regexp.MustCompile(`(?m)^(PASS|FAIL)$`)
)

// withTests returns the packages that match the patterns and have tests. Broken ones are included,
// so that goTest reports them.
func (tr tree) withTests(t *testing.T, patterns []string) []string {
	const format = "{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}"
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-e", "-f", format}, patterns...)...)
	cmd.Dir = tr.dir
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	must(t, err)
	return strings.Fields(strings.ReplaceAll(string(out), module, "."))
}

// goTest runs the tests that match a pattern. It returns their results, and a text for each package
// that has not run all its tests or has failed outside of them.
func (tr tree) goTest(t *testing.T, pattern string, packages ...string) (tests []*result, broken []string) {
	cmd := exec.CommandContext(t.Context(), "go", "test", "-json", "-trimpath", "-vet=off", "-count=1", "-timeout=40m",
		"-short=false", "-failfast=false", "-run", pattern, "-skip", "^("+strings.Join(leftOut, "|")+")$")
	for _, pkg := range packages {
		cmd.Args = append(cmd.Args, path.Join(module, pkg))
	}
	cmd.Dir = tr.dir
	if slices.Contains(packages, foreignClients) { // the workspace in that folder has both modules
		cmd.Dir = filepath.Join(tr.dir, foreignClients)
	}
	cmd.Env = append(os.Environ(), "CI=true", "TESTS="+tiers[tr.tier]) // with CI, a missing tool is a failure
	cmd.Stderr = t.Output()
	out, err := cmd.Output()

	all := parse(t, out)
	for _, r := range all {
		failedHere := func(x *result) bool { return x.pkg == r.pkg && x.test != "" && x.action == "fail" }
		switch {
		case r.test != "":
			tests = append(tests, r)
		case r.action == "skip": // the package has no tests
		case !verdict.Match(r.output), r.action != "pass" && !slices.ContainsFunc(all, failedHere):
			broken = append(broken, "did not end properly: "+r.report())
		}
	}
	if err != nil && !slices.ContainsFunc(all, func(r *result) bool { return r.action == "fail" }) {
		broken = append(broken, "go test: "+err.Error())
	}
	return tests, broken
}

// parse reads the output of go test -json. It logs the messages of the compiler.
func parse(t *testing.T, events []byte) (all []*result) {
	byName := map[[2]string]*result{}
	for line := range bytes.Lines(events) {
		var e struct{ Action, Package, Test, Output string }
		must(t, json.Unmarshal(line, &e))
		if e.Package == "" {
			t.Log(e.Output)
			continue
		}
		r := byName[[2]string{e.Package, e.Test}]
		if r == nil {
			r = &result{pkg: "." + strings.TrimPrefix(e.Package, module), test: e.Test}
			byName[[2]string{e.Package, e.Test}] = r
			all = append(all, r)
		}
		if e.Action == "pass" || e.Action == "fail" || e.Action == "skip" {
			r.action = e.Action
		}
		r.output = append(r.output, e.Output...)
		if name, _, isSubtest := strings.Cut(e.Test, "/"); isSubtest {
			top := byName[[2]string{e.Package, name}]
			top.output = append(top.output, e.Output...)
		}
	}
	return all
}

// only returns the pattern that matches one test or subtest.
func only(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}
