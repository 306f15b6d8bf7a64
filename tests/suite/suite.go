// Package suite decides which tests run, and has helpers that tests of several packages need. By
// default, `go test ./...` takes a few minutes. With TESTS=all in the environment, as in CI, it
// also runs the tests that take longer.
package suite

import (
	"os"
	"strings"
	"testing"
)

// Full is the environment setting that runs all tests completely. Its name does not begin with
// STREAMD_, because a server that a test starts would take it for one of its settings.
const Full = "TESTS=all"

// scenes is the value of TESTS with which `make suites` runs. It includes all that Full does.
const scenes = "suites"

// All reports whether tests may take long. -short overrides TESTS=all.
func All() bool {
	name, all, _ := strings.Cut(Full, "=")
	switch value := os.Getenv(name); value {
	case "":
		return false
	case all, scenes:
		return !testing.Short()
	default:
		panic(name + "=" + value + ": there are only " + Full + " and " + name + "=" + scenes)
	}
}

// Long skips a test that takes long, unless all tests are to run. why says how long it takes, or
// which other test covers the same.
func Long(t testing.TB, why string) {
	t.Helper()
	if !All() {
		t.Skipf("%s: %s go test runs it", why, Full)
	}
}

// Scene skips a test that takes too long for CI, unless TESTS=suites is set. `make suites` finds
// such tests by their names, which begin with TestScene.
func Scene(t testing.TB) {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestScene") {
		t.Fatal("make suites runs this test only if its name begins with TestScene")
	}
	if !All() || os.Getenv("TESTS") != scenes {
		t.Skip("too long for CI: make suites SUITES=scenes runs it")
	}
}

// Pick returns the amount of work for a test, for example the number of seeds, or the distance
// between the bits that it flips.
func Pick[T any](quick, all T) T {
	if All() {
		return all
	}
	return quick
}
