package lastrelease

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

const (
	// repeats is how often a failed test may run again.
	repeats = 2

	allPackages = "./tests/integration/... ./tests/torture ./tests/packaging ./queue ./examples/gotest"
	// foreignClients is a module of its own, and no part of the quick run.
	foreignClients = "./tests/integration/clients"
)

var (
	tier     = flag.String("tier", "", "run the last release's tests: quick or all")
	packages = flag.String("packages", allPackages, "the packages of those tests")
	pattern  = flag.String("tests", "", "a pattern for their names")
	parts    = flag.Int("parts", 1, "divide the packages into so many parts")
	part     = flag.Int("part", 1, "the part to run, from 1")
	overlay  = flag.String("overlay", "", "replaces files of the working tree, as in go build")

	// tiers has the value of TESTS for each tier.
	tiers = map[string]string{"quick": "", "all": "all", "suites": "suites"}

	// These match the two reasons for which a test may be skipped.
	laterTier    = regexp.MustCompile(`: TESTS=\w+ go test runs it\n`)
	otherMachine = regexp.MustCompile(`\.go:\d+: this machine `)
)

func TestLastRelease(t *testing.T) {
	if *tier == "" {
		t.Skip("only with -tier, as in make suites SUITES=last-release")
	}
	if *tier != "quick" && *tier != "all" {
		t.Fatalf("-tier %s: there are only quick and all", *tier)
	}
	if *part < 1 || *part > *parts {
		t.Fatalf("-part %d: give a number from 1 to %d", *part, *parts)
	}
	suite.DisableTestCache()
	release := suite.LastRelease()
	must(t, release.Missing())
	tr := tree{dir: mix(t, release), tier: *tier}
	chosen := tr.withTests(t, strings.Fields(*packages))
	if *packages == allPackages && *tier == "all" {
		chosen = append(chosen, foreignClients)
	}
	chosen = share(chosen, *part, *parts)
	if len(chosen) == 0 {
		t.Fatalf("part %d has no package with tests", *part)
	}

	list := corrections[release.Version]
	undo := tr.correct(t, list)
	for _, fault := range tr.judge(t, repeats, *pattern, chosen...) {
		t.Error(fault)
	}
	undo()
	if *packages != allPackages || *pattern != "" || *part != *parts { // the last part judges the corrections
		return
	}
	if *tier == "all" {
		tr.tier = "suites" // a corrected test may be too long for the full run
		for _, fault := range tr.judgeCorrected(t, list) {
			t.Error(fault)
		}
	}
	for _, fault := range tr.judgeCorrections(t, list) {
		t.Error(fault)
	}
}

// share deals the packages to the parts in turn, and returns those of one part.
func share(packages []string, part, parts int) (own []string) {
	for i := part - 1; i < len(packages); i += parts {
		own = append(own, packages[i])
	}
	return own
}

// judge runs tests, repeats each failed one alone, and returns a text for each fault.
func (tr tree) judge(t *testing.T, repeatsLeft int, pattern string, packages ...string) []string {
	tests, faults := tr.goTest(t, pattern, packages...)
	count := map[string]int{}
	for _, r := range tests {
		count[r.action]++
		switch {
		case r.action == "pass", r.action == "skip" && laterTier.Match(r.output):
		case r.action == "skip" && otherMachine.Match(r.output):
			t.Log("cannot run here: " + r.report())
		case r.action == "skip":
			faults = append(faults, "skipped: "+r.report())
		case strings.Contains(r.test, "/"): // its test fails too, and is repeated as a whole
		case r.action == "":
			faults = append(faults, "did not end: "+r.report())
		case repeatsLeft == 0:
			faults = append(faults, "fails: "+r.report())
		default:
			t.Log("will be repeated alone: " + r.report())
			faults = append(faults, tr.judge(t, repeatsLeft-1, only(r.test), r.pkg)...)
		}
	}
	name := strings.Join(packages, " ") + " " + pattern
	t.Logf("%d passed, %d failed, %d skipped: %s", count["pass"], count["fail"], count["skip"], name)
	if count["pass"]+count["fail"] == 0 {
		faults = append(faults, "no test ran: "+name)
	}
	return faults
}

// judgeCorrected returns a text for each fault of the tests that have a correction, with it.
func (tr tree) judgeCorrected(t *testing.T, list []correction) (faults []string) {
	undo := tr.correct(t, list)
	defer undo()
	for _, c := range list {
		faults = append(faults, tr.judge(t, repeats, only(c.test), c.pkg)...)
	}
	return faults
}

// judgeCorrections returns a text for each correction without which its test does not fail.
func (tr tree) judgeCorrections(t *testing.T, list []correction) (faults []string) {
	for i, c := range list {
		undo := tr.correct(t, slices.Concat(list[:i], list[i+1:]))
		tests, _ := tr.goTest(t, only(c.test), c.pkg)
		undo()
		switch {
		case slices.ContainsFunc(tests, func(r *result) bool { return r.test == c.test && r.action == "fail" }):
			t.Logf("%s fails as expected: %s", c.test, c.wrong)
		case tr.tier == "quick" && len(tests) > 0 && tests[0].action == "skip": // -tier all judges it
		default:
			faults = append(faults, fmt.Sprintf("%s does not fail without its correction: %s", c.test, c.wrong))
		}
	}
	return faults
}
