package kit

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

var (
	// Binary is the path of streamd. It has the race detector if the tests have it.
	Binary string
	// PlainBinary is streamd as users build it, for tests that depend on its memory or speed.
	PlainBinary string
)

// Main builds streamd and runs the tests of a package.
func Main(m *testing.M) {
	if err := runTests(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTests(m *testing.M) error {
	flag.Parse()
	dir, err := os.MkdirTemp("", "streamd-test")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	PlainBinary = filepath.Join(dir, "streamd")
	if err := suite.BuildProgram(PlainBinary, nil); err != nil {
		return err
	}
	Binary = PlainBinary
	if race.Enabled {
		Binary = filepath.Join(dir, "streamd-race")
		if err := suite.BuildProgram(Binary, nil, "-race"); err != nil {
			return err
		}
	}

	// The tests wait for servers most of the time, so more of them than processors can run at once.
	parallel := flag.Lookup("test.parallel").Value
	if processors := runtime.GOMAXPROCS(0); parallel.String() == strconv.Itoa(processors) {
		if err := parallel.Set(strconv.Itoa(suite.Pick(3*processors, processors+1))); err != nil {
			return err
		}
	}
	m.Run() // its result becomes the exit code when TestMain returns
	return nil
}

// Tool returns the path of a program the test needs. Without it the test skips, but in CI it fails.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name+" is not installed")
	}
	return path
}

// Missing skips a test that lacks a tool. In CI the test fails.
func Missing(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(what)
	}
	t.Skip(what)
}

// ReleasePrograms has, by version, a function that builds a release once and returns its path.
var ReleasePrograms = func() map[string]func() (string, error) {
	builds := map[string]func() (string, error){}
	for _, r := range suite.Releases {
		builds[r.Version] = sync.OnceValues(func() (string, error) { return r.Build(filepath.Dir(PlainBinary)) })
	}
	return builds
}()
