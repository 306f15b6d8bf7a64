package workers

import (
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

	for _, c := range []freshProject{
		{
			page:  "python",
			setup: "python3 -m venv --system-site-packages env; . env/bin/activate",
			file:  "bill.py",
			// Debian's redis-py has no types.
			check: mypy(t) + " --strict --ignore-missing-imports --python-executable env/bin/python bill.py",
			run:   "env/bin/python -u bill.py",
		},
		{
			page:  "node",
			setup: "npm init --yes; npm install typescript@6 @types/node@18",
			file:  "bill.mts",
			check: "npx tsc --strict --skipLibCheck --module nodenext --types node bill.mts",
			run:   "node bill.mjs",
		},
	} {
		page := strings.ReplaceAll(kit.ReadText(t, "../../../docs/"+c.page+".md"), "/src/streamd", clone)
		installs := regexp.MustCompile(`(?m)^    \w+ install .*`).FindAllString(page, -1)
		programs := manualPrograms(page)
		if len(installs) == 0 || len(programs) == 0 {
			t.Fatalf("%s.md lacks the installation or the program", c.page)
		}
		for _, install := range installs {
			dir := t.TempDir()
			runInProject(t, dir, c.setup+"\n"+install)
			for _, program := range programs {
				c.try(t, dir, program)
			}
		}
	}
}

// TestReadmeProgram: the README has the program that TestFreshLibraryProjects runs.
func TestReadmeProgram(t *testing.T) {
	program := manualPrograms(kit.ReadText(t, "../../../docs/python.md"))[0]
	if !strings.Contains(kit.ReadText(t, "../../../README.md"), program) {
		t.Errorf("the README lacks:\n%s", program)
	}
}

const debianWheels = "/usr/share/python-wheels"

// freshProject has the shell commands for the programs of a page.
type freshProject struct{ page, setup, file, check, run string }

func manualPrograms(page string) (programs []string) {
	for _, match := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(page, -1) {
		programs = append(programs, match[1])
	}
	return programs
}

// try checks that a wrong payload fails the type checker, and that the right one is billed.
func (c freshProject) try(t *testing.T, dir, program string) {
	const usual = "127.0.0.1:6379"
	if strings.Count(program, "\n") > 15 || !strings.Contains(program, usual) {
		t.Fatalf("want at most fifteen lines, with the address %s:\n%s", usual, program)
	}
	program = strings.ReplaceAll(program, usual, kit.StartTCP(t, kit.PlainBinary).Addr)
	write := func(text string) {
		if err := os.WriteFile(filepath.Join(dir, c.file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(strings.Replace(program, "1990", `"1990"`, 1))
	wrong := startInProject(t, dir, c.check)
	if err := wrong.Wait(); err == nil || !strings.Contains(wrong.Log.String(), "str") {
		t.Errorf("%s takes a text for a number: %v\n%s", c.check, err, wrong.Log)
	}
	write(program)
	runInProject(t, dir, c.check)
	worker := startInProject(t, dir, "exec "+c.run)
	worker.Until("the job is billed", func() bool { return strings.Contains(worker.Log.String(), "billed 1990") })
	_ = worker.Process.Signal(syscall.SIGTERM)
	kit.Equal(t, "the end of "+c.run, worker.Wait(), nil)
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
