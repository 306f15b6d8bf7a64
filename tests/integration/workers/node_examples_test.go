package workers

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// expressClient sends requests to examples/express.
type expressClient struct {
	t    *testing.T
	addr string
}

// ask returns the status and the body of the response.
func (c expressClient) ask(method, path, body string) string {
	request := kit.Must[*http.Request](c.t)(http.NewRequestWithContext(c.t.Context(), method, "http://"+c.addr+path,
		strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: kit.Patience}).Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	return fmt.Sprintf("%d %s", response.StatusCode, kit.Must[[]byte](c.t)(io.ReadAll(response.Body)))
}

func (c expressClient) order(number int) string {
	return c.ask("POST", "/orders", fmt.Sprintf(`{"number":%d,"cents":1990}`, number))
}

// await repeats a GET until the response matches.
func (c expressClient) await(path, pattern string) {
	c.t.Helper()
	want := regexp.MustCompile(pattern)
	kit.Until(c.t, path+" to give "+pattern, func() bool { return want.MatchString(c.ask("GET", path, "")) })
}

// bill repeats an order until it is accepted, and waits for the end of its job.
func (c expressClient) bill(number int) {
	c.t.Helper()
	var id []string
	kit.Until(c.t, "an accepted order", func() bool {
		id = regexp.MustCompile(`^202 {"id":"(.+)"}`).FindStringSubmatch(c.order(number))
		return id != nil
	})
	c.await("/orders/"+id[1], `^200 {"state":"done"}`)
}

func TestExpressExample(t *testing.T) {
	needNodeSuites(t)
	t.Parallel()
	server := kit.StartTCP(t, kit.PlainBinary)
	c := expressClient{t, kit.FreeAddr(t)}
	p := newNodeProject(t, "../../../examples/express/server.mjs", kit.NewNodeModules, server)
	cmd := p.command("node", "server.mjs")
	cmd.Env = append(cmd.Env, "PORT="+kit.PortIn(c.addr))
	app := suite.Start(t, cmd)
	app.Until("it listens", func() bool { return strings.Contains(app.Log.String(), "listening") })
	c.await("/ready", `^200 `)
	c.bill(1)
	kit.Equal(t, "a wrong order", c.ask("POST", "/orders", `{"number":1,"cents":"1990"}`)[:3], "400")
	c.await("/orders/seven", `^404 `)
	c.await("/orders/1-1", `^404 `)

	freezeServer(t, server)
	kit.Equal(t, "a frozen server", c.order(2), `503 {"mayExist":true}`)
	c.await("/ready", `^503 {"alive":true,.*"waiting for the server"`)
	kit.Equal(t, "the signal", server.Cmd.Process.Signal(syscall.SIGCONT), nil)
	c.bill(2)

	server.StopCleanly()
	c.await("/ready", `^503 `)
	kit.Equal(t, "a stopped server", c.order(3), `503 {"mayExist":false}`)
	c.await("/orders/1-1", `^503 `)
	server.Start()
	c.await("/ready", `^200 `)
	server.Client().Want(":2", "XLEN", "orders")
	kit.Equal(t, "the exit code", app.Stop(syscall.SIGTERM), 0)
	kit.Equal(t, "the runs", strings.Count(app.Log.String(), "billed 1990"), 2)
}

// TestOpenTelemetryExample follows one trace from the producer in Python to the worker in Node.
func TestOpenTelemetryExample(t *testing.T) {
	needNodeSuites(t)
	t.Parallel()
	const folder = "../../../examples/opentelemetry/"
	python := kit.NeedAppsPython(t, "opentelemetry.sdk")
	server := kit.StartTCP(t, kit.PlainBinary)
	p := newNodeProject(t, folder+"worker.mjs", kit.NewNodeModules, server)
	cmd := kit.Command(t, python, folder+"produce.py")
	cmd.Env = append(cmd.Env, kit.LibraryEnv("")...)
	cmd.Env = append(cmd.Env, "STREAMD_URL="+p.url)
	var sent struct {
		Kind    string
		Context map[string]string
	}
	if err := json.Unmarshal([]byte(nodeSucceeds(t, cmd)), &sent); err != nil {
		t.Fatal(err)
	}
	kit.Equal(t, "the kind", sent.Kind, "SpanKind.PRODUCER")
	server.Client().Do("XADD", "orders", "*", "job", "bill", "data", "{")

	worker := suite.Start(t, p.command("node", "worker.mjs"))
	worker.Until("two spans", func() bool { return strings.Count(worker.Log.String(), "links:") == 2 })
	kit.Equal(t, "the exit code", worker.Stop(syscall.SIGTERM), 0)
	traceID := strings.TrimPrefix(sent.Context["trace_id"], "0x")
	spanID := strings.TrimPrefix(sent.Context["span_id"], "0x")
	want := fmt.Sprintf(`(?s)billed 1990.*\n  traceId: '%s',\s+parentSpanContext: {[^}]*spanId: '%s'.*`, traceID, spanID) +
		`kind: 4,.*'job.outcome': 'done'.*parentSpanContext: undefined.*'job.outcome': 'dead'` // 4 is CONSUMER
	if !regexp.MustCompile(want).MatchString(worker.Log.String()) {
		t.Errorf("want %s:\n%s", want, worker.Log)
	}
}
