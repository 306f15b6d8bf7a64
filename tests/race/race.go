// Package race reports whether tests have the race detector. Its functions let a test escape the
// detector, and remain only because earlier releases exported them.
package race

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Aside runs t without the race detector if that is on: in another process, whose outcome becomes that of t. It reports whether it has, so
// a test begins with
//
//	if race.Aside(t) {
//		return
//	}
//
// Deprecated: Keep the detector, and choose less work with suite.Scale.
func Aside(t *testing.T) bool {
	t.Helper()
	if !Enabled {
		return false
	}
	if strings.Contains(t.Name(), "/") {
		t.Fatal("only whole tests run aside")
	}
	args := []string{"-test.run=^" + t.Name() + "$", "-test.v", fmt.Sprintf("-test.short=%v", testing.Short())}
	for _, a := range os.Args[1:] {
		if !strings.HasPrefix(a, "-test.") {
			args = append(args, a) // flags of the package's own
		}
	}
	out, err := exec.CommandContext(t.Context(), Binary(t), args...).CombinedOutput()
	if err == nil && !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		err = fmt.Errorf("%s was not run", t.Name())
	}
	if err != nil {
		t.Fatalf("without the race detector: %v\n%s", err, out)
	}
	t.Logf("without the race detector:\n%s", out)
	return true
}

// Everywhere reports whether RACE=all is set.
//
// Deprecated: Keep the detector, and choose less work with suite.Scale.
func Everywhere() bool { return os.Getenv("RACE") == "all" }

// AsideInCI is Aside for a test that the race detector slows down too much for CI. With RACE=all
// the test keeps the detector.
//
// Deprecated: Keep the detector, and choose less work with suite.Scale.
func AsideInCI(t *testing.T) bool {
	t.Helper()
	return !Everywhere() && Aside(t)
}

// Rounds returns how many of n rounds a test with several goroutines runs in this process. With the
// race detector that is one, and all n run aside. The detector judges the order of what goroutines
// do, so further seeds tell it little.
//
// Deprecated: Keep the detector, and choose less work with suite.Scale.
func Rounds[N int | uint64](t *testing.T, n N) N {
	t.Helper()
	if n > 1 && Aside(t) {
		return 1
	}
	return n
}

// Binary returns the path of the tests of the calling package, built without the race detector.
//
// Deprecated: Keep the detector, and choose less work with suite.Scale.
func Binary(t *testing.T) string {
	t.Helper()
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// build has the binary removed at once and keeps it open: nothing is left of it when the process ends, however it ends.
var build = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "streamd-test")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	name := filepath.Join(dir, "test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", name, ".").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the tests: %w\n%s", err, out)
	}
	opened, err = os.Open(name)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), opened.Fd()), nil
})

// opened is never closed.
var opened *os.File
