package loop_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// TestMain runs the tests with the poller of Linux, and in a second process with the poller of
// other systems.
func TestMain(m *testing.M) { os.Exit(runBoth(m)) }

func runBoth(m *testing.M) int {
	flag.Parse()
	suite.CleanEnvironment(settings.PollerVariable)
	value := func(name string) string { return flag.Lookup("test." + name).Value.String() }
	if runtime.GOOS != "linux" || os.Getenv(settings.PollerVariable) != "" || value("bench")+value("fuzz")+value("list") != "" {
		return m.Run()
	}
	args := make([]string, 0, 8)
	for _, name := range []string{"run", "skip", "short", "count", "failfast", "timeout"} {
		args = append(args, "-test."+name+"="+value(name))
	}
	var out bytes.Buffer
	second := exec.Command(os.Args[0], args...)
	second.Env = append(os.Environ(), settings.PollerVariable+"=portable")
	second.Stdout, second.Stderr = &out, &out
	if err := second.Start(); err != nil {
		fmt.Println(err)
		return 1
	}
	code := m.Run()
	if err := second.Wait(); err != nil {
		fmt.Printf("with the portable poller: %v\n%s", err, &out)
		return 1
	}
	return code
}
