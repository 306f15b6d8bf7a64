package workers

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// pythonApp runs the programs in python/apps and the examples, with the libraries of APPS_PYTHON.
type pythonApp struct {
	t      *testing.T
	python string
	server *kit.Process
	env    []string
}

func newPythonApp(t *testing.T, modules ...string) *pythonApp {
	t.Helper()
	suite.VeryLong(t, "it needs "+strings.Join(modules, ", "))
	a := &pythonApp{t: t, python: kit.NeedAppsPython(t, modules...), server: kit.StartTCP(t, kit.PlainBinary)}
	a.env = []string{
		"PYTHONPATH=../../../clients/python/src:../python/apps:../../../examples/sentry:../../../examples/fastapi",
		"PYTHONDONTWRITEBYTECODE=1",
		"STREAMD_URL=redis://" + a.server.Addr,
	}
	return a
}

// withDjango gives the project its database, whose connections last so many seconds.
func (a *pythonApp) withDjango(maxAge int) *postgres {
	db := startPostgres(a.t)
	a.env = append(a.env, "DJANGO_SETTINGS_MODULE=settings", "DATABASE_URL="+db.URL, fmt.Sprint("CONN_MAX_AGE=", maxAge))
	return db
}

func (a *pythonApp) start(args ...string) *suite.Process {
	cmd := kit.Command(a.t, a.python, args...)
	cmd.Env = append(cmd.Env, a.env...)
	return suite.Start(a.t, cmd)
}

func (a *pythonApp) run(args ...string) {
	a.t.Helper()
	p := a.start(args...)
	if err := p.Wait(); err != nil {
		a.t.Fatalf("%v: %v\n%s", args, err, p.Log)
	}
}

func TestPythonBesideLibraries(t *testing.T) {
	t.Parallel()
	newPythonApp(t, "pydantic", "fakeredis", "sentry_sdk").run("-m", "unittest", "--buffer", "test_libraries")
}

// TestPythonApplicationTypes runs mypy on the sources that import more than redis-py.
func TestPythonApplicationTypes(t *testing.T) {
	t.Parallel()
	a := newPythonApp(t, "fastapi", "opentelemetry.sdk", "psycopg", "sentry_sdk")
	cmd := kit.Command(t, mypy(t), "--config-file", "clients/python/pyproject.toml", "--cache-dir", t.TempDir(),
		"--python-executable", kit.Must[string](t)(exec.LookPath(a.python)), "--python-version", "3.12",
		"clients/python/src", "examples/fastapi", "examples/opentelemetry", "examples/outbox", "examples/sentry")
	cmd.Dir = "../../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// mypy returns the type checker beside the interpreter of NEW_PYTHON.
func mypy(t *testing.T) string {
	t.Helper()
	return kit.Tool(t, filepath.Join(filepath.Dir(newPython), "mypy"))
}

func TestDjangoBackend(t *testing.T) {
	t.Parallel()
	a := newPythonApp(t, "django.tasks", "psycopg")
	a.withDjango(0)
	a.run("-m", "unittest", "test_django")
}

func TestDjangoCaches(t *testing.T) {
	t.Parallel()
	a := newPythonApp(t, "django", "django_redis", "pymemcache")
	kit.Tool(t, "memcached")
	a.run("-m", "unittest", "test_caches")
}

// TestDjangoDatabaseRestart: no job dies of a connection that a restart of PostgreSQL has broken.
// As with requests, only a connection that outlives its job can cost an attempt.
func TestDjangoDatabaseRestart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		way                string
		maxAge, maxRetried int
	}{
		{"tasks", 0, 0},
		{"tasks", 600, 4},
		{"middleware", 0, 1}, // one coroutine is behind a plain function
		{"middleware", 600, 2},
	} {
		t.Run(fmt.Sprint(c.way, c.maxAge), func(t *testing.T) {
			a := newPythonApp(t, "django", "psycopg")
			db := a.withDjango(c.maxAge)
			db.Query("CREATE TABLE done (n int, attempt int)")
			client := a.server.Client()
			const program = "../python/apps/django_jobs.py"
			worker := a.start(program, c.way, "work")
			for round, want := range []string{"40", "80"} {
				if round > 0 {
					db.Restart()
				}
				a.run(program, c.way, "add")
				worker.Until(want+" jobs are done", func() bool {
					dead := kit.MustInt(t, client.Do("XLEN", "{tasks}:default:dead"))
					return dead > 0 || db.Query("SELECT count(*) FROM done") == want
				})
				client.Want(":0", "XLEN", "{tasks}:default:dead")
			}
			if retried := kit.Must[int](t)(strconv.Atoi(db.Query("SELECT sum(attempt - 1) FROM done"))); retried > c.maxRetried {
				t.Errorf("%d attempts failed, want at most %d\n%s", retried, c.maxRetried, worker.Log)
			}
			_ = worker.Process.Signal(syscall.SIGTERM)
			kit.Equal(t, "the worker's end", worker.Wait(), nil)
		})
	}
}

func TestFastAPIExample(t *testing.T) {
	t.Parallel()
	a := newPythonApp(t, "fastapi", "uvicorn")
	port := kit.FreePort(t)
	web := a.start("-m", "uvicorn", "app:app", "--port", port)
	ask := func(method, path, body string) string {
		request := kit.Must[*http.Request](t)(http.NewRequestWithContext(t.Context(), method, "http://127.0.0.1:"+port+path, strings.NewReader(body)))
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err.Error()
		}
		defer func() { _ = response.Body.Close() }()
		return fmt.Sprintf("%d %s", response.StatusCode, kit.Must[[]byte](t)(io.ReadAll(response.Body)))
	}
	awaitReply := func(path, want string) {
		web.Until(path+" answers "+want, func() bool { return ask("GET", path, "") == want })
	}
	order := func() string { return ask("POST", "/orders", `{"amount":"19.90","due":"2030-01-31"}`) }

	awaitReply("/ready", `200 {"reason":""}`)
	id := strings.Trim(strings.TrimPrefix(order(), `202 {"id":`), `"}`)
	awaitReply("/orders/"+id, `200 {"state":"done"}`)
	web.Until("the job is printed", func() bool { return strings.Contains(web.Log.String(), "billed 19.90 due in 2030") })

	const keyed = `{"id":"00000000-0000-0000-0000-000000000007","amount":"5","due":"2030-01-31"}`
	first := ask("POST", "/orders", keyed)
	kit.Equal(t, "an order with an id", first[:3], "202")
	kit.Equal(t, "the same order again", ask("POST", "/orders", keyed), first)

	_ = a.server.Cmd.Process.Signal(syscall.SIGSTOP)
	// After the worker has noticed, an order may wait for a new connection, and send nothing.
	var frozen string
	web.Until("an order fails", func() bool {
		frozen = order()
		return !strings.HasPrefix(frozen, "202")
	})
	kit.Equal(t, "an order at a frozen server", frozen, `503 {"may_exist":true}`)
	awaitReply("/ready", `503 {"reason":"waiting for the server"}`)
	a.server.Kill()
	kit.Equal(t, "an order without a server", order(), `503 {"may_exist":false}`)
	a.server.Restart()
	awaitReply("/ready", `200 {"reason":""}`)
	kit.Equal(t, "an order after the restart", order()[:3], "202")
}
