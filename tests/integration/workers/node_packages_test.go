package workers

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const nodeSuites = "../node/suites"

// nodeProject is a folder with a program, the library, one ioredis and the packages of the suites.
// `import` ignores NODE_PATH, so the folder has its own node_modules.
type nodeProject struct {
	t        *testing.T
	dir, url string
}

// needNodeSuites skips a test outside the suites, and checks that their packages are installed.
func needNodeSuites(t *testing.T) {
	t.Helper()
	suite.VeryLong(t, "CI does not install its packages")
	if _, err := os.Stat(nodeSuites + "/node_modules/esbuild"); err != nil {
		kit.Missing(t, "the packages of the suites are not installed: cd tests/integration/node/suites && npm ci")
	}
	kit.NeedNodeLibrary(t)
	if out, err := buildNodePackage(); err != nil {
		t.Fatalf("tsc: %v\n%s", err, out)
	}
}

// builtNodeModules is the folder that gets the library as its package has it, with declarations.
func builtNodeModules() string { return filepath.Join(filepath.Dir(kit.PlainBinary), "built") }

var buildNodePackage = sync.OnceValues(func() ([]byte, error) {
	return exec.Command(kit.NewNodeModules+"/.bin/tsc", "--project", "../../../clients/node", "--noCheck",
		"--outDir", filepath.Join(builtNodeModules(), "streamd", "dist")).CombinedOutput()
})

func newNodeProject(t *testing.T, program, ioredisModules string, server *kit.Process) nodeProject {
	p := nodeProject{t, t.TempDir(), "redis://" + server.Addr}
	modules := filepath.Join(p.dir, "node_modules")
	kit.RunTool(t, "", "cp", "-R", builtNodeModules(), modules)
	kit.RunTool(t, "", "cp", "../../../clients/node/package.json", filepath.Join(modules, "streamd"))
	kit.RunTool(t, "", "cp", program, p.dir)
	packages := []string{ioredisModules + "/ioredis", kit.NewNodeModules + "/@types"}
	for _, name := range []string{"@opentelemetry", "express", "ioredis-mock", "pino", "valibot", "zod"} {
		packages = append(packages, nodeSuites+"/node_modules/"+name)
	}
	for _, path := range packages {
		if err := os.Symlink(p.abs(path), filepath.Join(modules, filepath.Base(path))); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

func (p nodeProject) abs(path string) string { return kit.Must[string](p.t)(filepath.Abs(path)) }

func (p nodeProject) command(name string, args ...string) *exec.Cmd {
	cmd := kit.Command(p.t, name, args...)
	cmd.Dir = p.dir
	cmd.Env = append(cmd.Env, "STREAMD_URL="+p.url, "FORCE_COLOR=0")
	return cmd
}

func TestNodeMinified(t *testing.T) {
	needNodeSuites(t)
	t.Parallel()
	for name, modules := range ioredisVersions {
		t.Run(name, func(t *testing.T) {
			p := newNodeProject(t, nodeSuites+"/bundled.js", modules, kit.StartTCP(t, kit.PlainBinary))
			esbuild := p.abs(nodeSuites + "/node_modules/.bin/esbuild")
			nodeSucceeds(t, p.command(esbuild, "bundled.js", "--bundle", "--minify", "--platform=node", "--outfile=out.js"))
			nodeSucceeds(t, p.command("node", "out.js"))
		})
	}
}

func TestNodeRefusesMock(t *testing.T) {
	needNodeSuites(t)
	t.Parallel()
	p := newNodeProject(t, nodeSuites+"/mock.js", kit.OldNodeModules, kit.StartTCP(t, kit.PlainBinary))
	nodeSucceeds(t, p.command("node", "mock.js"))
}

func TestNodePino(t *testing.T) {
	needNodeSuites(t)
	t.Parallel()
	p := newNodeProject(t, nodeSuites+"/logging.js", kit.NewNodeModules, kit.StartTCP(t, kit.PlainBinary))
	nodeSucceeds(t, p.command("node", "logging.js"))
}

func TestNodeSchemas(t *testing.T) {
	needNodeSuites(t)
	t.Parallel()
	p := newNodeProject(t, nodeSuites+"/schemas.mts", kit.NewNodeModules, kit.StartTCP(t, kit.PlainBinary))
	flags := strings.Fields("--strict --skipLibCheck --target es2025 --module nodenext --types node schemas.mts")
	nodeSucceeds(t, p.command(p.abs(kit.NewNodeModules+"/.bin/tsc"), flags...))
	nodeSucceeds(t, p.command("node", "schemas.mjs"))
}
