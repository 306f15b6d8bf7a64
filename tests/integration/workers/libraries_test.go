package workers

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	spec "github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var newPython = cmp.Or(os.Getenv("NEW_PYTHON"), kit.DebianPython)

// TestLibraries runs the tests in clients/, each against its own server.
func TestLibraries(t *testing.T) {
	suite.Long(t, "it compiles TypeScript")
	t.Parallel()
	const node = "../../../clients/node/test/streamd.test.js"
	const python = "../../../clients/python/tests/main.py"
	certs := kit.NewCertificates(t)
	var runs sync.WaitGroup // they mostly wait
	for _, c := range []struct {
		name                   string
		need                   func(testing.TB)
		program, file, modules string
	}{
		{"old redis-py", kit.NeedPythonLibrary, kit.DebianPython, python, ""},
		{"new redis-py", kit.NeedPythonLibrary, newPython, python, ""},
		{"old ioredis", kit.NeedNodeLibrary, "node", node, kit.OldNodeModules},
		{"new ioredis", kit.NeedNodeLibrary, "node", node, kit.NewNodeModules},
	} {
		test := func(t *testing.T) {
			c.need(t)
			tlsPort := kit.PortIn(kit.FreeAddr(t))
			p := kit.StartTCP(t, kit.PlainBinary, append(certs.Flags(tlsPort), "--tls-auth-clients", "no", "--appendonly", "no")...)
			cmd := kit.Command(t, c.program, c.file)
			cmd.Env = append(cmd.Env, kit.LibraryEnv(c.modules)...)
			cmd.Env = append(cmd.Env, "TEST_SOCKET="+p.Sock, "TEST_TLS_PORT="+tlsPort, "TEST_CA="+certs.Path("ca.crt"),
				"TEST_DOUBTFUL="+kit.StartFaultProxy(t, p, kit.DoubtfulWrite).Addr, "TEST_REDIS="+kit.StartRedis(t).Sock)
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
	script := regexp.MustCompile("(?s)cancelScript = `(.*?)`").FindStringSubmatch(kit.ReadText(t, "../../../queue/cancel.go"))[1]
	keep := regexp.MustCompile("(?s)keepScript = `(.*?)`").FindStringSubmatch(kit.ReadText(t, "../../../queue/keep.go"))[1]
	for file, text := range map[string]string{
		"python/src/streamd/_cancel.py": script,
		"node/src/cancel.ts":            script,
		"python/src/streamd/_keep.py":   keep,
		"node/src/keep.ts":              keep,
		"python/pyproject.toml":         fmt.Sprintf("version = %q", spec.Version),
		"node/package.json":             fmt.Sprintf(`"version": %q`, spec.Version),
	} {
		if !strings.Contains(kit.ReadText(t, "../../../clients/"+file), text) {
			t.Errorf("clients/%s lacks %s", file, text)
		}
	}
}
