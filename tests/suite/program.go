package suite

import (
	"fmt"
	"os"
	"os/exec"
)

// BuildProgram builds this checkout's streamd at path. env and flags go to `go build`.
func BuildProgram(path string, env []string, flags ...string) error {
	cmd := exec.Command("go", append([]string{"build", "-ldflags=-w", "-o", path}, flags...)...)
	cmd.Args = append(cmd.Args, "github.com/streamd/streamd/cmd/streamd")
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build streamd: %w\n%s", err, out)
	}
	return nil
}
