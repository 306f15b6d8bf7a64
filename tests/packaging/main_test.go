//go:build linux

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

var firstRelease = suite.Releases[0]

// patience is how long a test waits for anything before it fails.
const patience = time.Minute

func TestMain(m *testing.M) {
	suite.CleanEnvironment()
	// With the recorded profile, packaging/dist would compile for minutes longer.
	if err := os.Setenv("PGO", "off"); err != nil {
		panic(err)
	}
	code := m.Run()
	if dir, err := scratch(); err == nil {
		_ = os.RemoveAll(dir)
	}
	os.Exit(code)
}

// scratch is the directory for the files of this process. Users without permissions must be able to
// enter it.
var scratch = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "sdp")
	if err == nil {
		err = os.Chmod(dir, 0o755)
	}
	return dir, err
})

// todaysProgram builds the static binary of today's image, and releaseProgram that of 0.1.0 from
// the repository's history.
var (
	todaysProgram  = sync.OnceValues(build)
	releaseProgram = sync.OnceValues(func() (string, error) {
		dir, err := scratch()
		if err != nil {
			return "", err
		}
		return firstRelease.Build(dir)
	})
)

// build builds a static binary with the flags of packaging/dist. With these flags the result does
// not depend on the source folder, so the next build can use the cache.
func build() (string, error) {
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "streamd")
	return path, suite.BuildProgram(path, []string{"CGO_ENABLED=0"}, "-trimpath", "-pgo=off")
}

// needs ends a test that cannot run on this machine. In CI the test fails, elsewhere it is skipped.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	suite.Long(t, "it builds static programs and starts clusters")
	if os.Geteuid() != 0 {
		suite.Missing(t, "this takes root")
	}
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			suite.Missing(t, name+" is not installed")
		}
	}
	if err := firstRelease.Missing(); err != nil {
		suite.Missing(t, err.Error())
	}
}

// until waits until a condition holds.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); <-time.After(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within %s: %s", patience, what)
		}
	}
}
