//go:build linux

package torture

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

var (
	hoursFlag = flag.Float64("hours", 0, "run the long torture for so many hours")
	sceneFlag = flag.String("scene", "", "run only this scene in the long torture")
	ledger    = flag.String("ledger", "", "file to append a line about the long torture to")
)

// prefix begins the names of all that a process of these tests makes outside of itself.
const prefix = "sdt"

func TestMain(m *testing.M) {
	suite.CleanEnvironment()
	flag.Parse()
	sweep()
	code := m.Run()
	if dir, err := scratch(); err == nil {
		_ = os.RemoveAll(dir)
	}
	os.Exit(code)
}

// scratch is the directory of this process's files.
var scratch = sync.OnceValues(func() (string, error) { return os.MkdirTemp("", fmt.Sprintf("%s%d-", prefix, os.Getpid())) })

// streamd builds the program under test, with the race detector if the tests have it.
var streamd = sync.OnceValues(func() (string, error) { return build() })

func build(flags ...string) (string, error) {
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	out := filepath.Join(dir, fmt.Sprintf("streamd%d", len(flags)))
	if race.Enabled && len(flags) == 0 {
		flags = []string{"-race"}
	}
	return out, suite.BuildProgram(out, nil, flags...)
}

// needs ends a test for which there is no time, or where the machine cannot do what it does: in CI it fails then, elsewhere it skips.
func needs(t testing.TB, programs ...string) {
	t.Helper()
	if *hoursFlag == 0 {
		suite.Long(t, "torture takes minutes")
	}
	if os.Getuid() != 0 {
		suite.Missing(t, "network namespaces need root")
	}
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			suite.Missing(t, name+" is not installed")
		}
	}
}

// run carries out a program and returns its output.
func run(input, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s%s", name, strings.Join(args, " "), err, out, input)
	}
	return string(out), nil
}

// wait is a pause in real time.
func wait(d time.Duration) { <-time.After(d) }

// sweep removes what earlier processes left that could not do it themselves.
func sweep() {
	name := regexp.MustCompile(`\b` + prefix + `(\d+)-\w*`)
	dead := func(s string) bool {
		m := name.FindStringSubmatch(s)
		if m == nil {
			return false
		}
		pid, _ := strconv.Atoi(m[1])
		return unix.Kill(pid, 0) == unix.ESRCH
	}
	mounts, _ := os.ReadFile("/proc/self/mounts")
	for line := range strings.Lines(string(mounts)) {
		if f := strings.Fields(line); len(f) > 1 && dead(f[1]) {
			thaw(f[1])
			_ = unix.Unmount(f[1], unix.MNT_DETACH)
		}
	}
	spaces, _ := filepath.Glob("/run/netns/" + prefix + "*")
	for _, path := range spaces {
		if dead(path) {
			_, _ = run("", "ip", "netns", "del", filepath.Base(path))
		}
	}
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), prefix+"*"))
	for _, dir := range dirs {
		if dead(dir) {
			_ = os.RemoveAll(dir)
		}
	}
}
