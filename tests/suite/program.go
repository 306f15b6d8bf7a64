package suite

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"sync"
)

// BuildProgram builds this checkout's streamd at path. env and flags are those of `go build`. The
// go command does not cache the result of the calling tests.
func BuildProgram(path string, env []string, flags ...string) error {
	DisableTestCache()
	// Unlike go build, go run caches the linked program, so all packages share one link.
	cmd := exec.Command("go", append([]string{"run", "-exec", "cp"}, flags...)...)
	cmd.Args = append(cmd.Args, "github.com/streamd/streamd/cmd/streamd", path)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build streamd: %w\n%s", err, out)
	}
	return nil
}

// DisableTestCache keeps the go command from caching the result of this package's tests. The cache
// does not see what other processes read, so it would report a pass for a program that has changed.
func DisableTestCache() { dropTestLog() }

// dropTestLog removes the log of opened files, without which the go command caches no result.
var dropTestLog = sync.OnceFunc(func() {
	if !flag.Parsed() {
		flag.Parse()
	}
	if log := flag.Lookup("test.testlogfile"); log != nil {
		_ = os.Remove(log.Value.String()) // it does not exist before the first test
		_ = log.Value.Set("")
	}
})
