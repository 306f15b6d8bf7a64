package integration

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	spec "github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/tests/suite"
)

// The libraries run with an old and a new client: Debian's redis-py and that of NEW_PYTHON, and
// the ioredis in each of these folders.
const (
	oldNodeModules = "node/node_modules"
	newNodeModules = "../../clients/node/node_modules"
)

var newPython = cmp.Or(os.Getenv("NEW_PYTHON"), debianPython)

// compiledModules is the folder that gets the module streamd, fresh from its sources.
func compiledModules() string { return filepath.Join(filepath.Dir(plainBinary), "modules") }

var compileNodeLibrary = sync.OnceValues(func() ([]byte, error) {
	return exec.Command(newNodeModules+"/.bin/tsc", "--project", "../../clients/node", "--noCheck",
		"--declaration", "false", "--outDir", filepath.Join(compiledModules(), "streamd")).CombinedOutput()
})

func needNodeLibrary(t testing.TB) {
	t.Helper()
	needNodeClients(t)
	if _, err := os.Stat(newNodeModules); err != nil {
		missing(t, "TypeScript is not installed: cd clients/node && npm ci")
	}
	if out, err := compileNodeLibrary(); err != nil {
		t.Fatalf("tsc: %v\n%s", err, out)
	}
}

var probePython = sync.OnceValue(func() error {
	return exec.Command(debianPython, "-c", "import redis.asyncio.cluster; from typing import Unpack").Run()
})

func needPythonLibrary(t testing.TB) {
	t.Helper()
	if probePython() != nil {
		missing(t, "Python 3.11 with python3-redis 4.3 is not installed")
	}
}

// libraryEnv lets programs import the libraries.
func libraryEnv(nodeModules string) []string {
	return []string{
		"NODE_PATH=" + compiledModules() + ":" + nodeModules,
		"PYTHONPATH=../../clients/python/src",
		"PYTHONDONTWRITEBYTECODE=1",
	}
}

// TestLibraries runs the tests in clients/, each against its own server.
func TestLibraries(t *testing.T) {
	suite.Long(t, "it compiles TypeScript")
	t.Parallel()
	const python, node = "../../clients/python/tests/test_streamd.py", "../../clients/node/test/streamd.test.js"
	certs := newCertificates(t)
	var runs sync.WaitGroup // they mostly wait
	for _, c := range []struct {
		name                   string
		need                   func(testing.TB)
		program, file, modules string
	}{
		{"old redis-py", needPythonLibrary, debianPython, python, ""},
		{"new redis-py", needPythonLibrary, newPython, python, ""},
		{"old ioredis", needNodeLibrary, "node", node, oldNodeModules},
		{"new ioredis", needNodeLibrary, "node", node, newNodeModules},
	} {
		test := func(t *testing.T) {
			c.need(t)
			tlsPort := portIn(freeAddr(t))
			p := startTCP(t, plainBinary, append(certs.flags(tlsPort), "--tls-auth-clients", "no", "--appendonly", "no")...)
			cmd := command(t, c.program, c.file)
			cmd.Env = append(cmd.Env, libraryEnv(c.modules)...)
			cmd.Env = append(cmd.Env, "TEST_SOCKET="+p.sock, "TEST_TLS_PORT="+tlsPort, "TEST_CA="+certs.path("ca.crt"),
				"TEST_DOUBTFUL="+startFaultProxy(t, p, doubtfulWrite).addr, "TEST_REDIS="+startRedis(t).sock)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		}
		runs.Go(func() { t.Run(c.name, test) })
	}
	runs.Wait()
}

// TestLibrariesAgree checks the texts that each language has its own copy of.
func TestLibrariesAgree(t *testing.T) {
	script := regexp.MustCompile("(?s)cancelScript = `(.*?)`").FindStringSubmatch(readText(t, "../../queue/cancel.go"))[1]
	for file, text := range map[string]string{
		"python/src/streamd/_cancel.py": script,
		"node/src/cancel.ts":            script,
		"python/pyproject.toml":         fmt.Sprintf("version = %q", spec.Version),
		"node/package.json":             fmt.Sprintf(`"version": %q`, spec.Version),
	} {
		if !strings.Contains(readText(t, "../../clients/"+file), text) {
			t.Errorf("clients/%s lacks %s", file, text)
		}
	}
}
