package workers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestFreshLibraryProjects follows docs/python.md and docs/node.md outside the checkout, once for
// each line that installs the package. pip takes redis-py and its build tools from Debian.
func TestFreshLibraryProjects(t *testing.T) {
	suite.VeryLong(t, "it builds and installs the packages")
	t.Parallel()
	kit.NeedPythonLibrary(t)
	kit.Tool(t, "npm")
	if wheels, _ := filepath.Glob(debianWheels + "/wheel-*"); len(wheels) == 0 {
		kit.Missing(t, "python3-wheel-whl is not installed")
	}
	clone := filepath.Join(t.TempDir(), "streamd")
	runInProject(t, "../../..", "mkdir "+clone+`
		git ls-files Makefile LICENSE packaging/clients clients | tar -cT - | tar -xC `+clone)
	runInProject(t, clone, `git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm all
		make clients`)

	for _, c := range []struct{ page, setup, run, suffix string }{
		{"python", "python3 -m venv --system-site-packages env; . env/bin/activate", "env/bin/python -u", ".py"},
		{"node", "npm init --yes", "node", ".mjs"},
	} {
		page := strings.ReplaceAll(kit.ReadText(t, "../../../docs/"+c.page+".md"), "/src/streamd", clone)
		installs := regexp.MustCompile(`(?m)^    \w+ install .*`).FindAllString(page, -1)
		programs := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(page, -1)
		if len(installs) == 0 || len(programs) < 2 {
			t.Fatalf("%s.md lacks the installation, the producer or the worker", c.page)
		}
		for _, install := range installs {
			dir := t.TempDir()
			addr := kit.StartTCP(t, kit.PlainBinary).Addr
			runInProject(t, dir, c.setup+"\n"+install)
			var runs []string // the producer, and then the workers
			for i, program := range programs {
				file := fmt.Sprint(dir, "/program", i, c.suffix)
				writeManualProgram(t, file, program[1], addr)
				runs = append(runs, "exec "+c.run+" "+file)
			}
			for _, run := range runs[1:] {
				runInProject(t, dir, runs[0])
				worker := startInProject(t, dir, run)
				kit.Until(t, "the job of "+run, func() bool { return strings.Contains(worker.Log.String(), "billed 1990") })
				_ = worker.Process.Signal(syscall.SIGTERM)
				kit.Equal(t, "the end of "+run, worker.Wait(), nil)
			}
		}
	}
}

const debianWheels = "/usr/share/python-wheels"

func writeManualProgram(t *testing.T, file, text, addr string) {
	const usual = "127.0.0.1:6379"
	if strings.Count(text, "\n") > 10 || !strings.Contains(text, usual) {
		t.Fatalf("want at most ten lines, with the address %s:\n%s", usual, text)
	}
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, usual, addr)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// startInProject starts a script with the user's HOME, which has the settings and cache of npm.
func startInProject(t *testing.T, dir, script string) *suite.Process {
	cmd := kit.Command(t, "sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(kit.DebianPython)+":"+os.Getenv("PATH"),
		"PIP_NO_INDEX=1", "PIP_FIND_LINKS="+debianWheels, "npm_config_prefer_offline=true", "npm_config_audit=false")
	return suite.Start(t, cmd)
}

func runInProject(t *testing.T, dir, script string) {
	t.Helper()
	p := startInProject(t, dir, script)
	if err := p.Wait(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, p.Log)
	}
}
