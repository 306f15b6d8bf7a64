package kit

import (
	"flag"
	"fmt"
	"os"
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

var givenBinary = flag.String("streamd", "", "absolute path of a program to test instead of this checkout's")

// Main builds streamd and runs the tests of a package.
func Main(m *testing.M) {
	if err := runTests(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTests(m *testing.M) error {
	flag.Parse()
	suite.CleanEnvironment()
	dir, err := os.MkdirTemp("", "streamd-test")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	PlainBinary = filepath.Join(dir, "streamd")
	if *givenBinary != "" {
		err = os.Symlink(*givenBinary, PlainBinary)
	} else {
		err = suite.BuildProgram(PlainBinary, nil)
	}
	if err != nil {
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

// Tool and Missing are those of package suite.
var (
	Tool    = suite.Tool
	Missing = suite.Missing
)

// ReleasePrograms has, by version, a function that builds a release once and returns its path.
var ReleasePrograms = func() map[string]func() (string, error) {
	builds := map[string]func() (string, error){}
	for _, r := range suite.Releases {
		builds[r.Version] = sync.OnceValues(func() (string, error) { return r.Build(filepath.Dir(PlainBinary)) })
	}
	return builds
}()
