package kit

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// The libraries run with an old and a new client: Debian's redis-py and that of NEW_PYTHON, and
// the ioredis in each of these folders.
const (
	OldNodeModules = "../node/node_modules"
	NewNodeModules = "../../../clients/node/node_modules"
)

// compiledModules is the folder that gets the module streamd, fresh from its sources.
func compiledModules() string { return filepath.Join(filepath.Dir(PlainBinary), "modules") }

var compileNodeLibrary = sync.OnceValues(func() ([]byte, error) {
	return exec.Command(NewNodeModules+"/.bin/tsc", "--project", "../../../clients/node", "--noCheck",
		"--declaration", "false", "--outDir", filepath.Join(compiledModules(), "streamd")).CombinedOutput()
})

// NeedNodeLibrary compiles clients/node, whose tools must be installed.
func NeedNodeLibrary(t testing.TB) {
	t.Helper()
	NeedNodeClients(t)
	if _, err := os.Stat(NewNodeModules); err != nil {
		Missing(t, "TypeScript is not installed: cd clients/node && npm ci")
	}
	if out, err := compileNodeLibrary(); err != nil {
		t.Fatalf("tsc: %v\n%s", err, out)
	}
}

var probePython = sync.OnceValue(func() error {
	return exec.Command(DebianPython, "-c", "import redis.asyncio.cluster; from typing import Unpack").Run()
})

// NeedPythonLibrary checks that the modules for clients/python are installed.
func NeedPythonLibrary(t testing.TB) {
	t.Helper()
	if probePython() != nil {
		Missing(t, "Python 3.11 with python3-redis 4.3 is not installed")
	}
}

// NeedAppsPython returns the interpreter in APPS_PYTHON, which must have these modules: Django,
// FastAPI and the like are too heavy for CI.
func NeedAppsPython(t testing.TB, modules ...string) string {
	t.Helper()
	python := cmp.Or(os.Getenv("APPS_PYTHON"), "python3")
	imports := "import " + strings.Join(append([]string{"redis"}, modules...), ", ")
	if err := exec.Command(python, "-c", imports).Run(); err != nil {
		Missing(t, "APPS_PYTHON names no interpreter that can "+imports)
	}
	return python
}

// LibraryEnv lets programs import the libraries.
func LibraryEnv(nodeModules string) []string {
	return []string{
		"NODE_PATH=" + compiledModules() + ":" + nodeModules,
		"PYTHONPATH=../../../clients/python/src",
		"PYTHONDONTWRITEBYTECODE=1",
	}
}

// DebianPython is the interpreter that sees Debian's packages.
const DebianPython = "/usr/bin/python3" // which has Debian's python3-redis

// NeedPythonRedis checks that redis-py is installed.
func NeedPythonRedis(t *testing.T) {
	t.Helper()
	if err := exec.Command(DebianPython, "-c", "import redis").Run(); err != nil {
		Missing(t, "python3-redis is not installed")
	}
}

// NeedNodeClients returns the path of node.
func NeedNodeClients(t testing.TB) string {
	t.Helper()
	node := Tool(t, "node")
	if _, err := os.Stat("../node/node_modules"); err != nil {
		Missing(t, "the node clients are not installed: cd tests/integration/node && npm ci")
	}
	return node
}
