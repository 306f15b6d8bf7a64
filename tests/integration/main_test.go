package integration

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

// binary and plainBinary are streamd as the tests start it: with the race detector if the tests have it, and without.
var binary, plainBinary string

// heavyBinary is for tests that the race detector slows down too much for CI. It is binary with
// RACE=all, and otherwise plainBinary.
var heavyBinary string

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	flag.Parse()
	logging.Disable() // go-redis would print a line for each attempt to reach a server that a test has killed
	dir, err := os.MkdirTemp("", "streamd-test")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	plainBinary = filepath.Join(dir, "streamd")
	binary = plainBinary
	if err := suite.BuildProgram(plainBinary, nil); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	if race.Enabled {
		binary = filepath.Join(dir, "streamd-race")
		if err := suite.BuildProgram(binary, nil, "-race"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	if heavyBinary = plainBinary; race.Everywhere() {
		heavyBinary = binary
	}
	if parallel := flag.Lookup("test.parallel"); parallel.Value.String() == strconv.Itoa(runtime.GOMAXPROCS(0)) {
		_ = parallel.Value.Set(strconv.Itoa(suite.Pick(3, 2) * runtime.GOMAXPROCS(0))) // most of their time they wait for servers
	}
	if suite.All() && flag.Lookup("test.run").Value.String() == "" {
		go func() { // for TestRollingUpgrade: it takes a minute, in which the first tests leave the processors idle half of the time
			_, _ = releasePrograms[lastRelease.Version]()
		}()
	}
	return m.Run()
}

// tool returns the path of a program the test needs. Without it the test skips, but in CI it fails.
func tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		missing(t, name+" is not installed")
	}
	return path
}

func missing(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(what)
	}
	t.Skip(what)
}
