// Package suite decides which tests run, and has helpers that tests of several packages need. There
// are three runs, and each includes the one before it:
//
//	go test ./...   the quick run
//	TESTS=all       the full run of `make test` and CI: see Long and Pick
//	TESTS=suites    the run of `make suites`: see VeryLong and Scale
package suite

import (
	"os"
	"testing"
)

// Full is the environment setting of the full run. Its name does not begin with STREAMD_, because a
// server that a test starts would take it for one of its settings.
const Full = "TESTS=all"

// All reports whether tests may take long. -short overrides TESTS.
func All() bool {
	switch value := os.Getenv("TESTS"); value {
	case "":
		return false
	case "all", "suites":
		return !testing.Short()
	default:
		panic("TESTS=" + value + ": there are only TESTS=all and TESTS=suites")
	}
}

// Suites reports whether this is the run of `make suites`.
func Suites() bool { return All() && os.Getenv("TESTS") == "suites" }

// Long skips a test in the quick run. why says what takes the time, or which quick test covers the
// same.
func Long(t testing.TB, why string) {
	t.Helper()
	if !All() {
		t.Skipf("%s: %s go test runs it", why, Full)
	}
}

// VeryLong skips a test unless TESTS=suites is set. why says what keeps the test out of CI.
func VeryLong(t testing.TB, why string) {
	t.Helper()
	if !Suites() {
		t.Skipf("%s: TESTS=suites go test runs it", why)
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

// Scale is Pick for a test whose whole work takes too long for CI.
func Scale[T any](quick, all, suites T) T {
	if Suites() {
		return suites
	}
	return Pick(quick, all)
}
